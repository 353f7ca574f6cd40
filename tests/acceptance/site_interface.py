"""What a story can do on a Totara site. It acts as a learner or an administrator, and reads the site's own database."""

import tempfile
from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time
from pathlib import Path
from typing import Any, Literal

from sandbox.own_feeds import write_feed
from sandbox.totara.certifications.assignments import GroupKind
from sandbox.totara.certifications.catalogue import LearningKind
from sandbox.totara.users import as_stored
from shared.common.clock import LONDON

Renewal = Literal["completion", "expiry", "fixed"]

Hiding = Literal["flag", "audience", "dates"]
"""By *Visible*, by the audience visibility *No users*, or by *Available until*, which courses do not have."""

Person = str | int
"""An account's idnumber as Totara shows it, or its user id."""

COLUMNS = {
    "first_name": "firstname",
    "last_name": "lastname",
    "middle_names": "middlename",
    "is_imported": "totarasync",
}
"""Totara's names for the fields of ``SiteAccount``, where they differ."""

JOB_COLUMNS = {"name": "fullname", "start": "startdate", "end": "enddate"}


@dataclass(frozen=True)
class SiteAccount:
    idnumber: str
    username: str
    first_name: str
    last_name: str
    email: str
    suspended: bool
    id: int = field(default=0, compare=False)
    middle_names: str = field(default="", compare=False)
    auth: str = field(default="manual", compare=False)
    is_imported: bool = field(default=False, compare=False)
    """Whether HR Import may update it."""


@dataclass(frozen=True)
class NewAccount:
    """An account to add. With a ``username``, the idnumber may be empty."""

    idnumber: str
    username: str = ""
    first_name: str = "Sam"
    last_name: str = "Sample"
    email: str = ""
    middle_names: str = ""
    auth: str = "manual"
    suspended: bool = False
    is_imported: bool = False
    last_login: date | None = None
    fields: Mapping[str, str | date] = field(default_factory=dict)
    """Profile fields, which ``define_field`` must have added."""


@dataclass(frozen=True)
class SiteJob:
    idnumber: str
    name: str
    start: date | None = None
    manager: int | None = None
    """The manager's user id."""
    is_imported: bool = False


@dataclass(frozen=True, order=True)
class SiteEmail:
    address: str
    subject: str


@dataclass(frozen=True, order=True)
class SiteEvidence:
    name: str
    """As Totara shows it: ``Completed certification : Fire Safety (until 2027-03-01)``."""
    completed_on: date


@dataclass(frozen=True)
class SiteRecord:
    """A person's current record in a certification."""

    state: str
    """``assigned``, ``certified``, ``window open`` or ``expired``."""
    completed_on: date | None
    expires_on: date | None
    due_on: date | None


class Site(ABC):
    """A Totara site with the plugin. People are named by their account's idnumber or user id.

    A certification, programme or course is named by its present ID number or, if it has none, by its name.
    """

    is_real: bool
    lms_settings: dict[str, Any]
    """The ``lms`` section of ``bridge.yaml``."""

    def __init__(self) -> None:
        self._certifications: list[tuple[str, int, Renewal, str]] = []
        self._empty_backup = self.back_up()

    def add_certification(self, idnumber: str, years: int = 1, renewal: Renewal = "completion", name: str = "") -> None:
        """Add a certification whose window opens a month before it expires. With a name, it needs no ID number."""
        self._certifications.append((idnumber, years, renewal, name or idnumber))
        self._add_certification(*self._certifications[-1])

    @abstractmethod
    def copy_certification(self, certification: str, idnumber: str, name: str) -> None:
        """Add a certification with another's periods, and no learners."""

    @abstractmethod
    def add_learning(self, kind: LearningKind, name: str, idnumber: str = "") -> None:
        """Add a ``programme``, or a ``course`` that is in no certification or programme."""

    @abstractmethod
    def rename(self, entry: str, name: str) -> None:
        """Change the name of a certification, programme or plain course."""

    @abstractmethod
    def change_idnumber(self, entry: str, idnumber: str) -> None:
        """Change or clear an ID number. Unlike Totara's form, this allows a duplicate."""

    @abstractmethod
    def hide(self, entry: str, how: Hiding = "flag", *, is_hidden: bool = True) -> None:
        """Hide an entry, or show it again. ``audience`` turns on audience visibility, which ignores every ``flag``."""

    @abstractmethod
    def delete(self, entry: str) -> None:
        """Delete an entry with its assignments, records and history."""

    @abstractmethod
    def name_released_course(self) -> str:
        """Return the ID number of the course that the only deleted certification has left behind."""

    @abstractmethod
    def unassign_groups(self, certification: str) -> None:
        """Remove every audience, organisation and position. ``run_cron`` unassigns their people."""

    @abstractmethod
    def enrol(self, idnumber: Person, learning: str) -> None:
        """Assign someone to a programme, or enrol them in a plain course."""

    @abstractmethod
    def pass_learning(self, idnumber: Person, learning: str, day: date) -> None:
        """Let a learner complete a programme or a plain course, in which they are enrolled if need be."""

    def add_account(self, idnumber: str, *values: str, **details: Any) -> int:
        """Add an account with the fields of ``NewAccount``, and return its user id."""
        return self.add_accounts([NewAccount(idnumber, *values, **details)])[0]

    def add_accounts(self, accounts: Sequence[NewAccount]) -> list[int]:
        """Add many accounts at once, and return their user ids."""
        return self._add_accounts([to_user(account) for account in accounts])

    def account_by_username(self, username: str) -> SiteAccount | None:
        return next((account for account in self.accounts() if account.username == username), None)

    def run_own_hr_import(self, rows: Sequence[Mapping[str, str]]) -> list[str]:
        """Run the trust's own HR Import, which suspends every account of its own that has no row. Return its errors.

        Rows have Totara's columns: ``idnumber``, ``username``, ``firstname``, ``lastname`` and ``email``, and
        optionally others such as ``customfield_<name>``. They are always applied, unless they have a ``timemodified``.
        """
        with tempfile.TemporaryDirectory() as folder:
            write_feed(Path(folder), "user", rows)
            return self.import_files(Path(folder), all_records=True)

    def edit_account(self, idnumber: Person, /, **values: str | bool) -> None:
        """Change fields of ``SiteAccount``."""
        self._edit_account(idnumber, {COLUMNS.get(name, name): value for name, value in values.items()})

    def edit_job(self, idnumber: Person, job_idnumber: str, /, **values: str | date | None) -> None:
        """Change a job assignment's ``name``, ``start`` or ``end``."""
        stored = {name: to_timestamp(value) if isinstance(value, date) else value for name, value in values.items()}
        self._edit_job(idnumber, job_idnumber, {JOB_COLUMNS[name]: value for name, value in stored.items()})

    def complete(self, idnumber: Person, certification: str, when: date | datetime) -> None:
        """Let a learner complete a certification, at noon if ``when`` is a day.

        They are assigned if need be, and their window is opened early if they are certified. A completion that is not
        later than the current one goes into the history.
        """
        self._complete(idnumber, certification, to_timestamp(when))

    def study(self, idnumber: Person, certification: str, day: date, route: str) -> None:
        """In Totara, work in the certification's only course, without being assigned by that.

        ``route`` is one of ``complete_course``, ``first-half`` or ``second-half``. A course first used with ``class``
        or ``no-show`` is a seminar instead, and using those for the same day corrects its register.
        """
        raise NotImplementedError

    @abstractmethod
    def complete_course(self, idnumber: Person, certification: str, day: date, route: str) -> None:
        """Assign someone, and complete the certification's only course.

        ``route`` is ``activity``, ``manager``, ``upload``, ``rpl``, or ``activity-rpl`` for one of its two activities.
        """

    @abstractmethod
    def edit_course(self, idnumber: Person, certification: str, *, is_rpl: bool) -> None:
        """Change that course's status in the course completion editor, keeping its date."""

    def certified_on(self, idnumber: Person, certification: str) -> date | None:
        """Return the day that the Record of Learning shows, whether or not the person is assigned."""
        record = self.record(idnumber, certification) or self.unassigned_record(idnumber, certification)
        return record.completed_on if record else None

    @abstractmethod
    def follow_clock(self, today: date) -> None:
        """Bring the site's clock forward to the story's day."""

    @abstractmethod
    def password_known_to(self, user_id: int) -> str:
        """Return the address that was sent an account's working password, if any."""

    def required_of(self, idnumber: Person) -> set[str]:
        return self.requirements().get(self.account(idnumber).id, set())

    def empty(self) -> None:
        """Replace the site with a new one that has the same certifications, and no accounts or training."""
        self.restore(self._empty_backup)
        for certification in self._certifications:
            self._add_certification(*certification)

    @abstractmethod
    def accounts(self) -> list[SiteAccount]:
        """Return all accounts that are not deleted, including the built-in ones."""

    @abstractmethod
    def account(self, idnumber: Person) -> SiteAccount | None: ...

    @abstractmethod
    def book_seminar(self, idnumber: Person, seminar: str, day: date) -> None:
        """Book someone on a new event of a seminar that belongs to no certification."""

    @abstractmethod
    def define_field(self, name: str, kind: Literal["text", "date"] = "text") -> None:
        """Add a profile field."""

    @abstractmethod
    def fields(self, idnumber: Person) -> dict[str, str | date]:
        """Return the profile fields that have a value."""

    @abstractmethod
    def add_job(self, idnumber: Person, job: SiteJob) -> None:
        """Add a job assignment. It reports to the first job of ``job.manager``."""

    @abstractmethod
    def remove_job(self, idnumber: Person, job_idnumber: str) -> None:
        """Delete a job assignment. Those that reported to it lose their manager."""

    @abstractmethod
    def place_job(self, idnumber: Person, job_idnumber: str, organisation: str, position: str) -> None:
        """Set a job assignment's organisation and position, by idnumber. An empty one is cleared."""

    @abstractmethod
    def add_hierarchy_item(self, kind: Literal["organisation", "position"], idnumber: str) -> None: ...

    @abstractmethod
    def jobs(self, idnumber: Person) -> list[SiteJob]: ...

    @abstractmethod
    def import_files(self, folder: Path, *, all_records: bool = False, erases: bool = False) -> list[str]:
        """Run HR Import on the files in ``csv/ready``. Return the errors that it logs.

        Its delete action is to suspend. ``all_records`` is the setting "source contains all records".
        With ``erases``, empty cells erase.
        """

    @abstractmethod
    def emails(self) -> list[SiteEmail]:
        """Run the tasks that send messages, and return every e-mail that the site has sent."""

    @abstractmethod
    def checksum(self) -> dict[str, str]:
        """Return a digest of each table of accounts, jobs and training, without the service account's row."""

    @abstractmethod
    def delete_account(self, idnumber: Person, days_ago: int = 0) -> None: ...

    @abstractmethod
    def redate(self, idnumber: Person, certification: str, old_day: date, new_day: date, rows: str = "all") -> None:
        """Move a completion to noon of another day in the completion editor, with the expiry that follows from it.

        ``rows`` is ``current``, ``history`` or ``all``; while the window is open, a completion has one of each.
        """

    @abstractmethod
    def remove(self, idnumber: Person, certification: str, day: date, rows: str = "all") -> None:
        """Remove a completion in the editor. If it was current, the newest unexpired one takes its place."""

    @abstractmethod
    def edit_expiry(self, idnumber: Person, certification: str, day: date) -> None:
        """Change the current record's expiry in the editor. Unlike an extension, it moves the baseline and window."""

    @abstractmethod
    def edit_evidence_expiry(self, idnumber: Person, reference: str, day: date | None) -> None:
        """Change or remove the date in the field *Certification short name* of the bridge's evidence."""

    @abstractmethod
    def remove_evidence(self, idnumber: Person, reference: str) -> None: ...

    @abstractmethod
    def assign(self, idnumber: Person, certification: str) -> None: ...

    @abstractmethod
    def unassign(self, idnumber: Person, certification: str) -> None: ...

    @abstractmethod
    def assign_group(
        self, certification: str, kind: GroupKind = "staff", name: str = "", due: date | None = None
    ) -> None:
        """Assign an audience, organisation or position. ``run_cron`` assigns and unassigns its people."""

    @abstractmethod
    def set_audience(self, name: str, members: Sequence[Person]) -> None: ...

    @abstractmethod
    def share_course(self, certification: str, other: str) -> None:
        """Put one course into both certifications."""

    @abstractmethod
    def dismiss_exception(self, idnumber: Person, certification: str) -> None:
        """Answer a person's exception with "Do not assign"."""

    @abstractmethod
    def count_certified(self) -> tuple[int, int]:
        """Return how many rows of the certification completion report are certified, and how many there are."""

    @abstractmethod
    def set_due_date(self, idnumber: Person, certification: str, day: date) -> None:
        """Give a person's individual assignment a due date."""

    @abstractmethod
    def import_as_plugin_2(self, idnumber: Person, certification: str, day: date) -> None:
        """Run Totara's import as the service account. Only Totara's logs show an assignment that it makes."""

    @abstractmethod
    def start_course(self, idnumber: Person, certification: str) -> None:
        """Let a learner open the course that ``share_course`` has put into a certification."""

    @abstractmethod
    def requirements(self) -> dict[int, set[str]]:
        """Return the certifications that each user id is assigned to, except those that an exception hides."""

    @abstractmethod
    def purge(self, idnumber: Person, certification: str = "") -> None:
        """Purge a person's certification data for data protection, in one certification or in all."""

    @abstractmethod
    def extend(self, idnumber: Person, certification: str, day: date) -> None:
        """Grant a certified person an extension until ``day``."""

    @abstractmethod
    def grant(self, capabilities: Collection[str]) -> None:
        """Give the service account's role exactly these capabilities."""

    @abstractmethod
    def forget_origins(self) -> None:
        """Leave the plugin as it is when it has just been installed on a site with these completions."""

    @abstractmethod
    def stop_cron(self) -> None:
        """Make it two days since cron last ran."""

    @abstractmethod
    def disable_task(self, class_name: str) -> None: ...

    @abstractmethod
    def set_window(self, certification: str, period: str) -> None:
        """Change the length of a certification's renewal window."""

    @abstractmethod
    def run_cron(self, days_ahead: int = 0) -> None:
        """Assign groups, open windows and expire certifications. A real site needs ``faketime`` for ``days_ahead``."""

    def run_whole_cron(self) -> None:
        """Run every enabled task of a real Totara, and fail if one does. Other sites have only ``run_cron``."""
        self.run_cron()

    def check_completions(self) -> list[str]:
        """Return the problems that Totara's completion checker finds in certifications."""
        raise NotImplementedError

    def records(self, certification: str) -> dict[int, SiteRecord]:
        """Return everyone's current record in Totara, by user id."""
        raise NotImplementedError

    @abstractmethod
    def record(self, idnumber: Person, certification: str) -> SiteRecord | None: ...

    @abstractmethod
    def unassigned_record(self, idnumber: Person, certification: str) -> SiteRecord | None:
        """Return the history row that an assignment would make current. Its state is ``unassigned``."""

    @abstractmethod
    def completions(self, idnumber: Person, certification: str) -> set[date]:
        """Return the days of all completions, current or history."""

    @abstractmethod
    def evidence(self, idnumber: Person) -> list[SiteEvidence]: ...

    @abstractmethod
    def back_up(self) -> str:
        """Back up the database and return the backup's name."""

    @abstractmethod
    def restore(self, backup: str) -> None: ...

    @abstractmethod
    def _add_certification(self, idnumber: str, years: int, renewal: Renewal, name: str) -> None: ...

    @abstractmethod
    def _add_accounts(self, users: Sequence[Mapping[str, Any]]) -> list[int]: ...

    @abstractmethod
    def _edit_account(self, idnumber: Person, values: Mapping[str, str | bool]) -> None: ...

    @abstractmethod
    def _edit_job(self, idnumber: Person, job_idnumber: str, values: Mapping[str, str | int | None]) -> None: ...

    @abstractmethod
    def _complete(self, idnumber: Person, certification: str, at: int) -> None: ...


def build_lms_settings(url: str, client_id: str, secret_file: str) -> dict[str, Any]:
    return {
        "driver": "totara-plugin",
        "url": url,
        "graphql": {"client_id": client_id, "client_secret_file": secret_file},
    }


def replace_expiry(evidence_name: str, day: date | None) -> str:
    title = evidence_name.partition(" (until ")[0]
    return f"{title} (until {day})" if day else title


def to_account(user: Mapping[str, Any]) -> SiteAccount:
    values = (user[name] for name in ("idnumber", "username", "firstname", "lastname", "email"))
    details = user["id"], user["middlename"] or "", user["auth"], bool(user["totarasync"])
    return SiteAccount(*values, bool(user["suspended"]), *details)


def to_field_value(data: str, kind: str) -> str | date:
    return datetime.fromtimestamp(int(data), UTC).date() if kind == "date" else data


def to_user(account: NewAccount) -> dict[str, Any]:
    username = account.username or f"user-{account.idnumber}".lower()
    return {
        "idnumber": account.idnumber,
        "username": username,
        "firstname": account.first_name,
        "lastname": account.last_name,
        "middlename": account.middle_names,
        "email": account.email or f"{username}@trust.example",
        "auth": account.auth,
        "suspended": int(account.suspended),
        "totarasync": int(account.is_imported),
        "lastaccess": to_timestamp(account.last_login) if account.last_login else 0,
        "fields": {
            name: as_stored(value.isoformat()) if isinstance(value, date) else value
            for name, value in account.fields.items()
        },
    }


def to_timestamp(when: date | datetime) -> int:
    return int((when if isinstance(when, datetime) else datetime.combine(when, time(12), LONDON)).timestamp())


def to_day(timestamp: int | None) -> date | None:
    return datetime.fromtimestamp(timestamp, LONDON).date() if timestamp and timestamp > 0 else None
