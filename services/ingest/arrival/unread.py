"""Finds files that have arrived but are unread. Until they are read, nothing is called late and no cut-off runs."""

from collections.abc import Awaitable, Callable, Sequence
from datetime import datetime, time, timedelta
from time import monotonic
from typing import Final

from shared import events
from shared.config import TrustConfig
from shared.db.conditions import check_condition, has_rows
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.esr.specification.layout import ANSWER_STREAM
from shared.events.files_read import REPORT_LEAD
from shared.events.terms import NO_CAUSE

JOB: Final = "files-read"

MAX_WAIT_SECONDS: Final = 3600.0
"""A file that is unread for this long is stuck, and no longer holds back alarms and resends."""

_IN_PROGRESS: Final = "status IN ('checked', 'ready', 'splitting', 'split')"

_UNAPPLIED: Final = {
    "esr": f"status = 'received' OR stream = '{ANSWER_STREAM}' AND {_IN_PROGRESS}",
    # A cut-off would send what a later export withdraws, or judge only a part of a surge.
    "lms": f"status = 'received' OR {_IN_PROGRESS}",
}
ORIGINS: Final = tuple(_UNAPPLIED)

FolderCheck = Callable[[str, str], Awaitable[bool]]
"""Whether a trust's folder of an origin has unread files."""

UnreadCheck = Callable[[str], Awaitable[bool]]
"""Whether a trust has unread files."""


class UnreadFiles:
    """Follows an origin's files from its server until they are applied, or for ESR's feed until they are checked."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        origin: str,
        folders: Sequence[FolderCheck],
        timer: Callable[[], float] = monotonic,
    ) -> None:
        """``folders`` are in the order that a file passes them, so that one which moves on meanwhile is not missed."""
        self._work = work
        self._origin = origin
        self._checks = (*folders, self._has_unapplied)
        self._timer = timer
        self._unread_since: dict[str, float] = {}

    async def should_wait(self, vpd: str) -> bool:
        """Whether the trust has unread files that are not stuck. Held and rejected files count as read."""
        for has_unread in self._checks:
            if await has_unread(vpd, self._origin):
                return self._timer() - self._unread_since.setdefault(vpd, self._timer()) < MAX_WAIT_SECONDS
        self._unread_since.pop(vpd, None)
        return False

    async def _has_unapplied(self, vpd: str, origin: str) -> bool:
        async with self._work.reading() as connection:
            return await check_condition(connection, build_unapplied_condition([vpd], origin), self._work.clock.now())


def build_unapplied_condition(vpds: Sequence[str], origin: str) -> str:
    """Return the SQL condition that these trusts have ingested a file of an origin, and it is still unread."""
    own = f"vpd = ANY('{{{','.join(vpds)}}}') AND origin = '{origin}'"
    return has_rows("ingest.files", f"{own} AND ({_UNAPPLIED[origin]})")


class FilesReadReporter:
    """Publishes ``FilesRead`` at start-up and before each of a trust's deadlines, as soon as it is true."""

    def __init__(self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], checks: Sequence[UnreadCheck]) -> None:
        self._work = work
        self._trusts = trusts
        self._checks = checks
        self._reported_for: dict[str, datetime] = {}

    async def run(self) -> int:
        """Publish the reports that are due and return their number."""
        published = 0
        for trust in self._trusts:
            now = self._work.clock.now()
            deadline = _find_last_deadline(trust, now + REPORT_LEAD)
            if self._reported_for.get(trust.vpd) == deadline:
                continue
            if any([await should_wait(trust.vpd) for should_wait in self._checks]):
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
