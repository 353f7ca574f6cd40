"""A late scheduled step is reported as needing attention."""

from collections.abc import Mapping

from shared.common.clock import FixedClock
from shared.errors import StorageUnavailableError
from shared.platform.scheduler.tasks import StepRun
from shared.platform.service.component import Component
from shared.platform.service.metrics_collector import create_metrics_task
from tests.service.platform.scheduler.rig import MORNING, VPD, Worker, at, replica, trust


async def test_late_step_needs_attention_until_it_is_done(database: str, passwords: Mapping[str, str]) -> None:
    def raise_disk_full(_: StepRun) -> None:
        raise StorageUnavailableError("the disk is full")

    clock, worker = FixedClock(at(MORNING)), Worker(trouble=raise_disk_full)
    late = {"vpd": VPD, "what": "step-late", "code": "evening"}
    async with replica(database, passwords, clock, worker) as rig:

        async def attention_metric() -> float | None:
            await rig.run_until_idle()
            await create_metrics_task(
                Component("people", rig.work, nights=rig.nights), rig.work.outbox._broker, [trust()]
            ).run()
            return rig.work.metrics.registry.get_sample_value("esrbridge_attention", late)

        await rig.nights.run()
        clock.set(at("2026-03-02T18:10"))
        assert await attention_metric() is None
        clock.set(at("2026-03-02T18:40"))
        assert await attention_metric() == 1
        worker.trouble = lambda _: None
        clock.set(at("2026-03-02T20:00"))
        assert await attention_metric() is None
