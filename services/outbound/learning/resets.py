"""Tells a plugin that resets courses in which accounts it may do so: those to which training may be written."""

from typing import Final

from sqlalchemy import text

from services.outbound.desired_state import make_idnumber
from services.outbound.plan.stages import build_write_condition
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.reset_port import SupportsResets


async def send_managed_accounts(work: UnitOfWorkFactory, trust: TrustConfig, driver: object) -> None:
    """Name the accounts. Call it when no training is pending, because a valid copy makes a reset unnecessary."""
    if not isinstance(driver, SupportsResets):
        return
    async with work.reading() as connection:
        keys = frozenset(await connection.scalars(_MANAGED, {"vpd": trust.vpd, "is_planning": trust.is_planning}))
    await driver.set_managed_accounts(make_idnumber(trust.vpd, ""), keys, is_planned=trust.is_planning)


_MANAGED: Final = text(f"""
SELECT a.seen->>'idnumber' FROM outbound.accounts a
WHERE a.vpd = :vpd AND a.seen IS NOT NULL AND {build_write_condition("training", "a")}
""")  # noqa: S608 - made of constants
