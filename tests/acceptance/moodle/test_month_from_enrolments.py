"""With Moodle as the source, a month follows the enrolments of its last day, even if the bridge missed that day."""

from datetime import timedelta

import pytest

from shared.common.clock import find_day_end, find_month_end
from tests.acceptance.trust import FIRE, account


@pytest.mark.own_bridge
def test_changes_during_an_outage_count_by_their_own_days(trust):
    site = trust.lms
    trust.settings["compliance"] = {"source": "lms"}
    trained, untrained, later, not_required = [trust.employ() for _ in range(4)]
    trust.esr.add(not_required, FIRE, trust.ago(100))
    trust.run_nights()
    last_day = find_month_end(trust.clock.today())

    trust.clock.set(find_day_end(last_day) - timedelta(hours=12))
    site.assign(account(trained), "FIRE")
    site.assign(account(untrained), "FIRE")
    site.complete(account(trained), "FIRE", last_day)
    site.run_cron()
    trust.clock.set(trust.clock.now() + timedelta(days=2))
    site.assign(account(later), "FIRE")
    site.complete(account(untrained), "FIRE", trust.clock.today())
    site.run_cron()
    trust.run_nights()

    pack = trust.run("reports compliance", "--pack", "--json")
    assert (pack["day"], pack["total"]["valid"], pack["total"]["required"]) == (str(last_day), 1, 2)
    today = trust.run("reports compliance", "--format", "json")["total"]
    assert (today["valid"], today["required"]) == (2, 3)
    assert any("no mapped training assigned in the LMS" in caveat for caveat in pack["caveats"])
