"""The run history of a service's scheduled steps. It can be read without building the service."""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Any

from sqlalchemy import MetaData
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.clock import Clock
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.store import AnyRow, SchedulerStore, StepKey, get_steps_table
from shared.platform.scheduler.views import describe_run


class RunHistory:
    """Reports which of a service's steps were due, ran or are late. ``steps`` are its trusts' current steps."""

    def __init__(self, service: str, metadata: MetaData, steps: Mapping[StepKey, Step], clock: Clock) -> None:
        """Look up the scheduler tables in the service's ``metadata``."""
        self.store = SchedulerStore(get_steps_table(metadata), metadata.tables[f"{metadata.schema}.night_runs"])
        self._service = service
        self._steps = steps
        self._clock = clock

    async def get_overview(self, connection: AsyncConnection, vpd: str, day: date) -> dict[str, Any]:
        """Return a trust's steps for one day, plus late steps from any day."""
        rows = await self.store.list_for_day(connection, vpd, day)
        manual_runs = await self.store.list_manual_runs(connection, vpd, day)
        steps = [self._describe(row, [run for run in manual_runs if run.step == row.step]) for row in rows]
        return {"day": day.isoformat(), "steps": steps, "late": await self.list_late(connection, vpd)}

    async def list_late(self, connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
        """Return all of a trust's late or failed steps, oldest first."""
        entries = [self._describe(row, ()) for row in await self.store.list_due(connection, vpd, self._clock.now())]
        return [item for item in entries if item["late"] or item["state"] == "failed"]

    def _describe(self, row: AnyRow, manual_runs: Iterable[AnyRow]) -> dict[str, Any]:
        step = self._steps.get((row.vpd, row.step))
        return {"service": self._service, **describe_run(row, step, self._clock.now(), manual_runs)}
