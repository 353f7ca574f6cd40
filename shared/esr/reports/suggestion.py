"""Suggests which column has each fact. A wrong suggestion is worse than none, so a tie gives none."""

import re
from dataclasses import replace
from typing import Final

from shared.esr.reports.across import SUBJECT_FACTS, find_subjects, has_dates_achieved
from shared.esr.reports.columns import EVERY_SUBJECT, OWN_NUMBERS, PERSONAL_FACTS, ReportType
from shared.esr.reports.fit import explain_misfit, measure_share
from shared.esr.reports.groups import count_grouped_columns, fill_sample
from shared.esr.reports.levels import is_nested, suggest_levels
from shared.esr.reports.lms_vocabulary import rank_lms_facts
from shared.esr.reports.tables import ReportTable, SampledColumn
from shared.esr.reports.vocabulary import (
    VALUE_PATTERNS,
    is_neutral_heading,
    names_manager,
    rank_facts,
    standardise_heading,
)
from shared.formats.parsing.dates import parse_datetime

_MOST: Final = 0.6
_ASSIGNMENT_NUMBER: Final = re.compile(r"[0-9]{5,8}(-[0-9]{1,2})?")
_LATER_ASSIGNMENT: Final = re.compile(r"[0-9]{5,8}-[0-9]{1,2}")
_EMPLOYEE_NUMBER: Final = re.compile(r"[1-3][0-9]{7}")
_ESR_NAME: Final = re.compile(r"[^,]+, (Mrs?|Ms|Miss|Mx|Dr)\b.+")
_PLAIN_STATUS: Final = re.compile(r"active|.* leave", re.IGNORECASE)


def suggest_columns(table: ReportTable, report: ReportType) -> dict[str, str]:
    """Return the heading for each fact that can be recognised."""
    grouped = table.columns[: count_grouped_columns(table)]
    filled = [replace(column, texts=texts) for column, texts in zip(grouped, fill_sample(grouped), strict=True)]
    matcher = _ColumnMatcher(filled + table.columns[len(grouped) :], report)
    matcher.match_headings()
    matcher.match_values()
    matcher.match_own_numbers()
    if "organisation" in report.facts_by_name:
        matcher.match_manager()
        matcher.chosen |= suggest_levels(matcher.list_free())
    matcher.drop_doubtful()
    choice = {fact.name: matcher.chosen[fact.name].heading for fact in report.facts if fact.name in matcher.chosen}
    if choice.keys().isdisjoint(report.subject_facts):
        return _suggest_across(table, report, choice)
    return choice


def _suggest_across(table: ReportTable, report: ReportType, choice: dict[str, str]) -> dict[str, str]:
    """If subjects are across the top, no single column has everyone's dates."""
    subjects = find_subjects(table, report)
    if not subjects:
        return choice
    across = {name: heading for name, heading in choice.items() if name in report.identifiers}
    if has_dates_achieved(subjects):
        labelled = {fact for subject in subjects if "achieved" in subject.columns for fact in subject.columns}
        across |= {name: EVERY_SUBJECT for name in SUBJECT_FACTS if name in labelled and name in report.facts_by_name}
    return across


class _ColumnMatcher:
    def __init__(self, columns: list[SampledColumn], report: ReportType) -> None:
        self._columns = columns
        self._facts = report.facts_by_name
        rank = rank_facts if report.identifiers == OWN_NUMBERS else rank_lms_facts
        self._ranks = {column: rank(column.heading) for column in columns}
        self.chosen: dict[str, SampledColumn] = {}

    def list_free(self) -> list[SampledColumn]:
        return [column for column in self._columns if column not in self.chosen.values()]

    def match_headings(self) -> None:
        for name, fact in self._facts.items():
            named = [column for column in self.list_free() if name in self._ranks[column]]
            if name != "achieved":  # if the date awarded is unusable, a start date is no substitute
                named = [column for column in named if not explain_misfit(fact, column)]
                named = [column for column in named if column.values] or named
            best_rank = min((self._ranks[column][name] for column in named), default=0)
            self._choose(name, [column for column in named if self._ranks[column][name] == best_rank])

    def match_values(self) -> None:
        for name, pattern in (VALUE_PATTERNS | {"full_name": _ESR_NAME}).items():
            self._choose(name, [column for column in self._list_neutral() if measure_share(column, pattern) >= _MOST])
        statuses = self._list_headed("status")
        self._choose("status", [column for column in statuses if measure_share(column, _PLAIN_STATUS) >= 0.5])

    def match_own_numbers(self) -> None:
        plain = self._list_headed("employee")
        numeric = [column for column in self._list_neutral() + plain if _has_staff_numbers(column)]
        assignments = [column for column in numeric if measure_share(column, _LATER_ASSIGNMENT)]
        employees = [column for column in numeric if column not in assignments]
        self._choose("employee_number", [column for column in employees if column in plain])
        if employee := self.chosen.get("employee_number"):
            assignments = [column for column in assignments if _is_same_person(column, employee)]
        else:
            assignments = [column for column in assignments if self._may_be_own(column, numeric)]
        self._choose("assignment_number", assignments)
        if assignment := self.chosen.get("assignment_number"):
            employees = [column for column in employees if _is_same_person(column, assignment)]
        else:
            employees = [column for column in employees if self._may_be_own(column, numeric)]
            employees = [column for column in employees if self._has_employee_numbers(column)]
        self._choose("employee_number", employees)

    def match_manager(self) -> None:
        own = [self.chosen[name] for name in OWN_NUMBERS if name in self.chosen]
        if own and not any(name.startswith("manager_") for name in self.chosen):
            possible = self._list_neutral() + self._list_headed(standardise_heading(own[0].heading))
            possible += [column for column in self.list_free() if names_manager(column.heading)]
            self._choose("manager_employee_number", [column for column in possible if _refers_to(column, own[0])])
        manager = self.chosen.get("manager_employee_number")
        if manager and measure_share(manager, _LATER_ASSIGNMENT):
            del self.chosen["manager_employee_number"]
            self._choose("manager_assignment_number", [manager])

    def drop_doubtful(self) -> None:
        for name in PERSONAL_FACTS:
            if name in self.chosen and self._belongs_to_manager(self.chosen[name]):
                del self.chosen[name]
        if self.chosen.keys() >= {"last_name", "first_name"}:
            self.chosen.pop("full_name", None)
        if "achieved" not in self.chosen:
            self.chosen.pop("valid_from", None)
        if "expires" in self.chosen and self.chosen["expires"].values:
            self.chosen.pop("due", None)
        employee = self.chosen.get("employee_number")
        if employee and "assignment_number" not in self.chosen and measure_share(employee, _LATER_ASSIGNMENT):
            self.chosen["assignment_number"] = self.chosen.pop("employee_number")

    def _choose(self, name: str, candidates: list[SampledColumn]) -> None:
        if name in self.chosen or name not in self._facts:
            return
        if name in OWN_NUMBERS:
            candidates = [column for column in candidates if not any(_refers_to(column, to) for to in candidates)]
        are_alike = len({tuple(column.texts) for column in candidates}) == 1
        if are_alike and not explain_misfit(self._facts[name], candidates[0]):
            self.chosen[name] = candidates[0]

    def _list_neutral(self) -> list[SampledColumn]:
        return [column for column in self.list_free() if is_neutral_heading(column.heading)]

    def _list_headed(self, words: str) -> list[SampledColumn]:
        return [column for column in self.list_free() if standardise_heading(column.heading) == words]

    def _may_be_own(self, column: SampledColumn, numeric: list[SampledColumn]) -> bool:
        is_distinct = len(set(column.values)) >= _MOST * len(column.texts)
        return (is_distinct or "competence" in self._facts) and not any(_refers_to(column, to) for to in numeric)

    def _has_employee_numbers(self, column: SampledColumn) -> bool:
        if standardise_heading(column.heading) == "number" or any(_refers_to(other, column) for other in self._columns):
            return True
        return measure_share(column, _EMPLOYEE_NUMBER) >= _MOST and not all(map(parse_datetime, column.values))

    def _belongs_to_manager(self, column: SampledColumn) -> bool:
        """Return whether people share a column's values as they share a manager, whatever its heading says."""
        own = [self.chosen[name] for name in OWN_NUMBERS if name in self.chosen]
        if not own:
            return False
        people = {person for person, text in zip(_list_people(own[0]), column.texts, strict=True) if text}
        if len(set(column.values)) >= _MOST * len(people):
            return False
        managers = [other for other in self._columns[: column.index] if names_manager(other.heading)]
        managers = [other for other in managers if len(other.values) >= _MOST * len(column.values)]
        return is_neutral_heading(column.heading) or any(is_nested(manager, column) for manager in managers)


def _has_staff_numbers(column: SampledColumn) -> bool:
    return measure_share(column, _ASSIGNMENT_NUMBER) >= _MOST


def _list_people(column: SampledColumn) -> list[str]:
    return [number.partition("-")[0] for number in column.numbers]


def _is_same_person(first: SampledColumn, second: SampledColumn) -> bool:
    rows = zip(_list_people(first), _list_people(second), strict=True)
    agreements = [left == right for left, right in rows if left and right]
    return sum(agreements) > _MOST * len(agreements)


def _refers_to(column: SampledColumn, own: SampledColumn) -> bool:
    """Return whether a column has the numbers of other rows' people, as a column of managers does."""
    if not _has_staff_numbers(column) or _is_same_person(column, own):
        return False
    numbers, people = set(_list_people(column)) - {""}, set(_list_people(own)) - {""}
    return len(numbers) < len(people) and len(numbers & people) > _MOST * len(numbers)
