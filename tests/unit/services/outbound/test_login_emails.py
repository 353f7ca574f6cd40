"""When a shared address costs the password, and when it may be used again."""

from dataclasses import replace
from datetime import date

import pytest

from services.outbound.model.accounts import AccountRow
from services.outbound.rules.accounts.login_emails import has_reclaimed_address, must_revoke_password
from shared.events import Person
from shared.lms.writer_port import Account, Candidate

WARD = "ward7@trust.example"


@pytest.mark.parametrize(("auth", "is_reclaimed"), [("manual", True), ("ldap", False)])
def test_address_that_a_directory_writes_is_still_shared(auth, is_reclaimed):
    seen = Account("999-1", "fern", "Fern", "Placeholder", "999-1@no-mail.invalid", "PERM", auth=auth)
    row = AccountRow("1", 1, Person("1", "employee", email=WARD), seen, has_shared_address=True)
    assert has_reclaimed_address(row, Candidate("7", "999-1", "fern", email=WARD, auth=auth)) == is_reclaimed


@pytest.mark.parametrize(
    ("hired", "auth", "details", "is_revoked"),
    [
        ("2026-03-01", "manual", {}, True),
        ("2026-03-01", "ldap", {}, False),
        ("2026-03-01", "manual", {"matched": "linked"}, False),
        ("2026-03-01", "manual", {"closed_on": date(2025, 1, 1)}, False),
        ("2026-03-01", "manual", {"is_likely_address_owner": True}, False),
        ("2020-01-01", "manual", {}, False),
        ("2020-01-01", "manual", {"is_unused": True}, True),
    ],
)
def test_shared_address_costs_the_password_of_a_newcomer_or_an_unused_account(hired, auth, details, is_revoked):
    seen = Account("999-1", "fern", "Fern", "Placeholder", WARD, "PERM", auth=auth)
    row = AccountRow("1", 1, Person("1", "employee", email=WARD, hire_date=hired), seen, has_shared_address=True)
    after = replace(seen, email="999-1@no-mail.invalid")
    assert must_revoke_password(replace(row, **details), after, date(2026, 3, 3)) == is_revoked
