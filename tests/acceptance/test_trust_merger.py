"""Two trusts on one site merge, and their people get a new VPD and new numbers."""

from collections import defaultdict

import pytest

from tests.acceptance.trust import FIRE, LOCAL, RESUSCITATION, SAFEGUARDING
from tests.support.cli import run_cli

WHY = ("--why", "agreed")


def set_up_old_trust(old, count, **accounts):
    """Return people whose accounts have a certification and evidence from ESR."""
    old.settings["accounts"] = accounts
    people = [old.employ() for _ in range(count)]
    for person in people:
        old.esr.add(person, SAFEGUARDING, old.ago(50))
        old.esr.add(person, LOCAL, old.ago(40))
    return people


def migrate(old, new, person, *, keeps_identity=True):
    """Give someone a record in the new ESR, with the same training under other element IDs."""
    moved = new.esr.add_employee(old.clock.today(), same_person_as=person if keeps_identity else "")
    for competence in (FIRE, SAFEGUARDING, LOCAL):
        for day in old.esr.days(person, competence):
            new.esr.add(moved, competence, day)
    return moved


def read_training(trust, user):
    return [trust.lms.completions(user, name) for name in ("FIRE", "SGA", "RESUS")], trust.lms.evidence(user)


def list_jobs(trust, user):
    return [job.idnumber[:3] for job in trust.lms.jobs(user)]


def list_suspended(trust):
    return {account.id for account in trust.lms.accounts() if account.suspended}


def find_user(trust, person):
    """Return the user id of the account that has a record's address. A linked account keeps its ID number."""
    address = trust.esr.details(person)["office_email"]
    return next((account.id for account in trust.lms.accounts() if account.email == address), None)


def list_handovers(trust, person):
    decisions = reversed(trust.run("accounts decisions", "--subject", person))
    return [entry["decision"] for entry in decisions if entry["decision"] in ("hand over", "give back")]


@pytest.mark.own_bridge
def test_matching_hands_accounts_over_although_the_old_trust_has_ended_everyone(trust):
    old, new = trust, trust.add_trust("902")
    has_jobs = hasattr(old.lms, "jobs")
    first, second, leaver = set_up_old_trust(old, 3, jobs=has_jobs, merger_wait_days=3)
    new.settings["accounts"] = {"jobs": has_jobs}
    own = new.employ()
    old.run_nights()
    before = {person: old.lms.account(old.account(person)) for person in (first, second, leaver)}
    user, site_size = before[first].id, len(old.lms.accounts())
    old.lms.complete(user, "FIRE", old.ago(5))
    old.run_nights(2)
    assert old.esr.days(first, FIRE) == [old.ago(5)]

    # The old ESR ends everyone before the new one has them.
    old.agree(new, "merger", "old", "new")
    for person in before:
        old.esr.terminate(person, old.clock.today())
    old.run_nights()
    assert (list_suspended(old), old.run("accounts merger show")["kept_open"]) == (set(), 3)

    moved = {person: migrate(old, new, person) for person in (first, second)}
    old.lms.complete(user, "RESUS", old.ago(2))  # too late for the migration
    training = read_training(old, user)
    old.run_nights(2)
    for person, new_person in moved.items():
        assert find_user(new, new_person) == before[person].id
        account = new.lms.account(before[person].id)
        assert (account.idnumber, account.username) == (before[person].idnumber, before[person].username)
        assert list_handovers(old, person) == list_handovers(new, new_person) == ["hand over"]
    assert (list_suspended(old), len(old.lms.accounts())) == (set(), site_size)
    assert read_training(new, user) == training
    assert [day for _, day in new.received_by_esr()] == [old.ago(2)]
    assert new.valid_until(moved[first], RESUSCITATION)
    assert not has_jobs or list_jobs(new, user) == ["902"]

    # The real leaver is suspended, and nothing that happens in the old trust reaches the accounts that it gave up.
    old.run_nights()
    assert list_suspended(old) == {before[leaver].id}
    old.settings["agreements"] = []
    old.settings["accounts"]["username"] = "email"
    old.esr.rehire(first)
    old.esr.add(first, FIRE, old.ago(1))
    old.run_nights(2)
    assert (list_suspended(old), len(old.lms.accounts())) == ({before[leaver].id}, site_size)
    assert read_training(new, user) == training
    assert find_user(new, moved[first]) == user
    assert new.lms.account(new.account(own))
    assert "WITHDRAWAL" not in dict(old.received_by_esr())
    assert old.people_needing_attention() == new.people_needing_attention() == set()


def test_plan_with_a_table_of_numbers_hands_accounts_over_and_can_be_reversed(trust, tmp_path):
    old, new = trust, trust.add_trust("902")
    has_jobs = hasattr(old.lms, "jobs")
    matched, renamed = set_up_old_trust(old, 2, jobs=has_jobs, merger_wait_days=0)
    new.settings |= {"mode": "plan", "accounts": {"jobs": has_jobs}}
    old.run_nights()
    before = {person: old.lms.account(old.account(person)) for person in (matched, renamed)}
    user, site_size = before[renamed].id, len(old.lms.accounts())
    training = read_training(old, user)
    moved = {person: migrate(old, new, person, keeps_identity=person == matched) for person in before}
    old.run_nights()

    def make_plan():
        people_by_kind = defaultdict(set)
        for item in new.run("go-live plan", "--json", code=None)["items"]:
            people_by_kind[item["kind"]].add(item["person_id"])
        return people_by_kind

    def import_table(*, code):
        return run_cli(
            "accounts", "merger", "import", new.folder, table, "--trust", "902", *WHY, code=code, env=now
        ).output

    def run_stages(command, *stages):
        for stage in stages:
            new.run(f"go-live {command}", "--stage", stage, "--json", *WHY)

    # Nothing crosses without both halves of the agreement.
    table, now = tmp_path / "numbers.csv", {"ESRBRIDGE_NOW": f"{old.clock.today()}T06:00"}
    old_number = old.esr.details(renamed)["employee_number"]
    table.write_text(f"Old employee number,New person ID\n{old_number},{moved[renamed]}\n", encoding="utf-8")
    old.agree(new, "merger", "old", "new")
    half = old.settings.pop("agreements")
    old.write_settings()
    assert "has not agreed" in import_table(code=2)

    old.settings["agreements"] = half
    old.run_nights()
    assert "row 2: these may be 2 different people" in import_table(code=2)
    table.write_text(f"Old employee number,New person ID,Confirm\n{old_number},{moved[renamed]},yes\n", "utf-8")
    import_table(code=0)
    plan = make_plan()
    assert plan["link"] == set(moved.values())
    assert plan["new-account"] == plan["evidence"] == plan["certification"] == set()

    # The old trust maintains the accounts until the stage is applied, and does not suspend those that are claimed.
    old.esr.terminate(matched, old.clock.today())
    old.run_nights()
    assert [old.lms.account(old.account(person)) for person in before] == list(before.values())

    run_stages("apply", "accounts", "training")
    assert [find_user(new, moved[person]) for person in before] == [a.id for a in before.values()]
    assert (read_training(new, user), len(new.lms.accounts()), list_suspended(new)) == (training, site_size, set())
    assert not has_jobs or list_jobs(new, user) == ["902"]

    run_stages("rollback", "training", "accounts")
    assert [old.lms.account(old.account(person)) for person in before] == list(before.values())
    assert read_training(old, user) == training
    assert not has_jobs or list_jobs(old, user) == ["901"]

    make_plan()
    run_stages("apply", "accounts")
    new.run("accounts undo", moved[renamed], *WHY)
    old.esr.add(renamed, FIRE, old.ago(3))
    old.run_nights()
    assert old.lms.account(old.account(renamed)) == before[renamed]
    assert read_training(old, user) == ([{old.ago(3)}, *training[0][1:]], training[1])
    assert list_handovers(old, renamed) == ["hand over", "give back"] * 2
    assert not has_jobs or list_jobs(old, user) == ["901"]
    assert list_suspended(old) == set()
