"""Under the new defaults, nothing is due from ESR on a day off."""

from datetime import date, datetime, time

import pytest

from services.confirmations.deadlines import due_at
from services.ingest.arrival.calendar import FeedArrival, find_alarms
from shared.common.working_days import list_bank_holidays
from shared.config import WEEKDAYS
from tests.support.trust_settings import build_trust_config

MAUNDY_THURSDAY = date(2026, 4, 2)


@pytest.mark.parametrize(
    ("year", "days"),
    [
        (2021, "01-01 04-02 04-05 05-03 05-31 08-30 12-27 12-28"),
        (2025, "01-01 04-18 04-21 05-05 05-26 08-25 12-25 12-26"),
        (2026, "01-01 04-03 04-06 05-04 05-25 08-31 12-25 12-28"),
        (2028, "01-03 04-14 04-17 05-01 05-29 08-28 12-25 12-26"),
    ],
)
def test_bank_holidays(year, days):
    assert [f"{day:%m-%d}" for day in sorted(list_bank_holidays(year))] == days.split()


@pytest.mark.parametrize(
    ("settings", "morning", "alarms", "answer_day"),
    [
        ({}, 7, set(), 7),
        ({}, 8, {"late"}, 7),
        ({}, 9, {"late", "silent"}, 7),
        ({"calendar": {"days": WEEKDAYS}}, 7, {"late", "silent"}, 3),
        ({"defaults": "0.4"}, 7, {"late", "silent"}, 3),
    ],
)
def test_easter_without_files(settings, morning, alarms, answer_day):
    calendar = build_trust_config(vpd="991", **settings).file_calendar
    received = datetime.combine(MAUNDY_THURSDAY, time(3))
    arrivals = [FeedArrival("last", 1, MAUNDY_THURSDAY, received)]
    found = find_alarms(calendar, arrivals, received, received.replace(day=morning, hour=6))
    assert ({alarm.kind for alarm in found}, due_at(calendar, 1, MAUNDY_THURSDAY).day) == (alarms, answer_day)
