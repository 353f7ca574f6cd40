"""Compares snapshot reports to find new, changed and removed rows.

A digest of each row sent is stored in the checkpoint's transaction, so rereading a file from any checkpoint sends the
same messages and omits nothing.
"""

import hashlib
from collections.abc import Mapping, Sequence
from typing import Any, Final

import structlog
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.ingest.source import ReportRowKey, SnapshotReport
from services.ingest.splitting.chunks import RecordChunk
from services.ingest.splitting.leases import SplitLease
from shared import records
from shared.accounting import Fate, LineFate
from shared.db.unit_of_work import UnitOfWork
from shared.lms.files import GONE
from shared.messaging.message import Message, derived_id, trace_of
from shared.messaging.topology import LMS

MAX_REMOVED_ROWS: Final = 100
"""Up to this many rows missing from a report are published as removed at once, whatever its size."""

MAX_REMOVED_SHARE: Final = 0.05
"""The same limit as a share of all rows.

Beyond both, rows are removed only if the next report also omits them: a truncated or differently filtered report must
not end everyone's certifications.
"""

log = structlog.get_logger(__name__)


class UnchangedRowFilter:
    """Filters out report rows that are unchanged since they were last sent, for one lease."""

    def __init__(self, engine: AsyncEngine, lease: SplitLease, report: SnapshotReport) -> None:
        self._engine = engine
        self._lease = lease
        self._report = report
        self._sent_keys: set[ReportRowKey] = set()

    async def filter_chunk(self, chunk: RecordChunk) -> None:
        """Sort a chunk's rows into messages and unchanged lines.

        Rows already sent from this same file are sent again. Either the file is being reread after the broker lost
        data, or it has two rows for one person and certification and the later must come last.
        """
        rows, chunk.rows = chunk.rows, []
        if not rows:
            return
        async with self._engine.connect() as connection:
            digests = await _load_digests(connection, self._lease, self._report, [key for key, _ in rows])
        for key, message in rows:
            digest = hashlib.blake2b(message.body, digest_size=16).digest()
            if not key.is_removal and key not in self._sent_keys and digests.get(key) == digest:
                chunk.ignored.append(LineFate(message.line, Fate.UNCHANGED, 0))
                chunk.seen.append(key)
            else:
                chunk.messages.append(message)
                chunk.digests[key] = digest
                self._sent_keys.add(key)


async def record_rows(
    uow: UnitOfWork, lease: SplitLease, report: SnapshotReport, sent: RecordChunk, *, done: bool
) -> None:
    """Record the rows sent and seen. At the end of a current-state report, publish the removed rows."""
    if sent.digests:
        keys = sorted(sent.digests, key=_identity)
        digests = [sent.digests[key] for key in keys]
        await uow.connection.execute(_UPSERT_DIGESTS, _columns(lease, report, keys) | {"digest": digests})
    if report.current and sent.seen:
        keys = sorted(set(sent.seen), key=_identity)
        await uow.connection.execute(_MARK_SEEN, _columns(lease, report, keys))
    if report.current and done:
        for key in await _delete_removed(uow.connection, lease, report):
            uow.messages.append(_removal_message(lease, report, key, uow.timestamp))


async def _load_digests(
    connection: AsyncConnection, lease: SplitLease, report: SnapshotReport, keys: Sequence[ReportRowKey]
) -> Mapping[ReportRowKey, bytes]:
    """Return the digests of rows published from earlier files."""
    rows = await connection.execute(_DIGESTS, _columns(lease, report, keys))
    return {ReportRowKey(row.user_idnumber, row.certification_idnumber, row.moment): row.digest for row in rows}


async def _delete_removed(connection: AsyncConnection, lease: SplitLease, report: SnapshotReport) -> list[ReportRowKey]:
    """Delete and return the rows missing from the report. If there are too many, only those missed before."""
    params = {"vpd": lease.vpd, "report": report.name, "number": lease.number}
    counts = (await connection.execute(_COUNT, params)).one()
    too_many = counts.missing > max(MAX_REMOVED_ROWS, MAX_REMOVED_SHARE * counts.rows)
    if too_many:
        log.warning("too many rows missing from report", vpd=lease.vpd, file=lease.name, records=counts.missing)
    rows = await connection.execute(_DELETE_REMOVED, params | {"all": not too_many})
    removed = [ReportRowKey(row.user_idnumber, row.certification_idnumber, row.moment) for row in rows]
    if too_many:
        await connection.execute(_MARK_MISSED, params)
    return sorted(removed, key=_identity)


def _removal_message(lease: SplitLease, report: SnapshotReport, key: ReportRowKey, timestamp: int) -> Message:
    fields = {
        "user_idnumber": key.user_idnumber,
        "certification_idnumber": key.certification_idnumber,
        "status": GONE,
    }
    return Message(
        exchange=LMS,
        type="certification.upsert",
        message_id=derived_id(GONE, lease.vpd, report.name, *_identity(key), lease.number),
        vpd=lease.vpd,
        body=records.encode(fields),
        stream=lease.stream,
        file=lease.name,
        file_no=lease.number,
        timestamp=timestamp,
        traceparent=trace_of(lease.vpd, lease.name, 0),
    )


def _identity(key: ReportRowKey) -> tuple[str, str, str]:
    return (key.user_idnumber, key.certification_idnumber, key.moment)


def _columns(lease: SplitLease, report: SnapshotReport, keys: Sequence[ReportRowKey]) -> dict[str, Any]:
    return {
        "vpd": lease.vpd,
        "report": report.name,
        "number": lease.number,
        "user_idnumber": [key.user_idnumber for key in keys],
        "certification_idnumber": [key.certification_idnumber for key in keys],
        "moment": [key.moment for key in keys],
    }


_KEYS: Final = """unnest(
    CAST(:user_idnumber AS text[]), CAST(:certification_idnumber AS text[]), CAST(:moment AS text[])
) AS t(user_idnumber, certification_idnumber, moment)"""
_IN_REPORT: Final = "r.vpd = :vpd AND r.report = :report"
_SAME_KEY: Final = (
    "(r.user_idnumber, r.certification_idnumber, r.moment) = (t.user_idnumber, t.certification_idnumber, t.moment)"
)

_DIGESTS: Final = text(f"""
SELECT user_idnumber, certification_idnumber, moment, h.digest
FROM {_KEYS}
CROSS JOIN LATERAL (SELECT r.digest, r.sent_by FROM ingest.reported r WHERE {_IN_REPORT} AND {_SAME_KEY} LIMIT 1) h
WHERE h.sent_by <> :number
""")  # noqa: S608
"""Looks up row by row by key. Until a new table is analysed, the planner would scan it for every chunk."""

_UPSERT_DIGESTS: Final = text("""
INSERT INTO ingest.reported AS r
    (vpd, report, user_idnumber, certification_idnumber, moment, digest, sent_by, seen_in, missed)
SELECT :vpd, :report, user_idnumber, certification_idnumber, moment, digest,
    CAST(:number AS bigint), CAST(:number AS bigint), false
FROM unnest(
    CAST(:user_idnumber AS text[]), CAST(:certification_idnumber AS text[]), CAST(:moment AS text[]),
    CAST(:digest AS bytea[])
) AS t(user_idnumber, certification_idnumber, moment, digest)
ON CONFLICT (vpd, report, user_idnumber, certification_idnumber, moment) DO UPDATE
SET digest = excluded.digest, sent_by = excluded.sent_by, seen_in = excluded.seen_in, missed = false
""")

_MARK_SEEN: Final = text(f"""
UPDATE ingest.reported r SET seen_in = :number, missed = false
FROM {_KEYS}
WHERE {_IN_REPORT} AND {_SAME_KEY} AND r.seen_in < :number
""")  # noqa: S608

_COUNT: Final = text(f"""
SELECT count(*) AS rows, count(*) FILTER (WHERE r.seen_in < :number) AS missing
FROM ingest.reported r WHERE {_IN_REPORT}
""")  # noqa: S608

_DELETE_REMOVED: Final = text(f"""
DELETE FROM ingest.reported r
WHERE {_IN_REPORT} AND r.seen_in < :number AND (r.missed OR CAST(:all AS boolean))
RETURNING user_idnumber, certification_idnumber, moment
""")  # noqa: S608

_MARK_MISSED: Final = text(f"""
UPDATE ingest.reported r SET missed = true WHERE {_IN_REPORT} AND r.seen_in < :number
""")  # noqa: S608
