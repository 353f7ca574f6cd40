"""A test bench for ``outbound`` with a real database and a sandbox LMS, fed events directly without a broker."""

from collections.abc import AsyncIterator, Callable, Collection, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import httpx2
import msgspec
from sqlalchemy import text
from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncEngine

from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from services.outbound.decisions.matches import MatchDecision, decide_matches
from services.outbound.handlers import OutboundHandlers
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.lms.directory import Directory
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.modes.night import TrustSync
from shared import events
from shared.common.clock import FixedClock
from shared.config import TrustConfig
from shared.contracts.base import Reason
from shared.db.engine import make_engine
from shared.db.migrate import login
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import Cause, Event, Person, PersonEvent, PersonState
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Learning
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.support.trust_settings import build_trust_config

VPD = "999"
FILE = 7
FEED = Cause("feed", "CS_999_CST_CSC_20260303_00000007.DAT", FILE)
NOON = datetime(2026, 3, 3, 12)  # noqa: DTZ001 - UK local time

_EVENT_BY_STATE: Mapping[PersonState, type[PersonEvent]] = {
    "unknown": events.EmployeeTerminated,
    "out_of_scope": events.ApplicantWithdrawn,
    "applicant": events.ApplicantOffered,
    "employee": events.EmployeeHired,
    "leaver": events.EmployeeTerminated,
    "non_staff": events.NonStaffRegistered,
}


def make_person(person_id: str = "9000001", state: PersonState = "employee", **details: Any) -> Person:
    """Return an invented person."""
    defaults: dict[str, Any] = {
        "employee_number": f"2{person_id}",
        "first_name": "Fern",
        "last_name": "Placeholder",
        "email": f"p{person_id}@trust.example",
        "birth_date": "1990-02-01",
        "revision": 1,
    }
    return Person(person_id=person_id, state=state, **(defaults | details))


async def advance_site_time(engine: AsyncEngine, seconds: float) -> None:
    """Simulate elapsed time by moving the timestamps in ``outbound.sites`` back."""
    columns = ("kept_until", "waits_until", "calls_until", "news_at")
    earlier = ", ".join(f"{name} = {name} - make_interval(secs => {seconds})" for name in columns)
    async with engine.begin() as connection:
        await connection.execute(text(f"UPDATE outbound.sites SET {earlier}"))


class AccountCommands:
    """An operator's decisions about matches."""

    def __init__(self, work, who, policies=None):
        self._decide = partial(decide_matches, work, who=who, policies=policies or {})

    async def decide_match(self, vpd, person_id, verdict, why, lms_id="", *, is_confirmed=False):
        return (await self._decide(vpd, [MatchDecision(person_id, verdict, lms_id, is_confirmed)], why=why))[0]

    async def decide_matches(self, vpd, decisions, why):
        return await self._decide(vpd, decisions, why=why, is_bulk=True)


@dataclass
class OutboundBench:
    """One trust's ``outbound``."""

    work: UnitOfWorkFactory
    clock: FixedClock
    lms: SandboxLms
    site: LmsDrivers
    handlers: OutboundHandlers
    reconciler: SyncScheduler
    published: list[Event] = field(default_factory=list)
    """Every event that ``outbound`` published."""

    async def handle_events(self, *incoming: Event) -> None:
        """Handle events."""
        await self.handlers.on_events(
            [
                Message(
                    exchange=EVENTS,
                    type=events.NAMES[type(event)],
                    message_id=str(number),
                    vpd=VPD,
                    body=events.encode(event),
                )
                for number, event in enumerate(incoming)
            ]
        )

    async def send_people(self, *people: Person, file_no: int = FILE) -> None:
        """Handle an event for each person, then the completion of their source file."""
        cause = msgspec.structs.replace(FEED, file_no=file_no)
        await self.handle_events(
            *(_EVENT_BY_STATE[person.state](vpd=VPD, cause=cause, person=person) for person in people)
        )
        await self.handle_events(events.FileCompleted(vpd=VPD, cause=cause, status="completed", records=len(people)))

    async def reconcile(self) -> int:
        """Reconcile until nothing is left to do and return the amount of work done."""
        total = 0
        while done := await self.reconciler.run():
            total += done
        return total

    async def sync_people(self, *people: Person) -> None:
        """Send the people, then reconcile."""
        await self.send_people(*people)
        await self.reconcile()

    def advance_clock(self, **delta: int) -> None:
        """Advance the business clock."""
        self.clock.set(self.clock.now() + timedelta(**delta))

    async def advance_backoff(self, seconds: float) -> None:
        """Simulate elapsed time for backoffs, which use the database's clock."""
        await advance_site_time(self.work.engine, seconds)

    def account(self, person_id: str = "9000001") -> dict[str, Any]:
        """Return the person's account in the LMS."""
        account_row = self.lms.account(f"{VPD}-{person_id}")
        assert account_row is not None
        return account_row

    def events_of(self, kind: type[Event]) -> list[Any]:
        """Return the events of a kind that ``outbound`` published."""
        return [event for event in self.published if type(event) is kind]

    @property
    def trust(self) -> TrustConfig:
        return self.reconciler.trusts[VPD].trust

    @property
    def holds(self) -> TrustHolds:
        return TrustHolds(self.work, self.trust)

    async def decide_hold(self, hold: str, verdict: str, why: str = "agreed", only: Collection[str] = ()) -> int:
        """Decide a hold as it is now, and return the number of changes decided."""
        checksum = (await self.holds.show(hold)).checksum
        reason = Reason(who="a.nother", why=why)
        return (await self.holds.decide(hold, verdict, reason, checksum=checksum, only=only)).decided

    @property
    def commands(self) -> AccountCommands:
        """The account commands, run as an operator."""
        return AccountCommands(self.work, "a.nother", {VPD: self.reconciler.trusts[VPD].trust.accounts})


@asynccontextmanager
async def outbound_bench(
    database: str,
    passwords: Mapping[str, str],
    folder: Path,
    *,
    accounts: Mapping[str, Any] | None = None,
    lms: Mapping[str, Any] | None = None,
    directory: Directory | None = None,
    learning: Callable[[SandboxDriver], Learning] = lambda driver: driver,
    **sections: Any,
) -> AsyncIterator[OutboundBench]:
    """Open a bench for trust 999. ``accounts``, ``lms`` and any further keywords are sections of ``bridge.yaml``."""
    settings = {"driver": "sandbox", "url": "http://lms"} | dict(lms or {})
    trust = build_trust_config({"vpd": VPD, "lms": settings, "accounts": dict(accounts or {})} | sections)
    url = make_url(database).set(username=login("outbound"), password=passwords["outbound"])
    engine = make_engine(url.render_as_string(hide_password=False), name="tests", pool=6)
    published: list[Event] = []

    def tap(message: Message) -> None:
        if message.exchange == EVENTS:
            published.append(events.decode(message.type, message.body))

    broker = MemoryBroker(tap=tap)
    await broker.start()
    clock = FixedClock(NOON)
    work = UnitOfWorkFactory("outbound", engine, broker, clock)
    sandbox = SandboxLms(folder / "lms.sqlite", VPD)
    driver = SandboxDriver("http://lms", "token", httpx2.ASGITransport(create_app(sandbox, token="token")))
    site = LmsDrivers(driver, driver, learning(driver))

    async def get_drivers() -> LmsDrivers:
        return site

    reconciler = SyncScheduler(work, [TrustSync(work, trust, get_drivers, lambda: directory)])
    try:
        yield OutboundBench(
            work, clock, sandbox, site, OutboundHandlers(work, {VPD: trust.accounts}), reconciler, published
        )
    finally:
        await reconciler.stop()
        await site.close()
        await engine.dispose()
