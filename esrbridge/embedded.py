"""The embedded mode: the whole pipeline in one process, with the usual handlers, tables and files.

The broker is in memory and PostgreSQL comes from a wheel. The broker loses its messages when the process dies, so the
outboxes retain theirs until the run is idle, and ingest resends the records of incomplete files. The next run therefore
finishes a killed one.
"""

import asyncio
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge import compaction
from esrbridge.folder import archive_of
from esrbridge.folder_database import apply_go_lives, get_url, open_database, reset_passwords
from esrbridge.last_run import record_run
from esrbridge.lms import find_simulated_site
from esrbridge.task_runner import (
    TaskFailure,
    TaskRunner,
)
from services.competency import main as competency
from services.confirmations import main as confirmations
from services.console import main as console
from services.ingest import main as ingest
from services.outbound import main as outbound
from services.outbound.lms.drivers import DriverFactory, create_drivers
from services.people import main as people
from shared.common.clock import Clock
from shared.common.transient_errors import get_error_code
from shared.config import BridgeConfig
from shared.config.trust_profiles import require_usable_profile
from shared.db.conditions import NEVER, any_of
from shared.db.engine import TrustReader, autocommit, make_engine
from shared.db.outbox import Outbox, delete_published
from shared.db.releases import SERVICES
from shared.db.rights.roles import DEFAULT_ROLES
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import Chaos, MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from shared.platform.progress.store import MarkKey, save_marks
from shared.platform.service.component import BackgroundTask, Component, Context, Phase
from shared.platform.service.marks import list_causes

if TYPE_CHECKING:
    import httpx2

OnProgress = Callable[[list[tuple[str, str, int, int]]], None]
"""Called periodically with (trust, file, records accounted for, records) for each file."""


@dataclass(slots=True)
class Bridge:
    """A running embedded bridge."""

    config: BridgeConfig
    folder: Path
    broker: MemoryBroker
    components: Mapping[str, Component]
    readers: Mapping[str, TrustReader]
    events: dict[str, Counter[str]]
    """Event counts for this run, by trust and event type."""
    database: AsyncEngine
    """The administrator's engine, for reads that span the services."""
    waiting_for: str = ""
    """The code of what was unavailable when the run ended; empty if nothing was."""

    @property
    def clock(self) -> Clock:
        """The business clock shared by all services."""
        return self.components["people"].work.clock

    @property
    def _has_waiting_input(self) -> str:
        conditions = [condition for part in self.components.values() for condition in part.waiting_input]
        return any_of(NEVER, *conditions)

    @property
    def _has_published(self) -> str:
        return any_of(*(part.work.outbox.has_published for part in self.components.values()))

    def _list_tasks(self, *phases: Phase) -> list[BackgroundTask]:
        return [task for part in self.components.values() for task in part.tasks if task.phase in phases]

    async def until_idle(self, on_progress: OnProgress | None = None, *, at_once: bool = True) -> None:
        """Process files, messages, reconciliation and completion files until no work remains.

        If ``at_once`` is true, completions are sent immediately instead of at their scheduled cut-off. A disk's
        error is raised only when everything that does not need that disk has been done.
        """
        consumers = [asyncio.create_task(c.run()) for part in self.components.values() for c in part.consumers]
        watchers = [asyncio.create_task(self._report_progress(on_progress))] if on_progress else []
        try:
            runner = await self._run_phases(consumers, at_once=at_once)
            await self._finish_run(runner)
        finally:
            for task in (*consumers, *watchers):
                task.cancel()
            await asyncio.gather(*consumers, *watchers, return_exceptions=True)

    async def _run_phases(self, consumers: list[asyncio.Task[None]], *, at_once: bool) -> TaskRunner:
        """Run the phases in order, and start again from the first whenever one has done something."""
        parts = self.components.values()
        stages = [[_build_sweep_task(part.work.outbox), *part.jobs] for part in parts]
        jobs = [job for stage in stages for job in stage]
        # Named from the start, so that the statement stays the same and is prepared once.
        due_runs = [part.nights.has_due_runs for part in parts if part.nights]
        conditions = [self._has_waiting_input, self._has_published, compaction.IS_DUE, *due_runs]
        runner = TaskRunner(self.database, self.clock, jobs, conditions)
        later_phases = [phase for phase in Phase if phase not in (Phase.RECOVER, Phase.MAIN)]
        if not at_once:
            later_phases.remove(Phase.SEND_EARLY)
        while True:
            if await self._run_pass(runner, stages, consumers):
                continue
            if await self._run_first_with_work(runner, later_phases, consumers):
                continue
            if not await runner.has_new_work():
                return runner

    async def _run_first_with_work(
        self, runner: TaskRunner, phases: Sequence[Phase], consumers: list[asyncio.Task[None]]
    ) -> bool:
        """Run phases until one has done something, and return whether any did."""
        checked_together = self._list_tasks(*phases)
        for phase in phases:
            if await runner.run(self._list_tasks(phase), checked_together, partial(self._drain_broker, consumers)):
                return True
        return False

    async def _finish_run(self, runner: TaskRunner) -> None:
        if await runner.holds(self._has_published):
            async with autocommit(self.database) as connection:
                await delete_published(connection, self.components)
        waits = [code for task in self._list_tasks(*Phase) for code in task.waiting().values()]
        self.waiting_for = next(iter(waits), "")
        await self._save_marks(runner.failures)
        record_run(self.folder, self.clock)
        if await runner.holds(compaction.IS_DUE):  # only now, because the published messages had their values too
            await compaction.compact_after_erasure(self.database)
        if runner.failures:
            raise runner.failures[0].error

    async def _save_marks(self, failures: Sequence[TaskFailure]) -> None:
        causes: dict[MarkKey, set[str]] = {}
        for part in self.components.values():
            errors = {task.name: get_error_code(error) for task, error in failures if task in part.tasks}
            causes |= list_causes(part, self.config.trusts, errors)
        async with autocommit(self.database) as connection:
            await save_marks(connection, causes, self.clock.now(), is_final=True)

    def make_polls_due(self) -> None:
        """Have the next run read every LMS. A simulation needs this, because polls are paced in real time."""
        for part in self.components.values():
            for reset in part.feed_resets:
                reset()

    async def recover(self) -> None:
        """Recover a killed run's messages and clear every LMS's backoff. No other process uses this folder."""
        tasks = [_build_reopen_task(part.work.outbox) for part in self.components.values()]
        await TaskRunner(self.database, self.clock).run([*tasks, *self._list_tasks(Phase.RECOVER)])

    async def _run_pass(
        self, runner: TaskRunner, stages: Iterable[list[BackgroundTask]], consumers: list[asyncio.Task[None]]
    ) -> int:
        """Run each stage's jobs until idle and drain the broker. Return the number of items processed."""
        done = 0
        for jobs in stages:
            handled = self._count_handled()
            done += await runner.run([job for job in jobs if job.phase is Phase.MAIN])
            await self._drain_broker(consumers)
            newly_handled = self._count_handled() - handled
            if newly_handled:
                done += newly_handled
                runner.forget_answers()
        # Not only when idle, or a backlog of other files would delay the completion file.
        if done and not await runner.holds(self._has_waiting_input):
            done += await runner.run(self._list_tasks(Phase.DEADLINES))
        return done

    async def _drain_broker(self, consumers: list[asyncio.Task[None]]) -> None:
        idle = asyncio.create_task(self.broker.idle())
        await asyncio.wait([idle, *consumers], return_when=asyncio.FIRST_COMPLETED)
        for consumer in consumers:
            if consumer.done():
                idle.cancel()
                await consumer  # re-raise the consumer's exception
        await idle

    def _count_handled(self) -> int:
        return sum(consumer.handled for part in self.components.values() for consumer in part.consumers)

    async def _report_progress(self, on_progress: OnProgress) -> None:
        while True:
            rows: list[tuple[str, str, int, int]] = []
            for part in self.components.values():
                for read_progress in part.progress:
                    rows += await read_progress()
            on_progress(rows)
            await asyncio.sleep(0.25)


@asynccontextmanager
async def open_bridge(
    config: BridgeConfig,
    folder: Path,
    clock: Clock,
    *,
    site: DriverFactory = create_drivers,
    chaos: Chaos | None = None,
    settle_seconds: float = 0.0,
    counts_events: bool = True,
) -> AsyncIterator[Bridge]:
    """Start PostgreSQL in ``folder/state``, migrate it and connect all services to an in-memory broker.

    Counting events keeps each one's ID in memory.
    """
    require_usable_profile(config.trusts)
    async with open_database(folder) as database, AsyncExitStack() as stack:
        engines = await _create_engines(database, stack)
        config = await apply_go_lives(database, config)
        counted: set[str] = set()
        events: dict[str, Counter[str]] = defaultdict(Counter)

        def count(message: Message) -> None:
            if counts_events and message.exchange == EVENTS and message.message_id not in counted:
                counted.add(message.message_id)
                events[message.vpd][message.type] += 1

        broker = MemoryBroker(chaos=chaos, tap=count)
        await broker.start()

        def connect_peer(name: str) -> "httpx2.AsyncClient":
            from shared.platform.service.in_process import connect_in_process  # noqa: PLC0415 - imports FastAPI

            return connect_in_process(components[name], readers[name], config.trusts)

        components: dict[str, Component] = {}
        contexts = {
            name: Context(
                config=config,
                work=UnitOfWorkFactory(name, engine, broker, clock),
                broker=broker,
                clock=clock,
                reader=TrustReader(engine, name),
                files=folder,
                archive=archive_of(folder),
                embedded=True,
                settle_seconds=settle_seconds,
                peers=connect_peer,
                find_site=partial(find_simulated_site, folder, clock),
                components=components,
            )
            for name, engine in engines.items()
        }
        components |= {
            "ingest": ingest.build(contexts["ingest"]),
            "people": people.build(contexts["people"]),
            "competency": competency.build(contexts["competency"]),
            "outbound": outbound.build(contexts["outbound"], site),
            "confirmations": confirmations.build(contexts["confirmations"]),
            "console": console.build(contexts["console"]),
        }
        readers: dict[str, TrustReader] = {name: context.reader for name, context in contexts.items()}
        bridge = Bridge(config, folder, broker, components, readers, events, database)
        for component in components.values():
            stack.push_async_callback(component.leave)
        await bridge.recover()
        yield bridge


def _build_sweep_task(outbox: Outbox) -> BackgroundTask:
    return BackgroundTask("sweep", partial(outbox.sweep, age=0), when=outbox.get_sweep_condition)


def _build_reopen_task(outbox: Outbox) -> BackgroundTask:
    async def reopen() -> int:
        await outbox.reopen()
        return 0

    return BackgroundTask("reopen", reopen, when=outbox.has_published)


async def _create_engines(database: AsyncEngine, stack: AsyncExitStack) -> dict[str, AsyncEngine]:
    """Create an engine for each service's database role."""
    url, passwords = get_url(database), await reset_passwords(database)
    engines: dict[str, AsyncEngine] = {}
    for service in SERVICES:
        login_url = as_role(url, service, passwords[service])
        engine = make_engine(login_url, name=f"esrbridge-{service}", pool=6, is_direct=True)
        stack.push_async_callback(engine.dispose)
        engines[service] = engine
    return engines


def as_role(url: str, service: str, password: str) -> str:
    """Return the database URL with its credentials replaced by the service's."""
    return (
        make_url(url)
        .set(username=DEFAULT_ROLES.login(service), password=password)
        .render_as_string(hide_password=False)
    )
