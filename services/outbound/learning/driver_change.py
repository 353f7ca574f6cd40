"""Makes delivered training pending again when a trust changes to a driver that does not see it.

Moodle's ratings are not course completions, for example. Writing everything again enrols people and changes what they
see, so it needs a plan.
"""

from typing import Final

import structlog
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from services.outbound.learning import copies, store
from services.outbound.lms.driver_store import DriverStateStorage
from shared.config import TrustConfig
from shared.errors import LmsMisconfiguredError
from shared.lms.product import Capability

PAGE_SIZE: Final = 5_000

_STATE_KEY: Final = "learning/driver"

log = structlog.get_logger(__name__)


async def apply_driver_change(engine: AsyncEngine, trust: TrustConfig) -> None:
    """Note the trust's learning driver, after requeuing its training if need be.

    Raises LmsMisconfiguredError if there is training to write again and the trust is not in plan mode.
    """
    storage, driver = DriverStateStorage(engine, trust.vpd, "outbound"), trust.lms.learning_driver
    earlier = (await storage.load()).get(_STATE_KEY)
    rewrites = Capability.REWRITES_TRAINING in trust.lms.learning_capabilities
    if earlier == driver or not (rewrites or earlier):
        return
    if rewrites and await _has_written_training(engine, trust.vpd):
        if not trust.is_planning:
            raise LmsMisconfiguredError(
                f"Another driver has written this trust's training, and '{driver}' would write it again. Set 'mode: "
                "plan', review 'esrbridge plan', and apply its stages (see docs/go-live.md).",
                "plan-needed",
            )
        await _requeue(engine, trust.vpd)
    await storage.save({_STATE_KEY: driver})


async def _has_written_training(engine: AsyncEngine, vpd: str) -> bool:
    async with engine.connect() as connection:
        return bool(await connection.scalar(_HAS_WRITTEN, {"vpd": vpd}))


async def _requeue(engine: AsyncEngine, vpd: str) -> None:
    """Requeue in one transaction, so that an interrupted change is made again in full."""
    async with engine.begin() as connection:
        await connection.execute(_FORGET_APPROVALS, {"vpd": vpd})
        keys = [(vpd, row.person_id, row.key) for row in await connection.execute(_SETTLED, {"vpd": vpd})]
        for first in range(0, len(keys), PAGE_SIZE):
            page = keys[first : first + PAGE_SIZE]
            await store.change_deliveries(connection, dict.fromkeys(page, copies.record_driver_change))
    log.info("training is pending again for the new driver", vpd=vpd, count=len(keys))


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
