"""A test rig that runs ``competency`` on a real database, feeds it people and learning, and queries compliance."""

import itertools
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Any

from sqlalchemy import text

from esrbridge.embedded import as_role
from services.competency.handlers import CompetencyHandlers
from services.competency.reporting.compliance import reports
from services.competency.reporting.compliance.reports import ComplianceScope
from shared import events, records
from shared.common.clock import FixedClock
from shared.config.compliance import ComplianceSettings
from shared.contracts.choices import ComplianceGrouping, ComplianceStatus
from shared.db.engine import TrustReader, make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS, LMS, RECORDS
from tests.support.trust_settings import build_bridge_config

VPD = "991"
DAY = date(2026, 3, 3)

FIRE, SAFE1, SAFE2, LIFTING = "100", "201", "202", "900"
NAMES = {
    FIRE: "NHS|CSTF|Fire Safety - 2 Years|",
    SAFE1: "NHS|CSTF|Safeguarding Adults - Level 1 - 3 Years|",
    SAFE2: "NHS|CSTF|Safeguarding Adults - Level 2 - 3 Years|",
    LIFTING: "991|LOCAL|Bariatric Lifting|",
}
MAPPINGS = [
    {"competence_id": FIRE, "certification": "FIRE"},
    {"competence_id": SAFE2, "certification": "SGA2"},
    {"competence": NAMES[LIFTING], "certification": "LIFT"},
]

RawRecord = tuple[str, dict[str, str]]


@dataclass(slots=True)
class ComplianceRig:
    """The service's handlers, and a reader of its tables."""

    competency: CompetencyHandlers
    work: UnitOfWorkFactory
    reader: TrustReader
    settings: ComplianceSettings
    known_people: dict[str, events.Person] = field(default_factory=dict)
    numbers: Any = field(default_factory=lambda: itertools.count(1))
    published: list[events.Event] = field(default_factory=list)
    """Every event that the service published."""

    def messages(self, *raw_records: RawRecord) -> list[Message]:
        number = next(self.numbers)
        return [
            Message(
                exchange=LMS if kind.startswith(("completion", "certification")) else RECORDS,
                type=kind,
                message_id=f"{number}-{line}",
                vpd=VPD,
                body=records.encode(columns),
                stream="lms" if kind.startswith(("completion", "certification")) else "feed",
                file=f"F{number:04d}",
                file_no=number,
                line=line,
            )
            for line, (kind, columns) in enumerate(raw_records, start=1)
        ]

    async def deliver_records(self, *raw_records: RawRecord) -> None:
        await self.competency.on_records(self.messages(*raw_records))
        await self.run_until_idle()

    async def run_until_idle(self) -> None:
        while await self.competency.tick():
            pass

    async def deliver_people(self, *people: events.Person) -> None:
        """Deliver an ``EmployeeChanged`` event for each person."""
        messages = []
        for member in people:
            self.known_people[member.person_id] = member
            event = events.EmployeeChanged(vpd=VPD, cause=events.Cause("feed", "F0001", 1), person=member)
            body, name = events.encode(event), events.NAMES[type(event)]
            messages.append(Message(exchange=EVENTS, type=name, message_id=member.person_id, vpd=VPD, body=body))
        await self.competency.on_events(messages)
        await self.run_until_idle()

    async def deliver_events(self, *delivered: events.Event) -> None:
        await self.competency.on_events(
            [
                Message(
                    exchange=EVENTS, type=events.NAMES[type(event)], message_id="1", vpd=VPD, body=events.encode(event)
                )
                for event in delivered
            ]
        )
        await self.competency.comparer.run()
        await self.run_until_idle()

    async def deliver_organisations(self, parents: Mapping[str, str]) -> None:
        """Deliver organisations, given the parent of each. Their names are their IDs in title case."""
        cause = events.Cause("feed", "F0001", 1)
        await self.deliver_events(
            *(
                events.HierarchyChanged(
                    vpd=VPD, cause=cause, kind="organisation", key=key, revision=1, name=key.title(), parent=parent
                )
                for key, parent in parents.items()
            )
        )

    async def build(self, compute: Any, *arguments: Any, day: date = DAY, **filters: Any) -> Any:
        """Return the result of a function like those of ``reports``, at the clock's date."""
        options = {
            name: filters.pop(name) for name in ("reveal", "offset", "limit", "cache", "levels") if name in filters
        }
        async with self.reader.trust(VPD) as connection:
            scope, today = ComplianceScope(day, **filters), self.work.clock.today()
            return await compute(connection, VPD, self.settings, scope, *arguments, today=today, **options)

    async def report(self, compute: Any, *arguments: Any, **options: Any) -> dict[str, Any]:
        """Return a report as the API sends it."""
        return (await self.build(compute, *arguments, **options)).to_json()

    async def statistics(self, by: ComplianceGrouping = "trust", day: date = DAY, **filters: Any) -> dict[str, Any]:
        async with self.reader.trust(VPD) as connection:
            scope = ComplianceScope(day, **filters)
            return (await reports.compute_statistics(connection, VPD, self.settings, scope, by)).to_json()

    async def people(
        self,
        status: ComplianceStatus = "all",
        day: date = DAY,
        *,
        reveal: bool = False,
        limit: int = 1000,
        **filters: Any,
    ) -> list[dict[str, Any]]:
        async with self.reader.trust(VPD) as connection:
            scope = ComplianceScope(day, **filters)
            result = await reports.list_people(
                connection, VPD, self.settings, scope, status, reveal=reveal, limit=limit
            )
            return result.to_json()["rows"]

    async def statuses(self, day: date = DAY, **filters: Any) -> list[str]:
        """Return each person's status for each requirement, as short strings."""
        rows = await self.people("all", day, **filters)
        return sorted(f"{row['person_id']} {row['requirement']}: {row['status']}" for row in rows)

    async def rows(self, table: str, columns: str) -> list[tuple[Any, ...]]:
        async with self.work.engine.connect() as connection:
            result = await connection.execute(text(f"SELECT {columns} FROM competency.{table} ORDER BY {columns}"))
            return [tuple(row) for row in result]


@asynccontextmanager
async def running_rig(
    database: str,
    passwords: Mapping[str, str],
    compliance: Mapping[str, Any] | None = None,
    mappings: Sequence[Any] = MAPPINGS,
) -> AsyncIterator[ComplianceRig]:
    """Start the service with four competence definitions loaded."""
    config = build_bridge_config({"trusts": [{"vpd": VPD, "mappings": mappings, "compliance": compliance or {}}]})
    engine = make_engine(as_role(database, "competency", passwords["competency"]), name="test", pool=6)
    published: list[events.Event] = []

    def tap(message: Message) -> None:
        if message.exchange == EVENTS:
            published.append(events.decode(message.type, message.body))

    broker = MemoryBroker(tap=tap)
    await broker.start()
    work = UnitOfWorkFactory("competency", engine, broker, FixedClock(datetime(2026, 3, 3, 6)))  # noqa: DTZ001 - local
    settings = config.trusts[0].compliance
    rig = ComplianceRig(
        CompetencyHandlers(work, config), work, TrustReader(engine, "competency"), settings, published=published
    )
    try:
        await rig.deliver_records(*(definition(key) for key in NAMES))
        yield rig
    finally:
        await engine.dispose()


def person(person_id: str, revision: int = 1, **overrides: Any) -> events.Person:
    """Return an employee of Ward 1."""
    columns = {
        "state": "employee",
        "employee_number": f"2000{person_id}",
        "first_name": "Fern",
        "last_name": f"Mockford{person_id}",
        "organisation_id": "W1",
        "organisation_name": "Ward 1",
        "staff_group": "Nursing",
    }
    return events.Person(person_id=person_id, revision=revision, **{**columns, **overrides})


def definition(key: str, name: str = "") -> RawRecord:
    columns = {"competence_id": key, "competence_name": name or NAMES[key], "date_from": "2020-01-01"}
    return "competence.upsert", columns


def achieved(person_id: str, competence: str, day: str, until: str = "", key: str = "") -> RawRecord:
    columns = {
        "competency_element_id": key or f"{person_id}-{competence}-{day}",
        "competency_type": "PERSONAL",
        "competency_name": NAMES[competence],
        "competence_id": competence,
        "person_id": person_id,
        "date_from": day,
    }
    return "competency_element.upsert", columns | ({"date_to": until} if until else {})


def completed(person_id: str, certification: str, day: str, until: str = "") -> RawRecord:
    columns = {
        "reference": f"{person_id}{certification}{day}",
        "user_idnumber": f"{VPD}-{person_id}",
        "certification_idnumber": certification,
        "completed_at": f"{day}T10:00:00",
    }
    return "completion.upsert", columns | ({"expires_on": until} if until else {})


def reported(person_id: str, certification: str, status: str, day: str = "", until: str = "") -> RawRecord:
    columns = {"user_idnumber": f"{VPD}-{person_id}", "certification_idnumber": certification, "status": status}
    dates = {"completed_at": f"{day}T10:00:00" if day else "", "expires_on": until}
    return "certification.upsert", columns | {name: value for name, value in dates.items() if value}


def required(key: str, competence: str, **overrides: str) -> RawRecord:
    columns = {
        "competency_element_id": key,
        "competency_type": "REQUIREMENT",
        "competency_name": NAMES[competence],
        "competence_id": competence,
    }
    return "competency_element.upsert", columns | overrides


def total_of(rows: Sequence[Mapping[str, Any]], name: str) -> int:
    return sum(int(row[name]) for row in rows)
