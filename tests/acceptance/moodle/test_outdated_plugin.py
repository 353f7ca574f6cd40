"""A plugin that is out of date is an incident, and the site's work waits for its upgrade."""

import pytest

from sandbox.moodle.plugin import listing
from tests.support.acceptance.outdated_plugin import check_work_waits_for_the_upgrade


def test_work_waits_for_the_upgrade(trust, monkeypatch):
    if trust.lms.is_real:
        pytest.skip("only the simulator can report another protocol")
    check_work_waits_for_the_upgrade(trust, lambda protocol: monkeypatch.setattr(listing, "PROTOCOL", protocol))
