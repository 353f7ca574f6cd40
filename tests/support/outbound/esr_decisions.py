"""An operator's decisions on what is sent to ESR."""

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.store.go_live import stage_store
from shared.contracts.base import Reason
from tests.service.outbound.to_esr.bench import VPD, CompletionBench


async def approve(bench, organisations=None):
    async with bench.work.engine.begin() as connection:
        await stage_store.save_stage(connection, VPD, "completions", "approved", organisations, bench.clock.now())


async def decide(bench: CompletionBench, verdict: str, expected: int) -> None:
    holds = TrustHolds(bench.work, bench.trust)
    checksum = (await holds.show("esr-withdrawals")).checksum
    counts = await holds.decide("esr-withdrawals", verdict, Reason(who="a.nother", why="checked"), checksum=checksum)
    assert counts.decided == expected
