"""Makes a trust's training pending again for a driver that does not see what the last one wrote."""

from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from services.outbound.model.copies import record_driver_change
from services.outbound.store.to_lms import delivery_store

PAGE_SIZE: Final = 5_000


async def has_written_training(engine: AsyncEngine, vpd: str) -> bool:
    """Whether any of a trust's training has reached its LMS."""
    async with engine.connect() as connection:
        return bool(await connection.scalar(_HAS_WRITTEN, {"vpd": vpd}))


async def requeue_for_new_driver(engine: AsyncEngine, vpd: str) -> None:
    """Requeue in one transaction, so that an interrupted change is made again in full."""
    async with engine.begin() as connection:
        await connection.execute(_FORGET_APPROVALS, {"vpd": vpd})
        keys = [(vpd, row.person_id, row.key) for row in await connection.execute(_SETTLED, {"vpd": vpd})]
        for first in range(0, len(keys), PAGE_SIZE):
            page = keys[first : first + PAGE_SIZE]
            await delivery_store.change_deliveries(connection, dict.fromkeys(page, record_driver_change))


_HAS_WRITTEN: Final = text(
    "SELECT EXISTS (SELECT FROM outbound.deliveries WHERE vpd = :vpd AND (there OR state = 'delivered'))"
)

_SETTLED: Final = text(
    "SELECT person_id, key FROM outbound.deliveries WHERE vpd = :vpd AND content <> '{}' "
    "AND state IN ('delivered', 'refused', 'wanted') ORDER BY 1, 2"
)

_FORGET_APPROVALS: Final = text("""
WITH stage AS (DELETE FROM outbound.stages
    WHERE vpd = :vpd AND stage IN ('training', 'completions') AND state = 'approved' RETURNING stage)
DELETE FROM outbound.earlier_values WHERE vpd = :vpd AND cause IN (SELECT stage FROM stage)
""")
"""An earlier go-live's approvals do not cover this change, and a rollback of it must not undo that go-live."""
