"""Makes accounts and training pending again when the LMS no longer has them."""

from collections.abc import Collection, Sequence
from functools import partial
from typing import Final

from msgspec.structs import replace
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.copies import Delivery, make_copy
from services.outbound.model.drift import Drift
from services.outbound.store.accounts import account_store, handover_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.conditions import IS_LIVE
from services.outbound.store.to_lms import delivery_store
from services.outbound.store.to_lms.delivery_store import DeliveryKey, DeliveryUpdate


async def forget_accounts(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> None:
    """Record that these accounts are gone with all that they held, and queue them."""
    await account_store.apply(connection, vpd, Transition.LOSE, people)
    for statement in (_FORGET_MATCHES, _FORGET_COPIES):
        await connection.execute(statement, {"vpd": vpd, "people": sorted(people)})


async def requeue_copies(connection: AsyncConnection, vpd: str, changes: Sequence[Drift]) -> None:
    """Queue these deliveries to be written again."""
    updates = {(vpd, item.source_person_id, item.source_key): partial(_requeue_copy, item) for item in changes}
    await delivery_store.change_deliveries(connection, updates)


def _requeue_copy(change: Drift, delivery: Delivery) -> Delivery:
    written = delivery.written - {make_copy(change.kind, change.reference, change.completed_on)}
    if delivery.state != "delivered" or delivery.ended:  # an event has changed it since the comparison
        return replace(delivery, written=written)
    return replace(delivery, written=written, state="wanted", code="")


async def requeue_skipped(connection: AsyncConnection, vpd: str, people: Collection[str]) -> None:
    """Make the skipped training pending again, because the next account of these people will not have it."""
    inherited = await handover_store.load_inherited(connection, vpd, people)
    changes: dict[DeliveryKey, DeliveryUpdate] = {
        (vpd, row.person_id, row.key): partial(replace, state="wanted", ended="")
        for row in await connection.execute(_SUPERSEDED, {"vpd": vpd, "people": sorted(people)})
        if any(copy.is_copy_of(row.content) for copy in inherited[row.person_id])
    }
    await delivery_store.change_deliveries(connection, changes)


_FORGET_MATCHES: Final = text("""
UPDATE outbound.matches SET state = 'new', reason = 'account-gone', lms_id = '', candidates = '[]'
WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))
""")
_FORGET_COPIES: Final = text(f"""
WITH locked AS MATERIALIZED (
    SELECT d.vpd, d.person_id, d.key FROM outbound.deliveries d
    WHERE d.vpd = :vpd AND (d.there OR d.state IN ('delivered', 'refused'))
        AND d.person_id = ANY(CAST(:people AS text[]))
    ORDER BY 2, 3 FOR UPDATE
)
UPDATE outbound.deliveries d SET there = false, written = '[]', code = '',
    state = CASE WHEN {IS_LIVE.format(row="d")} THEN 'wanted'
        WHEN d.state = 'delivered' THEN 'withdrawn' ELSE d.state END
FROM locked WHERE (d.vpd, d.person_id, d.key) = (locked.vpd, locked.person_id, locked.key)
""")

_SUPERSEDED: Final = text(
    "SELECT person_id, key, content FROM outbound.deliveries "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND state = 'superseded'"
)
