"""The embedded mode: the whole pipeline in one process, with the usual handlers, tables and files.

The broker is in memory and PostgreSQL comes from a wheel. The broker loses its messages when the process dies, so the
outboxes retain theirs until the run is idle, and ingest resends the records of incomplete files. The next run therefore
finishes a killed one.
"""

import asyncio
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.compaction import compact_after_erasure
from esrbridge.folder import STATE, archive_of
from esrbridge.folder_database import apply_go_lives, get_url, open_database, reset_passwords
from esrbridge.last_run import record_run
from esrbridge.task_runner import (
    LMS_ATTEMPTS,
    LMS_MAX_PAUSE_SECONDS,
    LMS_PAUSE,
    SINGLE_STEP_JOBS,
    TaskFailure,
    TaskRunner,
)
from services.competency import main as competency
from services.confirmations import main as confirmations
from services.console import main as console
from services.ingest import main as ingest
from services.ingest import store as ingest_store
from services.ingest.arrival.unread import build_unapplied_condition
from services.ingest.splitting import leases
from services.outbound import main as outbound
from services.outbound.lms.drivers import DriverFactory, create_drivers
from services.outbound.modes.all_trusts import JOB as RECONCILE
from services.outbound.store.to_lms import delivery_store, site_store
from services.outbound.store.to_lms.delivery_store import HAS_AWAITING
from services.people import main as people
from shared.common.clock import Clock
from shared.common.transient_errors import get_error_code
from shared.common.upgrade import RELEASE
from shared.config import BridgeConfig
from shared.config.trust_profiles import require_usable_profile
from shared.db.conditions import any_of
from shared.db.engine import TrustReader, autocommit, make_engine
from shared.db.outbox import Outbox, delete_published
from shared.db.releases import SERVICES
from shared.db.rights.roles import DEFAULT_ROLES
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import Chaos, MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from shared.platform.progress.store import MarkKey, save_marks
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.service.component import BackgroundTask, Component, Context
from shared.platform.service.marks import list_causes

if TYPE_CHECKING:
    import httpx2

__all__ = [
    "LMS_ATTEMPTS",
    "LMS_MAX_PAUSE_SECONDS",
    "LMS_PAUSE",
    "RECONCILE",
    "SINGLE_STEP_JOBS",
    "STATE",
    "Bridge",
    "OnProgress",
    "archive_of",
    "as_role",
    "open_bridge",
]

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
    _last_outstanding: Mapping[str, int] = field(default_factory=dict)
    """The outstanding count per trust when records were last resent."""
    _last_awaiting: frozenset[tuple[str, str]] = frozenset()
    """The accounts that the feeds were last read again for."""

    @property
    def clock(self) -> Clock:
        """The business clock shared by all services."""
        return self.components["ingest"].work.clock

    @property
    def _has_unapplied_files(self) -> str:
        return build_unapplied_condition([trust.vpd for trust in self.config.trusts])

    async def until_idle(self, on_progress: OnProgress | None = None, *, at_once: bool = True) -> None:
        """Process files, messages, reconciliation and completion files until no work remains.

        If ``at_once`` is true, completions are sent immediately instead of at their scheduled cut-off. A disk's
        error is raised only when everything that does not need that disk has been done.
        """
        consumers = [asyncio.create_task(c.run()) for part in self.components.values() for c in part.consumers]
        watchers = [asyncio.create_task(self._report_progress(on_progress))] if on_progress else []
        try:
            parts = self.components.values()
            stages = [[_build_sweep_task(part.work.outbox), *part.jobs] for part in parts]
            jobs = [job for stage in stages for job in stage]
            has_published = any_of(*(part.work.outbox.has_published for part in parts))
            # Named from the start, so that the statement stays the same and is prepared once.
            due_runs = [part.nights.has_due_runs for part in parts if part.nights]
            runner = TaskRunner(
                self.database,
                self.clock,
                [*jobs, *self.components["console"].when_idle],
                [
                    self._has_unapplied_files,
                    leases.HAS_STARTED,
                    site_store.HAS_OPEN_RUN,
                    HAS_AWAITING,
                    has_published,
                    *due_runs,
                ],
            )
            deadlines = [job for job in jobs if job.checks_deadlines]
            on_demand = self.components["outbound"].on_demand if at_once else ()
            while (
                await self._run_pass(runner, stages, consumers)
                or await self._reread_feeds(runner)
                or await runner.run(self.components["ingest"].when_idle)
                or await runner.run(self.components["console"].when_idle)
                or await runner.run(deadlines)  # whatever is still unread is stuck
                or await runner.run(self.components["competency"].when_idle)
                or await runner.run(on_demand)
                or await self._resend_outstanding(runner)
                or await runner.run(self.components["outbound"].when_idle)
                or await runner.has_new_work()
            ):
                pass
            if await runner.holds(has_published):
                async with autocommit(self.database) as connection:
                    await delete_published(connection, self.components)
            tasks = [task for part in parts for task in (*part.jobs, *part.when_idle)]
            waits = [code for task in tasks for code in task.waiting().values()]
            self.waiting_for = next(iter(waits), "")
            await self._save_marks(runner.failures)
            record_run(self.folder, self.clock)
            if runner.failures:
                raise runner.failures[0].error
        finally:
            for task in (*consumers, *watchers):
                task.cancel()
            await asyncio.gather(*consumers, *watchers, return_exceptions=True)

    async def _save_marks(self, failures: Sequence[TaskFailure]) -> None:
        causes: dict[MarkKey, set[str]] = {}
        for part in self.components.values():
            tasks = (*part.jobs, *part.on_demand, *part.when_idle)
            errors = {task.name: get_error_code(error) for task, error in failures if task in tasks}
            causes |= list_causes(part, self.config.trusts, errors)
        async with autocommit(self.database) as connection:
            await save_marks(connection, causes, self.clock.now(), is_final=True)

    async def _reread_feeds(self, runner: TaskRunner) -> bool:
        """Make the feeds due if training waits for the completions of newly linked accounts. Return whether so."""
        work, awaiting = self.components["outbound"].work, frozenset[tuple[str, str]]()
        if await runner.holds(HAS_AWAITING):
            async with work.reading() as connection:
                awaiting = await delivery_store.list_awaiting_history(connection, work.clock.now())
        is_new, self._last_awaiting = not awaiting <= self._last_awaiting, awaiting
        if is_new:
            for reset in self.components["ingest"].feed_resets:
                reset()
        return is_new

    async def _resend_outstanding(self, runner: TaskRunner) -> bool:
        """When idle, resend the records of incomplete files. Return whether anything was resent.

        No other process works on this folder, so there is nothing to wait for.
        """
        if not await runner.holds(leases.HAS_STARTED):
            return False
        outstanding = {trust.vpd: await self._count_outstanding(trust.vpd) for trust in self.config.trusts}
        if not any(outstanding.values()) or outstanding == self._last_outstanding:
            return False
        self._last_outstanding = outstanding
        await runner.run(self.components["ingest"].on_demand)
        runner.forget_answers()
        return True

    async def _count_outstanding(self, vpd: str) -> int:
        """Return the number of a trust's incomplete files plus their records without an outcome."""
        async with self.readers["ingest"].trust(vpd) as connection:
            files = await ingest_store.list_all(connection, vpd)
        in_progress = [file for file in files if file["status"] in ("ready", "splitting", "split")]
        accounted = sum(
            int(number) for file in in_progress for group, number in file["accounted"].items() if group != "pending"
        )
        return len(in_progress) + sum(int(file["records"]) for file in in_progress) - accounted

    async def recover(self) -> None:
        """Recover a killed run's messages and clear every LMS's backoff. No other process uses this folder."""
        async with autocommit(self.components["outbound"].work.engine) as connection:
            await site_store.reset_all(connection)
        tasks = [_build_reopen_task(part.work.outbox) for part in self.components.values()]
        await TaskRunner(self.database, self.clock).run([*tasks, *self.components["ingest"].on_demand])

    async def _run_pass(
        self, runner: TaskRunner, stages: Iterable[list[BackgroundTask]], consumers: list[asyncio.Task[None]]
    ) -> int:
        """Run each stage's jobs until idle and drain the broker. Return the number of items processed."""
        done, deadlines = 0, list[BackgroundTask]()
        for jobs in stages:
            handled = self._count_handled()
            done += await runner.run([job for job in jobs if not job.checks_deadlines])
            deadlines += [job for job in jobs if job.checks_deadlines]
            await self._drain_broker(consumers)
            if newly_handled := self._count_handled() - handled:
                done += newly_handled
                runner.forget_answers()
        # Not only when idle, or a backlog of other files would delay the completion file.
        if done and not await runner.holds(self._has_unapplied_files):
            done += await runner.run(deadlines)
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
            for trust in self.config.trusts:
                async with self.readers["ingest"].trust(trust.vpd) as connection:
                    files = await ingest_store.list_all(connection, trust.vpd)
                rows += [
                    (trust.vpd, file["name"], sum(file["accounted"].values()), file["records"])
                    for file in files
                    if file["accounted"]
                ]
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

        republishers: dict[str, StateRepublisher] = {}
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
                republishers=republishers,
            )
            for name, engine in engines.items()
        }
        components: dict[str, Component] = {
            "ingest": ingest.build(contexts["ingest"]),
            "people": people.build(contexts["people"]),
            "competency": competency.build(contexts["competency"]),
            "outbound": outbound.build(contexts["outbound"], site),
            "confirmations": confirmations.build(contexts["confirmations"]),
            "console": console.build(contexts["console"]),
        }
        republishers |= {name: part.retelling for name, part in components.items() if part.retelling}
        readers: dict[str, TrustReader] = {name: context.reader for name, context in contexts.items()}
        bridge = Bridge(config, folder, broker, components, readers, events, database)
        stack.push_async_callback(components["outbound"].leave)
        await bridge.recover()
        yield bridge
        await compact_after_erasure(database)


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
        engine = make_engine(login_url, name=f"esrbridge-{service} {RELEASE}", pool=6, is_direct=True)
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
