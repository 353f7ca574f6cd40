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
from services.outbound.reconcile import Reconciler
from services.outbound.trust_reconciler import TrustReconciler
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
from tests.service.outbound.bench import _SAID, NOON, somebody, wait

CLAIM = 15.0

FERN, ROWAN = (
    somebody(key, email=f"{name}@trust.example") for key, name in (("9000001", "fern"), ("9000002", "rowan"))
)
MakeSite = Callable[[TrustConfig], Awaitable[LmsDrivers]]


@dataclass
class Replica:
    """One process."""

    work: UnitOfWorkFactory
    handlers: OutboundHandlers
    reconciler: Reconciler

    async def tell(self, vpd: str, *people: Person, file_no: int = 7) -> None:
        """Handle an event for each person, then the completion of their source file."""
        cause = Cause("feed", f"F{file_no}", file_no)
        told: list[Event] = [_SAID[person.state](vpd=vpd, cause=cause, person=person) for person in people]
        told.append(events.FileCompleted(vpd=vpd, cause=cause, status="completed", records=len(people)))
        await self.handlers.on_events(
            [
                Message(exchange=EVENTS, type=events.NAMES[type(one)], message_id="1", vpd=vpd, body=events.encode(one))
                for one in told
            ]
        )

    async def settle(self) -> int:
        """Reconcile until nothing is left to do and return the amount of work done."""
        total = 0
        while done := await self.reconciler.run():
            total += done
        return total

    async def dies(self) -> None:
        """Simulate a crash by cancelling all running tasks."""
        at_work = list(self.reconciler._tasks.values())
        for task in at_work:
            task.cancel()
        await asyncio.gather(*at_work, return_exceptions=True)

    async def takes_over(self) -> int:
        """Let the other replicas' leases expire, then reconcile."""
        await wait(self.work.engine, CLAIM)
        return await self.settle()


async def _nowhere(trust: TrustConfig) -> LmsDrivers:
    raise AssertionError(f"nobody is to speak to the LMS of {trust.vpd}")


@asynccontextmanager
async def replicas(
    database: str,
    passwords: Mapping[str, str],
    trusts: Sequence[TrustConfig],
    make: MakeSite = _nowhere,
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
        parts = [TrustReconciler(work, trust, lambda trust=trust: make(trust)) for trust in trusts]  # type: ignore[misc]
        reconciler = Reconciler(work, parts, claim_seconds=CLAIM)
        started.append(Replica(work, OutboundHandlers(work, {one.vpd: one.accounts for one in trusts}), reconciler))
    try:
        yield started
    finally:
        for one in started:
            await one.reconciler.stop()
            await one.work.engine.dispose()


class Door(httpx2.AsyncBaseTransport):
    """An in-process transport to an LMS that counts requests and can block them."""

    def __init__(self, app: object) -> None:
        self._behind = httpx2.ASGITransport(app)  # type: ignore[arg-type]
        self.calls = 0
        self.asked = asyncio.Event()
        self.open = asyncio.Event()
        self.open.set()

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        self.calls += 1
        self.asked.set()
        await self.open.wait()
        return await self._behind.handle_async_request(request)


class Lms:
    """A simple LMS for each trust."""

    def __init__(self, folder: Path, *vpds: str) -> None:
        self.trusts = [TrustConfig.model_validate({"vpd": vpd}) for vpd in vpds]
        self.sites = {vpd: SandboxLms(folder / f"{vpd}.sqlite", vpd) for vpd in vpds}
        self.doors = {vpd: Door(create_app(site, token="token")) for vpd, site in self.sites.items()}

    async def make(self, trust: TrustConfig) -> LmsDrivers:
        driver = SandboxDriver("http://lms", "token", self.doors[trust.vpd])
        return LmsDrivers(driver, driver, driver)

    def accounts(self, vpd: str) -> list[str]:
        return [account["idnumber"] for account in self.sites[vpd].accounts()]


def renamed(person: Person, revision: int, **values: str) -> Person:
    """Return the next revision of a person, with the given changes."""
    return msgspec.structs.replace(person, revision=revision, **values)
