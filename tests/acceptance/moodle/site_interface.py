"""What a story can do on a Moodle site. It acts as a learner or an administrator, and reads the site's own database."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from datetime import date, datetime
from typing import Any, Literal, NamedTuple

from tests.acceptance.site_interface import (
    COLUMNS,
    NewAccount,
    Person,
    SiteAccount,
    SiteEmail,
    SiteEvidence,
    SiteRecord,
    to_timestamp,
    to_user,
)

UPKEEP_ACTIONS = (
    "unlock activities", "edit in bulk", "save criteria", "reset course", "regrade", "rescale", "comment",
    "comment with recompletion", "save registers", "mark absent", "enrol again", "recover grades",
)  # fmt: skip
"""What staff do that is no training, but can make Moodle create, re-date or delete a completion."""


class WorkRow(NamedTuple):
    """A row of a table. A course completion has only its id, because the plugin's ledger keeps its earlier dates."""

    table: str
    values: str


class Certificate(NamedTuple):
    code: str
    day: date | None


def list_values(row: Mapping[str, Any]) -> list[tuple[str, Any]]:
    """Leave out a mark's share of the total, which Moodle calculates."""
    return sorted(item for item in dict(row).items() if not item[0].startswith("aggregation"))


def to_work_rows(tables: Iterable[tuple[str, Iterable[Mapping[str, Any]]]]) -> set[WorkRow]:
    return {
        WorkRow(table, str(row["id"] if table in ("completion", "course_completions") else list_values(row)))
        for table, rows in tables
        for row in rows
    }


class MoodleSite(ABC):
    """A site on which the plugin's set-up has run, and whose time is the story's.

    It has the methods of the Totara ``Site`` that the stories for both use, in which a certification is a course. A
    course is named by its present ID number or, if it has none, by its name.
    """

    is_real: bool
    lms_settings: dict[str, Any]
    """The ``lms`` section of ``bridge.yaml``."""
    framework: int
    """The id of the framework that the set-up made."""

    def __init__(self) -> None:
        self._courses: list[tuple[str, int, str]] = []
        self._empty_backup = self.back_up()

    def add_certification(self, idnumber: str, years: int = 1, *, name: str = "") -> None:
        """Add a course with one activity as its criterion, a welcome message, and a period unless ``years`` is 0.

        With a name, it needs no ID number.
        """
        self._courses.append((idnumber, years * 12, name or f"{idnumber} training"))
        self._add_course(*self._courses[-1])

    def copy_course(self, course: str) -> None:
        """Copy a course without its users, and move its ID number to the copy."""
        name = f"{course} copy"
        self.copy_certification(course, "", name)
        self.change_idnumber(course, "")
        self.change_idnumber(name, course)

    def add_assessed_course(self, idnumber: str, quizzes: int = 1) -> None:
        """Add a course without a period. "quiz 1" and so on are its criteria; "survey" and "practice" are not."""
        self._add_assessed_course(idnumber, quizzes)

    def attempt(self, idnumber: Person, course: str, name: str, day: date, *, is_pass: bool = True) -> None:
        """Let a learner finish an attempt at noon. They are enrolled if need be."""
        self.assign(idnumber, course)
        self._attempt(idnumber, course, name, to_timestamp(day), is_pass)

    def add_account(self, idnumber: str, *values: str, **details: Any) -> int:
        """Add an account with the fields of ``NewAccount``, and return its user id."""
        return self.add_accounts([NewAccount(idnumber, *values, **details)])[0]

    def add_accounts(self, accounts: Sequence[NewAccount]) -> list[int]:
        users = [to_user(account) | {"fields": {k: str(v) for k, v in account.fields.items()}} for account in accounts]
        return self._add_accounts(users)

    def edit_account(self, idnumber: Person, /, **values: str | bool) -> None:
        """Change fields of ``SiteAccount``."""
        self._edit_account(idnumber, {COLUMNS.get(name, name): value for name, value in values.items()})

    def complete(self, idnumber: Person, course: str, when: date | datetime, *, resets: bool = True) -> None:
        """Let a learner meet the course's criterion, at noon if ``when`` is a day. Moodle e-mails them.

        They are enrolled if need be. With ``resets``, a complete course is first reset as by the plugin recompletion.
        """
        self._complete(idnumber, course, to_timestamp(when), resets)

    def certified_on(self, idnumber: Person, course: str) -> date | None:
        """Return the day in ``course_completions``, if the person is enrolled, so that they see it."""
        record = self.record(idnumber, course)
        return record.completed_on if record else None

    def empty(self) -> None:
        """Replace the site with a new one that has the same courses, and no accounts or training."""
        self.restore(self._empty_backup)
        for course in self._courses:
            self._add_course(*course)

    @abstractmethod
    def accounts(self) -> list[SiteAccount]:
        """Return all accounts that are not deleted, including the built-in ones."""

    @abstractmethod
    def account(self, idnumber: Person) -> SiteAccount | None: ...

    @abstractmethod
    def delete_account(self, idnumber: Person) -> None: ...

    @abstractmethod
    def define_field(self, name: str, kind: Literal["text", "date"] = "text", *, is_visible: bool = False) -> None:
        """Add a profile field, or change who sees it. The set-up made ``ninumber``, ``dob`` and ``employeenumber``."""

    @abstractmethod
    def fields(self, idnumber: Person) -> dict[str, str | date]:
        """Return the profile fields that have a value."""

    @abstractmethod
    def emails(self) -> list[SiteEmail]:
        """Return every e-mail that the site has sent."""

    @abstractmethod
    def checksum(self) -> dict[str, str]:
        """Return a digest of each table of accounts, enrolments, completions and ratings, without the service's row."""

    @abstractmethod
    def assign(self, idnumber: Person, course: str) -> None:
        """Enrol a person."""

    @abstractmethod
    def unassign(self, idnumber: Person, course: str) -> None: ...

    @abstractmethod
    def redate(self, idnumber: Person, course: str, old_day: date, new_day: date) -> None:
        """Move a completion to noon: in ``course_completions`` if it is there, or else on the correction page."""

    @abstractmethod
    def remove(self, idnumber: Person, course: str, day: date) -> None:
        """Remove a completion on the plugin's correction page."""

    @abstractmethod
    def edit_expiry(self, idnumber: Person, course: str, day: date | None) -> None:
        """Change or clear the expiry of the current copy from ESR in the plugin's table, because no page does that."""

    @abstractmethod
    def edit_evidence_expiry(self, idnumber: Person, reference: str, day: date | None) -> None:
        """Change or clear the expiry of evidence in the plugin's table."""

    @abstractmethod
    def delete_row(self, idnumber: Person, course: str) -> None:
        """Delete the person's row of ``course_completions`` and nothing else."""

    @abstractmethod
    def reset(self, idnumber: Person, course: str) -> None:
        """Reset a person's course as the plugin recompletion does, with its event but without an archive."""

    @abstractmethod
    def unlock(self, course: str) -> None:
        """Unlock a course's completion settings, which deletes everybody's completion and met criteria."""

    @abstractmethod
    def add_course_with(self, idnumber: str, activities: Sequence[str]) -> None:
        """Add a course without a period that needs all of the activities.

        They are "quiz", "scorm", "h5p", "lesson", "workbook" (an assignment), "practical" (nothing to hand in),
        "practical in gradebook" (the course's total), "class" (Face-to-face), "sign-off", "forum", "page" and
        "tick" (a page that is ticked by hand).
        """

    @abstractmethod
    def train(self, idnumber: Person, course: str, name: str, *, is_pass: bool = True) -> None:
        """Let an enrolled learner do an activity now, and a teacher mark it."""

    @abstractmethod
    def override_tick(self, idnumber: Person, course: str) -> None:
        """Let a teacher tick the course's "tick" for a learner now."""

    @abstractmethod
    def mark_again(self, idnumber: Person, course: str) -> None:
        """Save the mark of the course's "practical" with the value that it has."""

    @abstractmethod
    def confirm_renewal(self, idnumber: Person, course: str, day: date) -> None:
        """Say as an assessor that the learner passed the course's "practical" again on a day."""

    @abstractmethod
    def accept_renewal(self, idnumber: Person, course: str) -> None:
        """Say as a teacher that the learner's uncounted work was training."""

    @abstractmethod
    def dismiss_renewal(self, idnumber: Person, course: str) -> None:
        """Say as a teacher that it was not."""

    @abstractmethod
    def start_renewal(self, idnumber: Person, course: str) -> bool:
        """Choose "Start my renewal" as the learner, and return whether that was on offer."""

    @abstractmethod
    def begin_work(self, idnumber: Person, course: str, name: str) -> None:
        """Start an attempt and leave it open, or hand in a workbook that nobody marks yet."""

    @abstractmethod
    def finish_work(self, idnumber: Person, course: str, name: str) -> int:
        """Pass the work that was begun, and return the number of its attempt, or 0 if it has gone."""

    @abstractmethod
    def enable_recompletion(self, course: str) -> None:
        """Have a course's resets done by the plugin recompletion, which deletes all attempts and grades."""

    @abstractmethod
    def enable_reset_message(self) -> None: ...

    @abstractmethod
    def open_certificate(self, idnumber: Person, course: str) -> Certificate:
        """Download an unrestricted Custom certificate, which issues it unless the person has one."""

    @abstractmethod
    def mark_register(self, idnumber: Person, course: str, day: date, *, has_attended: bool = True) -> None:
        """Mark, or correct, the register of a day's class now."""

    @abstractmethod
    def do_upkeep(self, steps: Sequence[tuple[str, Person, str]]) -> None:
        """Do steps in turn. Each names one of ``UPKEEP_ACTIONS``, a learner and a course."""

    @abstractmethod
    def add_badge(self, kind: str, *idnumbers: str) -> None:
        """Add a badge that needs all of these, each a "course" or each a "competency"."""

    @abstractmethod
    def award_badges(self) -> None:
        """Run Moodle's task that awards badges."""

    @abstractmethod
    def unlock_activities(self, course: str) -> None:
        """Save each activity with its completion settings unlocked."""

    @abstractmethod
    def set_period(self, course: str, months: int, renewal_days: int = 0) -> None:
        """Change a course's period, and the site's days to renew before the expiry."""

    @abstractmethod
    def run_set_up(self, months: Mapping[str, int], renewal_days: int = 0, *, confirms: bool = False) -> int:
        """Run the set-up, and return how many completions it says become due. Unconfirmed, it then changes nothing."""

    @abstractmethod
    def uninstall(self) -> None: ...

    @abstractmethod
    def install(self) -> None:
        """Install the plugin again, and run its set-up without periods."""

    @abstractmethod
    def enter_mark(self, idnumber: Person, course: str) -> None:
        """Enter a mark by hand, for a grade item that is no criterion."""

    @abstractmethod
    def add_question(self, course: str) -> None:
        """Add a question to "quiz 1", which Moodle allows only while it has no attempts."""

    @abstractmethod
    def list_work(self) -> set[WorkRow]:
        """Return every row of learners' attempts, answers, marks and progress in Moodle's own tables."""

    @abstractmethod
    def list_archived_work(self) -> set[WorkRow]:
        """Return the rows that the plugin's resets hold."""

    @abstractmethod
    def approve_resets(self) -> None:
        """Approve the resets that wait."""

    @abstractmethod
    def put_work_back(self, idnumber: Person, course: str) -> None:
        """Undo a person's latest reset as a manager."""

    @abstractmethod
    def reset_by_hand(self, idnumber: Person, course: str) -> None:
        """Reset a course that is due as a manager."""

    @abstractmethod
    def reset_whole_course(self, course: str) -> None:
        """Run Moodle's own course reset, which deletes everybody's completion data."""

    @abstractmethod
    def copy_certification(self, certification: str, idnumber: str, name: str) -> None:
        """Copy a course without its users. The copy has no period of its own."""

    @abstractmethod
    def rename(self, entry: str, name: str) -> None: ...

    @abstractmethod
    def change_idnumber(self, entry: str, idnumber: str) -> None:
        """Change or clear a course's ID number."""

    @abstractmethod
    def hide(self, entry: str, *, is_hidden: bool = True) -> None:
        """Hide a course, or show it again."""

    @abstractmethod
    def delete(self, entry: str) -> None:
        """Delete a course."""

    @abstractmethod
    def stop_tracking(self, course: str) -> None:
        """Turn a course's completion tracking off."""

    @abstractmethod
    def break_site(self, fault: str, course: str) -> None:
        """Cause the problem that has this code."""

    @abstractmethod
    def merge_accounts(self, closed_id: int, kept_id: int) -> None:
        """Merge as the Merge users plugin does: rows move to the kept account, and the other is suspended."""

    @abstractmethod
    def add_competency(self, idnumber: str) -> None:
        """Add a competency to the framework, as the driver ``moodle-rest`` needs it."""

    @abstractmethod
    def run_cron(self) -> None:
        """Run the plugin's nightly task."""

    @abstractmethod
    def run_moodle_cron(self) -> None:
        """Run Moodle's own completion task until it has nothing to do, and the checks that it queues."""

    @abstractmethod
    def record(self, idnumber: Person, course: str) -> SiteRecord | None:
        """Return None unless the person is enrolled. The state is ``certified`` or ``assigned``, without a due date."""

    @abstractmethod
    def completions(self, idnumber: Person, course: str) -> set[date]:
        """Return the days on the person's training page, and the day in ``course_completions``.

        The page's day for the course's current completion is left out, as it may not have been compared yet.
        """

    @abstractmethod
    def is_proficient(self, idnumber: Person, competency: str) -> bool: ...

    @abstractmethod
    def evidence(self, idnumber: Person) -> list[SiteEvidence]: ...

    @abstractmethod
    def back_up(self) -> str:
        """Back up the database and return the backup's name."""

    @abstractmethod
    def restore(self, backup: str) -> None: ...

    @abstractmethod
    def _add_course(self, idnumber: str, months: int, name: str) -> None: ...

    @abstractmethod
    def _add_assessed_course(self, idnumber: str, quizzes: int) -> None: ...

    @abstractmethod
    def _attempt(self, idnumber: Person, course: str, name: str, at: int, is_pass: bool) -> None: ...

    @abstractmethod
    def _add_accounts(self, users: Sequence[Mapping[str, Any]]) -> list[int]: ...

    @abstractmethod
    def _edit_account(self, idnumber: Person, values: Mapping[str, str | bool]) -> None: ...

    @abstractmethod
    def _complete(self, idnumber: Person, course: str, at: int, resets: bool) -> None: ...


def build_lms_settings(url: str, token_file: str) -> dict[str, Any]:
    return {"driver": "moodle-plugin", "url": url, "token_file": token_file}
