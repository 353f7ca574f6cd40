"""Stores how far the removal of the bridge's own assignments has come."""

from collections.abc import Collection
from datetime import date
from typing import Final, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.store import counter_store
from services.outbound.store.conditions import build_write_condition
from services.outbound.store.holds import hold_store
from shared.config import TrustConfig

_LISTED_COUNTER: Final = "assignments listed on"


class OfferState(NamedTuple):
    """Whether the LMS has listed the assignments today, and whether the hold has any, in whatever state."""

    is_current: bool
    has_removals: bool


async def load_offer_state(connection: AsyncConnection, vpd: str, today: date) -> OfferState:
    """Return the state of a trust's offer without loading its hold."""
    rows = await connection.execute(_OFFER_STATE, {"vpd": vpd, "day": today.toordinal()})
    return OfferState(*rows.one())


async def record_listing(connection: AsyncConnection, vpd: str, day: date) -> None:
    """Record that the hold has a day's listing."""
    await counter_store.set_counter(connection, vpd, _LISTED_COUNTER, day.toordinal())


async def expire_listing(connection: AsyncConnection, vpd: str) -> None:
    """Have the assignments listed again."""
    await counter_store.set_counter(connection, vpd, _LISTED_COUNTER, 0)


async def load_approved(connection: AsyncConnection, trust: TrustConfig, limit: int) -> list[HeldChange]:
    """Return the next approved removals in accounts to which training may be written."""
    params = {"vpd": trust.vpd, "is_planning": trust.is_planning, "limit": limit}
    return [HeldChange(*row) for row in await connection.execute(_APPROVED, params)]


async def delete_removals(connection: AsyncConnection, vpd: str, keys: Collection[str]) -> None:
    """Take removals out of the hold without loading the rest."""
    await hold_store.lock_changes(connection, vpd, HoldKind.ASSIGNMENT_REMOVALS, people=())
    await hold_store.save_changes(connection, vpd, HoldKind.ASSIGNMENT_REMOVALS, (), keys)


_IS_REMOVAL: Final = f"h.vpd = :vpd AND h.kind = '{HoldKind.ASSIGNMENT_REMOVALS}'"
_OFFER_STATE: Final = text(f"""
SELECT EXISTS (SELECT FROM outbound.counters WHERE vpd = :vpd AND name = '{_LISTED_COUNTER}' AND value = :day),
    EXISTS (SELECT FROM outbound.held_changes h WHERE {_IS_REMOVAL})
""")
_APPROVED: Final = text(f"""
SELECT h.key, h.person_id, h.fingerprint, h.subject FROM outbound.held_changes h
WHERE {_IS_REMOVAL} AND h.state = 'approved' AND (SELECT {build_write_condition("training", "a")}
    FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (h.vpd, h.person_id))
ORDER BY h.key LIMIT :limit
""")
