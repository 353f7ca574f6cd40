"""The ``people`` service on a real database, without sockets: records go in, events come out."""

import itertools
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import date, datetime, time
from typing import Any

from sqlalchemy import text

from esrbridge.embedded import as_role
from services.people import store
from services.people.commands import PeopleCommands
from services.people.handlers import PeopleHandlers
from services.people.restriction_commands import RestrictionCommands
from shared import records
from shared.common.clock import FixedClock
from shared.contracts.lms.approvals import HoldDecision, Verdict
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import DuplicatePersonSuspected, Event, HierarchyChanged, Person, PersonEvent, decode
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, EVENTS, LMS, RECORDS
from tests.support.event_trials import RecordingOutbound
from tests.support.trust_settings import build_bridge_config

VPD = "991"
TODAY = date(2026, 3, 3)

RawRecord = tuple[str, dict[str, str]]
"""Type of a record (``person.upsert``) and its columns."""


@dataclass(slots=True)
class PeopleRig:
    """One replica of the service and the messages it has published."""

    people: PeopleHandlers
    work: UnitOfWorkFactory
    clock: FixedClock
    published: list[Event] = field(default_factory=list)
    dead: list[Message] = field(default_factory=list)
    forwarded: list[Message] = field(default_factory=list)
    """Records from bundles that were forwarded for individual handling."""
    file_no: int = 0
    outbound: RecordingOutbound = field(default_factory=RecordingOutbound)

    @property
    def restrictions(self) -> RestrictionCommands:
        return RestrictionCommands(self.work, self.people.deriver, self.outbound)

    @property
    def commands(self) -> PeopleCommands:
        return PeopleCommands(self.work, self.people.deriver)

    def messages(self, *entries: RawRecord, vpd: str = VPD, file_no: int = 0) -> list[Message]:
        """Make the messages of a file of these records."""
        self.file_no = file_no or self.file_no + 1
        return [
            Message(
                exchange=LMS if kind.startswith("non_staff") else RECORDS,
                type=kind,
                message_id=f"{vpd}-{self.file_no}-{line}",
                vpd=vpd,
                body=records.encode(columns),
                stream="trust" if kind.startswith("non_staff") else "feed",
                file=f"F{self.file_no:04d}.DAT",
                file_no=self.file_no,
                line=line,
            )
            for line, (kind, columns) in enumerate(entries, start=1)
        ]

    async def decide_restriction(self, who: str, why: str, verdict: Verdict = "approve") -> None:
        """Decide the restriction as it stands."""
        hold = await self.restrictions.show_hold(VPD)
        await self.restrictions.decide(VPD, verdict, HoldDecision(who=who, why=why, checksum=hold.checksum))

    async def process(self, *entries: RawRecord, vpd: str = VPD, file_no: int = 0) -> None:
        """Handle a file and all the work that follows from it."""
        await self.people.on_records(self.messages(*entries, vpd=vpd, file_no=file_no))
        await self.people.settle_scope(vpd, self.file_no)
        await self.run_until_idle()

    async def run_until_idle(self) -> None:
        """Run the periodic tick until no work is pending."""
        while await self.people.tick():
            pass

    async def advance_to(self, day: date) -> None:
        """Advance to a day and process what is due."""
        self.clock.set(datetime.combine(day, time(6)))
        await self.run_until_idle()

    async def person(self, person_id: str, vpd: str = VPD) -> Person:
        async with self.work.engine.begin() as connection:
            return (await store.lock_people(connection, [(vpd, person_id)]))[vpd, person_id].person

    async def rows(self, table: str, columns: str) -> list[tuple[Any, ...]]:
        async with self.work.engine.connect() as connection:
            result = await connection.execute(text(f"SELECT {columns} FROM people.{table} ORDER BY {columns}"))
            return [tuple(row) for row in result]

    async def snapshot(self) -> dict[str, list[tuple[Any, ...]]]:
        """Return all derived state, excluding what depends on intermediate states."""
        pairs = await self.rows("duplicates", "vpd, person_id, other_person_id, agree, state")
        return {
            "people": await self.rows("people", "vpd, person_id, state, person - 'revision', due, identity"),
            "hierarchy": await self.rows("hierarchy", "vpd, kind, key, item, due"),
            "duplicates": [pair for pair in pairs if pair[-1] != "gone"],
            "again": await self.rows("again", "vpd, person_id"),
        }

    def take_events(self) -> list[str]:
        """Return and clear the published events, each as its name and subject."""
        descriptions = [f"{type(event).__name__} {_subject(event)}" for event in self.published]
        self.published.clear()
        return descriptions


def _subject(event: Event) -> str:
    if isinstance(event, PersonEvent):
        return event.person.person_id
    if isinstance(event, HierarchyChanged):
        return f"{event.kind} {event.key} {event.name} {event.active}"
    if isinstance(event, DuplicatePersonSuspected):
        return f"{event.person_id} {event.other_person_id} {','.join(event.agree)}"
    return ""


@asynccontextmanager
async def people_rigs(
    database: str, passwords: Mapping[str, str], trust: Mapping[str, Any] | None = None, *, replicas: int = 1
) -> AsyncIterator[list[PeopleRig]]:
    """Start replicas of the service on a database."""
    config = build_bridge_config({"trusts": [{"vpd": VPD, **(trust or {})}, {"vpd": "992"}]})
    engine = make_engine(as_role(database, "people", passwords["people"]), name="test", pool=4 * replicas)
    published: list[Event] = []
    dead: list[Message] = []
    forwarded: list[Message] = []

    def tap(message: Message) -> None:
        if message.exchange == EVENTS:
            published.append(decode(message.type, message.body))
        elif message.exchange == DEAD:
            dead.append(message)
        elif message.exchange == RECORDS:
            forwarded.append(message)

    broker = MemoryBroker(tap=tap)
    await broker.start()
    clock = FixedClock(datetime.combine(TODAY, time(6)))
    try:
        rigs = []
        for _ in range(replicas):
            work = UnitOfWorkFactory("people", engine, broker, clock)
            rigs.append(PeopleRig(PeopleHandlers(work, config), work, clock, published, dead, forwarded))
        yield rigs
    finally:
        await engine.dispose()


def person(person_id: str = "1", kind: str = "EMP", **overrides: str) -> RawRecord:
    return "person.upsert", {
        "person_id": person_id,
        "effective_start": "2020-01-01",
        "system_person_type": kind,
        "user_person_type": "x",
        "last_name": f"Placeholder{person_id}",
        "first_name": "Zoë",
        **overrides,
    }


def assignment(person_id: str = "1", key: str = "", **overrides: str) -> RawRecord:
    return "assignment.upsert", {
        "person_id": person_id,
        "assignment_id": key or f"8{person_id}",
        "effective_start": "2020-01-01",
        "assignment_type": "E",
        "user_assignment_status": "Active Assignment",
        "system_assignment_status": "ACTIVE_ASSIGN",
        "assignment_number": f"A{person_id}",
        **overrides,
    }


def application(person_id: str = "1", **overrides: str) -> RawRecord:
    offered = {"assignment_type": "A", "user_assignment_status": "Offer Accepted", "system_assignment_status": "OFFER"}
    offered["projected_hire_date"] = "2026-09-01"
    return assignment(person_id, f"7{person_id}", **(offered | overrides))


def position(key: str = "P1", name: str = "Nurse", **overrides: str) -> RawRecord:
    return "position.upsert", {"position_id": key, "effective_from": "2020-01-01", "position_name": name, **overrides}


def organisation(key: str = "O1", name: str = "Ward 1", **overrides: str) -> RawRecord:
    return "organisation.upsert", {
        "organisation_id": key, "effective_from": "2020-01-01", "organisation_name": name, **overrides,
    }  # fmt: skip


def non_staff_record(reference: str = "V1", **overrides: str) -> RawRecord:
    return "non_staff.upsert", {
        "reference": reference,
        "kind": "volunteer",
        "first_name": "Orla",
        "last_name": f"Specimen{reference}",
        "start": "2026-01-01",
        **overrides,
    }


def deletion(entity: str, column: str, key: str) -> RawRecord:
    return f"{entity}.delete", {column: key}


def in_batches(messages: Sequence[Message], size: int) -> list[list[Message]]:
    """Split messages into batches."""
    remaining = iter(messages)
    return list(iter(lambda: list(itertools.islice(remaining, size)), []))
