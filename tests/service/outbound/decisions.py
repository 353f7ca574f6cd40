"""What an operator sees and decides, on either bench."""

from sqlalchemy import text

from services.outbound.decisions.stages import request_approval
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.store.go_live import plan_store
from shared.contracts.base import Reason
from shared.contracts.lms.plan import StageApproval
from tests.support.features import find_issues


async def decide(bench, hold_id, verdict, *only):
    holds = TrustHolds(bench.work, bench.trust)
    checksum = (await holds.show(hold_id)).checksum
    await holds.decide(hold_id, verdict, Reason(who="a.nother", why="checked"), checksum=checksum, only=only)


async def count_issues(bench):
    async with bench.work.engine.connect() as connection:
        issues = await find_issues("outbound", connection, [bench.trust], bench.clock.now())
    return {issue.what.value: issue.number for issue in issues}


async def make_plan(bench):
    async with bench.work.engine.begin() as connection:
        await plan_store.request(connection, bench.trust.vpd, bench.clock.now())
    await bench.reconcile()
    async with bench.work.engine.connect() as connection:
        return (await connection.execute(text("SELECT * FROM outbound.plan_items ORDER BY position"))).all()


async def apply_stage(bench, stage):
    """Plan a stage and write it, and return the plan's items."""
    items = await make_plan(bench)
    await request_approval(bench.work, bench.trust, StageApproval(who="a.nother", why="go", stage=stage))
    await bench.reconcile()
    return items
