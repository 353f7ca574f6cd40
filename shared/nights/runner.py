"""Runs scheduled steps, each once, on whichever replica claims it first.

Due runs are rows in a table, so a poll with nothing due costs one query for all trusts. A running step holds an
advisory lock, and the transaction that holds the lock commits "done". A replica that crashes or loses its connection
therefore releases the step without marking it done, and another takes over.
"""

import asyncio
import itertools
import time
from collections.abc import Mapping, Sequence
from datetime import date, datetime
from typing import Any, Final

import structlog
from sqlalchemy import MetaData
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.db.unit import Work
from shared.errors import DecisionError
from shared.nights.book import NightBook
from shared.nights.duties import Duty, Night
from shared.nights.planner import Planner
from shared.nights.schedule import Occurrence, Step, due_at, is_late, pause
from shared.nights.store import AnyRow, Ended, StepKey
from shared.transient import code_of, is_transient

JOB: Final = "nights"

STEP_SECONDS: Final = 150
"""A step that takes longer is cancelled and retried, and resumes where it stopped."""

ROUND_SECONDS: Final = 30
"""No further step is started after this long, so that the liveness check sees progress."""

log = structlog.get_logger(__name__)


class Nights:
    """Runs one service's scheduled steps for all its trusts."""

    def __init__(self, work: Work, trusts: Sequence[TrustConfig], duties: Sequence[Duty], metadata: MetaData) -> None:
        """Take the tables from ``metadata``, the service's own."""
        self._work = work
        self._steps: dict[StepKey, Step] = {}
        self._duties: dict[StepKey, Duty] = {}
        for trust, duty in itertools.product(trusts, duties):
            if (step := duty.when(trust)) is not None:
                self._steps[trust.vpd, step.name] = step
                self._duties[trust.vpd, step.name] = duty
        self.book = NightBook(work.service, metadata, self._steps, work.clock)
        self._store = self.book.store
        self._planner = Planner(self._store, self._steps)
        self._planned: date | None = None
        self.late: dict[StepKey, int] = {}
        """How many days of a step are late and not done."""
        self.waiting: dict[str, str] = {}
        """The error codes of failed steps that will be retried, by a key such as ``completion-file 999``."""

    def steps(self, vpd: str) -> list[str]:
        """Return the names of a trust's steps."""
        return [name for trust, name in self._steps if trust == vpd]

    async def run(self) -> int:
        """Run what is due; return how many steps were tried."""
        now = self._work.clock.now()
        if self._planned != now.date():
            async with self._work.engine.begin() as connection:
                await self._planner.plan(connection, now)
            self._planned = now.date()
        async with self._work.reading() as connection:
            rows = await self._store.pending(connection, self._steps, now)
        self._tell_late(rows, now)
        self.waiting = {f"{row.step} {row.vpd}": row.code for row in rows if row.state == "failed"}
        tried, began = 0, time.monotonic()
        for key in dict.fromkeys((row.vpd, row.step) for row in rows if row.next_at <= now):
            if time.monotonic() - began > ROUND_SECONDS:
                break
            tried += await self._turn(key)
        return tried

    async def again(self, vpd: str, name: str, day: date, who: str, why: str) -> dict[str, Any]:
        """Run a step for a day at an operator's request, even if it has already run; return that day's status.

        Raises DecisionError if the trust has no such step, it is not due yet, or it is running.
        """
        key = (vpd, name)
        if key not in self._steps:
            raise DecisionError(f"trust {vpd} has no step {name} in {self._work.service}")
        one, now = Occurrence(day, due_at(day, self._steps[key].at)), self._work.clock.now()
        if one.due_at > now:
            raise DecisionError(f"step {name} of {day} is not due yet")
        async with self._work.engine.begin() as holder:
            if not await self._store.lock(holder, *key):
                raise DecisionError(f"step {name} of trust {vpd} is being run just now; ask again when it has ended")
            async with self._work.engine.begin() as connection:
                await self._planner.plan_step(connection, key, now)
                number = await self._store.ask(connection, key, day, now, who, why)
            ended = await self._attempt(key, Night(vpd, day, by_hand=True))
            await self._settle(holder, key, one, now, ended, attempts=1)
            await self._store.answer(holder, vpd, number, ended)
        async with self._work.reading() as connection:
            told = await self.book.overview(connection, vpd, day)
        return {"code": ended.code, "result": dict(ended.result), "steps": told["steps"]}

    async def _turn(self, key: StepKey) -> int:
        """Run one day of a step, unless another replica is running it or has just finished it."""
        async with self._work.engine.begin() as holder:
            if not await self._store.lock(holder, *key):
                return 0
            now = self._work.clock.now()
            async with self._work.engine.begin() as connection:
                row = await self._planner.claim(connection, key, now)
            if row is None:
                return 0
            ended = await self._attempt(key, Night(key[0], row.day))
            one = Occurrence(row.day, row.due_at)
            await self._settle(holder, key, one, now, ended, attempts=row.attempts + 1)
        return 1

    async def _attempt(self, key: StepKey, night: Night) -> Ended:
        """Run a step's action and return the result."""
        result: Mapping[str, int] = {}
        code = ""
        limit = asyncio.timeout(STEP_SECONDS)
        try:
            async with limit:
                result = await self._duties[key].work(night)
        except Exception as error:
            code = type(error).__name__ if limit.expired() else code_of(error)
            self._work.metrics.job_failures.labels(self._work.service, key[1]).inc()
            if is_transient(error):
                log.warning("step waits", vpd=key[0], job=key[1], day=str(night.day), code=code)
            else:
                log.exception("step failed", vpd=key[0], job=key[1], day=str(night.day), code=code)
        return Ended(self._work.clock.now(), result, code)

    async def _settle(
        self, holder: AsyncConnection, key: StepKey, one: Occurrence, started: datetime, ended: Ended, *, attempts: int
    ) -> None:
        """Record the result, in the transaction that holds the step's lock."""
        name = f"{key[1]} {key[0]}"
        if ended.code:
            await self._store.fail(holder, key, one.day, ended.code, ended.at + pause(attempts))
            self.waiting[name] = ended.code
            return
        late = is_late(self._steps[key], one.due_at, ended.at)
        await self._store.finish(holder, key, one, started, ended, late=late)
        self.waiting.pop(name, None)
        log.info("step done", vpd=key[0], job=key[1], day=str(one.day))

    def _tell_late(self, rows: Sequence[AnyRow], now: datetime) -> None:
        """Update the gauge, and log each step that has become late."""
        late: dict[StepKey, int] = {}
        for row in rows:
            key = (row.vpd, row.step)
            if is_late(self._steps[key], row.due_at, now):
                late[key] = late.get(key, 0) + 1
        for vpd, name in late.keys() | self.late.keys():
            self._work.metrics.late_steps.labels(self._work.service, name, vpd).set(late.get((vpd, name), 0))
        for vpd, name in sorted(late.keys() - self.late.keys()):
            log.warning("step late", vpd=vpd, job=name, count=late[vpd, name])
        self.late = late
