"""Runs scheduled steps, each once, on whichever replica claims it first.

Due runs are rows in a table, so a poll with nothing due costs one query for all trusts. A running step holds an
advisory lock, and the session that holds the lock records "done". A replica that crashes or loses its connection
therefore releases the step without marking it done, and another takes over.
"""

import asyncio
import itertools
import time
from collections import Counter
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from datetime import date, datetime
from typing import TYPE_CHECKING, Final

import structlog
from sqlalchemy import MetaData
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.transient_errors import get_error_code, is_transient
from shared.config import TrustConfig
from shared.db.conditions import ALWAYS, NEVER
from shared.db.engine import autocommit
from shared.db.locks import holding_session_locks
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.scheduler.planner import RunPlanner
from shared.platform.scheduler.schedule import (
    Occurrence,
    Step,
    compute_due_at,
    compute_retry_delay,
    is_late,
    plan_occurrences,
)
from shared.platform.scheduler.store import AnyRow, AttemptResult, IdleCandidate, SchedulerStore, StepKey, has_due_runs
from shared.platform.scheduler.tasks import ScheduledTask, StepRun, StepSchedule

if TYPE_CHECKING:
    from shared.contracts.administration.common import StepResult
    from shared.platform.scheduler.history import RunHistory

JOB: Final = "nights"

STEP_TIMEOUT_SECONDS: Final = 150
"""A step that takes longer is cancelled and retried, and resumes where it stopped."""

MAX_PASS_SECONDS: Final = 30
"""No further step is started after this long, so that the liveness check sees progress."""

log = structlog.get_logger(__name__)


class Scheduler:
    """Runs one service's scheduled steps for all its trusts."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trusts: Sequence[TrustConfig],
        tasks: Mapping[StepSchedule, ScheduledTask],
        metadata: MetaData,
    ) -> None:
        """Set up each trust's steps, using the scheduler tables in the service's ``metadata``."""
        self._work = work
        self._steps: dict[StepKey, Step] = {}
        self._tasks: dict[StepKey, ScheduledTask] = {}
        for trust, schedule in itertools.product(trusts, tasks):
            step = schedule(trust)
            if step is None:
                continue
            if (trust.vpd, step.name) in self._steps:
                raise ValueError(f"{work.service} has two steps named {step.name}. Rename one")
            self._steps[trust.vpd, step.name] = step
            self._tasks[trust.vpd, step.name] = tasks[schedule]
        self._store = SchedulerStore(metadata)
        self._planner = RunPlanner(self._store, self._steps)
        self.has_due_runs = has_due_runs(metadata)
        self._planned_on: date | None = None
        self.late: dict[StepKey, int] = {}
        """The number of overdue, unfinished days for each step."""
        self.waiting: dict[str, str] = {}
        """The error codes of failed steps that will be retried, by a key such as ``completion-file 999``."""

    @property
    def history(self) -> "RunHistory":
        """The runs so far."""
        from shared.platform.scheduler.history import RunHistory  # noqa: PLC0415 - a quiet night needs no API models

        return RunHistory(self._work.service, self._store, self._steps, self._work.clock)

    def steps(self, vpd: str) -> list[str]:
        """Return the names of a trust's steps."""
        return [name for trust, name in self._steps if trust == vpd]

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` has something to plan, to run or to report."""
        if not self._steps:
            return NEVER
        return ALWAYS if self.late or self._planned_on != self._work.clock.today() else self.has_due_runs

    async def run(self) -> int:
        """Run the steps that are due and return the number attempted."""
        now = self._work.clock.now()
        async with self._work.reading() as connection:
            if self._planned_on == now.date():
                rows = await self._store.list_unfinished(connection, self._steps, now)
            else:
                rows = await self._planner.plan(connection, now)
                self._planned_on = now.date()
            idle = await self._finish_idle(connection, rows, now)
        rows = [row for row in rows if (row.vpd, row.step) not in idle]
        self._report_late(rows, now)
        self.waiting = {f"{row.step} {row.vpd}": row.code for row in rows if row.state == "failed"}
        began = time.monotonic()
        due: dict[StepKey, list[AnyRow]] = {}
        for row in rows:
            due.setdefault((row.vpd, row.step), []).append(row)
        tried = len(idle)
        for key, runs in due.items():
            if time.monotonic() - began > MAX_PASS_SECONDS:
                break
            if await self._can_start(key, runs, now):
                tried += await self._run_step(key, runs)
        return tried

    async def run_manually(self, vpd: str, name: str, day: date, who: str, why: str) -> "StepResult":
        """Run a step for a day at an operator's request, even if it has already run; return that day's status.

        Raises DecisionError if the trust has no such step, it is not due yet, or it is running.
        """
        key = (vpd, name)
        if key not in self._steps:
            raise DecisionError(f"trust {vpd} has no step {name} in {self._work.service}")
        occurrence, now = Occurrence(day, compute_due_at(day, self._steps[key].at)), self._work.clock.now()
        if occurrence.due_at > now:
            raise DecisionError(f"step {name} for {day} is not due yet")
        async with self._open_lock_session() as session:
            if not await self._store.lock(session, key):
                raise DecisionError(f"step {name} for trust {vpd} is already running. Try again when it has finished")
            await self._planner.plan_step(session, key, now)
            number = await self._store.add_manual_run(session, key, day, now, who, why)
            outcome = await self._attempt(key, StepRun(vpd, day, is_manual=True))
            await self._store.finish_manual_run(session, vpd, number, outcome)
            await self._record_result(session, key, occurrence, now, outcome, attempts=1)
        async with self._work.reading() as connection:
            return await self.history.describe_result(connection, vpd, day, outcome)

    async def _finish_idle(self, connection: AsyncConnection, rows: Sequence[AnyRow], now: datetime) -> set[StepKey]:
        """Record the due steps that have no work as done, all in one statement. Missed days take the usual path."""
        days_due = Counter((row.vpd, row.step) for row in rows)
        candidates = []
        for row in rows:
            key = (row.vpd, row.step)
            step = self._steps[key]
            rule = self._tasks[key].idle
            later = plan_occurrences(step, row.last_planned, now)
            if rule and days_due[key] == 1 and len(later) == 1:
                candidates.append(IdleCandidate(row, rule, is_late(step, row.due_at, now), later[0]))
        finished = await self._store.finish_idle(connection, candidates, now)
        for run in finished:
            log.info("step finished", vpd=run.vpd, job=run.step, day=str(run.day))
        return {(run.vpd, run.step) for run in finished}

    async def _can_start(self, key: StepKey, runs: Sequence[AnyRow], now: datetime) -> bool:
        """Return whether a step has a run that is not waiting for a retry, and is ready for the latest of those."""
        days = [run.day for run in runs if run.next_at <= now]
        if not days:
            return False
        is_ready = self._tasks[key].is_ready
        return is_ready is None or await is_ready(StepRun(key[0], max(days)))

    async def _run_step(self, key: StepKey, runs: Sequence[AnyRow]) -> int:
        """Run one day of a step, unless another replica is running it or has just finished it."""
        async with self._open_lock_session() as session:
            now = self._work.clock.now()
            row = await self._planner.claim(session, key, runs, now)
            if row is None:
                return 0
            outcome = await self._attempt(key, StepRun(key[0], row.day))
            occurrence = Occurrence(row.day, row.due_at)
            await self._record_result(session, key, occurrence, now, outcome, attempts=row.attempts + 1)
        if not outcome.code and self.late.get(key) == 1:
            del self.late[key]
            self._work.metrics.late_steps.labels(self._work.service, key[1], key[0]).set(0)
        return 1

    @asynccontextmanager
    async def _open_lock_session(self) -> AsyncIterator[AsyncConnection]:
        async with autocommit(self._work.engine) as session, holding_session_locks(session):
            yield session

    async def _attempt(self, key: StepKey, night: StepRun) -> AttemptResult:
        """Run a step's action and return the result."""
        result: Mapping[str, int] = {}
        code = ""
        limit = asyncio.timeout(STEP_TIMEOUT_SECONDS)
        try:
            async with limit:
                result = await self._tasks[key].work(night)
        except Exception as error:
            code = type(error).__name__ if limit.expired() else get_error_code(error)
            self._work.metrics.job_failures.labels(self._work.service, key[1]).inc()
            if is_transient(error):
                log.warning("step postponed, retrying", vpd=key[0], job=key[1], day=str(night.day), code=code)
            else:
                log.exception("step failed", vpd=key[0], job=key[1], day=str(night.day), code=code)
        return AttemptResult(self._work.clock.now(), result, code)

    async def _record_result(
        self,
        session: AsyncConnection,
        key: StepKey,
        occurrence: Occurrence,
        started: datetime,
        outcome: AttemptResult,
        *,
        attempts: int,
    ) -> None:
        """Record the result in the session that holds the step's lock, and release that."""
        name = f"{key[1]} {key[0]}"
        if outcome.code:
            await self._store.mark_failed(
                session, key, occurrence.day, outcome.code, outcome.at + compute_retry_delay(attempts)
            )
            self.waiting[name] = outcome.code
            return
        late = is_late(self._steps[key], occurrence.due_at, outcome.at)
        await self._store.mark_done(session, key, occurrence, started, outcome, late=late)
        self.waiting.pop(name, None)
        log.info("step finished", vpd=key[0], job=key[1], day=str(occurrence.day))

    def _report_late(self, rows: Sequence[AnyRow], now: datetime) -> None:
        """Update the gauge, and log each step that has become late."""
        late: dict[StepKey, int] = {}
        for row in rows:
            key = (row.vpd, row.step)
            if is_late(self._steps[key], row.due_at, now):
                late[key] = late.get(key, 0) + 1
        for vpd, name in late.keys() | self.late.keys():
            self._work.metrics.late_steps.labels(self._work.service, name, vpd).set(late.get((vpd, name), 0))
        for vpd, name in sorted(late.keys() - self.late.keys()):
            log.warning("step overdue", vpd=vpd, job=name, count=late[vpd, name])
        self.late = late
