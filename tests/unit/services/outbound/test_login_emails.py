"""When a shared address may be used again."""

import pytest

from services.outbound.model.accounts import AccountRow
from services.outbound.rules.accounts.login_emails import has_reclaimed_address
from shared.events import Person
from shared.lms.writer_port import Account, Candidate

WARD = "ward7@trust.example"


@pytest.mark.parametrize(("auth", "is_reclaimed"), [("manual", True), ("ldap", False)])
def test_address_that_a_directory_writes_is_still_shared(auth, is_reclaimed):
    seen = Account("999-1", "fern", "Fern", "Placeholder", "999-1@no-mail.invalid", "PERM", auth=auth)
    row = AccountRow("1", 1, Person("1", "employee", email=WARD), seen, has_shared_address=True)
    assert has_reclaimed_address(row, Candidate("7", "999-1", "fern", email=WARD, auth=auth)) == is_reclaimed
