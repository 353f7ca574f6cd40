"""The simulators' calendar, against the table of ``clock_test.php``."""

from sandbox.site_calendar import SiteCalendar
from tests.plugins.cases import ZONE, for_each_case

CALENDAR = SiteCalendar(ZONE.key)


@for_each_case("clock", "midnight")
def test_midnight(case):
    assert CALENDAR.to_midnight(case["day"]) == case["expected"]


@for_each_case("clock", "timestamp")
def test_timestamp(case):
    actual = {"day": CALENDAR.to_day(case["time"]), "timestamp": CALENDAR.to_timestamp_text(case["time"])}
    assert actual == case["expected"]
