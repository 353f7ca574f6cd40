"""The scheduled step that stores each month's compliance figures."""

import calendar
from collections.abc import Mapping
from datetime import date
from typing import Final

from services.competency.compliance import month_end_store
from services.competency.compliance.loading import count_figures
from services.competency.compliance.reporting.scope import ComplianceScope
from services.competency.versioning.requirements import load_settings
from shared.config import BridgeConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun

STEP: Final = Step("month-end", "23:00", only_month_ends=True, late_minutes=60)
"""Before midnight, because people whose last day is the month's last day become leavers then."""

MAX_DAYS_LATE: Final = 7
"""After this, today's staff differ too much from the month end's to be stored as its figures."""


def create_month_end_task(work: UnitOfWorkFactory, config: BridgeConfig) -> ScheduledTask:
    """Return the task. It waits while a trust's data is being loaded."""

    def is_too_late(day: date) -> bool:
        return (work.clock.today() - day).days > MAX_DAYS_LATE

    async def is_ready(run: StepRun) -> bool:
        async with work.reading() as connection:
            return is_too_late(run.day) or not await month_end_store.is_loading(connection, run.vpd)

    async def store_figures(run: StepRun) -> Mapping[str, int]:
        if is_too_late(run.day) or run.day.day != calendar.monthrange(run.day.year, run.day.month)[1]:
            return {"stored": 0}
        async with work.engine.connect() as connection:
            # One snapshot, so that a file which starts to load after the check is not partly counted.
            await connection.execution_options(isolation_level="REPEATABLE READ")
            if await month_end_store.is_loading(connection, run.vpd):
                raise DecisionError("the trust's data is still being loaded. The month end is stored when it has been")
            settings = await load_settings(connection, run.vpd, config, run.day)
            figures = await count_figures(connection, run.vpd, settings, ComplianceScope(run.day))
        if not figures.groups:
            return {"stored": 0}
        async with work.engine.begin() as connection:
            now = work.clock.now()
            is_new = await month_end_store.add_month_end(connection, run.vpd, run.day, now, figures, settings)
        return {"stored": int(is_new)}

    return ScheduledTask(lambda _: STEP, store_figures, is_ready)
