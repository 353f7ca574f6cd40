"""A simulation of a trust's ESR and Totara over years: people train in either by day, the bridge runs by night.

``competency`` and ``outbound`` are real and use a real database, and the drivers write real files and calls. The
sandbox Totara accepts uploads and runs its certification cron. ESR is a list of elements that accepts whatever it is
sent.
"""

import csv
import io
from calendar import monthrange
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from functools import cache
from pathlib import Path
from random import Random
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from sandbox.totara.certifications.upload_file import UploadSettings
from sandbox.totara.site import SandboxTotara
from services.competency.handlers import CompetencyHandlers
from services.outbound.handlers import OutboundHandlers
from services.outbound.lms.circuit import BUSY_BACKOFF_SECONDS
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.model.completions import EsrInterface
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.modes.night import TrustSync
from services.outbound.rules.to_esr.completions import decide_next_step
from services.outbound.store.accounts import people_store
from services.outbound.store.to_esr import completion_store
from shared import events, records
from shared.common.clock import LONDON, FixedClock
from shared.config import BridgeConfig, CompletionPolicy, TrustConfig
from shared.config.mappings import MappingSet
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.products.totara.completion_upload.writer import CompletionUpload
from shared.lms.products.totara.drop_folder import LocalDropFolder
from shared.lms.products.totara.settings import CompletionUploadSettings
from shared.lms.writer_port import Account
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS, LMS, RECORDS
from tests.service.outbound.bench import advance_site_time
from tests.unit.shared.lms.conformance.rig_totara import new_graphql

VPD: Final = "999"
FIRST_DAY: Final = date(2026, 3, 2)
METHODS: Final = {"COMP": "completion", "EXP": "expiry", "FIX": "fixed"}
COMPETENCES: Final = {"100": "COMP", "200": "EXP", "300": "FIX"}
NAMES: Final = {
    "100": "NHS|CSTF|Fire Safety - 1 Year|",
    "200": "NHS|CSTF|Infection Prevention and Control - Level 1 - 1 Year|",
    "300": "NHS|CSTF|Moving and Handling - Level 1 - 1 Year|",
}
POLICY: Final = CompletionPolicy(hold_days=1, history="all")  # this world writes no files, so it has no go-live day
TRUST = TrustConfig(vpd=VPD, completions=POLICY)
"""Holds for a day, because a person may train in both systems on one day and reports arrive before ESR's file."""
WINDOW: Final = "2 months"
MINIMUM: Final = "6 months"

MAPPINGS: Final = MappingSet.model_validate(
    {
        "mappings": [
            {"competence_id": key, "certification": certification} for key, certification in COMPETENCES.items()
        ],
        "renewals": [
            {
                "certification": certification,
                "method": method,
                "active": "1 year",
                "window": WINDOW,
                "minimum": MINIMUM if method == "fixed" else "",
            }
            for certification, method in METHODS.items()
        ],
    }
)


@dataclass(frozen=True, slots=True)
class Element:
    """An achievement in ESR. ``sent`` is true if it came from the bridge."""

    key: str
    person: str
    competence: str
    achieved: date
    until: date
    sent: bool


@dataclass
class Simulation:
    """The state of the whole simulation."""

    rng: Random
    people: Sequence[str]
    clock: FixedClock
    totara: SandboxTotara
    ready: Path
    competency: CompetencyHandlers
    outbound: OutboundHandlers
    reconciler: SyncScheduler
    engine: AsyncEngine
    queued_events: list[Message]
    esr: list[Element] = field(default_factory=list)
    achievement_keys: set[tuple[str, str, date]] = field(default_factory=set)
    elements_read: int = 0
    file_no: int = 10
    rows: dict[tuple[str, ...], str] = field(default_factory=dict)
    uploaded: list[tuple[str, ...]] = field(default_factory=list)
    """Person, certification and day of every row of every upload."""

    # By day

    def set_time(self, day: date, hour: int) -> None:
        """Set the clock to an hour of a day."""
        self.clock.set(datetime.combine(day, time(hour), LONDON))

    def learn(self, day: date, renewal_rate: float) -> None:
        """Renew some due certifications in the LMS, and add a few ESR achievements whether due or not."""
        self.set_time(day, 10)
        for row in self.totara.completions():
            if row["state"] == "certified" or self.rng.random() > renewal_rate:
                continue
            timestamp = int(self.clock.now().timestamp()) + self.rng.randrange(20_000)
            self.totara.learner_completes(row["username"], row["certification"], timestamp)
        for person in self.people:
            if self.rng.random() < renewal_rate / 20:
                self.achieve(person, self.rng.choice(list(COMPETENCES)), day)

    def achieve(self, person: str, competence: str, day: date) -> None:
        """Add an ESR achievement that is valid for a year, at most once a day."""
        if (person, competence, day) not in self.achievement_keys:
            self._load(person, competence, day, _a_year_after(day), sent=False)

    def _load(self, person: str, competence: str, day: date, until: date, *, sent: bool) -> None:
        self.achievement_keys.add((person, competence, day))
        self.esr.append(Element(f"{70_000_000 + len(self.esr)}", person, competence, day, until, sent))

    # By night

    async def run_night(self, day: date, *, history: bool) -> None:
        """Run Totara's cron, then the bridge: read the reports and ESR's file, upload, and send to ESR."""
        self.set_time(day, 21)
        self.totara.cron()
        self.set_time(day, 22)
        self.file_no += 1
        await self._read_reports(history=history)
        await self._read_esr()
        await self._sync_lms()
        await self._send_to_esr(day)

    async def _read_reports(self, *, history: bool) -> None:
        entries = []
        for is_history in (True, False) if history else (False,):
            for row in csv.DictReader(io.StringIO(self.totara.certification_report(history=is_history).decode())):
                record = _as_record(row, is_history=is_history)
                key = (
                    record["user_idnumber"],
                    record["certification_idnumber"],
                    record.get("completed_at", "") if is_history else "now",
                )
                if self.rows.get(key) != str(record):
                    self.rows[key] = str(record)
                    entries.append(("certification.upsert", record))
        await self.send_records(entries)

    async def _read_esr(self) -> None:
        new, self.elements_read = self.esr[self.elements_read :], len(self.esr)
        await self.send_records([("competency_element.upsert", _as_element(element)) for element in new])

    async def send_records(self, entries: Sequence[tuple[str, Mapping[str, str]]]) -> None:
        """Send records to ``competency`` in batches of 500."""
        messages = [
            Message(
                exchange=LMS if kind.startswith("certification") else RECORDS,
                type=kind,
                message_id=f"{self.file_no}-{line}",
                vpd=VPD,
                body=records.encode(dict(columns)),
                stream="lms" if kind.startswith("certification") else "feed",
                file=f"F{self.file_no}",
                file_no=self.file_no,
                line=line,
            )
            for line, (kind, columns) in enumerate(entries, start=2)
        ]
        for start in range(0, len(messages), 500):
            await self.competency.on_records(messages[start : start + 500])
        while await self.competency.tick():
            pass

    async def _sync_lms(self) -> None:
        pending_events, self.queued_events[:] = list(self.queued_events), []
        if not pending_events:
            return
        for stream in ("feed", "lms"):
            cause = events.Cause(stream, f"F{self.file_no}", self.file_no)
            pending_events.append(_message(events.FileCompleted(vpd=VPD, cause=cause, status="completed", records=1)))
        await self.outbound.on_events(pending_events)
        for _ in range(1000):
            await advance_site_time(self.engine, BUSY_BACKOFF_SECONDS)  # let the drop folder backoff pass
            done_now = await self.reconciler.run()
            uploaded = self._upload()
            if not done_now and not uploaded and not self.reconciler.waiting:
                return
            self.clock.set(self.clock.now() + timedelta(seconds=3))
        raise AssertionError("the night has no end")

    def _upload(self) -> bool:
        """Act as the administrator, uploading each file in the folder with the action that the bridge requires."""
        files = sorted(self.ready.iterdir())
        for file in files:
            evidence = file.name.startswith("esrbridge-evidence")
            content = file.read_bytes()
            self.totara.upload_completions(content, settings=UploadSettings(action=1, create_evidence=evidence))
            if not evidence:
                rows = csv.DictReader(io.StringIO(content.decode()))
                self.uploaded += [(r["username"], r["certificationidnumber"], r["completiondate"]) for r in rows]
            file.unlink()
            while not self.totara.run_adhoc():
                self.clock.set(self.clock.now() + timedelta(seconds=60))
        return bool(files)

    async def _send_to_esr(self, day: date) -> None:
        """Load sendable completions into ESR, which calculates the expiry if none is given."""
        async with self.engine.begin() as connection:
            keys = await completion_store.lock_pending(connection, TRUST, day, ("", ""), 10_000)
            for row in await completion_store.load_cases(connection, TRUST, day, keys, EsrInterface()):
                next_step = decide_next_step(row.desired, row.items, row.person_summary, POLICY, day)
                if next_step.change is None or row.state != "waiting":
                    continue
                await connection.execute(_MARK_CONFIRMED, {"person_id": row.person_id, "key": row.key})
                achieved = date.fromisoformat(next_step.content.achieved_on)
                expires_on = next_step.content.expires_on
                until = date.fromisoformat(expires_on) if expires_on else _a_year_after(achieved)
                self._load(row.person_id, next_step.content.competence_id, achieved, until, sent=True)


def _as_record(row: Mapping[str, str], *, is_history: bool) -> dict[str, str]:
    record = {
        "user_idnumber": row["User ID Number"],
        "certification_idnumber": row["Certification ID Number"],
        "status": "history" if is_history else _STATUS[row["Status"], row["Renewal Status"]],
    }
    if row["Completion Date"]:
        record["completed_at"] = _parse_time(row["Completion Date"]).isoformat()
        record["expires_on"] = _parse_time(row["Expiry Date"]).date().isoformat()
        record["window_opens_on"] = _parse_time(row["Window Open Date"]).date().isoformat()
    return record


@cache
def _parse_time(shown: str) -> datetime:
    return datetime.strptime(shown, "%d %b %Y at %H:%M").replace(tzinfo=LONDON)


def _as_element(element: Element) -> dict[str, str]:
    return {
        "competency_element_id": element.key,
        "competency_type": "PERSONAL",
        "competency_status": "ACHIEVED",
        "competency_name": NAMES[element.competence],
        "competence_id": element.competence,
        "person_id": element.person,
        "date_from": element.achieved.isoformat(),
        "date_to": element.until.isoformat(),
    }


def _a_year_after(day: date) -> date:
    """Add a year as ESR does: clamp to the end of the month, and map a month end to a month end."""
    last = monthrange(day.year + 1, day.month)[1]
    ends = day.day == monthrange(day.year, day.month)[1]
    return day.replace(year=day.year + 1, day=last if ends else min(day.day, last))


def _message(event: events.Event) -> Message:
    name = events.NAMES[type(event)]
    return Message(exchange=EVENTS, type=name, message_id=name, vpd=VPD, body=events.encode(event))


_STATUS: Final = {
    ("Assigned", "Not due for renewal"): "assigned",
    ("Certified", "Not due for renewal"): "certified",
    ("Certified", "Due for renewal"): "window-open",
    ("Expired", "Renewal expired"): "expired",
}

_MARK_CONFIRMED: Final = text(
    "UPDATE outbound.completions SET state = 'confirmed', look_on = NULL WHERE (person_id, key) = (:person_id, :key)"
)


async def make_world(
    engines: Mapping[str, AsyncEngine], folder: Path, people: int, seed: int, *, prior_share: float = 0.5
) -> Simulation:
    """Start with everyone employed and assigned; a share has earlier achievements."""
    rng, clock = Random(seed), FixedClock(datetime.combine(FIRST_DAY, time(6), LONDON))
    queued_events: list[Message] = []

    def tap(message: Message) -> None:
        if message.exchange == EVENTS:
            queued_events.append(message)

    brokers = [MemoryBroker(tap=tap), MemoryBroker()]
    for broker in brokers:
        await broker.start()
    totara = SandboxTotara(folder / "totara.sqlite", clock=lambda: clock.now().timestamp())
    for certification, method in METHODS.items():
        totara.add_certification(certification, method, window=WINDOW, minimum=MINIMUM if method == "fixed" else "")  # type: ignore[arg-type]
    ready = folder / "ready"
    ready.mkdir(parents=True)
    work = UnitOfWorkFactory("outbound", engines["outbound"], brokers[1], clock)

    async def last_accepted(idnumber: str) -> Account | None:
        async with engines["outbound"].connect() as connection:
            return await people_store.load_last_accepted(connection, VPD, idnumber)

    upload = CompletionUpload(CompletionUploadSettings(), VPD, LocalDropFolder(ready, ready), clock, last_accepted)

    async def get_drivers() -> LmsDrivers:
        return LmsDrivers(new_graphql(totara), None, upload)

    trust = TrustConfig.model_validate({"vpd": VPD})
    competency = CompetencyHandlers(
        UnitOfWorkFactory("competency", engines["competency"], brokers[0], clock), BridgeConfig(trusts=(trust,))
    )
    world = Simulation(
        rng,
        [f"{9_000_001 + number}" for number in range(people)],
        clock,
        totara,
        ready,
        competency,
        OutboundHandlers(work, {VPD: trust.accounts}),
        SyncScheduler(work, [TrustSync(work, trust, get_drivers)]),
        engines["outbound"],
        queued_events,
    )
    await _seed(world, prior_share)
    return world


async def _seed(world: Simulation, prior_share: float) -> None:
    await world.send_records(
        [
            ("competence.upsert", {"competence_id": key, "competence_name": name, "date_from": "2020-01-01",
                                   "renewal_period_frequency": "1", "renewal_period_units": "Year"})
            for key, name in NAMES.items()
        ]
    )  # fmt: skip
    await world.competency.mapping_commands.save_draft(VPD, MAPPINGS, "tests", "they are trained in both")
    await world.competency.mapping_commands.apply(VPD, "tests", "checked")
    hired = [_message(_hired(person, world.file_no)) for person in world.people]
    await world.competency.on_events(hired)
    world.queued_events += hired
    await world._sync_lms()
    for person in world.people:
        user = world.totara.user(f"{VPD}-{person}")
        assert user is not None
        for key, certification in COMPETENCES.items():
            world.totara.assign(user["username"], certification)
            if world.rng.random() < prior_share:
                world.achieve(person, key, FIRST_DAY - timedelta(days=world.rng.randrange(500)))


def _hired(person: str, file_no: int) -> events.EmployeeHired:
    return events.EmployeeHired(
        vpd=VPD,
        cause=events.Cause("feed", f"F{file_no}", file_no),
        person=events.Person(
            person_id=person,
            state="employee",
            revision=1,
            employee_number=f"2{person}",
            first_name="Fern",
            last_name=f"Placeholder{person}",
            email=f"p{person}@trust.example",
            hire_date="2020-01-01",
        ),
    )
