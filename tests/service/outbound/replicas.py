"""Several processes of ``outbound`` on one database, each with drivers of its own."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

import httpx2
import msgspec
from sqlalchemy.engine import make_url

from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from services.outbound.handlers import OutboundHandlers
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.modes.night import TrustSync
from shared import events
from shared.common.clock import FixedClock
from shared.config import TrustConfig
from shared.db.engine import make_engine
from shared.db.migrate import login
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import Cause, Event, Person
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.service.outbound.bench import _EVENT_BY_STATE, NOON, advance_site_time, make_person
from tests.support.trust_settings import build_trust_config

LEASE_SECONDS = 15.0

FERN, ROWAN = (
    make_person(key, email=f"{name}@trust.example") for key, name in (("9000001", "fern"), ("9000002", "rowan"))
)
DriversFactory = Callable[[TrustConfig], Awaitable[LmsDrivers]]


@dataclass
class Replica:
    """One process."""

    work: UnitOfWorkFactory
    handlers: OutboundHandlers
    reconciler: SyncScheduler

    async def send_people(self, vpd: str, *people: Person, file_no: int = 7) -> None:
        """Handle an event for each person, then the completion of their source file."""
        cause = Cause("feed", f"F{file_no}", file_no)
        incoming: list[Event] = [
            _EVENT_BY_STATE[person.state](vpd=vpd, cause=cause, person=person) for person in people
        ]
        incoming.append(events.FileCompleted(vpd=vpd, cause=cause, status="completed", records=len(people)))
        await self.handlers.on_events(
            [
                Message(
                    exchange=EVENTS, type=events.NAMES[type(event)], message_id="1", vpd=vpd, body=events.encode(event)
                )
                for event in incoming
            ]
        )

    async def reconcile(self) -> int:
        """Reconcile until nothing is left to do and return the amount of work done."""
        total = 0
        while done := await self.reconciler.run():
            total += done
        return total

    async def crash(self) -> None:
        """Simulate a crash by cancelling all running tasks."""
        running_tasks = list(self.reconciler._tasks.values())
        for task in running_tasks:
            task.cancel()
        await asyncio.gather(*running_tasks, return_exceptions=True)

    async def take_over(self) -> int:
        """Let the other replicas' leases expire, then reconcile."""
        await advance_site_time(self.work.engine, LEASE_SECONDS)
        return await self.reconcile()


async def _no_drivers(trust: TrustConfig) -> LmsDrivers:
    raise AssertionError(f"nobody is to speak to the LMS of {trust.vpd}")


@asynccontextmanager
async def replicas(
    database: str,
    passwords: Mapping[str, str],
    trusts: Sequence[TrustConfig],
    make: DriversFactory = _no_drivers,
    number: int = 2,
) -> AsyncIterator[list[Replica]]:
    """Start processes that serve the same trusts."""
    url = make_url(database).set(username=login("outbound"), password=passwords["outbound"])
    started = []
    for name in range(number):
        engine = make_engine(url.render_as_string(hide_password=False), name=f"replica-{name}", pool=6)
        broker = MemoryBroker()
        await broker.start()
        work = UnitOfWorkFactory("outbound", engine, broker, FixedClock(NOON))
        reconcilers = [TrustSync(work, trust, lambda trust=trust: make(trust)) for trust in trusts]  # type: ignore[misc]
        reconciler = SyncScheduler(work, reconcilers, claim_seconds=LEASE_SECONDS)
        started.append(
            Replica(work, OutboundHandlers(work, {served.vpd: served.accounts for served in trusts}), reconciler)
        )
    try:
        yield started
    finally:
        for replica in started:
            await replica.reconciler.stop()
            await replica.work.engine.dispose()


class BlockableTransport(httpx2.AsyncBaseTransport):
    """An in-process transport to an LMS that counts requests and can block them."""

    def __init__(self, app: object) -> None:
        self._inner = httpx2.ASGITransport(app)  # type: ignore[arg-type]
        self.calls = 0
        self.called = asyncio.Event()
        self.unblocked = asyncio.Event()
        self.unblocked.set()

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        self.calls += 1
        self.called.set()
        await self.unblocked.wait()
        return await self._inner.handle_async_request(request)


class TrustLmsSet:
    """A simple LMS for each trust."""

    def __init__(self, folder: Path, *vpds: str) -> None:
        self.trusts = [build_trust_config({"vpd": vpd}) for vpd in vpds]
        self.sites = {vpd: SandboxLms(folder / f"{vpd}.sqlite", vpd) for vpd in vpds}
        self.transports = {vpd: BlockableTransport(create_app(site, token="token")) for vpd, site in self.sites.items()}

    async def make_drivers(self, trust: TrustConfig) -> LmsDrivers:
        driver = SandboxDriver("http://lms", "token", self.transports[trust.vpd])
        return LmsDrivers(driver, driver, driver)

    def accounts(self, vpd: str) -> list[str]:
        return [account["idnumber"] for account in self.sites[vpd].accounts()]


def revised(person: Person, revision: int, **values: str) -> Person:
    """Return the next revision of a person, with the given changes."""
    return msgspec.structs.replace(person, revision=revision, **values)
