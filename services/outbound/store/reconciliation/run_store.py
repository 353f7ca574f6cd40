"""Requests for a reconciliation, and their results. Whichever replica holds the LMS lease carries them out."""

from datetime import datetime
from typing import Final

import msgspec
from sqlalchemy import ColumnElement, literal, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.drift import Run, RunResult
from services.outbound.store.schema import OPEN_RUN, RECONCILIATIONS
from services.outbound.store.to_lms import site_store

MAX_FAILURES: Final = 10
"""A run or a plan is abandoned after this many interruptions, so that an unreadable site is not read all day."""


async def request(connection: AsyncConnection, vpd: str, now: datetime, *, is_dry_run: bool = False) -> int:
    """Request a run and return its number. An identical request that has not started yet is reused."""
    return int(await connection.scalar(_REQUEST, {"vpd": vpd, "now": now, "is_dry_run": is_dry_run, "since": None}))


async def request_unless_covered(connection: AsyncConnection, vpd: str, now: datetime, since: datetime) -> bool:
    """Request a run that repairs, unless one was requested at or after ``since``. Return whether this did so."""
    params = {"vpd": vpd, "now": now, "is_dry_run": False, "since": since}
    return await connection.scalar(_REQUEST, params) is not None


async def get(connection: AsyncConnection, vpd: str, number: int) -> Run | None:
    """Return a run, or None if there is no such run."""
    return await _find(connection, vpd, _C.number == number)


async def get_latest(connection: AsyncConnection, vpd: str) -> Run | None:
    """Return the newest run that has read the LMS completely, or None."""
    return await _find(connection, vpd, _C.state.in_(("repairing", "done")))


async def get_open(connection: AsyncConnection, vpd: str, *, is_dry_run: bool) -> Run | None:
    """Return the oldest unfinished run of this kind, or None."""
    return await _find(connection, vpd, text(OPEN_RUN), _C.is_dry_run == literal(is_dry_run), oldest=True)  # type: ignore[arg-type]


async def start_attempt(connection: AsyncConnection, vpd: str, number: int, now: datetime) -> bool:
    """Count an attempt as failed until it succeeds, so that crashes count. Return False if the run is abandoned."""
    params = {"vpd": vpd, "number": number, "now": now, "most": MAX_FAILURES}
    return bool(await connection.scalar(_START, params) != "failed")


async def record_failure(connection: AsyncConnection, vpd: str, number: int, code: str) -> None:
    """Store why an attempt failed."""
    await connection.execute(update(RECONCILIATIONS).where(_C.vpd == vpd, _C.number == number).values(code=code))


async def save_result(
    connection: AsyncConnection, vpd: str, number: int, result: RunResult, finished_at: datetime | None
) -> None:
    """Store a round's counts. A run that is not finished waits for its repairs, and then reads the LMS again."""
    values = {
        "state": "done" if finished_at else "repairing",
        "finished_at": finished_at,
        "rounds": _C.rounds + (0 if finished_at else 1),
        "failures": 0,
        "code": "",
        "result": msgspec.to_builtins(result),
    }
    await connection.execute(update(RECONCILIATIONS).where(_C.vpd == vpd, _C.number == number).values(values))


async def _find(
    connection: AsyncConnection, vpd: str, *conditions: ColumnElement[bool], oldest: bool = False
) -> Run | None:
    query = select(RECONCILIATIONS).where(_C.vpd == vpd, *conditions)
    row = (await connection.execute(query.order_by(_C.number if oldest else _C.number.desc()).limit(1))).first()
    return msgspec.convert(row, Run, from_attributes=True) if row else None


_C: Final = RECONCILIATIONS.c


_REQUEST: Final = text(f"""
WITH site AS ({site_store.ENSURE_SITE}), covering AS (
    SELECT FROM outbound.reconciliations
    WHERE vpd = :vpd AND NOT is_dry_run AND requested_at >= :since AND state <> 'failed' LIMIT 1
), reused AS (
    UPDATE outbound.reconciliations SET requested_at = :now
    WHERE vpd = :vpd AND is_dry_run = :is_dry_run AND state = 'requested' AND failures = 0
        AND NOT EXISTS (SELECT FROM covering) RETURNING number
), added AS (
    INSERT INTO outbound.reconciliations (vpd, is_dry_run, state, requested_at)
    SELECT :vpd, :is_dry_run, 'requested', :now
    WHERE NOT EXISTS (SELECT FROM reused) AND NOT EXISTS (SELECT FROM covering) RETURNING number
)
SELECT number FROM reused UNION ALL SELECT number FROM added
""")

_START: Final = text("""
UPDATE outbound.reconciliations SET failures = failures + 1,
    state = CASE WHEN failures >= :most THEN 'failed' ELSE state END,
    finished_at = CASE WHEN failures >= :most THEN CAST(:now AS timestamptz) END
WHERE vpd = :vpd AND number = :number RETURNING state
""")
