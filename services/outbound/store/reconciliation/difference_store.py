"""Stores the differences that checks have found, and their progress."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from operator import attrgetter
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.drift import PURGE_CODES, Difference, DifferenceCode, Drift
from services.outbound.model.holds import HoldKind
from services.outbound.store import counter_store
from services.outbound.store.conditions import IS_ECHO, IS_REJECTED_REPAIR
from services.outbound.store.holds import hold_store
from services.outbound.store.schema import ACCEPTED_DIFFERENCES, DIFFERENCES
from shared.db.bulk import build_bulk_insert, execute_bulk, to_json


async def lock_for_people(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, Difference]:
    """Lock and return these people's differences, by ID."""
    return {row.id: _to_difference(row) for row in await connection.execute(_LOCK, {"vpd": vpd, "people": people})}


async def lock_with_rejections(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, Difference]:
    """Lock the hold of repairs too, and mark the differences that have been rejected, undone or accepted."""
    repairs = await hold_store.lock_changes(connection, vpd, HoldKind.REPAIRS, people)
    differences = await lock_for_people(connection, vpd, people)
    for key in differences.keys() & repairs.keys():
        difference = differences[key]
        repair = repairs[key]
        if (difference.state, repair.state, repair.fingerprint) == ("held", "rejected", difference.drift.fingerprint):
            differences[key] = replace(difference, is_rejected=True)
    acceptable = [key for key, difference in differences.items() if difference.state in _ACCEPTABLE_STATES]
    if acceptable:
        for key in await connection.scalars(_ACCEPTED, {"vpd": vpd, "ids": acceptable}):
            differences[key] = replace(differences[key], is_accepted=True)
    return differences


async def replace_all(
    connection: AsyncConnection, vpd: str, previous: Mapping[str, Difference], current: Mapping[str, Difference]
) -> None:
    """Replace ``previous`` with ``current``, writing only what has changed."""
    changed = [difference for key, difference in current.items() if previous.get(key) != difference]
    await save(connection, vpd, changed)
    rejected = [difference.drift.describe("rejected") for difference in changed if difference.is_rejected]
    await hold_store.save_changes(connection, vpd, HoldKind.REPAIRS, rejected)
    renamed = [key for key, item in current.items() if key not in previous and item.state in ("returned", "refused")]
    if renamed:
        await connection.execute(_KEEP_ACCEPTED, {"vpd": vpd, "ids": renamed})
    lapsed = [key for key in previous.keys() & current if previous[key].is_accepted and not current[key].is_accepted]
    if lapsed:
        await connection.execute(text(_UNACCEPT), {"vpd": vpd, "ids": lapsed})
    await delete(connection, vpd, [difference for key, difference in previous.items() if key not in current])


async def save(connection: AsyncConnection, vpd: str, differences: Sequence[Difference]) -> None:
    """Insert or update differences."""
    rows = []
    for item in differences:
        drift = item.drift
        rows.append((drift.person_id, drift.id, drift.code.value, to_json(drift), drift.facts, *_get_progress(item)))
    await execute_bulk(connection, _UPSERT, _COLUMNS, rows, vpd=vpd)


async def add_found(connection: AsyncConnection, vpd: str, drifts: Sequence[Drift], now: datetime) -> None:
    """Store differences that a sync pass has come across. One that is known already keeps its approval."""
    stored = await lock_for_people(connection, vpd, [drift.person_id for drift in drifts])
    known = [difference.drift for difference in stored.values() if difference.state == "found"]
    await save(connection, vpd, [Difference(drift, "found", now) for drift in drifts if drift not in known])


async def delete(connection: AsyncConnection, vpd: str, differences: Sequence[Difference]) -> None:
    """Delete differences."""
    await delete_drifts(connection, vpd, [difference.drift for difference in differences])


async def delete_drifts(connection: AsyncConnection, vpd: str, drifts: Sequence[Drift]) -> None:
    """Delete the differences that have these IDs."""
    keys = [(drift.person_id, drift.id) for drift in drifts]
    await execute_bulk(connection, _DELETE, ("people", "ids"), keys, vpd=vpd)


async def has_any(connection: AsyncConnection, vpd: str) -> bool:
    """Return whether a trust has any difference, in whatever state."""
    query = text("SELECT EXISTS (SELECT FROM outbound.differences WHERE vpd = :vpd)")
    return bool(await connection.scalar(query, {"vpd": vpd}))


async def load_repairs(
    connection: AsyncConnection, vpd: str, run: int, codes: Iterable[DifferenceCode], after: Drift | None, limit: int
) -> list[Difference]:
    """Return the next page of differences that this run should act on. A refused repair is tried once per run."""
    cursor = {"person_id": after.person_id if after else "", "id": after.id if after else ""}
    params = {"vpd": vpd, "run": run, "codes": [code.value for code in codes], "limit": limit} | cursor
    return [_to_difference(row) for row in await connection.execute(_REPAIRS, params)]


async def load_unapproved(connection: AsyncConnection, vpd: str) -> list[Difference]:
    """Return the repairs that have not been admitted."""
    return [_to_difference(row) for row in await connection.execute(_UNAPPROVED, {"vpd": vpd})]


async def load_purged(connection: AsyncConnection, vpd: str) -> list[Difference]:
    """Return the purged training on which no operator has decided."""
    return [_to_difference(row) for row in await connection.execute(_PURGED, {"vpd": vpd, "codes": PURGE_CODES})]


async def approve_follow_ups(connection: AsyncConnection, vpd: str, run: int) -> None:
    """Admit what a run has found in the accounts that it brought back. That shows only once the account is there."""
    await connection.execute(_APPROVE_FOLLOW_UPS, {"vpd": vpd, "run": run})


async def order_repairs(connection: AsyncConnection, vpd: str, ids: Sequence[str]) -> None:
    """Have differences repaired, even if they had been accepted."""
    await connection.execute(_ORDER_REPAIRS, {"vpd": vpd, "ids": ids})


async def hold_repairs(connection: AsyncConnection, vpd: str, ids: Sequence[str]) -> None:
    """Mark repairs as waiting for approval."""
    await connection.execute(_HOLD_REPAIRS, {"vpd": vpd, "ids": ids})


async def accept(connection: AsyncConnection, vpd: str, entries: Sequence[tuple[str, str, str]]) -> None:
    """Accept entries, each a person ID, an ID and its facts."""
    await execute_bulk(connection, _ACCEPT, ("person_id", "id", "facts"), entries, vpd=vpd)


async def list_checks(connection: AsyncConnection, vpd: str) -> set[str]:
    """Return the comparisons that have run for a trust before, as ``Drift.check`` names them."""
    return set(await counter_store.load_family(connection, vpd, _CHECKED))


async def add_checks(connection: AsyncConnection, vpd: str, checks: Iterable[str]) -> None:
    """Record that comparisons have run."""
    for check in checks:
        await counter_store.set_counter(connection, vpd, _CHECKED + check, 1)


async def count(connection: AsyncConnection, vpd: str, run: int) -> tuple[dict[str, int], dict[str, int]]:
    """Count differences by state, and repairs by code. Repairs that other runs have started are omitted."""
    states: dict[str, int] = {}
    codes: dict[str, int] = {}
    for row in await connection.execute(_COUNT, {"vpd": vpd, "run": run}):
        states[row.state] = states.get(row.state, 0) + row.number
        if row.state in ("found", "held", "rejected", "queued", "repaired"):
            codes[row.code] = codes.get(row.code, 0) + row.number
    return states, codes


def _to_difference(row: Row[*tuple[Any, ...]]) -> Difference:
    change = msgspec.convert(row.change, Drift)
    return Difference(change, row.state, row.found_at, row.is_approved, row.run, row.refusal)


_ACCEPTABLE_STATES: Final = ("conflict", "returned", "refused")
_SELECT: Final = "SELECT id, change, state, found_at, is_approved, run, refusal FROM outbound.differences d"

_LOCK: Final = text(f"""
{_SELECT} WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND NOT {IS_ECHO}
ORDER BY person_id, id FOR UPDATE
""")

_PROGRESS: Final = ("state", "found_at", "is_approved", "run", "refusal")
_get_progress: Final = attrgetter(*_PROGRESS)
_COLUMNS: Final = ("person_id", "id", "code", "change", "facts", *_PROGRESS)
_UPSERT: Final = build_bulk_insert(DIFFERENCES, _COLUMNS, scalars=("vpd",), on_conflict="update", sort=True)

_DELETE: Final = text(
    "DELETE FROM outbound.differences "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND id = ANY(CAST(:ids AS text[]))"
)

_IS_UNACCEPTED: Final = """NOT EXISTS (SELECT FROM outbound.accepted_differences x
    WHERE (x.vpd, x.person_id, x.id, x.facts) = (d.vpd, d.person_id, d.id, d.facts))"""
_REPAIRS: Final = text(f"""
{_SELECT} WHERE vpd = :vpd AND (person_id, id) > (:person_id, :id) AND code = ANY(CAST(:codes AS text[]))
    AND (state = 'found' AND is_approved OR state IN ('noted', 'undoing')
        OR state = 'refused' AND run <> :run AND {_IS_UNACCEPTED})
ORDER BY person_id, id LIMIT :limit
""")

_COUNT: Final = text(f"""
SELECT CASE WHEN {IS_REJECTED_REPAIR.format(row="d")} THEN 'rejected' ELSE state END AS state, code, count(*) AS number
FROM outbound.differences d WHERE vpd = :vpd AND (state NOT IN ('queued', 'repaired') OR run = :run) AND NOT {IS_ECHO}
GROUP BY 1, 2 ORDER BY 2
""")

_CHECKED: Final = "checked "
_UNAPPROVED: Final = text(f"{_SELECT} WHERE vpd = :vpd AND state IN ('found', 'held') AND NOT is_approved ORDER BY id")
_PURGED: Final = text(f"""
{_SELECT} WHERE vpd = :vpd AND state = 'conflict' AND code = ANY(CAST(:codes AS text[])) AND {_IS_UNACCEPTED}
""")
_APPROVE_FOLLOW_UPS: Final = text("""
UPDATE outbound.differences SET is_approved = true WHERE vpd = :vpd AND state = 'found' AND person_id IN (
    SELECT person_id FROM outbound.differences
    WHERE vpd = :vpd AND run = :run AND code IN ('account-missing', 'idnumber-changed')
        AND NOT change @> '{"has_link": true}')
""")
_THESE: Final = "vpd = :vpd AND id = ANY(CAST(:ids AS text[]))"
_ACCEPTED: Final = text(f"SELECT id FROM outbound.differences d WHERE {_THESE} AND NOT {_IS_UNACCEPTED}")
_UNACCEPT: Final = f"DELETE FROM outbound.accepted_differences WHERE {_THESE}"
_ORDER_REPAIRS: Final = text(f"""
WITH unaccepted AS ({_UNACCEPT})
UPDATE outbound.differences SET state = 'found', is_approved = true, refusal = '' WHERE {_THESE}
""")
_KEEP_ACCEPTED: Final = text(f"""
INSERT INTO outbound.accepted_differences (vpd, person_id, id, facts)
SELECT vpd, person_id, id, facts FROM outbound.differences n WHERE {_THESE} AND NOT EXISTS (
    SELECT v->0, v->1 FROM jsonb_array_elements(n.change->'values') v
    EXCEPT SELECT v->0, v->1 FROM outbound.differences d, jsonb_array_elements(d.change->'values') v
    WHERE (d.vpd, d.person_id, d.code) = (n.vpd, n.person_id, n.code) AND NOT {_IS_UNACCEPTED}) ON CONFLICT DO NOTHING
""")
"""The ID of an account's edits names their fields. Edits that were each accepted are accepted in any combination."""
_HOLD_REPAIRS: Final = text(f"UPDATE outbound.differences SET state = 'held' WHERE {_THESE} AND state = 'found'")
_ACCEPT: Final = build_bulk_insert(
    ACCEPTED_DIFFERENCES, ("person_id", "id", "facts"), scalars=("vpd",), on_conflict="update"
)
