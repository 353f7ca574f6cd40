"""Polls for overdue confirmations and for confirmations that match nothing, and publishes each once.

Any number of replicas may poll at once, because each skips rows that another has locked.
"""

# ruff: noqa: S608 - statements are made of constants

from collections.abc import Mapping, Sequence
from datetime import date, datetime
from typing import Any, Final

import structlog
from sqlalchemy import Row, and_, func, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations import stats
from services.confirmations.deadlines import due_at, latest_overdue_day
from services.confirmations.intake import ANSWER_STREAM
from services.confirmations.matching.queries import IS_ERASED, WITHOUT_DETAILS
from services.confirmations.schema import FILES_READ, ITEMS
from shared import events
from shared.common.metrics.registry import Metrics
from shared.config import TrustConfig
from shared.db.conditions import any_of, has_rows
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events.files_read import are_files_read
from shared.events.terms import NO_CAUSE

BATCH_SIZE: Final = 500
"""Events published in one transaction."""

log = structlog.get_logger(__name__)


HAS_WORK: Final = any_of(
    stats.HAS_UNSETTLED,
    has_rows("confirmations.file_answers", "NOT known AND NOT told"),
    has_rows("confirmations.answers", "NOT fits AND NOT told"),
)
"""SQL condition: something may be overdue, an anomaly may have to be published, or a gauge is not 0."""


class ConfirmationMonitor:
    """Monitors every trust's confirmation deadlines and anomalies."""

    def __init__(self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], grace_seconds: float = 0.0) -> None:
        """``grace_seconds`` delays reporting an anomaly, because the matching item may still be in transit."""
        self._work = work
        self._trusts: Mapping[str, TrustConfig] = {trust.vpd: trust for trust in trusts}
        self._grace_seconds = grace_seconds
        self._metrics_updated_at: datetime | None = None

    async def run(self) -> int:
        """Publish overdue items and anomalies. Return the number processed."""
        published = await self._publish_overdue(tuple(self._trusts)) + await self._publish_anomalies()
        await self._update_metrics()
        return published

    async def check(self, vpd: str, day: date) -> Mapping[str, int]:
        """Publish overdue items, then count the open and overdue items due by the end of ``day``.

        Idempotent for any day. The counts are zero for a trust that is not configured.
        """
        trust = self._trusts.get(vpd)
        if trust is None:
            return {"open": 0, "overdue": 0}
        while await self._publish_overdue((vpd,)):
            pass
        end = datetime.combine(day, datetime.max.time(), self._work.clock.now().tzinfo)
        upto = latest_overdue_day(trust.calendar, trust.completions.answer_days, end)
        async with self._work.reading() as connection:
            return await _count_open_until(connection, vpd, upto)

    async def _publish_overdue(self, vpds: Sequence[str]) -> int:
        now = self._work.clock.now()
        upto = {
            vpd: latest_overdue_day(self._trusts[vpd].calendar, self._trusts[vpd].completions.answer_days, now)
            for vpd in vpds
        }
        async with self._work.unit() as uow:
            read_at = {row.vpd: row.at for row in await uow.connection.execute(select(FILES_READ))}
            cutoffs = {vpd: day for vpd, day in upto.items() if day and are_files_read(read_at.get(vpd), now)}
            columns = {"vpd": list(cutoffs), "upto": list(cutoffs.values()), "now": now, "most": BATCH_SIZE}
            rows = list(await uow.connection.execute(_OVERDUE, columns))
            for row in rows:
                self._emit_overdue(uow, row)
        return len(rows)

    def _emit_overdue(self, uow: UnitOfWork, row: Row[Any]) -> None:
        trust = self._trusts[row.vpd]
        due = due_at(trust.calendar, trust.completions.answer_days, row.sent_on)
        event = events.ConfirmationOverdue(
            vpd=row.vpd, cause=NO_CAUSE, reference=row.reference, person_id=row.person_id, key=row.key,
            sent_file=row.sent_file, position=row.position, change=row.change, sent_at=row.sent_at.isoformat(),
            due_at=due.isoformat() if due else "", file_number=row.file_number,
        )  # fmt: skip
        uow.emit(event, row.sent_file, row.position)

    async def _publish_anomalies(self) -> int:
        """Record confirmations that still match nothing, then publish every unresolved, unpublished anomaly."""
        limits = {"patience": self._grace_seconds, "most": BATCH_SIZE}
        async with self._work.unit() as uow:
            results = [
                await uow.connection.execute(statement, limits)
                for statement in (_FLAG_UNMATCHED_HEADERS, _FLAG_UNMATCHED_RECORDS)
            ]
            rows = list(await uow.connection.execute(_CLAIM_UNPUBLISHED, limits))
            for row in rows:
                _emit_unmatched(uow, row)
        return len(rows) + sum(max(result.rowcount, 0) for result in results)

    async def _update_metrics(self) -> None:
        """Update the gauges at most once a minute."""
        now = self._work.clock.now().replace(second=0, microsecond=0)
        if self._metrics_updated_at == now:
            return
        async with self._work.reading() as connection:
            active_vpds = await stats.active_trusts(connection, tuple(self._trusts))
            for vpd in self._trusts:
                if vpd in active_vpds:
                    await set_gauges(connection, vpd, self._work.clock.now(), self._work.metrics)
                else:
                    self._work.metrics.completions_overdue.labels(vpd).set(0)
                    self._work.metrics.completions_oldest_open_seconds.labels(vpd).set(0)
                    self._work.metrics.confirmations_unmatched.labels(vpd).set(0)
        self._metrics_updated_at = now


async def set_gauges(connection: AsyncConnection, vpd: str, now: datetime, metrics: Metrics) -> None:
    """Set a trust's gauges."""
    open_items = await stats.summarise_open(connection, vpd)
    metrics.completions_overdue.labels(vpd).set(open_items["overdue"])
    oldest = open_items["oldest"]
    metrics.completions_oldest_open_seconds.labels(vpd).set((now - oldest).total_seconds() if oldest else 0)
    metrics.confirmations_unmatched.labels(vpd).set(await stats.count_unmatched(connection, vpd))


async def _count_open_until(connection: AsyncConnection, vpd: str, upto: date | None) -> dict[str, int]:
    """Count the open items sent on or before a date, and how many of them were reported overdue."""
    if upto is None:
        return {"open": 0, "overdue": 0}
    condition = and_(ITEMS.c.vpd == vpd, ITEMS.c.state == "open", ITEMS.c.sent_on <= upto)
    query = select(func.count(), stats.count_where(ITEMS.c.overdue_at.is_not(None))).where(condition)
    number, overdue = (await connection.execute(query)).one()
    return {"open": number, "overdue": overdue}


def _emit_unmatched(uow: UnitOfWork, row: Row[Any]) -> None:
    event = events.ConfirmationUnmatched(
        vpd=row.vpd, cause=events.Cause(ANSWER_STREAM, row.file, row.file_no), line=row.line, reason=row.reason,
        reference=row.reference, sent_file=row.sent_file, position=row.position or 0,
    )  # fmt: skip
    uow.emit(event, row.file, row.line, row.reason)
    log.warning("unmatched ESR confirmation", vpd=row.vpd, file=row.file, line=row.line, code=row.reason)


# Materialized because, inside a join, the planner may rerun the selection for each row and exceed ``most``.
_OVERDUE: Final = text(
    "WITH d AS MATERIALIZED (SELECT o.vpd, o.sent_file, o.position "
    "FROM unnest(CAST(:vpd AS text[]), CAST(:upto AS date[])) AS t(vpd, upto) JOIN confirmations.items o "
    "ON o.vpd = t.vpd AND o.sent_on <= t.upto WHERE o.state = 'open' AND o.overdue_at IS NULL "
    "ORDER BY o.vpd, o.sent_on LIMIT :most FOR UPDATE OF o SKIP LOCKED) "
    "UPDATE confirmations.items i SET overdue_at = :now FROM d "
    "WHERE (i.vpd, i.sent_file, i.position) = (d.vpd, d.sent_file, d.position) RETURNING i.*"
)

_FLAG_UNMATCHED_HEADERS: Final = text(
    "WITH odd AS MATERIALIZED (SELECT h.vpd, h.file, h.line FROM confirmations.file_answers h "
    "JOIN confirmations.cmc_files c USING (vpd, file) WHERE c.complete AND NOT h.known AND NOT h.told "
    "AND NOT EXISTS (SELECT FROM confirmations.sent_files s WHERE (s.vpd, s.sent_file) = (h.vpd, h.sent_file) "
    "AND s.sent > 0) ORDER BY 1, 2, 3 LIMIT :most FOR UPDATE OF h SKIP LOCKED), "
    "marked AS (UPDATE confirmations.file_answers h SET told = true FROM odd "
    "WHERE (h.vpd, h.file, h.line) = (odd.vpd, odd.file, odd.line) RETURNING h.*) "
    "INSERT INTO confirmations.findings (vpd, file, line, reason, file_no, reference, sent_file, stands) "
    "SELECT vpd, file, line, 'C101', file_no, '', sent_file, true FROM marked ON CONFLICT DO NOTHING"
)

_FLAG_UNMATCHED_RECORDS: Final = text(
    f"WITH odd AS MATERIALIZED (SELECT a.vpd, a.file, a.line, {IS_ERASED} AS is_erased FROM confirmations.answers a "
    "JOIN confirmations.cmc_files c USING (vpd, file) LEFT JOIN confirmations.sent_files s "
    "ON (s.vpd, s.sent_file) = (a.vpd, a.sent_file) WHERE c.complete AND NOT a.fits AND NOT a.told "
    "AND (a.head = 0 OR s.sent > 0) ORDER BY 1, 2, 3 LIMIT :most FOR UPDATE OF a SKIP LOCKED), "
    f"erased AS (UPDATE confirmations.answers a SET told = true, {WITHOUT_DETAILS} FROM odd "
    "WHERE (a.vpd, a.file, a.line) = (odd.vpd, odd.file, odd.line) AND odd.is_erased), "
    "marked AS (UPDATE confirmations.answers a SET told = true FROM odd "
    "WHERE (a.vpd, a.file, a.line) = (odd.vpd, odd.file, odd.line) AND NOT odd.is_erased RETURNING a.*) "
    "INSERT INTO confirmations.findings (vpd, file, line, reason, file_no, reference, sent_file, stands) "
    "SELECT m.vpd, m.file, m.line, CASE WHEN m.head = 0 THEN 'C108' WHEN EXISTS (SELECT FROM confirmations.items i "
    "WHERE (i.vpd, i.reference) = (m.vpd, m.reference)) THEN 'C103' ELSE 'C102' END, "
    "m.file_no, m.reference, m.sent_file, true FROM marked m ON CONFLICT DO NOTHING"
)

_CLAIM_UNPUBLISHED: Final = text(
    "WITH o AS MATERIALIZED (SELECT n.vpd, n.file, n.line, n.reason, a.position "
    "FROM confirmations.findings n JOIN confirmations.cmc_files c USING (vpd, file) "
    "LEFT JOIN confirmations.answers a ON (a.vpd, a.file, a.line) = (n.vpd, n.file, n.line) "
    "WHERE n.stands AND NOT n.told AND c.complete AND n.found_at <= now() - make_interval(secs => :patience) "
    "ORDER BY n.vpd, n.file, n.line, n.reason LIMIT :most FOR UPDATE OF n SKIP LOCKED) "
    "UPDATE confirmations.findings f SET told = true FROM o "
    "WHERE (f.vpd, f.file, f.line, f.reason) = (o.vpd, o.file, o.line, o.reason) "
    "RETURNING f.vpd, f.file, f.line, f.reason, f.file_no, f.reference, f.sent_file, o.position"
)
