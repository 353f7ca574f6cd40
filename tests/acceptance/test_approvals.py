"""A held change leaves only by a decision on what was shown, and a repair can be undone."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, account
from tests.support.acceptance.holds import WHY, decide, list_holds, show
from tests.support.cli import run_cli


def run_for_text(trust, command, *options, code=0):
    """Run a command, and return its sentences, including those of a refusal. The story needs its own bridge."""
    now = ("--now", trust.clock.now().strftime("%Y-%m-%dT%H:%M"))
    return run_cli(*command.split(), trust.folder, *options, *now, code=code).output


def list_suspended(trust, people):
    return [person for person in people if trust.lms.account(account(person)).suspended]


def list_edited(trust, people):
    return [person for person in people if trust.lms.account(account(person)).last_name == "Edited"]


def hold_suspensions(trust, count, limit, others=0):
    """Return the employees, of whom the first ``count`` have left."""
    trust.settings["accounts"] = {"max_suspensions_always": limit}
    people = [trust.employ() for _ in range(count + others)]
    trust.run_nights()
    for person in people[:count]:
        trust.esr.terminate(person, trust.clock.today())
    trust.run_nights()
    return people


def test_rejected_suspensions_stay_held_when_a_correction_brings_them_within_the_limit(trust):
    corrected, *others = people = hold_suspensions(trust, 9, limit=8)
    (hold,) = list_holds(trust).values()
    assert (hold["kind"], hold["count"]) == ("suspensions", 9)
    decide(trust, "reject", hold)

    trust.esr.rehire(corrected)
    trust.run_nights(2)

    assert (list_suspended(trust, people), trust.report["exit"]) == ([], 0)
    hold = show(trust, "suspensions")
    assert [(change["person_id"], change["state"]) for change in hold["changes"]] == [(p, "rejected") for p in others]

    decide(trust, "approve", hold, "--only", ",".join(others))
    assert (list_suspended(trust, people), list_holds(trust)) == (others, {})


@pytest.mark.own_bridge
def test_approval_does_not_cover_people_who_took_the_place_of_those_shown(trust):
    people = hold_suspensions(trust, 4, limit=2, others=4)
    checksum = show(trust, "suspensions")["checksum"]
    for shown, other in zip(people[:4], people[4:], strict=True):
        trust.esr.rehire(shown)
        trust.esr.terminate(other, trust.clock.today())
    trust.run_nights()

    assert "have taken the place" in run_for_text(trust, "accounts release", "--expected", 4, *WHY, code=2)
    output = run_for_text(trust, "approvals approve", "suspensions", "--checksum", checksum, *WHY, code=2)
    assert "none of the changes with this checksum" in output
    trust.run_nights()
    assert list_suspended(trust, people) == []

    show(trust, "suspensions")
    trust.run("accounts release", "--expected", 4, *WHY)
    assert list_suspended(trust, people) == people[4:]


def test_decision_covers_only_those_who_were_named_and_shown_and_the_rest_stay_held(trust):
    *shown, late = people = hold_suspensions(trust, 4, limit=3, others=1)
    hold = show(trust, "suspensions")
    trust.esr.terminate(late, trust.clock.today())
    trust.run_nights()

    decide(trust, "approve", hold, "--only", ", ".join(people[:2]), "--only", people[2])
    assert list_suspended(trust, people) == people[:3]
    trust.run_nights()
    assert (list_suspended(trust, people), list_holds(trust)["suspensions"]["count"]) == (people[:3], 2)

    result = decide(trust, "approve", hold)
    trust.run_nights()
    assert (result["decided"], result["waiting"], list_suspended(trust, people)) == (1, 1, shown)


@pytest.mark.own_bridge
def test_mistakes_decide_nothing_and_the_printed_commands_work(trust):
    people = hold_suspensions(trust, 3, limit=2)
    checksum = list_holds(trust)["suspensions"]["checksum"]

    for arguments, message in (
        (("suspensions", "--checksum", checksum[:-1]), "no such checksum"),
        (("suspensions", "--checksum", ""), "checksum"),
        (("suspension", "--checksum", checksum), "no hold with this ID"),
        (("repairs", "--checksum", checksum), "no such checksum"),
        (("suspensions", "--checksum", checksum, "--only", f"{people[0]},404"), "still waits for 404"),
        (("suspensions", "--checksum", checksum, "--only", ""), "not an empty value"),
    ):
        assert message in run_for_text(trust, "approvals approve", *arguments, *WHY, code=2)
    assert "no hold with this ID" in run_for_text(trust, "approvals show", "suspension", code=2)
    trust.run_nights()
    assert list_suspended(trust, people) == []

    assert f"next: esrbridge approvals show {trust.folder} suspensions" in run_for_text(trust, "approvals list")
    lines = run_for_text(trust, "approvals show", "suspensions").splitlines()
    assert [line.split()[1] for line in lines[1:4]] == [f"{person}:" for person in people]
    options = lines[4].partition("#")[0].partition(str(trust.folder))[2].split()
    assert run_for_text(trust, "approvals approve", *options) == "Approved 3 changes in suspensions.\n"
    assert list_suspended(trust, people) == people
    assert run_for_text(trust, "approvals list").startswith("No changes are on hold.")


def test_what_is_left_out_of_an_advance_approval_is_held_on_its_day(trust):
    trust.settings["accounts"] = {"max_suspensions_always": 2}
    people = [trust.employ() for _ in range(3)]
    for person in people:
        trust.esr.terminate(person, trust.first_day + timedelta(days=1))
    trust.run_nights()
    (day,) = list_holds(trust).values()
    assert (day["id"], day["count"]) == (f"suspensions-{trust.first_day + timedelta(days=2)}", 3)

    decide(trust, "approve", day, "--only", people[0])
    assert list_suspended(trust, people) == []
    assert [hold["count"] for hold in list_holds(trust).values()] == [2]
    trust.run_nights(2)
    assert (list_suspended(trust, people), list_holds(trust)["suspensions"]["count"]) == (people[:1], 2)


def test_go_live_stage_is_written_only_as_it_was_shown(trust):
    trust.settings["mode"] = "plan"
    people = [trust.employ()]
    trust.run_nights()
    trust.run("plan", "--json")
    hold = show(trust, "go-live-accounts")
    assert {change["person_id"] for change in hold["changes"]} - {""} == set(people)
    decide(trust, "reject", hold)
    people.append(trust.employ())
    trust.run_nights()

    assert decide(trust, "approve", hold, code=1)["plan"]["state"] == "stale"
    assert [trust.lms.account(account(person)) for person in people] == [None, None]

    decide(trust, "approve", list_holds(trust)["go-live-accounts"])
    assert all(trust.lms.account(account(person)) for person in people)
    assert list(list_holds(trust)) == ["go-live-training", "go-live-completions"]


@pytest.mark.own_bridge
def test_overwritten_edit_is_kept_and_can_be_put_back(trust):
    first, *_ = people = [trust.employ() for _ in range(3)]
    trust.run_nights()
    for person in people:
        trust.lms.edit_account(account(person), last_name="Edited")
    trust.run_nights()
    day = trust.clock.today().isoformat()
    assert list_edited(trust, people) == []

    masked = trust.run("reconciliation overwritten", "--day", day)
    assert ([value["person_id"] for value in masked], "Edited" in str(masked)) == (people, False)
    (value,) = trust.run("reconciliation overwritten", first, "--reveal")
    assert ("Edited" in value["before"], value["can_undo"]) == (True, True)
    assert "is 3, not 1" in run_for_text(trust, "reconciliation undo", "--day", day, *WHY, code=2)
    assert "give a person ID" in run_for_text(trust, "reconciliation undo", *WHY, code=2)

    trust.run("reconciliation undo", first, *WHY)
    assert list_edited(trust, people) == [first]
    trust.run("reconciliation undo", "--day", day, "--expected", 2, *WHY)
    trust.run_nights(2)
    assert (list_edited(trust, people), trust.report["exit"]) == (people, 0)


def test_bulk_load_into_esr_waits_while_a_transfer_is_certified(trust):
    trust.settings |= {"defaults": "0.5", "surges": {"max_completions_always": 2}}
    staff = [trust.employ() for _ in range(4)]
    for person in staff:
        trust.esr.add(person, FIRE, trust.ago(200))
    transfer = trust.esr.add_employee(trust.ago(3))
    people = [*staff, transfer]
    trust.run_nights()
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(5))
    trust.run_nights()

    def list_renewed():
        return [person for person in people if trust.lms.certified_on(account(person), "FIRE") == trust.ago(5)]

    assert (list_renewed(), trust.report["exit"]) == ([transfer], 0)
    decide(trust, "reject", show(trust, "lms-completions"), "--only", staff[0])
    decide(trust, "approve", show(trust, "lms-completions"))
    trust.run_nights(2)
    assert (list_renewed(), trust.report["exit"]) == (people[1:], 0)
    assert trust.lms.certified_on(account(staff[0]), "FIRE") == trust.ago(200)
