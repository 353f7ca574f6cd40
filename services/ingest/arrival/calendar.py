"""Checks that ESR's files arrive on schedule. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from typing import Final, Literal

from shared.config import FileCalendar

LOOKBACK_DAYS: Final = 7
"""How far back a missing file is still reported, for example after the bridge was down."""


@dataclass(frozen=True, slots=True)
class FeedArrival:
    """A received feed file. ``received`` is naive UK local time."""

    name: str
    number: int
    day: date
    received: datetime


@dataclass(frozen=True, slots=True)
class CalendarAlarm:
    """An alarm that is reported once. ``subject`` distinguishes alarms of the same kind.

    ``name`` and ``number`` identify the early file, or else the last file received.
    """

    kind: Literal["silent", "late", "early"]
    subject: str
    name: str = ""
    number: int = 0
    days: int = 0
    """Days of silence."""


def find_alarms(
    calendar: FileCalendar, arrivals: Sequence[FeedArrival], since: datetime, now: datetime
) -> list[CalendarAlarm]:
    """Return every alarm that applies at ``now``, new or not. Times are naive UK local times.

    ``since`` is when monitoring began; no file is expected before then.
    """
    last = max(arrivals, key=lambda arrival: (arrival.received, arrival.number), default=None)
    return [
        *_early_alarms(calendar, arrivals),
        *_late_alarms(calendar, arrivals, since, now),
        *_silence_alarms(calendar, last, since, now),
    ]


def list_recent_holidays(calendar: FileCalendar, today: date) -> list[date]:
    """Return the holidays for which a file may have been reported late before the settings had them."""
    recent = (today - timedelta(days=days_ago) for days_ago in range(LOOKBACK_DAYS + 1))
    return [day for day in recent if calendar.is_holiday(day)]


def _early_alarms(calendar: FileCalendar, arrivals: Sequence[FeedArrival]) -> list[CalendarAlarm]:
    opens = time.fromisoformat(calendar.earliest)
    return [
        CalendarAlarm("early", arrival.name, arrival.name, arrival.number)
        for arrival in arrivals
        if arrival.received < datetime.combine(arrival.day, opens)
    ]


def _late_alarms(
    calendar: FileCalendar, arrivals: Sequence[FeedArrival], since: datetime, now: datetime
) -> list[CalendarAlarm]:
    received_days = {arrival.day for arrival in arrivals}
    newest = max(arrivals, key=lambda arrival: arrival.number, default=None)
    alarms = []
    for days_ago in range(LOOKBACK_DAYS, -1, -1):
        day = now.date() - timedelta(days=days_ago)
        due = datetime.combine(day, time.fromisoformat(calendar.latest))
        expected = calendar.expects(day) and since <= due <= now
        # A later day's file ends the alarm: anything missing before it is reported as a gap instead.
        if expected and day not in received_days and not (newest and newest.day > day):
            alarms.append(CalendarAlarm("late", day.isoformat(), *((newest.name, newest.number) if newest else ())))
    return alarms


def _silence_alarms(
    calendar: FileCalendar, last: FeedArrival | None, since: datetime, now: datetime
) -> list[CalendarAlarm]:
    last_activity = max(last.received, since) if last else since
    if not calendar.is_silent(last_activity, now):
        return []
    days = (now - last_activity).days
    return [
        CalendarAlarm("silent", last_activity.isoformat(), last.name if last else "", last.number if last else 0, days)
    ]
