"""Random histories of people, replayed either in order or with reordering and duplicates.

A history is a list of files, each written on a business day, with every kind of ESR change to a few people. ``Stage``
is one trust's ``people``, ``competency`` and ``outbound`` on a real database with a sandbox LMS.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from pathlib import Path
from random import Random
from typing import Any, Final

import httpx2
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from services.competency.handlers import CompetencyHandlers
from services.outbound.handlers import OutboundHandlers
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.modes.night import TrustSync
from services.people.handlers import PeopleHandlers
from shared import events, records
from shared.common.clock import FixedClock
from shared.config import BridgeConfig, TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import Cause
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS, LMS, RECORDS
from tests.service.people import history_learning
from tests.support.trust_settings import build_trust_config

LMS_TYPES: Final = ("completion.", "certification.")
LEARNING_TYPES: Final = (*LMS_TYPES, "compet")
"""Prefixes of the record types that ``competency`` handles; ``LMS_TYPES`` are those from the LMS."""
PEOPLE: Final = ("9000001", "9000002", "9000003")
FIRST_DAY: Final = date(2026, 3, 2)
MAX_PASSES: Final = 200
"""Reconciliation passes within which a trust of three people must become idle."""
POLICY: Final = {
    "max_suspensions_percent": 100,
    "suspend_after_days": 3,
    "jobs": True,
    "hierarchies": True,
    "fields": [{"from": "grade", "to": "grade"}, {"from": "organisation_name", "to": "ward"}],
}

_EMPLOYED = ("Active Assignment", "Maternity", "Career Break", "Terminated", "Internal Secondment")
_APPLYING = ("Offered Post Conditional", "Offer Accepted", "Application Withdrawn")


@dataclass(frozen=True, slots=True)
class HistoryFile:
    """A file of a history: its number, the day it was written, and its records as (type, columns)."""

    number: int
    day: date
    records: tuple[tuple[str, dict[str, str]], ...]

    def messages(self, vpd: str, service: str) -> list[Message]:
        """Return its records as messages to a service of a trust."""
        return [
            Message(
                exchange=LMS if kind.startswith(LMS_TYPES) else RECORDS,
                type=kind,
                message_id=f"{self.number}/{line}",
                vpd=vpd,
                body=records.encode({name: value.format(vpd=vpd) for name, value in columns.items()}),
                stream="lms" if kind.startswith(LMS_TYPES) else "feed",
                file=f"FILE_{self.number:08}.DAT",
                file_no=self.number,
                line=line,
            )
            for line, (kind, columns) in enumerate(self.records, start=2)
            if (service == "competency") == kind.startswith(LEARNING_TYPES)
        ]


def random_file(rng: Random, number: int, day: date) -> HistoryFile:
    """Generate a file of up to 60 records about people, assignments, org units and training."""
    makers = [
        _person,
        _person,
        _assignment,
        _assignment,
        _assignment,
        _deletion,
        _org_unit,
        _learning,
        _learning,
        _learning,
    ]
    return HistoryFile(
        number, day, tuple(rng.choice(makers)(rng, day) for _ in range(rng.randrange(1, rng.choice((13, 13, 60)))))
    )


def last_file(number: int, day: date) -> HistoryFile:
    """Return a file that defines every competence, in case some are still undefined."""
    return HistoryFile(number, day, tuple(history_learning.definition(key) for key in history_learning.NAMES))


def _person(rng: Random, day: date) -> tuple[str, dict[str, str]]:
    person = rng.choice(PEOPLE)
    columns = {
        "person_id": person,
        "effective_start": _date_near(rng, day),
        "system_person_type": rng.choice(("EMP", "EMP", "APL", "EMP_APL", "EX_EMP", "EX_APL", "CWK")),
        "last_name": rng.choice(("Placeholder", "Mockford", "Specimen")),
        "first_name": rng.choice(("Fern", "Rowan")),
        "employee_number": rng.choice(("", f"2{person}")),
        "hire_date": _date_near(rng, day),
        "effective_end": rng.choice(("", "", "4712-12-31", _date_near(rng, day))),
        "actual_termination_date": rng.choice(("", "", "", _date_near(rng, day))),
        "office_email": rng.choice(("", f"p{person}@trust.example")),
    }
    return "person.upsert", _non_empty(columns)


def _assignment(rng: Random, day: date) -> tuple[str, dict[str, str]]:
    person = rng.choice(PEOPLE)
    owner = person if rng.random() < 0.95 else rng.choice(PEOPLE)
    kind = rng.choice(("E", "E", "A"))
    status = rng.choice(_EMPLOYED if kind == "E" else _APPLYING)
    columns = {
        "person_id": owner,
        "assignment_id": f"{person}{rng.randrange(2)}",
        "effective_start": _date_near(rng, day),
        "effective_end": rng.choice(("", "", "4712-12-31", _date_near(rng, day))),
        "assignment_type": kind,
        "system_assignment_status": "TERM_ASSIGN" if status == "Terminated" else "ACTIVE_ASSIGN",
        "user_assignment_status": status,
        "primary_assignment": rng.choice(("", "Y", "N")),
        "organisation_id": rng.choice(("", "O1", "O2")),
        "position_id": rng.choice(("", "P1", "P2")),
        "grade": rng.choice(("", "Band 5", "Band 6")),
        "supervisor_person_id": rng.choice(("", *PEOPLE)),
    }
    return "assignment.upsert", _non_empty(columns)


def _deletion(rng: Random, day: date) -> tuple[str, dict[str, str]]:
    del day
    person = rng.choice(PEOPLE)
    if rng.random() < 0.3:
        return "person.delete", {"person_id": person}
    return "assignment.delete", {"assignment_id": f"{person}{rng.randrange(2)}"}


def _org_unit(rng: Random, day: date) -> tuple[str, dict[str, str]]:
    number = rng.randrange(1, 3)
    if rng.random() < 0.5:
        columns = {
            "position_id": f"P{number}",
            "effective_from": _date_near(rng, day),
            "position_name": rng.choice(("1|Porter|Estates|Porter", "2|Nurse|Nursing|Nurse")),
        }
        return rng.choice((("position.upsert", columns), ("position.delete", {"position_id": f"P{number}"})))
    columns = {
        "organisation_id": f"O{number}",
        "organisation_name": rng.choice(("Ward", "Theatre")),
        "effective_from": "2020-01-01",
        "parent_organisation_id": rng.choice(("", "O1")) if number == 2 else "",
    }
    return "organisation.upsert", _non_empty(columns)


def _learning(rng: Random, day: date) -> tuple[str, dict[str, str]]:
    del day
    kind = rng.random()
    if kind < 0.1:
        return history_learning.definition(rng.choice(list(history_learning.NAMES)))
    if kind < 0.15:
        return history_learning.element_deletion(rng, PEOPLE)
    return (history_learning.element if kind < 0.6 else history_learning.completion)(rng, PEOPLE)


def _date_near(rng: Random, day: date) -> str:
    return (day + timedelta(days=rng.choice((-400, -30, -2, -1, 0, 0, 1, 2, 10, 60)))).isoformat()


def _non_empty(columns: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in columns.items() if value}


def trust_config(vpd: str) -> TrustConfig:
    """Return the settings of a trust in these histories."""
    lms = {"driver": "sandbox", "url": "http://lms"}
    return build_trust_config({"vpd": vpd, "lms": lms, "accounts": POLICY})


@dataclass
class Stage:
    """One trust's services.

    Events from ``people`` and ``competency`` queue in ``for_outbound``, and events from ``people`` also in
    ``for_competency``, until they are delivered.
    """

    vpd: str
    people: PeopleHandlers
    competency: CompetencyHandlers
    outbound: OutboundHandlers
    reconciler: SyncScheduler
    lms: SandboxLms
    site: LmsDrivers
    clock: FixedClock
    work: UnitOfWorkFactory
    competency_engine: AsyncEngine
    for_outbound: list[Message] = field(default_factory=list)
    for_competency: list[Message] = field(default_factory=list)

    @classmethod
    async def open(cls, vpd: str, engines: Mapping[str, AsyncEngine], folder: Path) -> "Stage":
        """Create the services for a new, empty trust."""
        trust, clock = trust_config(vpd), FixedClock(datetime.combine(FIRST_DAY, time(6)))
        for_outbound, for_competency = list[Message](), list[Message]()
        brokers = [
            MemoryBroker(tap=_tap_into(for_outbound, for_competency)),
            MemoryBroker(tap=_tap_into(for_outbound)),
            MemoryBroker(),
        ]
        for memory_broker in brokers:
            await memory_broker.start()
        lms = SandboxLms(folder / f"lms-{vpd}.sqlite", vpd)
        for names in history_learning.CERTIFICATIONS.values():
            for name in names:
                lms.add_certification(name, name)
        driver = SandboxDriver("http://lms", "t", httpx2.ASGITransport(create_app(lms, token="t")))
        site = LmsDrivers(driver, driver, driver)
        names = ("people", "competency", "outbound")
        factories = {
            name: UnitOfWorkFactory(name, engines[name], broker, clock)
            for name, broker in zip(names, brokers, strict=True)
        }
        work, config = factories["outbound"], BridgeConfig(trusts=(trust,))
        people, competency = (
            PeopleHandlers(factories["people"], config),
            CompetencyHandlers(factories["competency"], config),
        )
        outbound = OutboundHandlers(work, {vpd: trust.accounts})

        async def make() -> LmsDrivers:
            return site

        reconciler = SyncScheduler(work, [TrustSync(work, trust, make)])
        await _apply_mappings(competency, vpd)
        return cls(
            vpd,
            people,
            competency,
            outbound,
            reconciler,
            lms,
            site,
            clock,
            work,
            engines["competency"],
            for_outbound,
            for_competency,
        )

    def set_day(self, day: date) -> None:
        """Set the clock to 06:00 on a business day."""
        self.clock.set(datetime.combine(day, time(6)))

    async def tick(self) -> None:
        """Process date-driven changes until nobody is due."""
        while await self.people.tick() + await self.competency.tick():
            pass

    async def reconcile(self) -> None:
        """Reconcile the LMS. Raise AssertionError if that does not terminate."""
        for _ in range(MAX_PASSES):
            if not await self.reconciler.run():
                return
        raise AssertionError("the same work is found to do again and again")

    async def complete(self, numbers: Sequence[int]) -> None:
        """Send ``outbound`` the events that mark these files as complete."""
        for number in numbers:
            cause = Cause("feed", f"FILE_{number:08}.DAT", number)
            event = events.FileCompleted(vpd=self.vpd, cause=cause, status="completed", records=1)
            name = events.NAMES[type(event)]
            message = Message(exchange=EVENTS, type=name, message_id=name, vpd=self.vpd, body=events.encode(event))
            await self.outbound.on_events([message])

    async def deliver_events(self) -> None:
        """Deliver all queued events, in order."""
        for_competency, self.for_competency[:] = list(self.for_competency), []
        if for_competency:
            await self.competency.on_events(for_competency)
        for_outbound, self.for_outbound[:] = list(self.for_outbound), []
        if for_outbound:
            await self.outbound.on_events(for_outbound)

    async def accounts(self) -> dict[str, Any]:
        """Return the active accounts, with employees' jobs and whether each account is due for suspension.

        Leavers' jobs are left out: a job that was never created is equivalent to one kept for the record. So is
        the address of someone who has none in ESR: the account keeps an earlier one, if it ever got one. A cleared
        field is equivalent to one that was never set. Over a short break an account stays open, but is not updated.
        """
        async with self.work.engine.connect() as connection:
            query = "SELECT person_id, person FROM outbound.accounts WHERE vpd = :vpd"
            people = {row.person_id: row.person for row in await connection.execute(text(query), {"vpd": self.vpd})}
        states = {person_id: person["state"] for person_id, person in people.items()}
        with_address = {f"{self.vpd}-{person_id}" for person_id, person in people.items() if person.get("email")}
        employed = {person for person, state in states.items() if state == "employee"}
        accounts = {
            account["idnumber"].removeprefix(f"{self.vpd}-"): {
                "details": [account[name] for name in ("firstname", "lastname", "account_type")],
                "email": account["email"].replace(self.vpd, "") if account["idnumber"] in with_address else None,
                "username": account["username"].replace(self.vpd, ""),
                "fields": {name: value for name, value in account["fields"].items() if value},
                "closing": states[account["idnumber"].removeprefix(f"{self.vpd}-")] not in ("employee", "applicant"),
                "jobs": sorted(
                    tuple(str(value).replace(f"{self.vpd}-", "") for value in job.values())
                    for job in self.lms.jobs(account["idnumber"])
                    if account["idnumber"].removeprefix(f"{self.vpd}-") in employed
                ),
            }
            for account in self.lms.accounts()
            if not account["suspended"]
        }
        for person_id in accounts:
            if states[person_id] == "leaver" and people[person_id].get("returns_on"):
                accounts[person_id] = {"closing": True}
        return accounts


def accounts_match(ours: Mapping[str, Any], theirs: Mapping[str, Any]) -> bool:
    """Return whether two runs ended with equivalent accounts.

    An account that was never created is equivalent to a suspended one, or to a leaver's that is due for suspension.
    """
    unpaired = [(ours.get(person_id) or theirs[person_id])["closing"] for person_id in ours.keys() ^ theirs.keys()]
    return all(unpaired) and all(ours[person_id] == theirs[person_id] for person_id in ours.keys() & theirs.keys())


async def _apply_mappings(competency: CompetencyHandlers, vpd: str) -> None:
    """Define the mapped competences and apply the mappings."""
    first = HistoryFile(
        1, FIRST_DAY, tuple(map(history_learning.definition, (history_learning.FIRE, history_learning.SAFE)))
    )
    await competency.on_records(first.messages(vpd, "competency"))
    await competency.mapping_commands.save_draft(vpd, history_learning.MAPPINGS, "tests", "they are trained in the LMS")
    await competency.mapping_commands.apply(vpd, "tests", "checked")


def _tap_into(*queues: list[Message]) -> Callable[[Message], None]:
    def tap(message: Message) -> None:
        if message.exchange == EVENTS:
            for queue in queues:
                queue.append(message)

    return tap


async def check_learning(trust_stage: Stage, open_accounts: Iterable[str]) -> None:
    """Assert the training invariants for people with an active account."""
    known = await history_learning.read(trust_stage.competency_engine, trust_stage.work.engine, trust_stage.vpd)
    for person in open_accounts:
        idnumber = f"{trust_stage.vpd}-{person}"
        current = {
            row["certification"]: row["completed_on"] for row in trust_stage.lms.certifications(idnumber)["current"]
        }
        evidence = [row["completed_on"] for row in trust_stage.lms.evidence(idnumber)]
        history_learning.check(known.get(person, history_learning.Learning()), current, evidence)


async def replay_in_order(trust_stage: Stage, files: Sequence[HistoryFile], until: date) -> None:
    """Replay a history normally: each file once, complete, and on its own day."""
    for file in files:
        trust_stage.set_day(file.day)
        await trust_stage.tick()
        for service, handle in (
            ("people", trust_stage.people.on_records),
            ("competency", trust_stage.competency.on_records),
        ):
            if messages := file.messages(trust_stage.vpd, service):
                await handle(messages)
        await trust_stage.tick()
        await trust_stage.deliver_events()
        await trust_stage.complete([file.number])
        await trust_stage.reconcile()
    trust_stage.set_day(until)
    await finish(trust_stage, [file.number for file in files])


async def finish(trust_stage: Stage, numbers: Sequence[int]) -> None:
    """Finish all outstanding work."""
    await trust_stage.tick()
    await trust_stage.deliver_events()
    await trust_stage.complete(numbers)
    await trust_stage.reconcile()
