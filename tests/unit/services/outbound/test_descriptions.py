"""What a plan says about logins and shared addresses."""

from dataclasses import replace
from datetime import date

import pytest

from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import SiteAbilities
from services.outbound.rules.accounts.account_changes import decide_account
from services.outbound.rules.accounts.reversal import build_restored
from services.outbound.rules.go_live.descriptions import describe_account
from shared.events import Person
from shared.lms.writer_port import Account
from tests.support.trust_settings import build_trust_config

WARD = "ward7@trust.example"
LDAP = {
    "username": "directory",
    "auth": "ldap",
    "applicant_auth": "manual",
    "directory": {"url": "ldaps://directory.example", "base": "dc=example"},
}
MOODLE = {"driver": "moodle-rest", "url": "https://lms.example", "token_file": "token"}
TOTARA_API = {
    "driver": "totara-graphql",
    "url": "https://lms.example",
    "graphql": {"client_id": "id", "client_secret_file": "secret"},
}
FERN = Person("1", "employee", employee_number="20000001", first_name="Fern", last_name="Sampleton", email=WARD)
WAITING = Account("999-1", "999-1", "Fern", "Sampleton", WARD, "PERM", has_work_email=True)


def describe(seen, lms=MOODLE, matched="new", owners=(), **row):
    trust = build_trust_config(vpd="999", lms=lms, accounts=LDAP | {"owners": dict(owners)})
    account_row = AccountRow("1", 1, FERN, seen, matched, **row)
    abilities = SiteAbilities(can_link=True, can_send=True)
    return list(describe_account(trust, decide_account(trust, account_row, abilities, date(2026, 3, 3)), abilities))


def test_change_of_login_is_listed_once_the_directory_knows_the_person():
    assert describe(WAITING) == []
    assert describe(WAITING, directory_name="fern") == [
        ("value", "username", "999-1", "fern"),
        ("value", "auth", "manual", "ldap"),
    ]


def test_key_is_replaced_as_a_user_name_even_if_the_lms_owns_user_names():
    items = describe(WAITING, owners={"username": "lms"}, directory_name="fern")
    assert [item.subject for item in items] == ["username", "auth"]


def test_driver_that_cannot_change_the_method_announces_the_user_name():
    assert describe(WAITING, TOTARA_API, directory_name="fern") == [
        ("value", "username", "999-1", "fern"),
        ("email", "username", "", WARD),
    ]


def test_return_to_a_password_brings_an_invitation_unless_the_address_is_shared():
    switched, back = replace(WAITING, auth="ldap"), ("value", "auth", "ldap", "manual")
    assert describe(switched) == [back, ("email", "invitation", "", WARD)]
    assert describe(switched, owners={"email": "lms"}, has_shared_address=True) == [
        back,
        ("shared-address", "", "", WARD),
    ]


def test_people_with_a_shared_address_are_listed():
    kinds = [kind for kind, *_ in describe(None, has_shared_address=True)]
    assert kinds == ["new-account", "cannot-log-in", "shared-address"]
    assert describe(WAITING, matched="linked", has_shared_address=True) == [("shared-address", "", "", WARD)]


def test_rollback_restores_the_method_with_the_user_name():
    written = replace(WAITING, username="fern", auth="ldap")
    assert build_restored(written, written, WAITING, (), WARD) == WAITING


@pytest.mark.parametrize(
    ("settings", "row", "emails"),
    [
        ({}, {}, ("invitation",)),
        ({}, {"matched": "linked"}, ("invitation",)),
        ({}, {"matched": "linked", "reviewed_until": date(2026, 3, 4)}, ()),
        ({}, {"has_shared_address": True}, ()),
        ({"accounts": {"auth": "saml2"}}, {}, ()),
        ({"lms": MOODLE}, {}, ()),
    ],
)
def test_new_address_brings_an_invitation_to_an_account_with_a_password(settings, row, emails):
    lms = MOODLE | {"driver": "moodle-plugin"}
    trust = build_trust_config({"vpd": "999", "lms": lms} | settings)
    seen = replace(WAITING, username=FERN.employee_number, email="desk@agency.example", account_type="TEMP")
    decision = decide_account(trust, AccountRow("1", 1, FERN, seen, **row), SiteAbilities(), date(2026, 3, 3))
    assert [step.emails for step in decision.steps] == [emails]
