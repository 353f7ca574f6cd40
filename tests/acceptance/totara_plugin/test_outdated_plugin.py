"""A plugin that is out of date is an incident, and the site's work waits for its upgrade."""

from functools import partial

from tests.acceptance.trust import open_trust
from tests.support.acceptance.outdated_plugin import check_work_waits_for_the_upgrade


def test_work_waits_for_the_upgrade(tmp_path):
    with open_trust(tmp_path, simulated=True) as trust:
        check_work_waits_for_the_upgrade(trust, partial(setattr, trust.lms.totara.settings, "plugin_protocol"))
