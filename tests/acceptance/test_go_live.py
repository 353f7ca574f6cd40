"""A trust with an established LMS and its own HR Import plans, applies, runs some nights, and rolls back.

``GO_LIVE_PEOPLE`` sets the number of people, and ``GO_LIVE_NIGHTS`` the nights beside HR Import (at most 10).
"""

import os
from collections import Counter
from dataclasses import asdict
from datetime import date

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account, read_number
from tests.acceptance.site_interface import NewAccount, SiteJob
from tests.acceptance.trust import FIRE, LOCAL, SAFEGUARDING
from tests.support.acceptance.plans import WHY, apply, list_items

PEOPLE = int(os.environ.get("GO_LIVE_PEOPLE", "30"))
NIGHTS = int(os.environ.get("GO_LIVE_NIGHTS", "2"))
MAX_TRAINED = 24
VALUES = ("idnumber", "username", "first_name", "middle_names", "last_name", "email")


def make_untidy_account(index, details):
    """Return the account that a person had before the bridge, or None."""
    number, first, last = details["employee_number"], details["first_name"], details["last_name"]
    email = details.get("office_email", "")
    variants = [
        {"idnumber": number, "is_imported": True},
        {"idnumber": number, "is_imported": True, "last_name": last.upper()},
        {"idnumber": f"{number}-2", "is_imported": True, "email": f"ward{index}@trust.example"},
        {"idnumber": f"{number}-2", "first_name": first.lower()},
        {"idnumber": "", "email": email.upper()},
        {"idnumber": number, "last_name": f"{last}-Former"},
        {"idnumber": number},  # this person has left
        None,
        {"idnumber": number, "email": f"old{index}@trust.example"},
        {"idnumber": f"X{index}", "first_name": "Visitor", "last_name": "Zzyzx", "email": ""},  # someone else's
    ]
    values = variants[index % len(variants)]
    defaults = {"username": f"user{index}", "first_name": first, "last_name": last, "email": email}
    return values and NewAccount(**defaults | values)


def set_up_established_trust(trust):
    """Return each person's user id, if they have an account, and the rows of the trust's own HR Import."""
    people = [trust.esr.add_employee(trust.ago(90 if index % 10 == 3 else 3650)) for index in range(PEOPLE)]
    esr = trust.esr.inspect()
    accounts = {person: make_untidy_account(index, esr.person(person)) for index, person in enumerate(people)}
    accounts = {person: account for person, account in accounts.items() if account}
    user_ids = dict(zip(accounts, trust.lms.add_accounts(list(accounts.values())), strict=True))
    for person in people[6::10]:
        trust.esr.terminate(person, trust.ago(60))
    for index, person in enumerate(people[:MAX_TRAINED]):
        if index % 10 < 3:
            for age in (1500, 800, 100):
                trust.lms.complete(user_ids[person], "FIRE", trust.ago(age))
        if index % 10 == 0:
            trust.esr.add(person, FIRE, trust.ago(100))  # both systems have it
        if index % 10 in (1, 3, 7):
            trust.esr.add(person, SAFEGUARDING, trust.ago(500 if index % 10 == 3 else 50))
            trust.esr.add(person, LOCAL, trust.ago(40))
    columns = {"idnumber": "idnumber", "username": "username", "firstname": "first_name", "lastname": "last_name"}
    rows = [
        {column: getattr(account, name) for column, name in (columns | {"email": "email"}).items()}
        for account in trust.lms.accounts()
        if account.is_imported
    ]
    return user_ids, rows


def read_accounts(trust):
    return {account.id: asdict(account) for account in trust.lms.accounts()}


def read_training(trust, user_ids):
    """Return the certifications and the evidence in these accounts, by person."""
    certifications = {
        (person, name, str(day))
        for person, user_id in user_ids.items()
        for name in ("FIRE", "SGA")
        for day in trust.lms.completions(user_id, name)
    }
    evidence = {
        (person, str(item.completed_on)) for person, user_id in user_ids.items() for item in trust.lms.evidence(user_id)
    }
    return certifications, evidence


def test_go_live_does_what_the_plan_listed_and_can_be_rolled_back(trust):
    user_ids, import_rows = set_up_established_trust(trust)
    assert trust.lms.run_own_hr_import(import_rows) == []
    mappings = trust.settings.pop("mappings")
    trust.settings |= {"mode": "plan", "accounts": {"link": {"by": "auto"}, "max_suspensions_percent": 100}}
    original, checksum = read_accounts(trust), trust.lms.checksum()

    # Mappings and acceptance rules are made after the first full file, and planning changes nothing.
    trust.run_nights()
    assert "become a certification" in trust.run("go-live plan", "--json")["plan"]["notes"][0]
    trust.settings["mappings"] = []
    trust.apply_mappings(mappings=mappings, accept=[{"max_age_months": 12}])
    plan = trust.run("go-live plan", "--json", "--reveal")
    assert (trust.lms.checksum(), trust.received_by_esr()) == (checksum, [])
    (note,) = plan["plan"]["notes"]
    assert note.startswith("The ID number is the employee number")
    links = dict(list_items(plan, "link", "person_id", "subject"))
    assert links == {person: f"account {user_ids[person]}" for person in links}
    assert all(original[user_ids[person]]["last_name"] != "Zzyzx" for person in links)
    assert len(links) >= PEOPLE * 0.7
    assert set(list_items(plan, "certification", "subject", "after")) == {("SGA", str(trust.ago(50)))}
    assert len(list_items(plan, "unmatched-account")) >= PEOPLE // 10

    # Each stage does exactly what the plan listed.
    emails = Counter(trust.lms.emails())
    apply(trust, "accounts")
    applied = read_accounts(trust)
    changed = sorted(
        (person, name, original[user_id][name], applied[user_id][name])
        for person, user_id in user_ids.items()
        for name in VALUES
        if original[user_id][name] != applied[user_id][name]
    )
    planned = list_items(plan, "value", "person_id", "subject", "before", "after")
    starters = {read_number(trust, person): person for (person,) in list_items(plan, "new-account", "person_id")}
    numbered = [(person, "idnumber", "", number) for number, person in starters.items()]
    assert sorted(changed + numbered) == [item for item in planned if item[1] in VALUES]
    assert changed
    suspended = sorted((person,) for person, user_id in user_ids.items() if applied[user_id]["suspended"])
    assert suspended == list_items(plan, "suspension", "person_id") != []
    new_ids = {account["idnumber"]: key for key, account in applied.items() if key not in original}
    assert new_ids.keys() == starters.keys() != set()
    created = {starters[number]: key for number, key in new_ids.items()}
    assert all(applied[key] == account for key, account in original.items() if account["is_imported"])

    watched = dict(sorted((user_ids | created).items())[: MAX_TRAINED * 2])
    certifications, evidence = earlier_training = read_training(trust, watched)
    apply(trust, "training")
    new_certifications, new_evidence = read_training(trust, watched)
    planned = list_items(plan, "certification", "person_id", "subject", "after")
    assert sorted(new_certifications - certifications) == planned != []
    assert sorted(new_evidence - evidence) == list_items(plan, "evidence", "person_id", "after") != []
    assert (Counter(trust.lms.emails()) - emails).total() <= len(list_items(plan, "email"))
    assert trust.received_by_esr() == []

    assert apply(trust, "completions")["is_fully_approved"]
    rows = [("NEW", date.fromisoformat(after[:10])) for (after,) in list_items(plan, "esr-row", "after")]
    assert trust.received_by_esr() == rows
    assert set(rows) == {("NEW", trust.ago(100))}

    # No account flips between the bridge and the trust's own HR Import.
    for _ in range(NIGHTS):
        assert trust.lms.run_own_hr_import(import_rows) == []
        assert read_accounts(trust) == applied
        trust.settings["mode"] = "live"
        trust.run_nights()
        assert read_accounts(trust) == applied

    # A rollback restores the earlier values. New accounts are suspended.
    trust.settings["mode"] = "plan"
    trust.run_nights()
    for stage in ("completions", "training", "accounts"):
        trust.run("go-live rollback", "--stage", stage, *WHY, code=1 if stage == "completions" else 0)
    assert trust.run("approvals show", "suspensions", "--json")["count"] == 0
    assert "being rolled back" in trust.run("go-live plan", "--json")["plan"]["notes"][0]
    trust.run_nights()
    restored = read_accounts(trust)
    assert {key: restored[key] for key in original} == original
    assert all(restored[key]["suspended"] for key in created.values())
    assert read_training(trust, watched) == earlier_training
    assert trust.received_by_esr() == rows + [("WITHDRAWAL", None)] * len(rows)
    for (person,) in list_items(plan, "esr-row", "person_id"):
        assert trust.esr.days(person, FIRE) == []


def test_rollback_restores_the_jobs_of_linked_accounts_and_reopens_only_what_the_bridge_suspended(trust):
    trust.settings |= {"mode": "plan", "accounts": LINK_BY_NUMBER | {"jobs": True}}
    people = [trust.employ() for _ in range(4)]
    with_job, without_job, by_hand, by_bridge = (add_old_account(trust, person) for person in people)
    porter = SiteJob("J-17", "Porter", date(2015, 1, 5))
    trust.lms.add_job(with_job, porter)
    trust.run_nights()
    plan = trust.run("go-live plan", "--json")
    assert (len(list_items(plan, "job")), trust.lms.jobs(with_job)) == (4, [porter])

    apply(trust, "accounts")
    assert [[job.name != "Porter" for job in trust.lms.jobs(user)] for user in (with_job, without_job)] == [[True]] * 2
    trust.lms.edit_account(by_hand, suspended=True)
    for leaver in people[2:]:
        trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()

    trust.run("go-live rollback", "--stage", "accounts", *WHY)
    assert (trust.lms.jobs(with_job), trust.lms.jobs(without_job)) == ([porter], [])
    assert [trust.lms.account(user).suspended for user in (by_hand, by_bridge)] == [True, False]


def test_plan_lists_what_is_over_the_daily_limit(trust):
    trust.settings |= {"mode": "plan", "accounts": LINK_BY_NUMBER | {"max_suspensions_always": 2}}
    people = [trust.employ() for _ in range(4)]
    users = [add_old_account(trust, person) for person in people]
    trust.run_nights()
    for leavers, over_limit in ((people[:2], []), (people[2:3], people[:3])):
        for person in leavers:
            trust.esr.terminate(person, trust.clock.today())
        trust.run_nights()
        assert list_items(trust.run("go-live plan", "--json"), "over-limit", "person_id") == [
            (key,) for key in over_limit
        ]

    trust.run("go-live apply", "--stage", "accounts", *WHY, code=None)
    assert not any(trust.lms.account(user).suspended for user in users)
    assert (
        list_items(trust.run("go-live plan", "--json", code=None), "suspension", "after")
        == [("waits for approval",)] * 3
    )
