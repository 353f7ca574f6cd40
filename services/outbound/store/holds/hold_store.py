"""Stores held changes, the lists that were shown, and each day's count towards each limit."""

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from datetime import date
from operator import attrgetter
from typing import Final

from sqlalchemy import ColumnElement, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.holds import HeldChange, Hold, HoldKind
from services.outbound.rules.holds.batches import FOUR_WEEKS
from services.outbound.store import counter_store
from services.outbound.store.conditions import IS_UNDECIDED
from services.outbound.store.schema import HELD_CHANGES
from shared.db.bulk import build_bulk_insert, execute_bulk
from shared.db.conditions import one_of
from shared.db.locks import lock_for_transaction, make_outbound_key

_COLUMNS: Final = ("key", "person_id", "fingerprint", "subject", "before", "after", "state", "since")
_WEEK_PREFIX: Final = "week {} "


async def lock_changes(
    connection: AsyncConnection, vpd: str, kind: HoldKind, people: Collection[str] | None = None
) -> dict[str, HeldChange]:
    """Serialise the work on one kind until the transaction ends, and return its changes, or some people's, by key."""
    await lock_for_transaction(connection, make_outbound_key(f"hold {kind}", vpd))
    columns = HELD_CHANGES.c
    query = select(*(columns[name] for name in _COLUMNS)).where(_is_of_kind(vpd, kind))
    if people is not None:
        query = query.where(one_of(columns.person_id, people))
    return {row.key: HeldChange(*row) for row in await connection.execute(query)}


async def save_changes(
    connection: AsyncConnection, vpd: str, kind: HoldKind, changes: Sequence[HeldChange], gone: Collection[str] = ()
) -> None:
    """Store changes, and delete those with a key in ``gone``."""
    if gone:
        await connection.execute(HELD_CHANGES.delete().where(_is_of_kind(vpd, kind), one_of(HELD_CHANGES.c.key, gone)))
    rows = list(map(attrgetter(*_COLUMNS), changes))
    await execute_bulk(connection, _UPSERT, _COLUMNS, rows, vpd=vpd, kind=kind.value)


async def list_kinds(connection: AsyncConnection, vpd: str) -> list[HoldKind]:
    """Return the kinds of which a trust has any stored change."""
    return sorted(map(HoldKind, await connection.scalars(_KINDS, {"vpd": vpd})))


async def list_waiting_keys(connection: AsyncConnection, vpd: str, kind: HoldKind) -> set[str]:
    """Return the keys of the changes that need a decision."""
    query = select(HELD_CHANGES.c.key).where(_is_of_kind(vpd, kind), text(IS_UNDECIDED))
    return set(await connection.scalars(query))


async def count_by_day(
    connection: AsyncConnection, vpd: str, kind: HoldKind, day: date
) -> defaultdict[date, Counter[str]]:
    """Return how many changes of each group have gone ahead without approval, on each day of the last four weeks."""
    counts: defaultdict[date, Counter[str]] = defaultdict(Counter)
    for name, count in (await _load_weeks(connection, vpd, kind, day)).items():
        admitted_on, _, group = name.partition(" ")
        counts[date.fromisoformat(admitted_on)][group] += count
    return counts


async def add_admitted(connection: AsyncConnection, vpd: str, kind: HoldKind, day: date, more: Counter[str]) -> None:
    """Add to the counts of four weeks, and forget older days. The caller must hold the kind's lock."""
    if not more:
        return
    counters = await _load_weeks(connection, vpd, kind, day)
    counters.update({f"{day} {group}": count for group, count in more.items()})
    await counter_store.replace_family(connection, vpd, _WEEK_PREFIX.format(kind), counters)


async def _load_weeks(connection: AsyncConnection, vpd: str, kind: HoldKind, day: date) -> Counter[str]:
    counters = await counter_store.load_family(connection, vpd, _WEEK_PREFIX.format(kind))
    before = (day - FOUR_WEEKS).isoformat()
    return Counter({name: count for name, count in counters.items() if name.partition(" ")[0] > before})


async def save_list(connection: AsyncConnection, vpd: str, hold: Hold) -> None:
    """Remember which changes a hold has under its present checksum."""
    if hold.changes:
        params = {"vpd": vpd, "hold": hold.id, "checksum": hold.checksum}
        await connection.execute(_SAVE_LIST, params | {"digests": [change.digest for change in hold.changes]})


async def load_list(connection: AsyncConnection, vpd: str, hold_id: str, checksum: str) -> set[str]:
    """Return the digests of the list with this checksum."""
    params = {"vpd": vpd, "hold": hold_id, "checksum": checksum}
    return set(await connection.scalar(_LOAD_LIST, params) or ())


def _is_of_kind(vpd: str, kind: HoldKind) -> ColumnElement[bool]:
    columns = HELD_CHANGES.c
    return (columns.vpd == vpd) & (columns.kind == kind.value)


_UPSERT: Final = build_bulk_insert(HELD_CHANGES, _COLUMNS, scalars=("vpd", "kind"), on_conflict="update", sort=True)

_KINDS: Final = text("SELECT DISTINCT kind FROM outbound.held_changes WHERE vpd = :vpd")

_SAVE_LIST: Final = text("""
INSERT INTO outbound.hold_lists (vpd, hold, checksum, digests, shown_at)
VALUES (:vpd, :hold, :checksum, :digests, clock_timestamp())
ON CONFLICT (vpd, hold, checksum) DO UPDATE SET shown_at = excluded.shown_at
""")
_LOAD_LIST: Final = text(
    "SELECT digests FROM outbound.hold_lists WHERE (vpd, hold, checksum) = (:vpd, :hold, :checksum)"
)
