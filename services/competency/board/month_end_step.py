"""The scheduled step that stores a month's figures. A missed month is stored when the bridge next runs."""

from collections.abc import Mapping
from typing import Final

from services.competency.compliance.month_ends import add_month_end, is_loading, list_stored_days
from shared.common.clock import find_month_end
from shared.config import BridgeConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun

STEP: Final = Step("month-end", "23:00", "each", only_month_ends=True, late_minutes=60)


def create_month_end_task(work: UnitOfWorkFactory, config: BridgeConfig, client: ServiceClient) -> ScheduledTask:
    """Return the task. It waits for every file that has arrived, because a month that misses one stays wrong."""

    async def is_ready(run: StepRun) -> bool:
        from shared.contracts.month_ends import GET_FEED_PROGRESS  # noqa: PLC0415 - other nights need no API models

        if config.upgrade.find_lacking(GET_FEED_PROGRESS.since):
            return False
        async with work.reading() as connection:
            if await is_loading(connection, run.vpd):
                return False
        try:
            return not (await client.call(GET_FEED_PROGRESS.at(run.vpd))).is_waiting
        except ServiceError:
            return True  # so that the run fails, which shows the reason and backs off

    async def store_figures(run: StepRun) -> Mapping[str, int]:
        from services.competency.board import month_count  # noqa: PLC0415

        vpd, day = run.vpd, run.day
        async with work.reading() as connection:
            if day != find_month_end(day) or day in await list_stored_days(connection, vpd):
                return {"stored": 0}
        context = await month_count.fetch_context(client, vpd, day)
        if (context.feed.first_file_on or day) > day:  # that file need not have the people who had left
            return {"stored": 0}
        staff = await month_count.fetch_staff(client, vpd, day)
        async with work.engine.connect() as connection:
            # One snapshot, so that a file which starts to load after the check is not partly counted.
            await connection.execution_options(isolation_level="REPEATABLE READ")
            if context.feed.is_waiting or await is_loading(connection, vpd):
                raise DecisionError(
                    "some of the trust's files are held or being applied. The month is stored after them"
                )
            figures, settings = await month_count.count_month_end(connection, vpd, config, day, staff, context)
        if not any(group.subjects for group in figures.groups):
            return {"stored": 0}
        async with work.engine.begin() as connection:
            is_new = await add_month_end(connection, vpd, day, work.clock.now(), figures, settings)
        return {"stored": int(is_new)}

    return ScheduledTask(lambda _: STEP, store_figures, is_ready)
