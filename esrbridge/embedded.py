"""The embedded mode: the whole pipeline in one process, with the usual handlers, tables and files.

The broker is in memory and PostgreSQL comes from a wheel. The broker loses its messages when the process dies, so the
outboxes retain theirs until the run is idle, and ingest resends the records of incomplete files. The next run therefore
finishes a killed one.
"""

import asyncio
import secrets
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import httpx2
from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.compaction import compact_after_erasure
from esrbridge.folder import STATE, archive_of
from esrbridge.local.postgres import postgres
from services.competency import main as competency
from services.confirmations import main as confirmations
from services.console import main as console
from services.ingest import main as ingest
from services.ingest import store as ingest_store
from services.ingest.arrival.unread import has_unapplied_files
from services.outbound import main as outbound
from services.outbound.learning.first_read import list_awaiting_history
from services.outbound.lms import connection_state
from services.outbound.lms.drivers import DriverFactory, create_drivers
from services.outbound.reconcile import JOB as RECONCILE
from services.people import main as people
from shared.common.backoff import compute_backoff
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.db.engine import TrustReader, make_engine
from shared.db.migrate import login, migrate_at
from shared.db.releases import SERVICES
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import LmsUnavailableError
from shared.messaging.memory import Chaos, MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from shared.platform.service.component import BackgroundTask, Component, Context
from shared.platform.service.in_process import connect_in_process

__all__ = ["STATE", "Bridge", "OnProgress", "archive_of", "as_role", "open_bridge"]

LMS_ATTEMPTS: Final = 3
LMS_PAUSE: Final = 0.3
"""Retries of an unavailable LMS before a one-shot run leaves its work for the next run."""

LMS_MAX_PAUSE_SECONDS: Final = 2.4

SINGLE_STEP_JOBS: Final = ("split", "check-lms")
"""Jobs that give way to the others after each step. A plan needs the LMS's feed to be read between its steps."""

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

    async def until_idle(self, on_progress: OnProgress | None = None, *, at_once: bool = True) -> None:
        """Process files, messages, reconciliation and completion files until no work remains.

        If ``at_once`` is true, completions are sent immediately instead of at their scheduled cut-off.
        """
        consumers = [asyncio.create_task(c.run()) for part in self.components.values() for c in part.consumers]
        watchers = [asyncio.create_task(self._report_progress(on_progress))] if on_progress else []
        try:
            on_demand = self.components["outbound"].on_demand if at_once else ()
            when_idle = self.components["outbound"].when_idle
            while (
                await self._run_pass(consumers)
                or await self._reread_feeds()
                or await self._check_deadlines()  # whatever is still unread is stuck
                or await self._run_jobs(on_demand)
                or await self._resend_outstanding()
                or await self._run_jobs(when_idle)
            ):
                pass
            for part in self.components.values():
                await part.work.outbox.delete_published()
            waits = [code for part in self.components.values() for job in part.jobs for code in job.waiting().values()]
            self.waiting_for = next(iter(waits), "")
        finally:
            for task in (*consumers, *watchers):
                task.cancel()
            await asyncio.gather(*consumers, *watchers, return_exceptions=True)

    async def _reread_feeds(self) -> bool:
        """Make the feeds due if training waits for the completions of newly linked accounts. Return whether so."""
        work = self.components["outbound"].work
        async with work.reading() as connection:
            awaiting = await list_awaiting_history(connection, work.clock.now())
        is_new, self._last_awaiting = not awaiting <= self._last_awaiting, awaiting
        if is_new:
            for reset in self.components["ingest"].feed_resets:
                reset()
        return is_new

    async def _resend_outstanding(self) -> bool:
        """When idle, resend the records of incomplete files. Return whether anything was resent.

        No other process works on this folder, so there is nothing to wait for.
        """
        outstanding = {trust.vpd: await self._count_outstanding(trust.vpd) for trust in self.config.trusts}
        if not any(outstanding.values()) or outstanding == self._last_outstanding:
            return False
        self._last_outstanding = outstanding
        await self._run_jobs(self.components["ingest"].on_demand)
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
        for part in self.components.values():
            await part.work.outbox.reopen()
        async with self.components["outbound"].work.engine.begin() as connection:
            await connection_state.reset_all(connection)
        await self._run_jobs(self.components["ingest"].on_demand)

    async def _run_pass(self, consumers: list[asyncio.Task[None]]) -> int:
        """Run all jobs until idle, drain the broker and return the number of items processed."""
        handled = self._count_handled()
        done = 0
        for part in self.components.values():
            done += await part.work.outbox.sweep(age=0)
            done += await self._run_jobs(tuple(job for job in part.jobs if not job.checks_deadlines))
        idle = asyncio.create_task(self.broker.idle())
        await asyncio.wait([idle, *consumers], return_when=asyncio.FIRST_COMPLETED)
        for consumer in consumers:
            if consumer.done():
                idle.cancel()
                await consumer  # re-raise the consumer's exception
        await idle
        done += self._count_handled() - handled
        vpds = [trust.vpd for trust in self.config.trusts]
        # Not only when idle, or a backlog of other files would delay the completion file.
        if done and not await has_unapplied_files(self.components["ingest"].work, vpds):
            done += await self._check_deadlines()
        return done

    async def _check_deadlines(self) -> int:
        jobs = (job for part in self.components.values() for job in part.jobs)
        return await self._run_jobs(tuple(job for job in jobs if job.checks_deadlines))

    def _count_handled(self) -> int:
        return sum(consumer.handled for part in self.components.values() for consumer in part.consumers)

    async def _run_jobs(self, jobs: tuple[BackgroundTask, ...]) -> int:
        total = 0
        for job in jobs:
            attempts = 0
            while True:
                done = await job.run()
                total += done
                if (
                    not done
                    and job.name == RECONCILE
                    and attempts < LMS_ATTEMPTS
                    and _is_lms_unavailable(job.waiting().values())
                ):
                    attempts += 1
                    await asyncio.sleep(compute_backoff(attempts, LMS_PAUSE, LMS_MAX_PAUSE_SECONDS))
                elif not done or job.name in SINGLE_STEP_JOBS:
                    break
        return total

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
) -> AsyncIterator[Bridge]:
    """Start PostgreSQL in ``folder/state``, migrate it and connect all services to an in-memory broker."""
    state = folder / STATE
    state.mkdir(parents=True, exist_ok=True)
    with postgres(state / "postgres", prefer_wheel=True) as server:
        async with AsyncExitStack() as stack:
            engines = await _create_engines(server.url, stack)
            counted: set[str] = set()
            events: dict[str, Counter[str]] = defaultdict(Counter)

            def count(message: Message) -> None:
                if message.exchange == EVENTS and message.message_id not in counted:
                    counted.add(message.message_id)
                    events[message.vpd][message.type] += 1

            broker = MemoryBroker(chaos=chaos, tap=count)
            await broker.start()

            def connect_peer(name: str) -> httpx2.AsyncClient:
                return connect_in_process(components[name], readers[name], config.trusts)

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
            readers: dict[str, TrustReader] = {name: context.reader for name, context in contexts.items()}
            bridge = Bridge(config, folder, broker, components, readers, events)
            stack.push_async_callback(components["outbound"].leave)
            await bridge.recover()
            yield bridge
            await compact_after_erasure(server.url, engines["console"])


def _is_lms_unavailable(codes: Iterable[str]) -> bool:
    """Whether any code is for a temporarily unavailable LMS."""
    return any(code == LmsUnavailableError.code for code in codes)


async def _create_engines(url: str, stack: AsyncExitStack) -> dict[str, AsyncEngine]:
    """Run migrations as the administrator, then create an engine for each service's database role."""
    passwords = {service: secrets.token_urlsafe(24) for service in SERVICES}
    await migrate_at(url, passwords)
    engines: dict[str, AsyncEngine] = {}
    for service in SERVICES:
        engine = make_engine(as_role(url, service, passwords[service]), name=f"esrbridge-{service}", pool=6)
        stack.push_async_callback(engine.dispose)
        engines[service] = engine
    return engines


def as_role(url: str, service: str, password: str) -> str:
    """Return the database URL with its credentials replaced by the service's."""
    return make_url(url).set(username=login(service), password=password).render_as_string(hide_password=False)
