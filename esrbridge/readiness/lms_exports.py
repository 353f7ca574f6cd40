"""Copies an LMS from its exports of users and completions."""

import re
from collections import defaultdict
from collections.abc import Mapping
from datetime import date
from typing import Final

from esrbridge.readiness.dates import find_date_problem
from esrbridge.readiness.lms_copy import LmsCopy
from esrbridge.readiness.sheets import MATCH_NOBODY, UNREADABLE
from esrbridge.readiness.spreadsheet import Spreadsheet
from shared.esr.reports.columns import ReportFact, ReportRow, ReportType
from shared.events import ListedCertification
from shared.lms.writer_port import Candidate
from shared.platform.plan_workbook import SpooledSheets

_ACCOUNT_FACTS: Final = (
    ReportFact("user_id", "User ID"),
    ReportFact("username", "User name"),
    ReportFact("idnumber", "User's ID number"),
    ReportFact("email", "E-mail address"),
)
_ACCOUNT_KEYS: Final = tuple(fact.name for fact in _ACCOUNT_FACTS)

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
)

COMPLETIONS: Final = ReportType(
    "list of completions",
    (
        *_ACCOUNT_FACTS,
        ReportFact("course_idnumber", "Certification's or course's ID number"),
        ReportFact("course", "Certification's or course's name"),
        ReportFact("achieved", "Completion date", "date"),
        ReportFact("expires", "Expiry date", "end_date"),
        ReportFact("outcome", "Status or outcome"),
    ),
    (_ACCOUNT_KEYS, ("course_idnumber", "course"), ("achieved",)),
)

_YES: Final = frozenset({"1", "y", "yes", "true"})
_CLOSED: Final = re.compile(r"suspended|inactive|disabled")
_NOT_PASSED: Final = re.compile(r"fail|incomplete|not (yet )?(complete|pass|attend|start)|no.show|cancel|withdr")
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

    def read(self) -> LmsCopy:
        """Return the copy. Raises ConfigurationError."""
        if not self._keys:
            raise self._completions.refuse(f"it shares none of these with the users: {', '.join(_ACCOUNT_KEYS)}")
        self._read_users()
        if not self._copy.accounts:
            raise self._users.refuse("it has no users")
        for row in self._completions.read_rows():
            self._add_completion(row)
        if not self._users.choice.get("suspended"):
            self._copy.notes.append("The list of users does not say who is suspended, so all accounts count as open.")
        if self._has_unnumbered_courses:
            self._copy.notes.append("Courses without an ID number go by their names. A real mapping needs the number.")
        return self._copy

    def _read_users(self) -> None:
        seen = set()
        for row in self._users.read_rows():
            values = row.values
            if row.faults:
                self._sheets.add(UNREADABLE, self._users.path.name, row.line, _name_account(values), row.faults[0].text)
            status = values.get("suspended", "").casefold()
            is_deleted = status.startswith("deleted") or values.get("deleted", "").casefold() in _YES
            identity = tuple(values.get(key, "") for key in (*_ACCOUNT_KEYS, "first_name", "last_name"))
            if is_deleted or identity in seen or not any(identity):  # a report has a row for each of a user's jobs
                continue
            seen.add(identity)
            account = Candidate(
                lms_id=str(row.line),
                idnumber=values.get("idnumber", ""),
                username=values.get("username", ""),
                first_name=values.get("first_name", ""),
                last_name=values.get("last_name", ""),
                email=values.get("email", ""),
                suspended=status in _YES or bool(_CLOSED.match(status)),
            )
            self._copy.add_account(account)
            for identifier in self._list_identifiers(values):
                self._lms_ids[identifier].append(account.lms_id)

    def _add_completion(self, row: ReportRow) -> None:
        values = row.values
        is_passed = "achieved" in values and not _NOT_PASSED.search(values.get("outcome", "").casefold())
        if not (is_passed or row.faults):
            return
        place = (self._completions.path.name, row.line, _name_account(values))
        course = values.get("course_idnumber") or values.get("course", "")
        problem = self._find_problem(row, course)
        if problem:
            self._sheets.add(UNREADABLE, *place, problem)
            return
        lms_ids = self._find_accounts(values)
        if len(lms_ids) != 1:
            self._copy.unread.update(lms_ids)
            self._sheets.add(MATCH_NOBODY, *place, "Several users fit" if lms_ids else "Not in the list of users")
            return
        if course not in self._copy.certifications:
            self._copy.certifications[course] = ListedCertification(course, values.get("course", ""), "", "", "")
            self._has_unnumbered_courses |= "course_idnumber" not in values
        self._copy.add_completion(lms_ids[0], course, values["achieved"], values.get("expires", ""))

    def _find_problem(self, row: ReportRow, course: str) -> str:
        if row.faults:
            return row.faults[0].text
        if not course or len(course) > _MAX_COURSE_CHARACTERS or not course.isprintable():
            return "The certification or course is missing, too long or not plain text"
        return find_date_problem(row.values["achieved"], row.values.get("expires", ""), self._today)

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
