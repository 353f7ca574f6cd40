"""A running competency service with mappings."""

import itertools
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from sqlalchemy import text

from esrbridge.embedded import as_role
from services.competency.handlers import CompetencyHandlers
from services.competency.training.mappings.preview import MappingPreviewer
from shared import events, records
from shared.common.clock import FixedClock
from shared.config.mappings import mappings_from_json
from shared.db.engine import TrustReader, make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS, LMS, RECORDS
from tests.support.event_trials import RecordingOutbound
from tests.support.trust_settings import build_bridge_config

VPD = "991"
FIRE, SAFE, COOKING = "100", "200", "900"
NAMES = {
    FIRE: "NHS|CSTF|Fire Safety - 2 Years|",
    SAFE: "NHS|CSTF|Safeguarding Adults - Level 1 - 3 Years|",
    COOKING: "999|LOCAL|Cooking|",
}
CONFIGURED = [{"competence_id": FIRE, "certification": "FIRE"}]
BOTH = mappings_from_json({"mappings": [*CONFIGURED, {"competence_id": SAFE, "certification": "SGA"}]})
RawRecord = tuple[str, dict[str, str]]


@dataclass(slots=True)
class MappingRig:
    """One replica of the service and the events it published."""

    competency: CompetencyHandlers
    work: UnitOfWorkFactory
    reader: TrustReader
    clock: FixedClock
    published: list[events.Event] = field(default_factory=list)
    numbers: Any = field(default_factory=lambda: itertools.count(1))

    async def deliver_records(self, *raw_records: RawRecord) -> None:
        """Handle a file's records and run until idle."""
        number = next(self.numbers)
        messages = [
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
        await self.competency.on_records(messages)
        await self.run_until_idle()

    async def hire(self, *person_ids: str) -> None:
        """Deliver an ``EmployeeHired`` event for each person."""
        cause = events.Cause("feed", "F0001", 1)
        for person_id in person_ids:
            person = events.Person(person_id=person_id, state="employee", revision=1, hire_date="2026-01-01")
            event = events.EmployeeHired(vpd=VPD, cause=cause, person=person)
            name = events.NAMES[type(event)]
            body = events.encode(event)
            await self.competency.on_events(
                [Message(exchange=EVENTS, type=name, message_id=person_id, vpd=VPD, body=body)]
            )

    async def run_until_idle(self) -> None:
        """Run the tick until no work is left."""
        while await self.competency.tick():
            pass

    def build_previewer(self, outbound=None):
        commands = self.competency.mapping_commands
        return MappingPreviewer(self.work, commands, self.competency.deriver, outbound or RecordingOutbound())

    async def decisions(self) -> list[str]:
        """Return the current decisions for each person, as short strings."""
        async with self.work.engine.connect() as connection:
            rows = await connection.execute(
                text(
                    "SELECT person_id, source, verdict, decision->>'certification' AS certification "
                    "FROM competency.decisions WHERE verdict <> 'removed' ORDER BY 1, 2, key"
                )
            )
            return [f"{row.person_id} {row.verdict} {row.certification}".strip() for row in rows]

    def pop_event_names(self) -> list[str]:
        """Return the sorted names of the events published since the last call."""
        event_names = [type(event).__name__ for event in self.published]
        self.published.clear()
        return sorted(event_names)


@asynccontextmanager
async def running_rig(database: str, passwords: Mapping[str, str], lms: Any = None) -> AsyncIterator[MappingRig]:
    """Start the service on a database, with three people who hold fire safety; one has done safeguarding too."""
    config = build_bridge_config({"trusts": [{"vpd": VPD, "mappings": CONFIGURED, "lms": lms or {}}]})
    engine = make_engine(as_role(database, "competency", passwords["competency"]), name="test", pool=6)
    published: list[events.Event] = []

    def record_event(message: Message) -> None:
        if message.exchange == EVENTS:
            published.append(events.decode(message.type, message.body))

    broker = MemoryBroker(tap=record_event)
    await broker.start()
    clock = FixedClock(datetime(2026, 3, 3, 6))  # noqa: DTZ001 - local
    work = UnitOfWorkFactory("competency", engine, broker, clock)
    rig = MappingRig(CompetencyHandlers(work, config), work, TrustReader(engine, "competency"), clock, published)
    try:
        await rig.deliver_records(*(definition(key) for key in NAMES))
        await rig.hire("1", "2", "3")
        await rig.deliver_records(
            *(achieved(person_id) for person_id in "123"),
            achieved("1", SAFE),
            achieved("2", COOKING),
            completed("3", "SGA"),
        )
        published.clear()
        yield rig
    finally:
        await engine.dispose()


def definition(key: str, name: str = "", start: str = "2020-01-01", end: str = "") -> RawRecord:
    columns = {"competence_id": key, "competence_name": name or NAMES[key], "date_from": start}
    return "competence.upsert", columns | ({"date_to": end} if end else {})


def achieved(person: str, competence: str = FIRE) -> RawRecord:
    return "competency_element.upsert", {
        "competency_element_id": f"{person}{competence}",
        "competency_type": "PERSONAL",
        "competency_name": NAMES[competence],
        "competence_id": competence,
        "person_id": person,
        "date_from": "2026-02-01",
    }


def completed(person: str, certification: str) -> RawRecord:
    return "completion.upsert", {
        "reference": f"r{person}",
        "user_idnumber": f"{VPD}-{person}",
        "certification_idnumber": certification,
        "completed_at": "2026-03-02T10:00:00",
    }


INITIAL_DECISIONS = [
    "1 certification FIRE",
    "1 evidence",
    "2 certification FIRE",
    "2 evidence",
    "3 certification FIRE",
    "3 unmapped SGA",
]
