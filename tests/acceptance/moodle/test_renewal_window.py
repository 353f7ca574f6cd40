"""Someone whose course has been reset for renewal is valid everywhere until their training expires."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, account
from tests.support.acceptance.moodle_steps import list_issues, skip_to


def count_valid(trust):
    """Return the valid requirements by the bridge's figure and by the LMS's."""
    comparison = trust.run("reports differences", "--json")
    return trust.run("reports compliance", "--format", "json")["total"]["valid"], comparison["lms"]["valid"]


@pytest.mark.own_bridge
def test_reset_course_counts_up_to_the_last_valid_day(trust):
    site = trust.lms
    trust.settings["compliance"] = {"source": "lms"}
    site.set_period("FIRE", 12, renewal_days=60)
    people = in_lms, in_esr = trust.employ(), trust.employ()
    trust.run_nights()
    trained_on = trust.ago(295)
    for person in people:
        site.assign(account(person), "FIRE")
    site.complete(account(in_lms), "FIRE", trained_on)
    trust.esr.add(in_esr, FIRE, trained_on)
    trust.run_nights(3)
    last_day = trained_on.replace(year=trained_on.year + 1)

    skip_to(trust, last_day - timedelta(days=3))
    trust.run_nights(3)

    assert trust.clock.today() == last_day
    assert [site.certified_on(account(person), "FIRE") for person in people] == [None, None]
    assert count_valid(trust) == (2, 2)
    assert (trust.run("reports outcomes", "--json"), list_issues(trust)) == ([], {})

    trust.run_nights()
    assert count_valid(trust) == (0, 0)
