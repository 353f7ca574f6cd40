"""Records what the LMS held before the bridge wrote to it. The first record of each value is the one that stays.

A record is stored before its write is sent, so a crash can leave one too many but never one too few.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Sequence
from datetime import date
from itertools import chain
from typing import TYPE_CHECKING, Final

import msgspec
from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.changes import EarlierValue, ReplacedBy
from services.outbound.model.drift import Drift
from services.outbound.store.schema import EARLIER_VALUES
from shared.db.bulk import build_bulk_insert, execute_bulk, to_json
from shared.db.conditions import one_of

if TYPE_CHECKING:
    from shared.contracts.lms.reconciliation import OverwriteQuery


async def record(connection: AsyncConnection, vpd: str, cause: ReplacedBy, values: Sequence[EarlierValue]) -> None:
    """Store the values that have no record yet."""
    ordered = sorted(values, key=lambda value: (value.person_id, value.kind, value.key))
    rows = [(value.person_id, value.kind, value.key, to_json(value)) for value in ordered]
    await execute_bulk(connection, _INSERT, _COLUMNS, rows, vpd=vpd, cause=cause)
    if cause == "repair":
        keys = [(value.person_id, value.key) for value in ordered]
        await execute_bulk(connection, _MOVE_TO_END, ("people", "keys"), keys, vpd=vpd)


async def load(
    connection: AsyncConnection, vpd: str, cause: ReplacedBy, people: Collection[str]
) -> defaultdict[str, list[EarlierValue]]:
    """Return these people's records."""
    values = defaultdict(list)
    query = select(_C.person_id, _C.value).where(_C.vpd == vpd, _C.cause == cause, one_of(_C.person_id, people))
    for row in await connection.execute(query.order_by(_C.person_id, _C.kind, _C.key)):
        values[row.person_id].append(msgspec.convert(row.value, EarlierValue))
    return values


async def list_overwritten(connection: AsyncConnection, vpd: str, query: OverwriteQuery) -> list[EarlierValue]:
    """Return a page of the values that repairs have overwritten, in order of person."""
    person_id, _, key = query.after.rpartition("/")
    params = {"vpd": vpd, "person_id": person_id, "key": key, "limit": query.limit}
    params |= {"only": query.only, "day": str(query.day or "")}
    return [msgspec.convert(value, EarlierValue) for value in await connection.scalars(_OVERWRITTEN, params)]


async def list_repair_keys(connection: AsyncConnection, vpd: str) -> set[str]:
    """Return all that ``list_overwritten`` can select by besides a person ID."""
    rows = (await connection.execute(select(_C.person_id, _C.key).where(_C.vpd == vpd, _C.cause == "repair"))).all()
    return {name for row in rows for name in (row.key, row.key.partition(":")[0])} - {row.person_id for row in rows}


async def list_people(connection: AsyncConnection, vpd: str, cause: ReplacedBy, limit: int) -> list[str]:
    """Return the first people who have records, in order of ID."""
    query = select(_C.person_id).distinct().where(_C.vpd == vpd, _C.cause == cause)
    return list(await connection.scalars(query.order_by(_C.person_id).limit(limit)))


async def delete(connection: AsyncConnection, vpd: str, causes: Sequence[ReplacedBy], people: Collection[str]) -> None:
    """Delete these people's records."""
    query = EARLIER_VALUES.delete().where(_C.vpd == vpd, one_of(_C.cause, causes), one_of(_C.person_id, people))
    await connection.execute(query)


async def delete_overwritten(connection: AsyncConnection, vpd: str, drifts: Sequence[Drift]) -> None:
    """Delete the records of values that have been put back, on whichever days they were overwritten."""
    restored = []
    for records in await _find_overwrites(connection, vpd, drifts):
        restored += records
    await _delete_overwrites(connection, vpd, restored)


async def delete_retries(connection: AsyncConnection, vpd: str, refused: Sequence[Drift], today: date) -> None:
    """Delete today's records of refused writes. A value's only record stays, as an LMS may refuse a write half-way."""
    retries = []
    for records in await _find_overwrites(connection, vpd, refused):
        if any(value.overwritten_on != today for value in records):
            retries += [value for value in records if value.overwritten_on == today]
    await _delete_overwrites(connection, vpd, retries)


async def _find_overwrites(connection: AsyncConnection, vpd: str, drifts: Sequence[Drift]) -> list[list[EarlierValue]]:
    """Return the records of each difference's values."""
    if not drifts:
        return []
    stored = await load(connection, vpd, "repair", {drift.person_id for drift in drifts})
    records = defaultdict(list)
    for value in chain.from_iterable(stored.values()):
        if value.drift:
            records[value.drift.id, value.drift.fingerprint].append(value)
    return [records[drift.id, drift.fingerprint] for drift in drifts]


async def _delete_overwrites(connection: AsyncConnection, vpd: str, values: Sequence[EarlierValue]) -> None:
    if values:
        is_overwritten = (_C.vpd == vpd) & (_C.cause == "repair") & one_of(_C.key, [value.key for value in values])
        await connection.execute(EARLIER_VALUES.delete().where(is_overwritten))


_C: Final = EARLIER_VALUES.c
_COLUMNS: Final = ("person_id", "kind", "key", "value")
_INSERT: Final = build_bulk_insert(EARLIER_VALUES, _COLUMNS, scalars=("vpd", "cause"), on_conflict="ignore")

_MOVE_TO_END: Final = text("""
UPDATE outbound.earlier_values e SET value = e.value || jsonb_build_object('position', (
    SELECT COALESCE(max(CAST(o.value->>'position' AS integer)), 0) + 1 FROM outbound.earlier_values o
    WHERE (o.vpd, o.cause, o.person_id) = (e.vpd, e.cause, e.person_id)))
WHERE vpd = :vpd AND cause = 'repair' AND person_id = ANY(CAST(:people AS text[])) AND key = ANY(CAST(:keys AS text[]))
""")

_OVERWRITTEN: Final = text("""
SELECT value FROM outbound.earlier_values WHERE vpd = :vpd AND cause = 'repair'
    AND (person_id, key) > (:person_id, :key) AND :only IN ('', person_id, key, split_part(key, ':', 1))
    AND :day IN ('', value->>'overwritten_on') ORDER BY person_id, key LIMIT :limit
""")
