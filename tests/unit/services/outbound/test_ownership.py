"""Each part of an account has one writer, and what the bridge wrote can be taken back."""

from dataclasses import replace
from datetime import date

import pytest

from services.outbound.model.accounts import AccountRow
from services.outbound.rules.accounts.idnumbers import decide_idnumber
from services.outbound.rules.accounts.ownership import PARTS, keep_lms_values, list_lms_owned
from services.outbound.rules.accounts.reversal import AccountReversal, build_restored, decide_reversal
from shared.events import Person
from shared.lms.linking_port import IdnumberChange
from shared.lms.writer_port import Account, ProfileField
from tests.support.trust_settings import build_trust_config

LMS = {
    "driver": "totara-plugin",
    "url": "https://totara.example",
    "graphql": {"client_id": "bridge", "client_secret_file": "secret"},
}
OURS = Account("999-9000001", "29000001", "Fern", "Placeholder", "fern@trust.example", "PERM", lms_id="17")
LINKED = replace(OURS, username="fp", last_name="Former", own_idnumber="29000001")
IMPORTED = replace(LINKED, is_imported=True)
STAND_IN, HOME, WORK = "999-9000001@no-mail.invalid", "fern@home.example", "f.placeholder@trust.example"


def make_trust(**owners):
    return build_trust_config({"vpd": "999", "lms": LMS, "accounts": {"owners": owners}})


@pytest.mark.parametrize(
    ("owners", "account", "expected"),
    [
        ({}, OURS, set()),
        ({}, LINKED, {"username"}),
        ({}, IMPORTED, set(PARTS)),
        ({"email": "bridge"}, IMPORTED, set(PARTS) - {"email"}),
        ({"idnumber": "bridge"}, IMPORTED, {"username"}),
        ({"names": "lms", "username": "bridge"}, LINKED, {"names"}),
    ],
)
def test_parts_that_the_lms_owns(owners, account, expected):
    assert list_lms_owned(make_trust(**owners), account, is_linked=account is not OURS) == expected


@pytest.mark.parametrize(
    ("owner", "account", "is_rewritten"),
    [
        ("auto", LINKED, False),
        ("auto", IMPORTED, False),
        ("lms", LINKED, False),
        ("bridge", LINKED, True),
        ("bridge", IMPORTED, True),
    ],
)
def test_idnumber_of_a_linked_account_is_rewritten_only_by_a_takeover(owner, account, is_rewritten):
    expected = IdnumberChange("17", "999-9000001", is_imported=False) if is_rewritten else None
    row = AccountRow("9000001", 1, Person("9000001", "employee"), account)
    change = decide_idnumber(make_trust(idnumber=owner), row, date(2026, 3, 10))
    assert (change and change.after) == expected


@pytest.mark.parametrize(
    ("current", "desired", "expected"),
    [(WORK, STAND_IN, WORK), (WORK, HOME, WORK), (HOME, STAND_IN, HOME), (HOME, WORK, WORK), (STAND_IN, HOME, HOME)],
)
def test_better_address_wins(current, desired, expected):
    current, desired = (replace(OURS, email=email, has_work_email=email == WORK) for email in (current, desired))
    assert keep_lms_values(desired, current, frozenset(), is_linked=True).email == expected


def test_restoring_leaves_what_someone_else_has_changed_since():
    def with_fields(account, grade, ward):
        return replace(account, fields=(ProfileField("grade", "text", grade), ProfileField("ward", "text", ward)))

    original = with_fields(replace(OURS, first_name="F", last_name="Former", email="old@trust.example"), "4", "A")
    written = with_fields(OURS, "5", "B")
    current = with_fields(replace(OURS, last_name="Edited"), "5", "C")
    expected = with_fields(replace(original, last_name="Edited"), "4", "C")
    assert build_restored(current, written, original, (), OURS.email) == expected
    assert build_restored(current, written, original, ("names",), OURS.email).first_name == "Fern"


def test_suspended_account_is_reactivated_before_its_values_are_restored():
    target = replace(OURS, last_name="Former")
    written = replace(OURS, suspended=True)
    row = AccountRow("9000001", 1, Person("9000001", "leaver"), written)
    steps = decide_reversal(make_trust(), AccountReversal(row, written, target, is_unlink=False), written)
    assert [(step.operation, step.after) for step in steps] == [("reactivate", OURS), ("update_account", target)]
