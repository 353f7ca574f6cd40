"""Deadlines for ESR to confirm a completion file, from the trust's file calendar. No I/O.

A file delivered on a UK day must be confirmed by ``calendar.latest`` (UK local time) on the ``answer_days``-th file day
after it. Deadlines are not stored, so a changed calendar also applies to files already sent.
"""

from datetime import UTC, date, datetime, time, timedelta

from shared.common.clock import LONDON
from shared.config import FileCalendar


def due_at(calendar: FileCalendar, answer_days: int, sent_on: date) -> datetime | None:
    """Return the UTC deadline for a file sent on ``sent_on``, or None if the calendar has no file days.

    A time skipped in spring is taken as an hour later. A time repeated in autumn is the first.
    """
    if not calendar.days:
        return None
    day, days_left = sent_on, answer_days
    while days_left:
        day += timedelta(days=1)
        days_left -= calendar.expects(day)
    return datetime.combine(day, time.fromisoformat(calendar.latest), LONDON).astimezone(UTC)


def latest_overdue_day(calendar: FileCalendar, answer_days: int, now: datetime) -> date | None:
    """Return the latest send date whose confirmations are overdue at ``now``."""
    if not calendar.days:
        return None
    day = now.astimezone(LONDON).date()
    while True:
        day -= timedelta(days=1)
        due = due_at(calendar, answer_days, day)
        if due is not None and due <= now:
            return day
