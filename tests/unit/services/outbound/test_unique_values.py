"""Which steps take or give up a user name or address."""

from dataclasses import replace

import pytest

from services.outbound.model.changes import AccountChange
from services.outbound.model.limits import NoLimit
from services.outbound.rules.accounts.unique_values import list_claims, list_releases
from shared.lms.writer_port import Account

WRITTEN = Account("999-1", "fern", "Fern", "Sampleton", "fern@trust.example", "PERM")
FOUND = replace(WRITTEN, username="edited")


def test_update_claims_the_new_user_name_and_releases_the_old_one():
    steps = [AccountChange("1", "update_account", WRITTEN, NoLimit.STARTER, FOUND)]
    assert (list_claims(steps), list_releases(steps)) == ({("username", "fern")}, {("username", "edited")})


@pytest.mark.parametrize("operation", ["suspend", "reactivate"])
def test_suspension_or_reactivation_leaves_an_edited_user_name_alone(operation):
    steps = [AccountChange("1", operation, WRITTEN, NoLimit.STARTER, FOUND)]
    assert (list_claims(steps), list_releases(steps)) == (set(), set())
