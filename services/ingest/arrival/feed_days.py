"""The outcome of each day's ESR file, derived from the stored files. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from typing import Final

from shared.common.clock import LONDON
from shared.config import FileCalendar
from shared.contracts.attention.issues import IssueKind

NIGHT_ENDS: Final = time(12)

GRACE: Final = timedelta(hours=1)
"""Extra time allowed for applying a file that arrives just before the deadline."""


@dataclass(frozen=True, slots=True)
class FeedFile:
    """A full or changes file received for a given day."""

    received_at: datetime
    completed_at: datetime | None
    in_progress: bool
    dead_lettered: int = 0


@dataclass(frozen=True, slots=True)
class FeedDay:
    """The outcome of one day's feed."""

    applied: bool = False
    issues: dict[IssueKind, int] = field(default_factory=dict)


def assess_day(
    day: date, files: Sequence[FeedFile], calendar: FileCalendar, watched_since: datetime, now: datetime
) -> FeedDay:
    """Return whether a day's file was applied overnight, and any issues. Nothing is late before monitoring began."""
    due = datetime.combine(day, time.fromisoformat(calendar.latest), LONDON)
    deadline = max(due, datetime.combine(day, NIGHT_ENDS, LONDON)) + GRACE
    if not files:
        missing = calendar.expects(day) and watched_since <= due <= now
        return FeedDay(issues={IssueKind.FILE_LATE: 1} if missing else {})
    completed_at = min((file.completed_at for file in files if file.completed_at), default=None)
    issues = {IssueKind.DEAD_LETTERS: failed} if (failed := sum(file.dead_lettered for file in files)) else {}
    if completed_at and (completed_at <= deadline or watched_since > due):
        return FeedDay(applied=True, issues=issues)
    if now > deadline or not any(file.in_progress for file in files):
        came_late = min(file.received_at for file in files) > deadline and watched_since <= due
        issues[IssueKind.FILE_LATE if came_late else IssueKind.FILE_HELD] = 1
    return FeedDay(issues=issues)
