"""The simulated ESR and Totara of a small trust, with what each holds as a flat mapping of facts.

A person is one digit. The volunteers are there only to make the trust larger, and have no facts.
Nothing here imports a service.
"""

import re
from collections import Counter
from dataclasses import dataclass
from datetime import date
from random import Random
from typing import NamedTuple

from sandbox import database
from sandbox.esr.format import END_OF_TIME, format_day, parse_day
from tests.acceptance.esr import ScriptedEsr
from tests.acceptance.site_interface import to_day
from tests.service.outbound.nights.unreliable_transport import UnreliableTransport

FIRST_DAY = date(2026, 3, 3)
DAY = "2026-01-05"
"""When everyone had trained before the first night."""
VPD = "999"
OWN = "SGA"
"""The certification that people complete in the LMS. The other training comes from ESR."""
EVIDENCE = "GASES"
"""It has no mapping. Totara calculates a certification's expiry, so only evidence has one to compare."""
COMPETENCES = {"FIRE": "3100001", OWN: "3100002", EVIDENCE: "3190001"}
CERTIFICATION_YEARS = {"FIRE": 2, OWN: 3}
MISTYPED_EXPIRY = date(2082, 1, 5)
VOLUNTEERS = "ABCDEFGHIJKLMN"

COLUMNS = {"username": "username", "last_name": "lastname", "middle_names": "middlename", "email": "email"}
VALUES = tuple(COLUMNS)
JOB = ("title", "end", "manager")
TRAINING = tuple(COMPETENCES)
IN_ESR = ("sent", "returned")
"""What the bridge gave ESR: the LMS's completions, and ESR's own training, which only a merge may pass on."""

_SLICE = {"effective_start": "20160104", "effective_end": END_OF_TIME}
_VOLUNTEERS_KEY = f"{VPD}-N-"
_WRITE = re.compile(r"\s*mutation")
_JOBS = "select job.*, boss.userid as manager from job left join job boss on boss.id = job.managerjaid"
_COMPLETIONS = """
select userid, idnumber, completed from (
    select userid, certifid, completed from certif_completion
    union select userid, certifid, completed from certif_history
) join certif on certif.id = certifid where completed
"""


class Topic(NamedTuple):
    """In the LMS, ``name`` is account, idnumber, or one of VALUES, JOB or TRAINING. In ESR, it is one of IN_ESR."""

    person: str
    name: str


class Fact(NamedTuple):
    """``detail`` is a job's ID number or the day of some training."""

    person: str
    name: str
    detail: str = ""

    @property
    def topic(self):
        return Topic(self.person, self.name)


@dataclass(frozen=True)
class Employee:
    username: str
    last_name: str
    email: str
    assignment: str
    manager: str
    middle_names: str = "Ivy"
    title: str = "Porter"
    last_day: date | None = None


class Achievement(NamedTuple):
    element: str
    day: str
    expires_on: str


def to_id(person):
    return f"900000{person}"


def to_key(person):
    return f"{VPD}-{to_id(person)}"


def to_person(identifier):
    """Every person ID and ID number ends with the person's digit."""
    return identifier[-1:]


class Esr(ScriptedEsr):
    def __init__(self, folder, clock):
        super().__init__(folder / "esr.sqlite", VPD, clock)
        self.people, self.training = {}, {}
        self.reassigned = set()
        """The people whose assignment has been replaced since the last file."""
        self._from_esr, self._to_esr = folder / "esr" / "from-esr", folder / "esr" / "to-esr"
        for path in (self._from_esr, self._to_esr, folder / VPD / "from-esr", folder / VPD / "to-esr"):
            path.mkdir(parents=True)
        self.transport = UnreliableTransport(folder / VPD, folder / "esr", Random(0))

    def save(self, person, record):
        old = self.people.get(person, record)
        self.people[person] = record
        with self._open() as stores:
            if old.assignment != record.assignment:
                stores.ledger.remove("ASA", old.assignment)
                self.reassigned.add(person)
            stores.ledger.put("PRA", _build_person(person, record))
            stores.ledger.put("ASA", _build_assignment(person, record))

    def train(self, topic, day, expires_on):
        """Enter an achievement, or correct the one that the person has."""
        first, last = date.fromisoformat(day), date.fromisoformat(expires_on)
        if topic in self.training:
            element = self.training[topic].element
            self.edit(element, date_from=first, date_to=last, certification_date=None)
        else:
            element = self.add(to_id(topic.person), COMPETENCES[topic.name], first, last)
        self.training[topic] = Achievement(element, day, expires_on)

    def contradict(self, topic, day):
        """Give an achievement a Certification Date before its Date From. The earlier day holds."""
        achievement = self.training[topic]
        self.edit(achievement.element, certification_date=date.fromisoformat(day))
        self.training[topic] = achievement._replace(day=day)

    def has_news(self):
        with self._open() as stores:
            return bool(stores.ledger.format_lines(("PRA", "ASA", "CMA"), changed_only=True))

    def withhold_file(self, day):
        """Write a day's changes file, which does not arrive. Return a function that delivers it after all."""
        self.reassigned.clear()
        path = self.write_changes(self._from_esr, day, with_faults=False)
        content = path.read_bytes()
        path.unlink()
        return lambda: path.write_bytes(content)

    def write_full_file(self, day, omitted):
        """Write a full file that has no line about the ``omitted`` people."""
        path = self.write_full(self._from_esr, day)
        header, *lines, _ = path.read_text("iso-8859-1").splitlines()
        kept = [line for line in lines if line.split("~")[1] not in map(to_id, omitted)]
        path.write_text("\n".join((header, *kept, f"TRL~{len(kept)}\n")), "iso-8859-1")

    def write_file(self):
        """An empty file would only cost time."""
        self.reassigned.clear()
        if not self.has_written_file():
            self.write_full(self._from_esr, self._clock.today())
        elif self.has_news():
            self.write_changes(self._from_esr, self._clock.today(), with_faults=False)
        self.transfer_files()

    def load_files(self):
        """Load and answer the bridge's completion files. Return whether there were any."""
        self.transfer_files()
        answers = self.confirm_completions(self._to_esr, self._from_esr, self._clock.now())
        self.transport.clear_esr_inbox()
        self.transfer_files()
        return bool(answers)

    def transfer_files(self):
        self.transport.transfer(self._clock.now().replace(tzinfo=None))

    def list_facts(self, merged):
        """Two ``merged`` records may each have a completion of their own on the same day."""
        with self._open() as stores:
            rows = stores.ledger.list_records("CMA")
        entered = {achievement.element for achievement in self.training.values()}
        facts = {}
        for row in rows:
            if row["competency_element_id"] in entered or row["competency_type"] != "PERSONAL":
                continue
            name = "sent" if row["competence_id"] == COMPETENCES[OWN] else "returned"
            fact = Fact(to_person(row["person_id"]), name, str(parse_day(row["date_from"])))
            assert fact not in facts or fact.person in merged, f"ESR has a completion twice: {fact}"
            facts[fact] = "mistyped" if row.get("date_to") == format_day(MISTYPED_EXPIRY) else ""
        return facts


class Lms:
    """Counts the bridge's writes to a site, and can fail in the middle of them."""

    def __init__(self, site, *, owns_idnumbers):
        self.site, self.writes = site, []
        self.owns_idnumbers = owns_idnumbers
        """If so, an account is found by its link, and its facts do not show an edit of its ID number."""
        self._settings = site.totara.settings
        self._settings.points_per_minute = 10**9  # the clock stands still during a run
        self._writes_left, self._loses_reply = None, False
        self._answer, site.totara.call = site.totara.call, self._call
        for name, years in CERTIFICATION_YEARS.items():
            site.add_certification(name, years)

    @property
    def is_down(self):
        return self._settings.out

    def fail_after(self, writes, *, loses_reply):
        self._writes_left, self._loses_reply = writes, loses_reply

    def recover(self):
        self._writes_left, self._settings.out = None, False

    def list_accounts(self):
        accounts = [account for account in self.site.accounts() if _is_persons(account.idnumber)]
        return {to_person(account.idnumber): account for account in accounts}

    def list_volunteers(self):
        return [account for account in self.site.accounts() if account.idnumber.startswith(_VOLUNTEERS_KEY)]

    def list_idnumbers(self):
        return {account.id: account.idnumber for account in self.list_accounts().values()}

    def list_facts(self):
        with database.transaction(self.site.totara.path) as db:
            users = db.execute("select * from user where not deleted").fetchall()
            jobs = db.execute(_JOBS).fetchall()
            completions = db.execute(_COMPLETIONS).fetchall()
            evidence = db.execute("select * from cert_evidence").fetchall()
        users = [user for user in users if _is_persons(user["idnumber"])]
        owners = {user["id"]: to_person(user["idnumber"]) for user in users}
        assert len(set(owners.values())) == len(owners), "someone has two accounts"
        facts = {}
        for user in users:
            person = owners[user["id"]]
            facts[Fact(person, "account")] = "suspended" if user["suspended"] else "open"
            facts[Fact(person, "idnumber")] = to_key(person) if self.owns_idnumbers else user["idnumber"]
            facts |= {Fact(person, name): user[column] for name, column in COLUMNS.items()}
        for job in jobs:
            person = owners.get(job["userid"])
            facts[Fact(person, "title", job["idnumber"])] = job["fullname"]
            facts[Fact(person, "end", job["idnumber"])] = str(to_day(job["enddate"]) or "")
            facts[Fact(person, "manager", job["idnumber"])] = owners.get(job["manager"], "")
        for row in completions:
            facts[Fact(owners.get(row["userid"]), row["idnumber"], str(to_day(row["completed"])))] = ""
        for row in evidence:
            expires_on = row["shortname"].partition("(until ")[2].rstrip(")")
            facts[Fact(owners.get(row["userid"]), EVIDENCE, str(to_day(row["completiondate"])))] = expires_on
        return {fact: value for fact, value in facts.items() if fact.person}

    def count_evidence(self):
        """Return how many items there are of each fact. An account has one for each of its merged records."""
        owners = {account.id: person for person, account in self.list_accounts().items()}
        rows = [row for row in self.site.totara.evidence() if row["userid"] in owners]
        return Counter(Fact(owners[row["userid"]], EVIDENCE, str(to_day(row["completiondate"]))) for row in rows)

    def _call(self, authorization, body):
        documents = body if isinstance(body, list) else [body]
        writes = [document for document in documents if _WRITE.match(document["query"])]
        self.writes += writes
        if writes and self._writes_left == 0:
            self._settings.out, self._settings.lose_replies = True, 1
            if not self._loses_reply:
                return {}
        elif writes and self._writes_left:
            self._writes_left -= 1
        return self._answer(authorization, body)


def write_volunteers(folder):
    rows = [f"V{letter},volunteer,{letter}sa,{letter}ton,v{letter}@trust.example,2020-01-01" for letter in VOLUNTEERS]
    path = folder / VPD / "from-trust" / "register.csv"
    path.parent.mkdir()
    path.write_text("\n".join(["reference,kind,first_name,last_name,email,start", *rows, ""]), encoding="utf-8")


def _is_persons(idnumber):
    return bool(idnumber) and not idnumber.startswith(_VOLUNTEERS_KEY)


def _build_person(person, record):
    return _SLICE | {
        "person_id": to_id(person),
        "employee_number": record.username,
        "first_name": "Fern",
        "middle_names": record.middle_names,
        "last_name": record.last_name,
        "date_of_birth": f"199{person}0201",
        "office_email": record.email,
        "hire_date": _SLICE["effective_start"],
        "actual_termination_date": record.last_day and format_day(record.last_day),
        "employee_status_flag": "E",
        "system_person_type": "EMP",
        "user_person_type": "Employee",
    }


def _build_assignment(person, record):
    return _SLICE | {
        "person_id": to_id(person),
        "assignment_id": record.assignment,
        "assignment_number": record.username,
        "assignment_type": "E",
        "earliest_assignment_start": _SLICE["effective_start"],
        "system_assignment_status": "ACTIVE_ASSIGN",
        "user_assignment_status": "Active Assignment",
        "primary_assignment": "Y",
        "position_name": record.title,
        "supervisor_person_id": record.manager and to_id(record.manager),
    }
