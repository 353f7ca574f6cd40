"""The simulated ESR and established Totara of the trust, and what Totara must hold in the end."""

from collections import defaultdict
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta
from pathlib import Path
from random import Random
from typing import Final

from bench.national.servers.deployment import TOKEN
from bench.reconcile import VPD
from sandbox import database
from sandbox.catalogue import NATIONAL
from sandbox.esr.format import format_day, parse_day
from sandbox.esr.hr import HumanResources
from sandbox.esr.ledger import Ledger
from sandbox.esr.system import SandboxEsr
from sandbox.established import establish_totara, run_own_import
from sandbox.hospital.training import MEDICAL, REQUIRED
from sandbox.products import create_totara_site
from sandbox.totara.site import SandboxTotara
from sandbox.totara.state import TotaraSettings
from shared.common.clock import LONDON, Clock

BROUGHT: Final = REQUIRED[MEDICAL][:8]
"""The training that a new doctor brings. The rest of theirs must be assigned and open."""

_CERTIFICATIONS: Final = {competence.competence_id: competence.certification for competence in NATIONAL}
_RECORDS: Final = (
    "select user.idnumber, certif.idnumber, completed from certif_completion "
    "join user on user.id = userid join certif on certif.id = certifid"
)


@dataclass(frozen=True, slots=True)
class Rotation:
    """The posts that change hands on a day, and the person IDs of the leavers and starters announced so far."""

    first_day: date
    posts: list[dict[str, str]]
    leavers: list[str] = field(default_factory=list)
    starters: list[str] = field(default_factory=list)


class RotatingEsr(SandboxEsr):
    """An ESR in which nothing happens but the rotation."""

    def plan_rotation(self, doctors: int, today: date, first_day: date) -> Rotation:
        """Choose the posts that will change hands."""
        esr = self.inspect()
        employees = set(esr.people("employee"))
        posts = [
            post
            for post in esr.records_on("ASA", today)
            if post["person_id"] in employees and post["primary_assignment"] == "Y" and MEDICAL in post["job_name"]
        ]
        if len(posts) < doctors:
            raise SystemExit(f"the trust has only {len(posts):,} doctors")
        return Rotation(first_day, posts[-doctors:])

    def announce(self, rotation: Rotation, doctors: int, today: date) -> None:
        """Give the next doctors their last day, and offer their posts to applicants who bring training."""
        with self._open_department() as department:
            for post in rotation.posts[len(rotation.leavers) :][:doctors]:
                department.terminate(post["person_id"], rotation.first_day - timedelta(days=1))
                offer = {name: post[name] for name in ("organisation_id", "position_id", "position_name", "job_name")}
                offer["projected_hire_date"] = format_day(rotation.first_day)
                starter = department.add_applicant(today, "Offer Accepted", assignment=offer)
                for competence in BROUGHT:
                    department.record_training(starter, competence, today - timedelta(days=100), today)
                rotation.leavers.append(post["person_id"])
                rotation.starters.append(starter)

    def hire(self, people: Collection[str], today: date) -> None:
        with self._open_department() as department:
            for person_id in people:
                department.hire(person_id, today)

    def _simulate_day(self, ledger: Ledger, today: date) -> None:
        pass

    @contextmanager
    def _open_department(self) -> Iterator[HumanResources]:
        with self._open() as stores:
            yield HumanResources(stores.ledger, VPD, Random(2))


class Hospital:
    """The trust's systems. The same size always gives the same people."""

    def __init__(self, folder: Path, people: int, clock: Clock) -> None:
        self._clock = clock
        self._site_file = folder / "totara.sqlite"
        self.esr = RotatingEsr(folder / "esr.sqlite", VPD)
        self.esr.populate_hospital(people, clock.today())
        create_totara_site(self._site_file)
        settings = TotaraSettings(client_secret=TOKEN, points_per_minute=10**12)
        self.totara = SandboxTotara(self._site_file, settings, clock=lambda: clock.now().timestamp())
        establish_totara(self.totara, self.esr.inspect(), clock.today())

    def run_own_night(self) -> None:
        """Run the trust's user and job feeds, and Totara's cron."""
        run_own_import(self.totara, self.esr.inspect(), self._clock.today(), users=True)
        self.totara.cron()

    def count_accounts(self) -> int:
        return len(self._select_idnumbers("user"))

    def verify_training(self) -> int:
        """Exit unless all valid training in ESR certifies those who are assigned to it. Return how much that is."""
        today, numbers, records = self._clock.today(), self._read_numbers(), self._read_records()
        valid: dict[tuple[str, str], date] = {}
        for person_id, number in numbers.items():
            for row in self.esr.inspect().achievements(person_id):
                name = _CERTIFICATIONS.get(row["competence_id"]) or ""
                if name in records[number] and row["date_to"] > format_day(today + timedelta(days=1)):
                    day = parse_day(row["date_from"]) or date.min
                    valid[number, name] = max(day, valid.get((number, name), day))
        wrong = [(number, name) for (number, name), day in valid.items() if records[number][name] != day]
        if wrong or not valid:
            raise SystemExit(f"{len(wrong):,} of {len(valid):,} certifications are wrong, such as {wrong[:3]}")
        return len(valid)

    def verify_rotation(self, rotation: Rotation) -> None:
        """Exit unless each starter has an open account, a job and a doctor's training, and each leaver is closed."""
        numbers, records = self._read_numbers(), self._read_records()
        with_job = set(self._select_idnumbers("user join job on job.userid = user.id"))
        still_open = set(self._select_idnumbers("user where not suspended"))
        expected = {item.certification: item in BROUGHT for item in REQUIRED[MEDICAL] if item.certification}
        starters = {numbers[person_id] for person_id in rotation.starters}
        trained = {key for key in starters if {name: bool(day) for name, day in records[key].items()} == expected}
        faults = {
            "starters cannot sign in": starters - still_open,
            "starters have no job": starters - with_job,
            "starters have the wrong training": starters - trained,
            "leavers can sign in": {numbers[person_id] for person_id in rotation.leavers} & still_open,
        }
        if any(faults.values()):
            raise SystemExit(", ".join(f"{len(people):,} {fault}" for fault, people in faults.items()))

    def _read_numbers(self) -> dict[str, str]:
        people = self.esr.inspect().records_on("PRA", self._clock.today())
        return {person["person_id"]: person.get("employee_number", "") for person in people}

    def _read_records(self) -> defaultdict[str, dict[str, date | None]]:
        """Return, by ID number, the day on which each assigned certification was completed."""
        records: defaultdict[str, dict[str, date | None]] = defaultdict(dict)
        with database.transaction(self._site_file) as db:
            for idnumber, name, completed in db.execute(_RECORDS):
                records[idnumber][name] = datetime.fromtimestamp(completed, LONDON).date() if completed else None
        return records

    def _select_idnumbers(self, source: str) -> list[str]:
        with database.transaction(self._site_file) as db:
            return [row[0] for row in db.execute(f"select user.idnumber from {source}")]
