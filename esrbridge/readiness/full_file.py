"""Writes a staff list and a competence report as one full file. Employee numbers stand in for ESR's person IDs."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime, time, timedelta
from itertools import chain
from pathlib import Path
from typing import Final, NamedTuple

from esrbridge.readiness.dates import find_date_problem
from esrbridge.readiness.full_names import KnownNames, Name
from esrbridge.readiness.sheets import DUPLICATES, LEFT_OUT, MATCH_NOBODY, PEOPLE, UNDATED, UNREADABLE
from esrbridge.readiness.spreadsheet import Spreadsheet
from services.competency.training.translation.catalogue import Definition
from shared.common.counts import format_count
from shared.esr import load_profile, write_records
from shared.esr.reports.columns import ReportRow
from shared.esr.reports.numbers import find_employee_number, remove_suffix
from shared.esr.reports.posts import ListedPost, translate_rows
from shared.formats.framework.meanings import Framework
from shared.formats.names import normalise_name
from shared.platform.plan_workbook import SpooledSheets

VPD: Final = "000"
PROFILE: Final = Path(__file__).with_name("profile.yaml")

_LONG_AGO: Final = "1951-01-01"
_NO_NUMBER: Final = "It has no employee or assignment number"
_PERSON_FACTS: Final = {
    "last_name": "last_name",
    "first_name": "first_name",
    "office_email": "email",
    "date_of_birth": "date_of_birth",
    "ni_number": "ni_number",
    "hire_date": "hire_date",
}

Record = tuple[str, dict[str, str]]
"""A layout's code and its columns, as the writer takes them."""


class ListedPerson(NamedTuple):
    """How the workbook names someone."""

    number: str
    name: str
    ward: str


class FullFile:
    """Writes the file, and puts the rows that it cannot use on the report's sheets."""

    def __init__(
        self, staff: Spreadsheet, competences: Spreadsheet, today: date, sheets: SpooledSheets, framework: Framework
    ) -> None:
        self._framework = framework
        self._staff = staff
        self._competences = competences
        self._today = today
        self._sheets = sheets
        self._profile = load_profile(str(PROFILE))
        self._by_name: dict[str, Definition] = {}
        self._written: set[tuple[str, str]] = set()
        self._faulty_staff_lines: set[int] = set()
        self._not_held = 0
        self._unexpectedly_open = 0
        self.people: dict[str, ListedPerson] = {}
        self.names: list[Name] = []
        self.current_staff: set[str] = set()
        """The IDs of the people who have started and not left."""
        self.full_names: dict[str, str] = {}
        """By person ID, the names that the staff list does not divide."""
        self.records: Counter[str] = Counter()
        """The number of achievements of each competence, by ID."""
        self.can_find_duplicates = False

    @property
    def definitions(self) -> dict[str, Definition]:
        """The competences by ID, with the renewal periods that their names state."""
        return {definition.competence_id: definition for definition in self._by_name.values()}

    def write(self, folder: Path, lms_names: KnownNames) -> None:
        """Put the file into a bridge's folder. Raises ConfigurationError."""
        now = datetime.combine(self._today, time())
        inbox = folder / VPD / "from-esr"
        inbox.parent.mkdir(0o700)
        inbox.mkdir()
        records = chain(self._list_staff(lms_names), self._list_training())
        with (inbox / self._profile.file_name(VPD, "CSF", self._today, 1)).open("wb") as file:
            write_records(
                file, self._profile, "CSF", vpd=VPD, date=self._today, seq=1, created=now, previous_run=None,
                current_run=now, records=records,
            )  # fmt: skip
        self._written.clear()

    def list_notes(self) -> Iterator[str]:
        """Yield what a reader of the summary should know about the two files."""
        if not self.can_find_duplicates:
            yield "To find duplicate records, add dates of birth or NI numbers to the staff list."
        if not any(definition.skill for definition in self._by_name.values()):
            yield "No competence has a national name, such as NHS|CSTF|Fire Safety - 2 Years|, so none is a core skill."
        if not self._competences.choice.get("expires"):
            yield "The competence report has no expiry dates, so the period in each competence's name was used."
        if self._not_held:
            yield f"Counted as not held: {format_count(self._not_held, 'row')} without a date achieved."
        if self._unexpectedly_open:
            rows = format_count(self._unexpectedly_open, "row")
            yield f"Read as having no expiry, although the competence's name has a period: {rows}."

    def _divide_name(self, row: ReportRow, lms_names: KnownNames) -> ReportRow:
        full_name = self._staff.find_undivided_name(row.values)
        if not full_name:
            return row
        name = lms_names.divide(full_name)
        parts = {"first_name": name.first, "last_name": name.last}
        guessed = {fact: part for fact, part in parts.items() if part and fact not in self._staff.choice}
        return replace(row, values=row.values | guessed)

    def _list_staff(self, lms_names: KnownNames) -> Iterator[Record]:
        rows = {row.line: self._divide_name(row, lms_names) for row in self._staff.read_rows()}
        by_person: dict[str, list[ListedPost]] = defaultdict(list)
        for post in translate_rows(rows.values()):
            if post.faults:
                self._report_staff_row(rows[post.line], "; ".join(fault.text for fault in post.faults))
            if post.employee_number:
                by_person[post.employee_number].append(post)
            else:
                self._report_staff_row(rows[post.line], _NO_NUMBER)
        for person_id, posts in sorted(by_person.items()):
            posts.sort(key=lambda post: post.assignment.get("primary_assignment") != "Y")
            yield from self._list_person(person_id, posts, [rows[post.line] for post in posts])
        if not self.people:
            raise self._staff.refuse("no row has both an employee number and a last name")

    def _list_person(self, person_id: str, posts: Sequence[ListedPost], rows: Sequence[ReportRow]) -> Iterator[Record]:
        person = self._keep_writable("PRA", self._build_person(person_id, posts, rows), rows[0])
        if not person:
            return
        yield "PRA", person
        ward = posts[0].organisations[-1]["organisation_name"] if posts[0].organisations else ""
        listed = ListedPerson(_show_number(rows[0]), _join_names(person), ward)
        self.people[person_id] = listed
        self._sheets.add(PEOPLE, *listed)
        self.names.append(Name(person.get("first_name", ""), person["last_name"]))
        if full_name := self._staff.find_undivided_name(rows[0].values):
            self.full_names[person_id] = full_name
        today = self._today.isoformat()
        if person.get("hire_date", today) <= today <= person.get("actual_termination_date", today):
            self.current_staff.add(person_id)
        self.can_find_duplicates |= "date_of_birth" in person or "ni_number" in person
        for name in sorted({_join_names(row.values) for row in rows if "last_name" in row.values}):
            if normalise_name(name) != normalise_name(listed.name):
                self._sheets.add(DUPLICATES, *listed, listed.number, name, "employee number")
        for post, row in zip(posts, rows, strict=True):
            yield from self._list_post(post, row)

    def _build_person(self, person_id: str, posts: Sequence[ListedPost], rows: Sequence[ReportRow]) -> dict[str, str]:
        """Someone has left only if every row says so."""
        person = {"person_id": person_id, "employee_number": person_id, "system_person_type": "EMP"}
        for row in reversed(rows):
            person |= {column: row.values[fact] for column, fact in _PERSON_FACTS.items() if fact in row.values}
        if all("leaving_date" in row.values for row in rows):
            person["actual_termination_date"] = max(row.values["leaving_date"] for row in rows)
        elif all(post.assignment["system_assignment_status"] == "TERM_ASSIGN" for post in posts):
            person["actual_termination_date"] = str(self._today - timedelta(days=1))
        return person | {"effective_start": self._today.isoformat()}

    def _list_post(self, post: ListedPost, row: ReportRow) -> Iterator[Record]:
        start = {"effective_from": _LONG_AGO}
        for organisation in post.organisations:
            yield from self._list_once("ORA", organisation["organisation_id"], organisation | start, row)
        if post.position:
            yield from self._list_once("POA", post.position["position_id"], post.position | start, row)
        # The line keeps two people's assignments apart if the list gives them the same number.
        own = {"assignment_id": str(post.line), "person_id": post.employee_number, "effective_start": _LONG_AGO}
        yield from self._list_once("ASA", str(post.line), post.assignment | own | {"supervisor_assignment_id": ""}, row)

    def _list_once(self, code: str, key: str, fields: dict[str, str], row: ReportRow) -> Iterator[Record]:
        if (code, key) not in self._written:
            self._written.add((code, key))
            writable = self._keep_writable(code, fields, row)
            if writable:
                yield code, writable

    def _keep_writable(self, code: str, fields: dict[str, str], row: ReportRow) -> dict[str, str]:
        """Return a record without the values that ESR could not have sent, or nothing if it needs one of them."""
        errors = self._find_errors(code, fields)
        if not errors:
            return fields
        self._report_staff_row(row, "; ".join(errors.values()))
        rest = {column: value for column, value in fields.items() if column not in errors}
        return {} if self._find_errors(code, rest) else rest

    def _find_errors(self, code: str, fields: Mapping[str, str]) -> dict[str, str]:
        faults = self._profile.rows[code].check(fields)
        return {fault.column or "": fault.text for fault in faults if not fault.warning}

    def _report_staff_row(self, row: ReportRow, problem: str) -> None:
        if row.line not in self._faulty_staff_lines:
            self._faulty_staff_lines.add(row.line)
            self._sheets.add(UNREADABLE, self._staff.path.name, row.line, _show_number(row), problem)

    def _list_training(self) -> Iterator[Record]:
        file_name = self._competences.path.name
        seen = set()
        for row in self._competences.read_rows():
            yield from self._define(row.values.get("competence", ""))
            person_id = find_employee_number(row.values)
            if "achieved" not in row.values and not row.faults:
                self._add_undated(person_id, row)
            elif problem := self._find_problem(row):
                self._sheets.add(UNREADABLE, file_name, row.line, _show_number(row), problem)
            elif person_id not in self.people:
                self._report_stranger(row)
            else:
                achievement = self._build_achievement(person_id, row)
                key = " ".join(achievement.values())
                if key not in seen:  # a report repeats training for each of someone's assignments
                    seen.add(key)
                    self._count(row)
                    yield "CMA", achievement | {"competency_element_id": str(len(seen)), "competency_type": "PERSONAL"}
        if not self.records:
            raise self._competences.refuse("no row has a readable date achieved and a number from the staff list")

    def _add_undated(self, person_id: str, row: ReportRow) -> None:
        """A row that has yet to expire is probably training, but nothing can be compared without its day."""
        expiry = row.values.get("expires", "")
        if expiry < self._today.isoformat():
            self._not_held += 1
            self._sheets.add(LEFT_OUT, self._competences.path.name, row.line, _show_number(row), "No date achieved")
        elif person_id in self.people:
            self._sheets.add(UNDATED, *self.people[person_id], row.values.get("competence", ""), expiry, row.line)
        else:
            self._report_stranger(row)

    def _report_stranger(self, row: ReportRow) -> None:
        self._sheets.add(
            MATCH_NOBODY, self._competences.path.name, row.line, _show_number(row), "Not on the staff list"
        )

    def _define(self, name: str) -> Iterator[Record]:
        """The file's definition has no period, so that a row without an expiry does not get one."""
        if name in self._by_name:
            return
        competence_id = str(len(self._by_name) + 1)
        fields = {"competence_id": competence_id, "competence_name": name, "date_from": _LONG_AGO}
        if self._find_errors("CDA", fields):
            return
        skill = self._framework.read_name(name)
        frequency, _, units = (skill.period if skill else "").partition(" ")
        self._by_name[name] = Definition(
            competence_id=competence_id,
            competence_name=name,
            date_from=date.fromisoformat(_LONG_AGO),
            renewal_period_frequency=frequency,
            renewal_period_units=units,
            read_by=self._framework,
        )
        yield "CDA", fields

    def _find_problem(self, row: ReportRow) -> str:
        if row.faults:
            return row.faults[0].text
        if not _show_number(row):
            return _NO_NUMBER
        if row.values.get("competence") not in self._by_name:
            return "The competence's name is missing, too long or not plain text"
        return find_date_problem(row.values["achieved"], row.values.get("expires", ""), self._today)

    def _has_expiry_column(self, row: ReportRow) -> bool:
        return "expires" in self._competences.choice and "expires" not in row.unknown_facts

    def _build_achievement(self, person_id: str, row: ReportRow) -> dict[str, str]:
        values = row.values
        definition = self._by_name[values["competence"]]
        expiry = values.get("expires", "")
        if not self._has_expiry_column(row):
            expiry = str(definition.calculate_expiry(date.fromisoformat(values["achieved"])).day or "")
        return {
            "person_id": person_id,
            "competence_id": definition.competence_id,
            "date_from": values["achieved"],
            "date_to": expiry,
        }

    def _count(self, row: ReportRow) -> None:
        definition = self._by_name[row.values["competence"]]
        self.records[definition.competence_id] += 1
        if definition.renewal_period_units and self._has_expiry_column(row) and "expires" not in row.values:
            self._unexpectedly_open += 1


def _show_number(row: ReportRow) -> str:
    return remove_suffix(row.values.get("employee_number") or row.values.get("assignment_number", ""))


def _join_names(values: Mapping[str, str]) -> str:
    return f"{values.get('first_name', '')} {values['last_name']}".strip()
