"""What an operator sees and decides, on either bench."""

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.store.reports import report_store
from shared.contracts.base import Reason


async def decide(bench, hold_id, verdict, *only):
    holds = TrustHolds(bench.work, bench.trust)
    checksum = (await holds.show(hold_id)).checksum
    await holds.decide(hold_id, verdict, Reason(who="a.nother", why="checked"), checksum=checksum, only=only)


async def count_issues(bench):
    async with bench.work.engine.connect() as connection:
        issues = await report_store.find_issues(connection, [bench.trust], bench.clock.now())
    return {issue.what.value: issue.number for issue in issues}
