"""Stores the differences that checks have found, and their progress."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.reconciliation.changes import Change, DifferenceCode
from services.outbound.reconciliation.tracking import Difference
from services.outbound.schema import DIFFERENCES
from shared.db.bulk import build_bulk_insert


async def lock_for_people(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, Difference]:
    """Lock and return these people's differences, by ID."""
    return {row.id: _to_difference(row) for row in await connection.execute(_LOCK, {"vpd": vpd, "people": people})}


async def replace_all(
    connection: AsyncConnection, vpd: str, previous: Mapping[str, Difference], current: Mapping[str, Difference]
) -> None:
    """Replace ``previous`` with ``current``, writing only what has changed."""
    await delete(connection, vpd, [difference for key, difference in previous.items() if key not in current])
    await save(connection, vpd, [difference for key, difference in current.items() if previous.get(key) != difference])


async def save(connection: AsyncConnection, vpd: str, differences: Sequence[Difference]) -> None:
    """Insert or update differences."""
    if not differences:
        return
    columns = {
        "person_id": [difference.change.person_id for difference in differences],
        "id": [difference.change.id for difference in differences],
        "code": [difference.change.code.value for difference in differences],
        "change": [msgspec.json.encode(difference.change).decode() for difference in differences],
        "facts": [difference.change.facts for difference in differences],
        "state": [difference.state for difference in differences],
        "found_at": [difference.found_at for difference in differences],
        "is_approved": [difference.is_approved for difference in differences],
        "run": [difference.run for difference in differences],
        "refusal": [difference.refusal for difference in differences],
    }
    await connection.execute(_UPSERT, {"vpd": vpd} | columns)


async def delete(connection: AsyncConnection, vpd: str, differences: Sequence[Difference]) -> None:
    """Delete differences."""
    if differences:
        people = [difference.change.person_id for difference in differences]
        ids = [difference.change.id for difference in differences]
        await connection.execute(_DELETE, {"vpd": vpd, "people": people, "ids": ids})


async def has_any(connection: AsyncConnection, vpd: str) -> bool:
    """Return whether a trust has any difference, in whatever state."""
    query = text("SELECT EXISTS (SELECT FROM outbound.differences WHERE vpd = :vpd)")
    return bool(await connection.scalar(query, {"vpd": vpd}))


async def load_repairs(
    connection: AsyncConnection, vpd: str, run: int, codes: Iterable[DifferenceCode], after: Change | None, limit: int
) -> list[Difference]:
    """Return the next page of differences that this run should act on. A refused repair is tried once per run."""
    cursor = {"person_id": after.person_id if after else "", "id": after.id if after else ""}
    params = {"vpd": vpd, "run": run, "codes": [code.value for code in codes], "limit": limit} | cursor
    return [_to_difference(row) for row in await connection.execute(_REPAIRS, params)]


async def count(connection: AsyncConnection, vpd: str, run: int) -> tuple[dict[str, int], dict[str, int]]:
    """Count differences by state, and repairs by code. Repairs that other runs have started are omitted."""
    states: dict[str, int] = {}
    codes: dict[str, int] = {}
    for row in await connection.execute(_COUNT, {"vpd": vpd, "run": run}):
        states[row.state] = states.get(row.state, 0) + row.number
        if row.state in ("found", "held", "queued", "repaired"):
            codes[row.code] = codes.get(row.code, 0) + row.number
    return states, codes


def _to_difference(row: Row[*tuple[Any, ...]]) -> Difference:
    change = msgspec.convert(row.change, Change)
    return Difference(change, row.state, row.found_at, row.is_approved, row.run, row.refusal)


_SELECT: Final = "SELECT id, change, state, found_at, is_approved, run, refusal FROM outbound.differences d"

_LOCK: Final = text(
    f"{_SELECT} WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) ORDER BY person_id, id FOR UPDATE"
)

_UPSERT: Final = build_bulk_insert(
    DIFFERENCES,
    ("person_id", "id", "code", "change", "facts", "state", "found_at", "is_approved", "run", "refusal"),
    scalars=("vpd",),
    on_conflict="update",
    sort=True,
)

_DELETE: Final = text(
    "DELETE FROM outbound.differences "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND id = ANY(CAST(:ids AS text[]))"
)

_REPAIRS: Final = text(f"""
{_SELECT} WHERE vpd = :vpd AND (person_id, id) > (:person_id, :id) AND code = ANY(CAST(:codes AS text[]))
    AND (state = 'found' AND is_approved OR state = 'noted' OR state = 'refused' AND run <> :run AND NOT EXISTS (
        SELECT FROM outbound.accepted_differences x
        WHERE (x.vpd, x.person_id, x.id, x.facts) = (d.vpd, d.person_id, d.id, d.facts)))
ORDER BY person_id, id LIMIT :limit
""")

_COUNT: Final = text(
    "SELECT state, code, count(*) AS number FROM outbound.differences "
    "WHERE vpd = :vpd AND (state NOT IN ('queued', 'repaired') OR run = :run) GROUP BY 1, 2 ORDER BY 2"
)
