"""What is due from ESR on weekends and bank holidays, for each form of the calendar."""

from datetime import date, datetime, time

import pytest

from services.confirmations.deadlines import due_at
from services.ingest.arrival.calendar import FeedArrival, find_alarms
from shared.common.working_days import list_bank_holidays
from shared.config import WEEKDAYS, load_config
from shared.config.loading import read_settings
from shared.errors import ConfigurationError
from shared.settings.parts import split_config
from tests.support.trust_settings import build_trust_config, format_settings

MAUNDY_THURSDAY = date(2026, 4, 2)
GOOD_FRIDAY, SATURDAY, ONE_OFF = date(2026, 4, 3), date(2026, 4, 11), date(2026, 6, 5)
FIVE_DAYS = {"days": WEEKDAYS[:5]}


@pytest.mark.parametrize(
    ("year", "days"),
    [
        (2021, "01-01 04-02 04-05 05-03 05-31 08-30 12-27 12-28"),
        (2022, "01-03 04-15 04-18 05-02 06-02 06-03 08-29 09-19 12-26 12-27"),  # one moved and two added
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
        ({"calendar": FIVE_DAYS}, 7, set(), 7),
        ({"calendar": FIVE_DAYS}, 9, {"late", "silent"}, 7),
        ({"calendar": {"extra_holidays": ["2026-04-07"]}}, 8, set(), 8),
        ({"calendar": {"days": ["thu"]}}, 9, {"silent"}, 9),
    ],
)
def test_easter_without_files(settings, morning, alarms, answer_day):
    calendar = build_trust_config(vpd="991", **settings).calendar
    received = datetime.combine(MAUNDY_THURSDAY, time(3))
    arrivals = [FeedArrival("last", 1, MAUNDY_THURSDAY, received)]
    found = find_alarms(calendar, arrivals, received, received.replace(day=morning, hour=6))
    assert ({alarm.kind for alarm in found}, due_at(calendar, 1, MAUNDY_THURSDAY).day) == (alarms, answer_day)


@pytest.mark.parametrize("explicit", [None, True, False])
@pytest.mark.parametrize(
    ("days", "on_saturday", "on_holidays"),
    [
        ({}, False, False),
        (FIVE_DAYS, False, False),
        ({"days": WEEKDAYS[1:6]}, True, False),
        ({"days": WEEKDAYS}, True, True),
    ],
)
def test_days_and_holidays_are_separate(days, on_saturday, on_holidays, explicit):
    section = days | {"on_bank_holidays": explicit, "extra_holidays": ["05/06/2026"]}
    calendar = build_trust_config(vpd="991", calendar=section).calendar
    expected = on_holidays if explicit is None else explicit
    assert [calendar.expects(day) for day in (GOOD_FRIDAY, ONE_OFF, SATURDAY)] == [expected, expected, on_saturday]


def test_a_hosts_holiday_reaches_every_trust_and_its_stored_settings(tmp_path):
    file = tmp_path / "bridge.yaml"
    trusts = [{"vpd": "991"}, {"vpd": "992", "calendar": {"extra_holidays": ["2026-06-08"]}}]
    file.write_text(format_settings({"extra_holidays": ["05/06/2026"], "trusts": trusts}))
    assert [trust.calendar.expects(ONE_OFF) for trust in load_config(file).trusts] == [False, False]
    stored = [part.said["trust"]["calendar"] for part in split_config(read_settings(file)).parts[:2]]
    assert stored == [{"extra_holidays": ["2026-06-05"]}, {"extra_holidays": ["2026-06-05", "2026-06-08"]}]

    file.write_text(format_settings({"extra_holidays": ["31/06/2026"], "trusts": trusts}))
    with pytest.raises(ConfigurationError, match=r"extra_holidays\.0"):
        load_config(file)
