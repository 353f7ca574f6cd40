"""Copies an LMS from its exports of users and completions."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from datetime import date
from typing import Final

from esrbridge.readiness.completion_status import StatusReader
from esrbridge.readiness.dates import find_date_problem
from esrbridge.readiness.lms_copy import LmsCopy
from esrbridge.readiness.sheets import LEFT_OUT, MATCH_NOBODY, UNREADABLE
from esrbridge.readiness.spreadsheet import Spreadsheet
from shared.common.counts import format_count
from shared.esr.faults import Fault, RecordCode
from shared.esr.reports.columns import ReportFact, ReportRow, ReportType
from shared.esr.reports.lms_vocabulary import yes_means_open
from shared.events import ListedCertification
from shared.formats.parsing.email_addresses import is_email_address
from shared.lms.writer_port import Candidate
from shared.platform.plan_workbook import SpooledSheets

_ACCOUNT_FACTS: Final = (
    ReportFact("user_id", "User ID"),
    ReportFact("username", "User name"),
    ReportFact("idnumber", "User's ID number"),
    ReportFact("email", "E-mail address"),
)
_ACCOUNT_KEYS: Final = tuple(fact.name for fact in _ACCOUNT_FACTS)
_ACCOUNT_LABEL: Final = "user name, user ID, ID number or e-mail address"

USERS: Final = ReportType(
    "list of users",
    (
        *_ACCOUNT_FACTS,
        ReportFact("last_name", "Last name"),
        ReportFact("first_name", "First name"),
        ReportFact("full_name", "Full name"),
        ReportFact("suspended", "Suspended"),
        ReportFact("deleted", "Deleted"),
    ),
    (_ACCOUNT_KEYS, ("last_name", "full_name")),
    _ACCOUNT_LABEL,
    export_advice="Export a report with a row for each user",
)

COMPLETIONS: Final = ReportType(
    "list of completions",
    (
        *_ACCOUNT_FACTS,
        ReportFact("course_idnumber", "Certification's or course's ID number"),
        ReportFact("course", "Certification's or course's name"),
        ReportFact("achieved", "Completion date", "date"),
        ReportFact("expires", "Expiry date", "end_date"),
        ReportFact("due", "Due date", "end_date"),
        ReportFact("outcome", "Status or outcome"),
    ),
    (_ACCOUNT_KEYS, ("course_idnumber", "course"), ("achieved",)),
    _ACCOUNT_LABEL,
    export_advice=(
        "Export a report with a row for each completion and its date, from Totara's source 'Record of Learning: "
        "Certifications' or Moodle's 'Course participants'"
    ),
    subject="course",
)

_YES: Final = frozenset({"1", "1.0", "y", "yes", "true"})
_NO: Final = frozenset({"0", "0.0", "n", "no", "false"})
_CLOSED: Final = re.compile(r"(tenant )?suspended|inactive|not active|disabled|deactivated|locked|blocked|closed")
_MAX_COURSE_CHARACTERS: Final = 255


class ExportReader:
    """Joins completions to users by whichever identifiers both files have."""

    def __init__(self, users: Spreadsheet, completions: Spreadsheet, today: date, sheets: SpooledSheets) -> None:
        self._users = users
        self._completions = completions
        self._today = today
        self._sheets = sheets
        self._copy = LmsCopy()
        self._keys = [key for key in _ACCOUNT_KEYS if users.choice.get(key) and completions.choice.get(key)]
        self._lms_ids: dict[tuple[str, str], list[str]] = defaultdict(list)
        self._has_unnumbered_courses = False
        self._statuses = StatusReader(completions.choice)
        self._expiries_from_due = 0
        self._without_expiry = 0
        self._suspended_answers = _choose_closing_answers(users.choice.get("suspended", ""))
        self._deleted_answers = _choose_closing_answers(users.choice.get("deleted", ""))

    def read_users(self) -> LmsCopy:
        """Return the copy, as yet without training. Raises ConfigurationError."""
        self._require_shared_identifier(self._keys)
        seen = set()
        for row in self._users.read_rows():
            values = _drop_hidden_address(row.values)
            place = (self._users.path.name, row.line, _name_account(values))
            if faults := _list_faults(row):
                self._sheets.add(UNREADABLE, *place, faults[0].text)
            identity = tuple(values.get(key, "") for key in (*_ACCOUNT_KEYS, "first_name", "last_name", "full_name"))
            if self._is_deleted(values):
                self._sheets.add(LEFT_OUT, *place, "The user is deleted")
            elif not any(identity) and not faults:
                self._sheets.add(LEFT_OUT, *place, "The row names no user")
            elif any(identity) and identity not in seen:  # a row for each job
                seen.add(identity)
                self._add_account(str(row.line), values)
        if not self._copy.accounts:
            raise self._users.refuse("it has no users")
        self._require_shared_identifier({key for key, _ in self._lms_ids})
        self._copy.unknown_facts = frozenset(USERS.facts_by_name.keys() - self._users.choice.keys())
        if "suspended" in self._copy.unknown_facts:
            self._copy.notes.append("The list of users does not say who is suspended, so all accounts count as open.")
        if not any(account.idnumber or account.email for account in self._copy.accounts.values()):
            self._copy.notes.append(
                "The list of users shows no ID numbers or addresses. Add them to match more people."
            )
        return self._copy

    def read_completions(self) -> None:
        """Add the training to the copy. Raises ConfigurationError."""
        for row in self._completions.read_rows():
            self._add_completion(row)
        self._copy.notes += self._list_training_notes()

    def _list_training_notes(self) -> Iterator[str]:
        if self._has_unnumbered_courses:
            yield "Courses without an ID number go by their names. A real mapping needs the number."
        if self._expiries_from_due:
            rows = format_count(self._expiries_from_due, "row")
            yield f"The LMS's due date was read as the expiry where someone is certified: {rows}."
        if self._without_expiry:
            rows = format_count(self._without_expiry, "completion")
            yield f"The LMS gives no expiry for {rows}, so the period in the competence's name was used."
        if self._without_expiry and "due" in self._completions.choice:
            yield (
                "A due date is only a deadline unless it follows a certification. If it is always the expiry, add "
                f'--{self._completions.option}-column "expires={self._completions.choice["due"]}".'
            )
        if self._copy.undated:
            yield (
                "Some people are certified without a completion date, as in Totara's Certification Completion once "
                "renewal opens. That training was not compared. Record of Learning: Certifications has the dates."
            )

    def _require_shared_identifier(self, usable: Collection[str]) -> None:
        if usable:
            return
        own = ", ".join(repr(self._completions.choice[key]) for key in _ACCOUNT_KEYS if key in self._completions.choice)
        raise self._completions.refuse(
            f"it names its users by {own}, which {self._users.path.name} lacks, hides or leaves empty. Export both "
            f"with the same {_ACCOUNT_LABEL}"
        )

    def _is_deleted(self, values: Mapping[str, str]) -> bool:
        has_status = values.get("suspended", "").casefold().startswith("deleted")
        return has_status or values.get("deleted", "").casefold() in self._deleted_answers

    def _add_account(self, lms_id: str, values: Mapping[str, str]) -> None:
        status = values.get("suspended", "").casefold()
        account = Candidate(
            lms_id=lms_id,
            idnumber=values.get("idnumber", ""),
            username=values.get("username", ""),
            first_name=values.get("first_name", ""),
            last_name=values.get("last_name", ""),
            email=values.get("email", ""),
            suspended=status in self._suspended_answers or bool(_CLOSED.match(status)),
        )
        self._copy.add_account(account)
        if full_name := self._users.find_undivided_name(values):
            self._copy.full_names[lms_id] = full_name
        for identifier in self._list_identifiers(values):
            self._lms_ids[identifier].append(lms_id)

    def _add_completion(self, row: ReportRow) -> None:
        values = _drop_hidden_address(row.values)
        place = (self._completions.path.name, row.line, _name_account(values))
        course = values.get("course_idnumber") or values.get("course", "")
        faults = self._statuses.drop_unused_faults(values, _list_faults(row))
        if not faults and not self._statuses.is_passed(values):
            self._sheets.add(LEFT_OUT, *place, self._leave_out(values, course))
            return
        expiry = self._statuses.find_expiry(values)
        problem = faults[0].text if faults else self._find_problem(course, values["achieved"], expiry)
        if problem:
            self._sheets.add(UNREADABLE, *place, problem)
            return
        lms_ids = self._find_accounts(values)
        if len(lms_ids) != 1:
            self._copy.unread.update(lms_ids)
            absence = (
                "Not in the list of users" if self._list_identifiers(values) else "The row does not say whose it is"
            )
            self._sheets.add(MATCH_NOBODY, *place, "Several users fit" if lms_ids else absence)
            return
        if course not in self._copy.certifications:
            self._copy.certifications[course] = ListedCertification(course, values.get("course", ""), "", "", "")
            self._has_unnumbered_courses |= "course_idnumber" not in values
        self._copy.add_completion(lms_ids[0], course, values["achieved"], expiry)
        if not expiry:
            self._without_expiry += 1
        elif "expires" not in values:
            self._expiries_from_due += 1

    def _leave_out(self, values: Mapping[str, str], course: str) -> str:
        """Return why a row is no completion, and remember who holds the training all the same."""
        if not self._statuses.is_certified(values):
            return "Not passed" if "achieved" in values else "No completion date"
        for lms_id in self._find_accounts(values):
            self._copy.undated.setdefault(lms_id, set()).add(course)
        return "Certified, but without a completion date, so not compared"

    def _find_problem(self, course: str, achieved: str, expiry: str) -> str:
        if not course or len(course) > _MAX_COURSE_CHARACTERS or not course.isprintable():
            return "The certification or course is missing, too long or not plain text"
        return find_date_problem(achieved, expiry, self._today)

    def _find_accounts(self, values: Mapping[str, str]) -> list[str]:
        """The row's strongest identifier decides. The others only choose among accounts that share it."""
        lms_ids: list[str] = []
        for identifier in self._list_identifiers(values):
            holders = self._lms_ids.get(identifier, [])
            lms_ids = [lms_id for lms_id in holders if not lms_ids or lms_id in lms_ids]
            if len(lms_ids) <= 1:
                break
        return lms_ids

    def _list_identifiers(self, values: Mapping[str, str]) -> list[tuple[str, str]]:
        return [(key, values[key].casefold().lstrip("0")) for key in self._keys if key in values]


def _name_account(values: Mapping[str, str]) -> str:
    return values.get("idnumber") or values.get("username") or values.get("email") or values.get("user_id", "")


def _drop_hidden_address(values: Mapping[str, str]) -> Mapping[str, str]:
    """In place of an address that it hides, a site prints words in its own language."""
    if is_email_address(values.get("email", "")):
        return values
    return {fact: value for fact, value in values.items() if fact != "email"}


def _list_faults(row: ReportRow) -> list[Fault]:
    """A row without an identifier can be read: an account need not have the one that was exported."""
    return [fault for fault in row.faults if fault.code != RecordCode.R101]


def _choose_closing_answers(heading: str) -> frozenset[str]:
    """Return the answers under a heading that mean that an account is not open."""
    return _NO if yes_means_open(heading) else _YES
