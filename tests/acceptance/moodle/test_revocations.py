"""The tests of revoked passwords that are written for Totara's plugin, on Moodle's."""

# ruff: noqa: F401

import pytest

from tests.acceptance.totara_plugin.test_revocations import (
    test_address_is_corrected_without_a_plugin_whether_or_not_the_password_can_be_replaced,
    test_invitation_to_a_corrected_address_ends_the_reset_link_too,
    test_revocation_closes_every_other_way_in,
    test_used_password_is_revoked_and_the_next_address_gets_a_new_one,
)


@pytest.fixture
async def driver(rig):
    await rig.plugin.describe_plugin()
    return rig.plugin


@pytest.fixture
def driver_without_plugin(rig):
    return rig.rest
