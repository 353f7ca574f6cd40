"""The run history of a service's scheduled steps. It can be read without building the service."""

from collections.abc import Iterable, Mapping
from datetime import date, datetime

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.clock import LONDON, Clock
from shared.common.credentials import describe_credential
from shared.contracts.administration.common import ManualRun, Night, ScheduledStep, StepResult
from shared.platform.scheduler.schedule import Step, is_late
from shared.platform.scheduler.store import PENDING, AnyRow, AttemptResult, SchedulerStore, StepKey


class RunHistory:
    """Reports which of a service's steps were due, ran or are late. ``steps`` are its trusts' current steps."""

    def __init__(self, service: str, store: SchedulerStore, steps: Mapping[StepKey, Step], clock: Clock) -> None:
        self._store = store
        self._service = service
        self._steps = steps
        self._clock = clock

    async def get_overview(self, connection: AsyncConnection, vpd: str, day: date) -> Night:
        """Return a trust's steps for one day, plus late steps from any day."""
        rows = await self._store.list_for_day(connection, vpd, day)
        manual_runs = await self._store.list_manual_runs(connection, vpd, day)
        steps = [self._describe(row, [run for run in manual_runs if run.step == row.step]) for row in rows]
        return Night(day=day, steps=steps, late=await self.list_late(connection, vpd))

    async def describe_result(
        self, connection: AsyncConnection, vpd: str, day: date, outcome: AttemptResult
    ) -> StepResult:
        """Return the result of a manual run, with the steps of its day."""
        night = await self.get_overview(connection, vpd, day)
        return StepResult(code=outcome.code, result=dict(outcome.result), steps=night.steps)

    async def list_late(self, connection: AsyncConnection, vpd: str) -> list[ScheduledStep]:
        """Return all of a trust's late or failed steps, oldest first."""
        entries = [self._describe(row, ()) for row in await self._store.list_due(connection, vpd, self._clock.now())]
        return [item for item in entries if item.late or item.state == "failed"]

    def _describe(self, row: AnyRow, manual_runs: Iterable[AnyRow]) -> ScheduledStep:
        step = self._steps.get((row.vpd, row.step))
        open_late = row.state in PENDING and step is not None and is_late(step, row.due_at, self._clock.now())
        asked = [
            ManualRun(
                at=run.asked_at.astimezone(LONDON),
                who=run.who,
                **describe_credential(run.credential),
                why=run.why,
                ended_at=_to_local(run.ended_at),
                result=run.result,
                code=run.code,
            )
            for run in manual_runs
        ]
        return ScheduledStep(
            service=self._service,
            step=row.step,
            day=row.day,
            state=row.state,
            due_at=row.due_at.astimezone(LONDON),
            late=open_late or row.late,
            started_at=_to_local(row.started_at),
            ended_at=_to_local(row.ended_at),
            attempts=row.attempts,
            result=row.result,
            code=row.code,
            covered_by=row.covered_by,
            asked=asked,
        )


def _to_local(timestamp: datetime | None) -> datetime | None:
    return timestamp.astimezone(LONDON) if timestamp else None
