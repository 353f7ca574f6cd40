"""The drill's fictional trusts, their files, and their state afterwards.

ESR's files are generated here, so that a drill is reproducible.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import Any, Final

from sqlalchemy import select

from esrbridge.embedded import Bridge
from esrbridge.simulation import totara_section, write_secret
from sandbox.totara.site import SandboxTotara
from services.confirmations import store as confirmations
from services.console import store
from services.console.dead_letters.history import list_actions
from services.outbound.store import decision_store
from shared.audit.schema import AUDIT
from shared.common.clock import LONDON
from shared.config.bridge import FORMAT
from shared.esr.profile import load_profile
from shared.esr.writer import write_file

FIRST_DAY: Final = date(2026, 3, 4)
"""The Wednesday on which the full file arrives."""

LAST_NIGHT: Final = 5
NOW: Final = "2026-03-09T11:00"
"""Monday morning, UK local time, when the operator starts work."""

COMPETENCE: Final = "NHS|CSTF|Fire Safety - 2 Years|"
CERTIFICATION: Final = "FIRE"
MAIL: Final = "mail"
"""The folder of files e-mailed to the operator, by trust."""

Record = tuple[str, dict[str, str]]
PROFILE: Final = load_profile("esr-cstf")


def day(night: int) -> date:
    """Return the business day for a zero-based night number."""
    return FIRST_DAY + timedelta(days=night)


def at(night: int, hour: int, minute: int = 0) -> datetime:
    """Return a naive UK local time on a night's business day."""
    return datetime.combine(day(night), time(hour, minute))


@dataclass(frozen=True, slots=True)
class DrillTrust:
    """One drill trust and the location of its files."""

    folder: Path
    vpd: str

    @property
    def lms(self) -> Path:
        """Path to the state file of the trust's simulated Totara."""
        return self.folder / f"lms-{self.vpd}.sqlite"

    @property
    def secret_file(self) -> str:
        """The file from which the bridge reads its secret for Totara, relative to the folder."""
        return f"secrets/lms-{self.vpd}"

    def open_totara(self, now: datetime) -> SandboxTotara:
        """Return the trust's Totara, at a UK local time."""
        return SandboxTotara(self.lms, clock=now.replace(tzinfo=LONDON).timestamp)

    def put(self, inbox: str, name: str, content: bytes) -> None:
        """Write a file to one of the trust's inboxes or to its mail folder."""
        folder = self.folder / MAIL / self.vpd if inbox == MAIL else self.folder / self.vpd / inbox
        folder.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)

    def feed_name(self, night: int, *, full: bool = False) -> str:
        """Return the name of the given night's feed file, assuming one file per night."""
        return PROFILE.file_name(self.vpd, "CSF" if full else "CSC", day(night), night + 1)

    def feed(self, night: int, records: Iterable[Record], *, full: bool = False) -> bytes:
        """Return the content of the given night's feed file."""
        return write_file(
            PROFILE,
            "CSF" if full else "CSC",
            vpd=self.vpd,
            date=day(night),
            seq=night + 1,
            created=at(night, 3, 15),
            previous_run=None if full else at(night - 1, 0),
            current_run=at(night, 0),
            records=records,
        )

    def correction(self, records: Iterable[Record]) -> tuple[str, bytes]:
        """Return the name and content of a correction file created on the morning of the last day."""
        number, created_at = LAST_NIGHT + 2, at(LAST_NIGHT, 10)
        content = write_file(
            PROFILE,
            "CSC",
            vpd=self.vpd,
            date=day(LAST_NIGHT),
            seq=number,
            created=created_at,
            previous_run=at(LAST_NIGHT, 0),
            current_run=created_at,
            records=records,
        )
        return PROFILE.file_name(self.vpd, "CSC", day(LAST_NIGHT), number), content

    def section(self) -> dict[str, Any]:
        """Return the trust's section of ``bridge.yaml``."""
        return {
            "vpd": self.vpd,
            "name": f"Drill Hospital {self.vpd}",
            "format": FORMAT,
            "mode": "live",
            "retention": {"keep_leavers": True},
            "lms": totara_section(self.lms.name, self.secret_file),
            "mappings": [{"competence": COMPETENCE, "certification": CERTIFICATION}],
        }

    def prepare(self) -> None:
        """Set up the trust's Totara, which assigns fire safety to all staff."""
        totara = self.open_totara(at(0, 0))
        totara.add_certification(CERTIFICATION, active="2 year", shortname="Fire Safety")
        totara.assign_group(CERTIFICATION)
        write_secret(self.folder / self.secret_file)


def ids(number: int = 40, first: int = 1) -> list[int]:
    """Return person IDs."""
    return [7_000_000 + offset for offset in range(first, first + number)]


def person(person_id: int, **columns: str) -> Record:
    """Return an employee's record."""
    fields = {
        "person_id": str(person_id),
        "effective_start": "2020-01-06",
        "employee_number": str(person_id + 20_000_000),
        "last_name": "Invented",
        "first_name": "Staff",
        "date_of_birth": "1980-01-01",
        "ni_number": f"QQ{person_id % 1_000_000:06}A",  # without one, namesakes would wait for a decision
        "office_email": f"staff{person_id}@trust.example",  # where Totara sends the first password
        "hire_date": "2020-01-06",
        "system_person_type": "EMP",
        "user_person_type": "Employee",
        "last_update": "2026-03-01",
    }
    return "PRA", fields | columns


def assignment(person_id: int) -> Record:
    """Return the record for an employee's only assignment."""
    return "ASA", {
        "person_id": str(person_id),
        "assignment_id": str(person_id + 40_000_000),
        "effective_start": "2020-01-06",
        "assignment_type": "E",
        "assignment_number": str(person_id + 20_000_000),
        "system_assignment_status": "ACTIVE_ASSIGN",
        "user_assignment_status": "Active Assignment",
        "primary_assignment": "Y",
    }


def full_file_records(people: Sequence[int]) -> list[Record]:
    """Return the records of a full file for these people."""
    competence = {
        "competence_id": "3100001",
        "competence_name": COMPETENCE,
        "date_from": "2020-01-01",
        "certification_required": "No",
        "renewal_period_frequency": "2",
        "renewal_period_units": "Year",
    }
    return [
        ("CDA", competence),
        *(record for person_id in people for record in (person(person_id), assignment(person_id))),
    ]


@dataclass(frozen=True, slots=True)
class TrustState:
    """The observed state of one trust. ``accounts`` are its LMS accounts, by person ID."""

    report: Mapping[str, Any]
    letters: Sequence[store.AnyRow]
    audit_events: Sequence[Mapping[str, Any]]
    decisions: Sequence[Mapping[str, Any]]
    items: Sequence[Mapping[str, Any]]
    accounts: Mapping[str, Mapping[str, Any]]

    def file(self, name: str) -> Mapping[str, Any]:
        """Return a file's status, or a placeholder if it was not received."""
        none = {"status": "not received", "code": "", "released": False}
        return next((item for item in self.report["files"] if item["name"] == name), none)

    def is_complete(self) -> bool:
        """Whether every line of every file has an outcome, with no pending file, dead letter or parked line."""
        ended = all(item["status"] in ("complete", "discarded") for item in self.report["files"])
        return ended and not self.report["dead_letters"] and not self.report["parked"]

    def find_actions(self, *actions: str) -> list[Mapping[str, Any]]:
        """Return the operator's actions on files or dead letters."""
        return [item for item in self.audit_events if item["action"] in actions]

    def find_decisions(self, *words: str) -> list[Mapping[str, Any]]:
        """Return the operator's decisions on accounts or completions."""
        return [item for item in self.decisions if item["decision"] in words]

    def suspended_person_ids(self) -> set[str]:
        """Return the person IDs of suspended LMS accounts."""
        return {key for key, item in self.accounts.items() if item["suspended"]}


async def read_trust_state(bridge: Bridge, drill_trust: DrillTrust, report: dict[str, Any]) -> TrustState:
    """Read a trust's current state. ``report`` is its part of the status report."""
    vpd = drill_trust.vpd
    async with bridge.readers["console"].trust(vpd) as connection:
        letters = (await connection.execute(select(store.LETTERS).where(store.LETTERS.c.vpd == vpd))).all()
        audit_events = [action.to_json() for action in await list_actions(connection, vpd, limit=1_000)]
        is_about_file = AUDIT.c.action.startswith("files: ") & (AUDIT.c.outcome == "done")
        rows = await connection.execute(select(AUDIT.c.action, AUDIT.c.why).where(is_about_file))
        audit_events += [{"action": row.action.removeprefix("files: "), "why": row.why} for row in rows]
    async with bridge.readers["outbound"].trust(vpd) as connection:
        decided = [decision.to_json() for decision in await decision_store.list_decisions(connection, vpd)]
    async with bridge.readers["confirmations"].trust(vpd) as connection:
        items = [item.to_json() for item in await confirmations.list_items(connection, vpd, {})]
    users = drill_trust.open_totara(bridge.clock.now()).users()
    accounts = {user["idnumber"].partition("-")[2]: user for user in users}
    return TrustState(report, letters, audit_events, decided, items, accounts)
