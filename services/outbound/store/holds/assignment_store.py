"""Stores whether a trust assigned people before 0.4, and how far the removal of those assignments has come."""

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
from shared.lms.product import Capability

_ASSIGNED_COUNTER: Final = "assigned before 0.4"
_LISTED_COUNTER: Final = "assignments listed on"


class OfferState(NamedTuple):
    """Whether the LMS has listed the assignments today, and whether the hold has any, in whatever state."""

    is_current: bool
    has_removals: bool


async def settle_assigned_before(connection: AsyncConnection, trust: TrustConfig) -> bool:
    """Return whether a release before 0.4 assigned people. The first answer is kept, so ask before any write.

    A migration could not tell: it does not know the driver, and the earlier release keeps writing after it.
    """
    can_assign = Capability.ASSIGNS in trust.lms.learning_capabilities
    return bool(await connection.scalar(_SETTLE, {"vpd": trust.vpd, "can_assign": can_assign}))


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


_STORED_ANSWER: Final = f"(SELECT value = 1 FROM outbound.counters WHERE vpd = t.vpd AND name = '{_ASSIGNED_COUNTER}')"
_HAS_RECORDED: Final = """(SELECT true FROM outbound.deliveries d WHERE d.vpd = t.vpd AND d.kind = 'certification'
    AND (d.there OR d.state = 'delivered') LIMIT 1) IS TRUE"""

ASSIGNED_BEFORE: Final = f"COALESCE({_STORED_ANSWER}, {_HAS_RECORDED})"
"""SQL condition: what ``settle_assigned_before`` returns for the trust ``t.vpd``, whose driver can assign."""

_SETTLE: Final = text(f"""
WITH answer AS (
    SELECT t.vpd, COALESCE({_STORED_ANSWER}, :can_assign AND {_HAS_RECORDED}) AS has_assigned
    FROM (SELECT CAST(:vpd AS text) AS vpd) t
), stored AS (
    INSERT INTO outbound.counters (vpd, name, value)
    SELECT vpd, '{_ASSIGNED_COUNTER}', CAST(has_assigned AS integer) FROM answer ON CONFLICT DO NOTHING
)
SELECT has_assigned FROM answer
""")

_IS_REMOVAL: Final = f"h.vpd = :vpd AND h.kind = '{HoldKind.ASSIGNMENT_REMOVALS}'"
_OFFER_STATE: Final = text(f"""
SELECT EXISTS (SELECT FROM outbound.counters WHERE vpd = :vpd AND name = '{_LISTED_COUNTER}' AND value = :day),
    EXISTS (SELECT FROM outbound.held_surges h WHERE {_IS_REMOVAL})
""")
_APPROVED: Final = text(f"""
SELECT h.key, h.person_id, h.fingerprint, h.subject FROM outbound.held_surges h
WHERE {_IS_REMOVAL} AND h.state = 'approved' AND (SELECT {build_write_condition("training", "a")}
    FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (h.vpd, h.person_id))
ORDER BY h.key LIMIT :limit
""")
