"""The site's convention for idnumbers is found from its accounts, and only starters follow it unasked."""

from dataclasses import replace
from datetime import date

import pytest
from msgspec import structs

from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.idnumbers import IdnumberConvention, IdnumberPattern
from services.outbound.rules.accounts.account_changes import decide_account
from services.outbound.rules.accounts.idnumber_convention import IdnumberTally
from services.outbound.rules.accounts.idnumbers import decide_idnumber, observe_idnumber, propose_idnumber
from services.outbound.rules.accounts.unused_accounts import is_unused_copy
from shared.events import Person
from shared.lms.writer_port import Account, Candidate
from tests.support.trust_settings import build_trust_config

LMS = {"driver": "moodle-plugin", "url": "https://moodle.example", "token_file": "token"}
OURS = Account("999-9000001", "29000001", "Fern", "Placeholder", "fern@trust.example", "PERM", lms_id="17")
IMPORTED = replace(OURS, own_idnumber="29000001", is_imported=True)
TODAY = date(2026, 3, 10)
FERN = Person("9000001", "employee", employee_number="29000001")
BY_NUMBER = IdnumberConvention(IdnumberPattern("employee_number"), is_general=True)
ROW = AccountRow("9000001", 1, FERN, OURS, convention=BY_NUMBER)


def make_trust(**owners):
    return build_trust_config({"vpd": "999", "lms": LMS, "accounts": {"owners": owners}})


@pytest.mark.parametrize(
    ("counts", "expected"),
    [
        ({"{number}": 6, "old{n}": 4}, "2900077"),
        ({"{number}": 3, "": 7}, "2900077"),
        ({"RXX{number}": 3}, "RXX2900077"),
        ({"00{number}": 3, "{number}": 1}, "002900077"),
        ({"{assignment}": 9}, "2900077-2"),
        ({"{person}": 2}, "510077"),
        ({"{number}": 20, None: 1000}, "2900077"),
        ({"{number}": 5, "old{n}": 5}, None),
        ({"{number}": 3, None: 100}, None),
        ({"RXX{number}": 2}, None),
        ({"999-{person}": 9, "{number}": 3}, None),
        ({"": 5}, None),
    ],
)
def test_convention_is_that_of_most_numbered_accounts(counts, expected):
    def make_person(n):
        assignment = f"29000{n}" + "-2" * (n % 2)
        return Person(f"5100{n}", "employee", employee_number=f"29000{n}", assignment_number=assignment)

    tally = IdnumberTally()
    for n, form in enumerate(form for form, count in counts.items() for _ in range(count)):
        person = make_person(n)
        values = {"number": person.employee_number, "assignment": person.assignment_number, "person": person.person_id}
        tally.add(person, form and form.format(n=n, **values))
    convention = tally.find_convention("999-")
    assert (convention and convention.pattern.build_idnumber(make_person(77))) == expected


@pytest.mark.parametrize(
    ("settings", "account", "row", "expected"),
    [
        ({}, {"awaits_idnumber": True}, {}, "at once"),
        ({}, {"account_type": "TEMP"}, {}, "at once"),
        ({}, {"account_type": "TEMP", "own_idnumber": ""}, {}, "at once"),
        ({}, {"suspended": True}, {"closed_on": TODAY}, "at once"),
        ({}, {}, {}, "held"),
        ({}, {"account_type": "TEMP", "own_idnumber": "typed"}, {}, "held"),
        ({}, {"own_idnumber": "29000001"}, {}, None),
        ({"idnumber": "bridge"}, {"account_type": "TEMP"}, {}, None),
        ({}, {"suspended": True}, {}, None),
        ({}, {"own_idnumber": ""}, {"convention": replace(BY_NUMBER, is_general=False)}, None),
        ({}, {"account_type": "TEMP"}, {"person": Person("9000001", "applicant")}, None),
        ({}, {"account_type": "TEMP"}, {"closes_on": TODAY}, None),
    ],
)
def test_who_gets_the_sites_idnumber(settings, account, row, expected):
    row = replace(ROW, seen=replace(OURS, **account), **row)
    change = decide_idnumber(make_trust(**settings), row, TODAY)
    assert (change and ("held" if change.depends_on else "at once")) == expected


@pytest.mark.parametrize(
    ("state", "owners", "is_offered"),
    [("employee", {}, True), ("applicant", {}, False), ("employee", {"suspended": "bridge"}, False)],
)
def test_only_an_employee_is_offered_to_a_feed_that_has_not_been_handed_over(state, owners, is_offered):
    row = replace(ROW, person=structs.replace(FERN, state=state), seen=replace(OURS, account_type="TEMP"))
    assert decide_idnumber(make_trust(**owners), row, TODAY).after.offers_to_import == is_offered


def test_cleared_import_flag_is_followed():
    observed = Candidate("17", OURS.idnumber, "fp", own_idnumber="29000001")
    row = observe_idnumber(make_trust(idnumber="lms"), replace(ROW, seen=IMPORTED), observed)
    assert not row.seen.is_imported


def test_correction_that_is_on_hold_stays_there_when_the_account_comes_to_count_as_a_starters():
    (question,) = decide_idnumber(make_trust(), ROW, TODAY).depends_on
    held = {question.change.key: question.change.fingerprint}
    row = replace(ROW, seen=replace(OURS, account_type="TEMP"), held_updates=held)
    assert decide_idnumber(make_trust(), row, TODAY) is None
    assert list(propose_idnumber(make_trust(), row, TODAY).depends_on) == [question]


@pytest.mark.parametrize(
    ("values", "is_closed"),
    [
        ({}, True),
        ({"is_imported": False, "username": OURS.username, "auth": "manual"}, True),
        ({"is_imported": False, "username": OURS.username, "auth": "ldap"}, False),
        ({"last_login": "2026-03-09"}, False),
        ({"last_login": "2026-03-09", "suspended": True}, True),
        ({"last_login": None}, False),
        ({"learning_records": 1}, False),
        ({"first_name": "Ivy"}, False),
        ({"idnumber": "999-9000002", "own_idnumber": "29000001"}, False),
    ],
)
def test_only_an_unused_second_account_of_the_same_person_is_closed(values, is_closed):
    other = Candidate(
        "18", "29000001", "fp", "Fern", "Placeholder", is_imported=True, last_login="", learning_records=0
    )
    assert is_unused_copy(replace(other, **values), OURS, "29000001") == is_closed


def test_account_rests_during_a_short_break():
    leaver = Person("9000001", "leaver", termination_date="2026-03-08", returns_on="2026-03-11")
    assert decide_account(make_trust(), replace(ROW, person=leaver), SiteAbilities(), TODAY).steps == []
