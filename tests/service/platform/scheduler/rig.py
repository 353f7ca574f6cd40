"""Scheduler replicas with test steps, sharing one database and one clock."""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Any

from sqlalchemy import Table, select

from esrbridge.embedded import as_role
from services.people.schema import METADATA, NIGHT_RUNS, NIGHTS
from shared.common.clock import FixedClock
from shared.config import WEEKDAYS, CompletionPolicy, TrustConfig
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.platform.scheduler.runner import Scheduler
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import IdleRule, ScheduledTask, StepRun
from tests.support.trust_settings import build_trust_config

VPD = "999"
MORNING = "2026-03-02T06:00"


@dataclass
class Worker:
    """A test step that calls ``trouble``, which may raise, and then records that it ran."""

    ran: list[tuple[str, date, bool]] = field(default_factory=list)
    trouble: Callable[[StepRun], None] = lambda _: None
    gate: asyncio.Event | None = None
    """If given, the step blocks until this event is set."""
    begun: asyncio.Event = field(default_factory=asyncio.Event)

    async def work(self, step_run: StepRun) -> dict[str, int]:
        self.begun.set()
        if self.gate:
            await self.gate.wait()
        self.trouble(step_run)
        self.ran.append((step_run.vpd, step_run.day, step_run.is_manual))
        return {"things": len(self.ran)}

    @property
    def days(self) -> list[str]:
        return [f"{day:%m-%d}" for _, day, _ in self.ran]


def evening_step(trust: TrustConfig) -> Step:
    return Step("evening", trust.completions.cut_off)


def daily_step(trust: TrustConfig) -> Step:
    return Step("each", "10:00", "each", trust.calendar.days)


@dataclass
class SchedulerRig:
    """One replica."""

    nights: Scheduler
    work: UnitOfWorkFactory

    async def rows(self, table: Table = NIGHTS, vpd: str = VPD) -> list[Any]:
        async with self.work.engine.connect() as connection:
            order = [table.c.step, table.c.day]
            return list((await connection.execute(select(table).where(table.c.vpd == vpd).order_by(*order))).all())

    async def states(self) -> dict[str, str]:
        return {f"{row.day:%m-%d}": row.state for row in await self.rows()}

    async def runs(self) -> list[Any]:
        return await self.rows(NIGHT_RUNS)

    async def run_until_idle(self) -> int:
        """Run the scheduler until it has nothing to do, as a background task would."""
        tried = 0
        while count := await self.nights.run():
            tried += count
        return tried


def trust(vpd: str = VPD, cut_off: str = "18:00") -> TrustConfig:
    return build_trust_config(vpd=vpd, calendar={"days": WEEKDAYS}, completions=CompletionPolicy(cut_off=cut_off))


@asynccontextmanager
async def replica(
    database: str,
    passwords: Mapping[str, str],
    clock: FixedClock,
    worker: Worker,
    *,
    when: Callable[[TrustConfig], Step | None] = evening_step,
    trusts: tuple[TrustConfig, ...] = (trust(),),
    idle: IdleRule | None = None,
) -> AsyncIterator[SchedulerRig]:
    """Start a replica that runs one step."""
    engine = make_engine(as_role(database, "people", passwords["people"]), name="test", pool=8)
    work = UnitOfWorkFactory("people", engine, MemoryBroker(), clock)
    try:
        yield SchedulerRig(Scheduler(work, trusts, {when: ScheduledTask(worker.work, idle=idle)}, METADATA), work)
    finally:
        await engine.dispose()


def at(timestamp: str) -> datetime:
    return datetime.fromisoformat(timestamp)
