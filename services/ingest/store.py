"""Queries for ``ingest``: files, their checkpoints and their outcome totals."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

import msgspec
from sqlalchemy import Row, func, select, text, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import ACCEPTED_STATUSES, FEED_STREAMS, AdmissionDecision, StreamFile
from services.ingest.schema import FILES, METADATA
from shared.accounting import Fate, summary
from shared.db import locks
from shared.db.bulk import execute_bulk
from shared.db.conditions import has_rows, one_of
from shared.esr.faults import FileCode
from shared.esr.specification.layout import SEQUENCE_SPAN
from shared.events import Told

if TYPE_CHECKING:
    from services.ingest.source import FileCheckResult

__all__ = ["METADATA"]

AnyRow = Row[*tuple[Any, ...]]


@dataclass(frozen=True, slots=True)
class Arrival:
    """Metadata of a received file."""

    vpd: str
    name: str
    sha256: str
    origin: str
    size: int
    mtime_ns: int
    found_as: str = ""
    """Its name in the folder, if different."""


NEW: Final = 0
KNOWN: Final = -1
RECOVERED: Final = -2


async def add_arrival(connection: AsyncConnection, arrival: Arrival, now: datetime) -> int:
    """Record an arrival. Return NEW, KNOWN (already seen), RECOVERED, or the number of repeats of these bytes.

    RECOVERED means that the archive had lost the file and it has been supplied again.
    """
    row = insert(FILES).values(**asdict(arrival), received_at=now, status="received")
    added = await connection.execute(row.on_conflict_do_nothing().returning(FILES.c.name))
    if added.first() is not None:
        return NEW
    condition = is_arrival(arrival.vpd, arrival.name, arrival.sha256)
    recovery = update(FILES).where(condition, FILES.c.code == FileCode.F019)
    if (await connection.execute(recovery.values(code="", reason="", mtime_ns=arrival.mtime_ns))).rowcount:
        return RECOVERED
    repeated = await connection.scalar(
        update(FILES)
        .where(condition, FILES.c.mtime_ns < arrival.mtime_ns)
        .values(repeats=FILES.c.repeats + 1, mtime_ns=arrival.mtime_ns, purged_at=None)
        .returning(FILES.c.repeats)
    )
    return repeated or KNOWN


async def find_known(
    connection: AsyncConnection, vpd: str, signatures: Sequence[tuple[str, int, int]]
) -> set[tuple[str, int, int]]:
    """Return which of these (name, size, modification time) were already ingested. Names are never purged.

    For a file saved again under the same name only the newest version counts, as an older one may be put back.
    """
    rows = await execute_bulk(connection, _KNOWN, ("name", "size", "mtime"), signatures, vpd=vpd)
    return {(row.name, row.size, row.mtime_ns) for row in rows}


HAS_UNREPORTED: Final = has_rows("ingest.files", "is_unreported")

HAS_UNDECIDED: Final = has_rows("ingest.files", "status IN ('received', 'checked', 'held')")
"""SQL condition: ``list_undecided`` may find a file."""


async def list_undecided(connection: AsyncConnection, vpds: Sequence[str]) -> Sequence[AnyRow]:
    """Return these trusts' arrivals that wait to be validated or admitted, oldest first.

    Unnumbered files are numbered in this order. A file received over HTTP is dated by its arrival.
    """
    waiting = select(FILES).where(FILES.c.status.in_(("received", "checked", "held")), one_of(FILES.c.vpd, vpds))
    received_ns = func.extract("epoch", FILES.c.received_at) * 1_000_000_000
    age = func.coalesce(func.nullif(FILES.c.mtime_ns, 0), received_ns)
    query = waiting.order_by(FILES.c.vpd, age, FILES.c.name)
    return (await connection.execute(query)).all()


async def set_checked(connection: AsyncConnection, vpd: str, name: str, sha256: str, checked: FileCheckResult) -> bool:
    """Store a validation result. Return False if another replica already did."""
    first = checked.faults[0] if checked.faults else None
    number = checked.number
    if not number and not first:
        number = int(await connection.scalar(_NEXT_NUMBER, {"vpd": vpd, "stream": checked.stream}) or 1)
    result = await connection.execute(
        update(FILES)
        .where(is_arrival(vpd, name, sha256), FILES.c.status == "received")
        .values(
            status="quarantined" if first else "checked",
            code=first.code if first else "",
            reason=first.text if first else "",
            faults=[asdict(fault) for fault in checked.faults or checked.warnings],
            stream=checked.stream,
            kind=checked.kind,
            mode=checked.mode,
            number=number,
            seq=checked.seq or number % SEQUENCE_SPAN,
            records=checked.records,
            previous_run=checked.previous_run,
            current_run=checked.current_run,
        )
    )
    return bool(result.rowcount)


async def lock_trust(connection: AsyncConnection, vpd: str) -> None:
    """Serialise admission decisions on a trust's files across replicas."""
    await locks.lock_for_transaction(connection, locks.make_admission_key(vpd))


RECENT_FILE_COUNT: Final = 100
"""How many of a stream's newest files can affect ordering. Far more than arrive in a week."""


async def load_stream(connection: AsyncConnection, vpd: str, stream: str, recent: int = 0) -> list[StreamFile]:
    """Return a stream's waiting, accepted and discarded files.

    Finished files are included only if they are recent or share a name with a waiting file.
    """
    params = {"vpd": vpd, "stream": stream, "recent": recent or RECENT_FILE_COUNT}
    rows = await connection.execute(_STREAM_FILES, params)
    return [StreamFile(**row._asdict()) for row in rows]


async def save_admission(connection: AsyncConnection, vpd: str, decision: AdmissionDecision, *, bundled: bool) -> None:
    """Store an admission decision, and whether the file's records are sent in bundles."""
    await connection.execute(
        update(FILES)
        .where(is_arrival(vpd, decision.file.name, decision.file.sha256))
        .values(status=decision.status, code=decision.code, reason=decision.reason, bundled=bundled)
        .values(number=decision.file.number)
    )


async def lock_accepted(connection: AsyncConnection, files: Sequence[tuple[str, str]]) -> dict[tuple[str, str], AnyRow]:
    """Lock the accepted files with these names, in primary key order."""
    ordered = sorted(files)
    rows = await connection.execute(_LOCK, {"vpd": [vpd for vpd, _ in ordered], "name": [name for _, name in ordered]})
    return {(row.vpd, row.name): row for row in rows}


async def save_outcomes(
    connection: AsyncConnection,
    row: AnyRow,
    fates: Counter[Fate],
    event_counts: Sequence[Told],
    *,
    complete_at: datetime | None,
) -> None:
    """Store a file's outcome totals, event counts and completion time."""
    values: dict[str, Any] = {
        "fates": {str(int(fate)): number for fate, number in sorted(fates.items()) if number},
        "told": [msgspec.structs.astuple(counter) for counter in event_counts],
    }
    if complete_at is not None:
        values |= {"status": "complete", "completed_at": complete_at, "is_unreported": row.mode == "full"}
    await connection.execute(update(FILES).where(is_arrival(row.vpd, row.name, row.sha256)).values(values))


def outcome_counts(row: AnyRow) -> Counter[Fate]:
    """Return a file's line counts by outcome."""
    return Counter({Fate(int(fate)): number for fate, number in row.fates.items()})


def stored_event_counts(row: AnyRow) -> list[Told]:
    """Return the counts of events derived from a file."""
    return [Told(*counter) for counter in row.told]


async def previous_file_number(connection: AsyncConnection, row: AnyRow) -> int:
    """Return the number of the previous complete file in the same stream, or 0 if there is none."""
    streams = FEED_STREAMS if row.stream in FEED_STREAMS else (row.stream,)
    condition = (FILES.c.vpd == row.vpd) & FILES.c.stream.in_(streams) & (FILES.c.number < row.number)
    return await connection.scalar(select(func.max(FILES.c.number)).where(condition, FILES.c.status == "complete")) or 0


async def list_all(connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
    """Return every arrival of a trust with its status and totals, in order of arrival."""
    query = (
        select(FILES)
        .where(FILES.c.vpd == vpd)
        .order_by(FILES.c.received_at, FILES.c.stream, FILES.c.number, FILES.c.name)
    )
    return [describe(row) for row in await connection.execute(query)]


def describe(row: AnyRow) -> dict[str, Any]:
    """Return the JSON representation of a received file, for the API and CLI."""
    fates = outcome_counts(row)
    accounted = summary(fates) if row.status in ACCEPTED_STATUSES else {}
    reasons = {fate.reason: number for fate, number in fates.items() if fate.group in ("parked", "ignored")}
    return {
        "vpd": row.vpd,
        "name": row.name,
        "received_at": row.received_at.isoformat(),
        "kind": row.kind,
        "status": row.status,
        "code": row.code,
        "reason": row.reason,
        "faults": row.faults,
        "warned_records": row.warnings,
        "repeats": row.repeats,
        "records": row.records,
        "accounted": accounted,
        "reasons": reasons,
        "adds_up": row.status == "complete",
        "released": row.released,
        "answered": row.answered,
        "sha256": row.sha256,
    }


def is_arrival(vpd: str, name: str, sha256: str) -> Any:  # noqa: ANN401 - a SQL condition
    """Build the SQL condition that selects one received file."""
    return (FILES.c.vpd == vpd) & (FILES.c.name == name) & (FILES.c.sha256 == sha256)


_NEXT_NUMBER: Final = text(
    "SELECT COALESCE(max(number), 0) + 1 FROM ingest.files WHERE vpd = :vpd AND stream = :stream"
)

_STREAM_FILES: Final = text(
    "WITH stream AS MATERIALIZED ("
    "SELECT name, sha256, number, seq, kind, mode, status, code, previous_run, current_run, released "
    "FROM ingest.files WHERE vpd = :vpd AND stream = :stream "
    "AND status NOT IN ('received', 'quarantined', 'refused')), "
    "waiting AS (SELECT * FROM stream WHERE status IN ('checked', 'held')), "
    "settled AS (SELECT * FROM stream WHERE status NOT IN ('checked', 'held')) "
    "SELECT w.*, EXISTS (SELECT FROM ingest.files o WHERE o.vpd = :vpd AND o.name = w.name AND o.stream <> :stream "
    "AND o.status IN ('ready', 'splitting', 'split', 'complete')) AS name_taken FROM waiting w UNION "
    "SELECT *, false FROM settled WHERE status NOT IN ('complete', 'discarded') OR name IN (SELECT name FROM waiting) "
    "OR number >= (SELECT min(number) FROM (SELECT number FROM settled ORDER BY number DESC LIMIT :recent) n)"
)

_KNOWN: Final = text(
    "WITH t AS MATERIALIZED (SELECT * FROM unnest(CAST(:name AS text[]), CAST(:size AS bigint[]), "
    "CAST(:mtime AS bigint[])) AS t(name, size, mtime_ns)), "
    "later AS MATERIALIZED (SELECT DISTINCT ON (found_as) found_as, size, mtime_ns FROM ingest.files "
    "WHERE vpd = :vpd AND found_as <> '' AND found_as IN (SELECT name FROM t) "
    "ORDER BY found_as, length(name) DESC, name DESC) "
    "SELECT DISTINCT f.name, f.size, f.mtime_ns FROM ingest.files f JOIN t USING (name, size, mtime_ns) "
    "WHERE f.vpd = :vpd AND f.name NOT IN (SELECT found_as FROM later) "
    "UNION SELECT t.name, t.size, t.mtime_ns FROM later l JOIN t ON (t.name, t.size, t.mtime_ns) = "
    "(l.found_as, l.size, l.mtime_ns)"
)

_LOCK: Final = text(
    "SELECT f.* FROM ingest.files f JOIN unnest(CAST(:vpd AS text[]), CAST(:name AS text[])) AS t(vpd, name) "
    "USING (vpd, name) WHERE f.status IN ('ready', 'splitting', 'split', 'complete') "
    "ORDER BY f.vpd, f.name FOR UPDATE OF f"
)
