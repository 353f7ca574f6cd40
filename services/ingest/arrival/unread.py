"""Finds files from ESR that have arrived but are unread. Nothing may be called late or missing until they are read."""

from collections.abc import Awaitable, Callable, Sequence
from datetime import datetime, time, timedelta
from time import monotonic
from typing import Final

from shared import events
from shared.config import TrustConfig
from shared.db.conditions import check_condition, has_rows
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.esr.specification.layout import ANSWER_STREAM
from shared.events.terms import NO_CAUSE

JOB: Final = "files-read"

MAX_WAIT_SECONDS: Final = 3600.0
"""A file that is unread for this long is stuck, and no longer holds back alarms and resends."""

REPORT_LEAD: Final = timedelta(minutes=2)
"""How long before a deadline the report is published, so that the other services have it in time."""

UnreadCheck = Callable[[str], Awaitable[bool]]
"""Whether a trust has unread files."""


class UnreadFiles:
    """Follows ESR's files from the remote folder until they are checked, and confirmations until they are applied."""

    def __init__(
        self, work: UnitOfWorkFactory, folders: Sequence[UnreadCheck], timer: Callable[[], float] = monotonic
    ) -> None:
        """``folders`` are in the order that a file passes them, so that one which moves on meanwhile is not missed."""
        self._work = work
        self._checks = (*folders, self._has_unapplied)
        self._timer = timer
        self._unread_since: dict[str, float] = {}

    async def should_wait(self, vpd: str) -> bool:
        """Whether the trust has unread files that are not stuck. Held and rejected files count as read."""
        for has_unread in self._checks:
            if await has_unread(vpd):
                return self._timer() - self._unread_since.setdefault(vpd, self._timer()) < MAX_WAIT_SECONDS
        self._unread_since.pop(vpd, None)
        return False

    async def _has_unapplied(self, vpd: str) -> bool:
        async with self._work.reading() as connection:
            return await check_condition(connection, build_unapplied_condition([vpd]), self._work.clock.now())


def build_unapplied_condition(vpds: Sequence[str]) -> str:
    """Return the SQL condition that these trusts have an unchecked file from ESR or a confirmation file in progress."""
    return has_rows(
        "ingest.files",
        f"vpd = ANY('{{{','.join(vpds)}}}') AND origin = 'esr' AND (status = 'received' "
        f"OR stream = '{ANSWER_STREAM}' AND status IN ('checked', 'ready', 'splitting', 'split'))",
    )


HAS_UNAPPLIED_EXPORTS: Final = has_rows(
    "ingest.files", "origin = 'lms' AND status IN ('received', 'checked', 'ready', 'splitting', 'split')"
)
"""SQL condition: a cut-off would now send what a later export withdraws, or judge only a part of a surge."""


class FilesReadReporter:
    """Publishes ``FilesRead`` at start-up and before each of a trust's deadlines, as soon as it is true."""

    def __init__(self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], should_wait: UnreadCheck) -> None:
        self._work = work
        self._trusts = trusts
        self._should_wait = should_wait
        self._reported_for: dict[str, datetime] = {}

    async def run(self) -> int:
        """Publish the reports that are due and return their number."""
        published = 0
        for trust in self._trusts:
            now = self._work.clock.now()
            deadline = _find_last_deadline(trust, now + REPORT_LEAD)
            if self._reported_for.get(trust.vpd) == deadline or await self._should_wait(trust.vpd):
                continue
            event = events.FilesRead(vpd=trust.vpd, cause=NO_CAUSE, at=now.isoformat())
            async with self._work.unit() as uow:
                uow.emit(event, event.at)
            self._reported_for[trust.vpd] = deadline
            published += 1
        return published


def _find_last_deadline(trust: TrustConfig, until: datetime) -> datetime:
    """Return the latest time at which confirmations were due or a completion file was to be written."""
    deadlines = (
        datetime.combine(until.date() - timedelta(days=days_ago), time.fromisoformat(at), until.tzinfo)
        for at in (trust.calendar.latest, trust.completions.cut_off)
        for days_ago in (0, 1)
    )
    return max(deadline for deadline in deadlines if deadline <= until)
