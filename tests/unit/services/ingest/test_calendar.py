"""The file calendar: alarms for a silent feed, late files and early files, derived from arrival times."""

from datetime import date, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.ingest.arrival.calendar import CalendarAlarm, FeedArrival, find_alarms
from shared.config import FileCalendar

CALENDAR = FileCalendar()
START = datetime(2026, 3, 1, 12)  # noqa: DTZ001 - naive UK local times


def at(day: int, hour: int = 0, minute: int = 0) -> datetime:
    return datetime(2026, 3, day, hour, minute)  # noqa: DTZ001


def arrival(day: int, received: datetime | None = None) -> FeedArrival:
    file_date = date(2026, 3, day)
    return FeedArrival(
        f"CSC {file_date}", int(f"{file_date:%Y%m%d}") * 10**8 + day, file_date, received or at(day, 3, 15)
    )


def alarms(now: datetime, *arrivals: FeedArrival, calendar: FileCalendar = CALENDAR) -> list[tuple[str, str]]:
    return [(alarm.kind, alarm.subject) for alarm in find_alarms(calendar, arrivals, START, now)]


def test_files_that_come_day_by_day_raise_no_alarm() -> None:
    assert alarms(at(4, 23), arrival(2), arrival(3), arrival(4)) == []


def test_a_file_is_late_once_its_hour_has_passed_and_not_before() -> None:
    assert alarms(at(3, 9, 59), arrival(2)) == []
    assert alarms(at(3, 10), arrival(2)) == [("late", "2026-03-03")]


def test_a_late_alarm_names_the_last_file_that_came() -> None:
    assert find_alarms(CALENDAR, [arrival(2)], START, at(3, 10)) == [
        CalendarAlarm("late", "2026-03-03", arrival(2).name, arrival(2).number),
    ]


def test_each_day_without_a_file_gets_its_own_alarm() -> None:
    assert alarms(at(4, 10), arrival(2)) == [("late", "2026-03-03"), ("late", "2026-03-04")]


def test_days_that_have_no_file_of_their_own_are_not_missed() -> None:
    weekdays = FileCalendar(days=("mon", "tue", "wed", "thu", "fri"))
    friday = arrival(6)
    assert alarms(at(8, 12), friday, calendar=weekdays) == []
    assert alarms(at(9, 12), friday, calendar=weekdays) == [("late", "2026-03-09")]
    assert ("silent", "2026-03-06T03:15:00") in alarms(at(11, 12), friday, calendar=weekdays)


def test_no_alarm_for_days_before_monitoring_started() -> None:
    assert alarms(START + timedelta(hours=1)) == []


def test_later_file_clears_the_alarm_as_gaps_are_reported_separately() -> None:
    assert alarms(at(4, 9), arrival(2), arrival(4)) == []


def test_three_days_without_any_file_are_silence() -> None:
    last = arrival(2, at(2, 3, 15))
    assert ("silent", "2026-03-02T03:15:00") not in alarms(at(5, 3, 14), last)
    assert ("silent", "2026-03-02T03:15:00") in alarms(at(5, 3, 15), last)


def test_silence_counts_its_days_and_stays_one_alarm_until_a_file_comes() -> None:
    silent = [alarm for alarm in find_alarms(CALENDAR, [arrival(2)], START, at(7, 4)) if alarm.kind == "silent"]
    assert silent == [CalendarAlarm("silent", "2026-03-02T03:15:00", arrival(2).name, arrival(2).number, days=5)]
    assert [alarm for alarm in alarms(at(7, 4), arrival(2), arrival(7)) if alarm[0] == "silent"] == []


def test_trust_without_any_file_is_silent_since_its_setup() -> None:
    assert ("silent", START.isoformat()) in alarms(START + timedelta(days=3))


def test_a_file_before_its_day_or_its_hour_is_early() -> None:
    assert alarms(at(2, 20), arrival(3, at(2, 19)), arrival(2)) == [("early", "CSC 2026-03-03")]
    opens_at_two = FileCalendar(earliest="02:00")
    assert alarms(at(2, 9), arrival(2, at(2, 1, 59)), calendar=opens_at_two) == [("early", "CSC 2026-03-02")]
    assert alarms(at(2, 9), arrival(2, at(2, 2)), calendar=opens_at_two) == []


@pytest.mark.parametrize("days", [1, 2, 5])
def test_silence_threshold_is_configurable_per_trust(days: int) -> None:
    calendar = FileCalendar(silent_after_days=days, days=("mon", "tue", "wed", "thu", "fri", "sat", "sun"))
    last = arrival(2, at(2))
    assert ("silent", at(2).isoformat()) not in alarms(at(2 + days) - timedelta(minutes=1), last, calendar=calendar)
    assert ("silent", at(2).isoformat()) in alarms(at(2 + days), last, calendar=calendar)


@given(st.sets(st.integers(2, 20)), st.integers(2, 20), st.integers(0, 23))
def test_alarms_do_not_depend_on_the_order_of_arrivals_and_each_has_its_own_subject(
    days: set[int], day: int, hour: int
) -> None:
    arrivals = [arrival(arrival_day) for arrival_day in sorted(days)]
    raised = find_alarms(CALENDAR, arrivals, START, at(day, hour))
    assert raised == find_alarms(CALENDAR, arrivals[::-1], START, at(day, hour))
    assert len({(alarm.kind, alarm.subject) for alarm in raised}) == len(raised)
