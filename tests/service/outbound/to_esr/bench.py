"""A test bench for sending completions to ESR, with a real database, direct events and scripted confirmations."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from sqlalchemy import text
from sqlalchemy.engine import make_url

from services.outbound.handlers import OutboundHandlers
from services.outbound.rules.answers.training import answer_completion
from services.outbound.store.reports.answer_store import locate_completions
from services.outbound.store.to_esr.case_store import CompletionCommands
from services.outbound.to_esr.completions import CompletionFileService
from shared import events
from shared.common.clock import FixedClock
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles
from shared.db.engine import make_engine
from shared.db.migrate import login
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.esr.reader import read_records
from shared.events import Cause, Event, Person, PersonState
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.support.trust_settings import build_trust_config

VPD = "999"
FERN, ROWAN = "9000001", "9000002"
LMS = Cause("lms", "completions.csv", 1)
EVENING = datetime(2026, 3, 3, 18, 30)  # noqa: DTZ001 - UK local time


@dataclass
class CompletionBench:
    """One trust's pipeline from completions to ESR files."""

    work: UnitOfWorkFactory
    clock: FixedClock
    folder: Path
    trust: TrustConfig
    handlers: OutboundHandlers
    published: list[Event] = field(default_factory=list)
    revision: int = 0

    @property
    def files(self) -> CompletionFileService:
        """A new file service with no in-memory state, as after a restart."""
        trusts = [self.trust]
        return CompletionFileService(self.work, trusts, load_profiles(trusts), self.folder)

    @property
    def commands(self) -> CompletionCommands:
        """The completion commands, run as an operator."""
        return CompletionCommands(self.work, "a.nother")

    @property
    def to_esr(self) -> Path:
        return self.folder / VPD / "to-esr"

    async def handle_events(self, *incoming: Event) -> None:
        """Handle events in one batch."""
        await self.handlers.on_events(
            [
                Message(
                    exchange=EVENTS, type=events.NAMES[type(event)], message_id="1", vpd=VPD, body=events.encode(event)
                )
                for event in incoming
            ]
        )

    async def send_person(self, person_id: str = FERN, state: PersonState = "employee", **overrides: Any) -> None:
        """Handle an ESR event about a person."""
        self.revision += 1
        values: dict[str, Any] = {
            "employee_number": f"2{person_id}",
            "last_name": "Placeholder",
            "revision": self.revision,
        } | overrides
        person = Person(person_id=person_id, state=state, **values)
        cause = Cause("feed", "f", 1)
        await self.handle_events(events.EmployeeHired(vpd=VPD, cause=cause, person=person))

    def completed(self, person_id: str = FERN, key: str = "k", **overrides: Any) -> events.CertificationCompleted:
        """Build an event for a completion in the LMS."""
        self.revision += 1
        values: dict[str, Any] = {
            "competence_id": "5001",
            "competence_name": "Fire",
            "achieved_on": "2026-03-01",
            "certification": "F",
        }
        values |= {"cause": LMS, "revision": self.revision} | overrides
        return events.CertificationCompleted(vpd=VPD, person_id=person_id, key=key, **values)

    def withdrawn(self, person_id: str = FERN, key: str = "k") -> events.CertificationWithdrawn:
        """Build an event for a completion withdrawn in the LMS."""
        self.revision += 1
        return events.CertificationWithdrawn(vpd=VPD, cause=LMS, person_id=person_id, key=key, revision=self.revision)

    async def send_completion(self, person_id: str = FERN, key: str = "k", **overrides: Any) -> None:
        """Handle a completion, and the event that its source file is complete."""
        await self.handle_events(self.completed(person_id, key, **overrides), events.FileCompleted(
            vpd=VPD, cause=LMS, status="complete", records=1))  # fmt: skip

    async def run_night(self, days: int = 1) -> list[str]:
        """Advance the clock, write and deliver files, and return the names of the new ones."""
        before = set(self.file_names)
        self.clock.set(self.clock.now() + timedelta(days=days))
        await self.cut_off()
        return [name for name in self.file_names if name not in before]

    async def cut_off(self) -> None:
        """Run the daily cut-off with a new file service."""
        files = self.files
        await files.write(VPD, once_on=int(self.clock.now().strftime("%Y%m%d")))
        await files.deliver()

    @property
    def file_names(self) -> list[str]:
        return sorted(path.name for path in self.to_esr.glob("*")) if self.to_esr.exists() else []

    def records(self, name: str) -> list[dict[str, str]]:
        """Return a file's records: the change reason (or ``TCD``) as ``why``, the reference, and all fields."""
        profile = load_profiles([self.trust])[VPD]
        parsed = []
        for record in read_records((self.to_esr / name).read_bytes(), profile, name=name):
            fields = dict(record.fields)
            parsed.append(
                {"why": fields.get("change_reason", record.code), "reference": fields["lms_reference"]} | fields
            )
        return parsed

    def lines(self) -> list[tuple[str, str]]:
        """Return the change reason and short reference of every record in every file, in order."""
        return [(record["why"], record["reference"][-2:]) for name in self.file_names for record in self.records(name)]

    def events_of(self, kind: type[Event]) -> list[Any]:
        return [event for event in self.published if type(event) is kind]

    async def confirm(self, code: str = "", index: int = -1, *, revision: int = 0, record: str = "E1") -> None:
        """Handle ESR's confirmation of a sent record: loaded, or rejected with ``code``."""
        await self.handle_events(
            self.confirmation_for(self.events_of(events.CompletionSent)[index], code, revision=revision, record=record)
        )

    def confirmation_for(
        self, sent: events.CompletionSent, code: str = "", *, revision: int = 0, record: str = "E1"
    ) -> events.CompletionAnswer:
        fields = {
            name: getattr(sent, name) for name in ("reference", "person_id", "key", "sent_file", "position", "change")
        }
        fields |= {"vpd": VPD, "cause": Cause("cmc", "m", 1), "revision": revision, "code": code}
        if code:
            return events.CompletionRejected(**fields)
        return events.CompletionConfirmed(**fields, esr_record_id=record)

    def overdue(self, sent: events.CompletionSent) -> events.ConfirmationOverdue:
        """Build the event for an overdue confirmation."""
        return events.ConfirmationOverdue(
            vpd=VPD, cause=LMS, reference=sent.reference, person_id=sent.person_id, key=sent.key, change=sent.change,
            sent_file=sent.sent_file, position=sent.position, sent_at=sent.sent_at,
            due_at=self.clock.now().astimezone(UTC).isoformat(),
        )  # fmt: skip

    async def status(self, key: str = "k", person_id: str = FERN) -> tuple[str, str]:
        """Return state and code of a completion."""
        rows = await self.query(
            "SELECT state, code FROM outbound.completions WHERE (person_id, key) = (:p, :k)", p=person_id, k=key
        )
        return rows[0]["state"], rows[0]["code"]

    async def locate(self, key="k", person_id=FERN):
        """Return the answer to where a completion is."""
        today = self.clock.today()
        async with self.work.reading() as connection:
            located = await locate_completions(connection, self.trust, [person_id], today)
        return next(answer_completion(completion, today) for completion in located if completion.key == key)

    async def query(self, query: str, **params: Any) -> Sequence[Mapping[str, Any]]:
        async with self.work.engine.connect() as connection:
            return [dict(row) for row in (await connection.execute(text(query), params)).mappings()]


@asynccontextmanager
async def completion_bench(
    database: str, passwords: Mapping[str, str], folder: Path, **settings: Any
) -> AsyncIterator[CompletionBench]:
    """Open a bench for trust 999. ``settings``: of the trust's section of ``bridge.yaml``."""
    trust = build_trust_config({"vpd": VPD} | settings)
    url = make_url(database).set(username=login("outbound"), password=passwords["outbound"])
    engine = make_engine(url.render_as_string(hide_password=False), name="tests", pool=8)
    published: list[Event] = []

    def tap(message: Message) -> None:
        if message.exchange == EVENTS:
            published.append(events.decode(message.type, message.body))

    broker = MemoryBroker(tap=tap)
    await broker.start()
    clock = FixedClock(EVENING)
    work = UnitOfWorkFactory("outbound", engine, broker, clock)
    try:
        yield CompletionBench(work, clock, folder, trust, OutboundHandlers(work, {VPD: trust.accounts}), published)
    finally:
        await engine.dispose()
