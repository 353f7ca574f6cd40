"""Notices that a trust has another learning driver."""

from typing import Final

import structlog
from sqlalchemy.ext.asyncio import AsyncEngine

from services.outbound.store.to_lms import driver_change_store
from services.outbound.store.to_lms.site_store import DriverStateStorage
from shared.config import TrustConfig
from shared.errors import LmsMisconfiguredError
from shared.lms.product import Capability

_STATE_KEY: Final = "learning/driver"

log = structlog.get_logger(__name__)


async def apply_driver_change(engine: AsyncEngine, trust: TrustConfig) -> None:
    """Note the trust's learning driver, after requeuing its training if need be.

    Moodle's ratings are not course completions, for example, and writing everything again changes what people see.
    Raises LmsMisconfiguredError if there is training to write again and the trust is not in plan mode.
    """
    storage = DriverStateStorage(engine, trust.vpd, "outbound")
    driver = trust.lms.learning_driver
    earlier = (await storage.load()).get(_STATE_KEY)
    rewrites = Capability.REWRITES_TRAINING in trust.lms.learning_capabilities
    if earlier == driver or not (rewrites or earlier):
        return
    if rewrites and await driver_change_store.has_written_training(engine, trust.vpd):
        if not trust.is_planning:
            raise LmsMisconfiguredError(
                f"Another driver has written this trust's training, and '{driver}' would write it again. Set 'mode: "
                "plan', review 'esrbridge go-live plan', and apply its stages (see docs/connecting/go-live.md).",
                "plan-needed",
            )
        await driver_change_store.requeue_for_new_driver(engine, trust.vpd)
        log.info("training is pending again for the new driver", vpd=trust.vpd)
    await storage.save({_STATE_KEY: driver})
