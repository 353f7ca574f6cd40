"""Publishes ``SourcesApplied`` for each trust whose marks have changed."""

import hashlib
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from time import monotonic
from typing import Final, NamedTuple

from msgspec.structs import replace
from sqlalchemy import text

from services.ingest.arrival.unread import UnreadCheck
from services.ingest.domain import AdmissionPolicy
from services.ingest.lms.readers import FeedPoller
from services.ingest.progress.marks import TrustSources, load_marks
from shared import events
from shared.config import TrustConfig
from shared.db.conditions import ALWAYS, NEVER, has_rows
from shared.db.unit_of_work import UnitOfWorkFactory

JOB: Final = "marks"

INTERVAL_SECONDS: Final = 300.0
"""How often a trust's marks are worked out, unless it has files that are waiting or being applied."""

SETTLE_TIME: Final = timedelta(minutes=2)
"""After an outage, the LMS's files are collected one by one."""


class _Inputs(NamedTuple):
    """The marks can change only if one of these does."""

    minute: datetime
    commits: int
    polled_at: list[dict[str, datetime | None]]


class MarkReporter:
    """``has_unread`` is None in one-shot mode, which reports only after it has read every file."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trusts: Sequence[TrustConfig],
        policies: Mapping[str, AdmissionPolicy],
        pollers: Sequence[FeedPoller],
        has_unread: UnreadCheck | None,
    ) -> None:
        self._work = work
        self._trusts = {trust.vpd: trust for trust in trusts}
        self._policies = {vpd: policy for vpd, policy in policies.items() if vpd in self._trusts}
        self._pollers = pollers
        self._has_unread = has_unread
        self._busy: set[str] = set()
        self._next_round = 0.0
        self._reported: _Inputs | None = None

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` has a trust to look at."""
        is_due = self._busy or monotonic() >= self._next_round
        return ALWAYS if is_due else has_rows("ingest.files", "status = 'checked'")

    def get_change_condition(self) -> str:
        """Return the SQL condition under which ``report_all`` may report news, if no other process runs."""
        return NEVER if self._reported == self._describe_inputs() else ALWAYS

    async def run(self) -> int:
        """Report on the trusts that are due, and return the number of events."""
        if monotonic() >= self._next_round:
            self._next_round = monotonic() + INTERVAL_SECONDS
            return await self.report_all()
        async with self._work.reading() as connection:
            due = self._busy.union(await connection.scalars(_WITH_WAITING_FILES))
        return sum([await self._report(vpd) for vpd in self._policies if vpd in due])

    async def report_all(self) -> int:
        """Report on every trust, and return the number of events."""
        before = self._describe_inputs()
        reported = sum([await self._report(vpd) for vpd in self._policies])
        self._reported = before._replace(commits=before.commits + len(self._policies))  # one for each report
        return reported

    def _describe_inputs(self) -> _Inputs:
        minute = self._work.clock.now().replace(second=0, microsecond=0)
        return _Inputs(minute, self._work.commits, [dict(poller.training_read_at) for poller in self._pollers])

    async def _report(self, vpd: str) -> bool:
        now = self._work.clock.now()
        sources = await self._describe_sources(vpd, now)  # first, so that a file which moves on is not missed
        async with self._work.unit() as uow:
            event = await load_marks(uow.connection, sources, now)
            revision = await uow.connection.scalar(_SAVE, {"vpd": vpd, "digest": _compute_digest(event)})
            if revision:
                uow.emit(replace(event, revision=revision), revision)
        self._busy.discard(vpd)
        if any(mark.is_busy for mark in event.marks):
            self._busy.add(vpd)
        return bool(revision)

    async def _describe_sources(self, vpd: str, now: datetime) -> TrustSources:
        return TrustSources(
            self._trusts[vpd],
            self._policies[vpd].kinds,
            polled_at=[poller.training_read_at[vpd] for poller in self._pollers if vpd in poller.training_read_at],
            has_unread=self._has_unread is not None and await self._has_unread(vpd),
            settled_before=now - SETTLE_TIME if self._has_unread else now,
        )


def _compute_digest(event: events.SourcesApplied) -> str:
    """A time that has moved within its day is not worth an event."""
    marks = tuple(replace(mark, up_to=mark.up_to.partition("T")[0]) for mark in event.marks)
    by_day = replace(event, at=event.at.partition("T")[0], marks=marks)
    return hashlib.sha256(events.encode(by_day)).hexdigest()


_WITH_WAITING_FILES: Final = text("SELECT DISTINCT vpd FROM ingest.files WHERE status = 'checked'")

# The revision is a time, so that it still rises after this table has been restored from a backup.
_SAVE: Final = text("""
INSERT INTO ingest.progress AS stored (vpd, digest) VALUES (:vpd, :digest)
ON CONFLICT (vpd) DO UPDATE SET digest = excluded.digest WHERE stored.digest IS DISTINCT FROM excluded.digest
RETURNING CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint)
""")
