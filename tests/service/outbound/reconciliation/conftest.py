"""``outbound`` as it is wired in production, with a simulated Totara or sandbox LMS, fed events without a broker."""

import shutil
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from datetime import timedelta
from itertools import count

import httpx2
import pytest

from esrbridge.embedded import as_role
from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from services.outbound import main
from services.outbound.handlers import OutboundHandlers
from services.outbound.lms.drivers import LmsDrivers, create_drivers
from shared import events
from shared.common.clock import FixedClock
from shared.common.person_numbers import refer_to
from shared.contracts.lms import approvals
from shared.contracts.lms import reconciliation as contract
from shared.db.engine import TrustReader, make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from shared.network.service_client import ServiceClient
from shared.platform.service.component import Context
from shared.platform.service.in_process import connect_in_process
from tests.acceptance.sites import open_simulated_site
from tests.service.outbound.bench import FEED, NOON, VPD, make_person
from tests.support.features import find_issues
from tests.support.serving import UNTHROTTLED
from tests.support.trust_settings import build_bridge_config

WHO = {"who": "a.nother", "why": "a test"}
FERN, IDNUMBER = "9000001", "999-9000001"
OWNS_IDNUMBERS = {"owners": {"idnumber": "bridge"}}
"""The section ``accounts`` of a trust that has edited ID numbers repaired. By default they stay as they were typed."""


class Outbound:
    """One replica of the service. ``site`` is the LMS."""

    def __init__(self, context: Context, make_drivers, site) -> None:
        self.context, self.clock, self.site, self._make_drivers = context, context.clock, site, make_drivers
        self.work = context.work
        self.trust = context.config.trusts[0]
        self.component = main.build(context, make_drivers)
        self.client = ServiceClient(lambda _: connect_in_process(self.component, context.reader, [self.trust]), "test")
        self._handlers = OutboundHandlers(context.work, {VPD: self.trust.accounts})
        self._revisions = count(1)

    def replicate(self) -> "Outbound":
        return Outbound(self.context, self._make_drivers, self.site)

    async def run_job(self, name: str) -> None:
        (job,) = [job for job in self.component.jobs if job.name == name]
        while await job.run():
            pass

    async def receive(self, *incoming: events.Event, sync: bool = True) -> None:
        completed = events.FileCompleted(vpd=VPD, cause=FEED, status="completed", records=1)
        for batch in (incoming, [completed]):
            await self._handlers.on_events(
                [
                    Message(
                        exchange=EVENTS,
                        type=events.NAMES[type(item)],
                        message_id="1",
                        vpd=VPD,
                        body=events.encode(item),
                    )
                    for item in batch
                ]
            )
        if sync:
            await self.run_job("reconcile")

    def person(self, person_id=FERN, state="employee", **details) -> events.Event:
        person = make_person(person_id, state, revision=next(self._revisions), **details)
        return events.EmployeeChanged(vpd=VPD, cause=FEED, person=person)

    def event(self, kind, person_id=FERN, **fields) -> events.Event:
        return kind(vpd=VPD, cause=FEED, person_id=person_id, revision=next(self._revisions), **fields)

    def achieved(self, day="2026-01-05", person_id=FERN, key="1", certification="FIRE", **fields) -> events.Event:
        """Return an achievement that is valid for a year: a certification, or evidence if there is none."""
        kind = events.CompetenceAchieved if certification else events.EvidenceRecorded
        fields = {
            "competence_name": "Fire",
            "expires_on": f"{int(day[:4]) + 1}{day[4:]}",
        } | fields
        return self.event(kind, person_id, key=key, achieved_on=day, certification=certification, **fields)

    def history(self, completions=(), removed=(), conflicts=(), person_id=FERN) -> events.Event:
        own = {
            name: tuple(events.LmsCompletion("FIRE", day, mapped=True) for day in days)
            for name, days in (("completions", completions), ("removed", removed))
        }
        return self.event(events.TrainingHistoryChanged, person_id, conflicts=conflicts, **own)

    async def call(self, operation, **fields):
        return await self.client.call(operation.at(VPD), **(WHO if operation.method == "POST" else {}), **fields)

    async def finish(self, number: int) -> contract.ReconciliationRun:
        await self.run_job("reconcile")
        return await self.client.call(contract.GET_RUN.at(VPD, number))

    async def reconcile(self, *, dry_run=False) -> contract.ReconciliationRun:
        return await self.finish((await self.call(contract.START_RUN, dry_run=dry_run)).number)

    async def next_night(self) -> contract.ReconciliationRun:
        self.clock.set(self.clock.now() + timedelta(days=1))
        await self.run_job("nights")
        await self.run_job("reconcile")
        return (await self.call(contract.GET_RECONCILIATION)).latest

    async def entries(self, view="attention") -> list[contract.DifferenceEntry]:
        return await self.call(contract.LIST_DIFFERENCES, view=view)

    async def decide(self, decision: str) -> None:
        """Decide on the only entry that needs attention."""
        (entry,) = await self.entries()
        await self.call(contract.DECIDE_DIFFERENCES, decision=decision, id=entry.id)
        await self.run_job("reconcile")

    async def decide_repairs(self, operation, *only: str) -> int:
        """Approve or reject the repairs on hold, and return their number."""
        hold = await self.client.call(approvals.GET_HOLD.at(VPD, "repairs"))
        decision = WHO | {"checksum": hold.checksum, "only": [refer_to(person_id) for person_id in only]}
        return (await self.client.call(operation.at(VPD, "repairs"), **decision)).decided

    async def finish_latest(self) -> contract.ReconciliationRun:
        await self.run_job("reconcile")
        return (await self.call(contract.GET_RECONCILIATION)).latest

    async def issues(self) -> set[tuple[str, int, str]]:
        async with self.context.reader.trust(VPD) as connection:
            found = await find_issues("outbound", connection, [self.trust], self.clock.now())
        return {(issue.what.value, issue.number, issue.code) for issue in found if issue.number}


class RestorableSandbox(SandboxLms):
    def back_up(self):
        return shutil.copy(self._state, self._state.with_suffix(".backup"))

    def restore(self, backup) -> None:
        shutil.copy(backup, self._state)


@pytest.fixture
async def start(module_database, passwords, tmp_path) -> AsyncIterator:
    """Return a function that starts the service, given the LMS and other sections of the trust's settings."""
    async with AsyncExitStack() as stack:

        async def start_outbound(product="totara", *, is_first_check=False, **sections) -> Outbound:
            clock, make_drivers = FixedClock(NOON), create_drivers
            if product == "sandbox":
                site, lms = RestorableSandbox(tmp_path / "lms.sqlite", VPD), {"driver": "sandbox", "url": "http://lms"}

                async def make_drivers(*_):
                    driver = SandboxDriver("http://lms", "t", httpx2.ASGITransport(create_app(site, token="t")))
                    return LmsDrivers(driver, driver, driver)
            elif product == "totara":
                site = stack.enter_context(open_simulated_site(tmp_path, clock))
                lms = site.lms_settings | UNTHROTTLED
            else:
                site, lms = None, {"driver": product}
            if site:
                site.add_certification(*(("FIRE", "Fire", 12) if product == "sandbox" else ("FIRE",)))
            config = build_bridge_config({"trusts": [{"vpd": VPD, "lms": lms} | sections]})
            engine = make_engine(as_role(module_database, "outbound", passwords["outbound"]), name="tests", pool=6)
            stack.push_async_callback(engine.dispose)
            broker = MemoryBroker()
            await broker.start()
            work, reader = UnitOfWorkFactory("outbound", engine, broker, clock), TrustReader(engine, "outbound")
            context = Context(config, work, broker, clock, reader, tmp_path, tmp_path, embedded=False)
            outbound = Outbound(context, make_drivers, site)
            stack.push_async_callback(outbound.component.leave)
            if not is_first_check:  # the repairs of a first check wait for approval
                await outbound.reconcile()
            return outbound

        yield start_outbound
