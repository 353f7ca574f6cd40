"""The scheduled step that stores a month's figures. A missed month is stored when the bridge next runs."""

from collections.abc import Mapping
from typing import Final

from services.competency.compliance.month_ends import add_month_end, is_loading, is_missing
from shared.common.clock import find_month_end
from shared.config import BridgeConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.network.service_client import ServiceClient
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun

STEP: Final = Step("month-end", "23:00", "each", only_month_ends=True, late_minutes=60)


def create_month_end_task(work: UnitOfWorkFactory, config: BridgeConfig, client: ServiceClient) -> ScheduledTask:
    """Return the task. It waits while a trust's data is being loaded, and retries if ``client`` gets no response."""

    async def is_ready(run: StepRun) -> bool:
        async with work.reading() as connection:
            return not await is_loading(connection, run.vpd)

    async def store_figures(run: StepRun) -> Mapping[str, int]:
        from services.competency.board import month_count  # noqa: PLC0415 - other nights need no API models

        vpd, day = run.vpd, run.day
        async with work.reading() as connection:
            if day != find_month_end(day) or not await is_missing(connection, vpd, day):
                return {"stored": 0}
        staff = await month_count.fetch_staff(client, vpd, day)
        context = await month_count.fetch_context(client, vpd, day)
        async with work.engine.connect() as connection:
            # One snapshot, so that a file which starts to load after the check is not partly counted.
            await connection.execution_options(isolation_level="REPEATABLE READ")
            if await is_loading(connection, vpd):
                raise DecisionError("the trust's data is still being loaded. The month end is stored when it has been")
            figures, settings = await month_count.count_month_end(connection, vpd, config, day, staff, context)
        if not any(group.subjects for group in figures.groups):
            return {"stored": 0}
        async with work.engine.begin() as connection:
            is_new = await add_month_end(connection, vpd, day, work.clock.now(), figures, settings)
        return {"stored": int(is_new)}

    return ScheduledTask(lambda _: STEP, store_figures, is_ready)
