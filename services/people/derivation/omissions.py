"""Ends the people, assignments and posts that a full file omits. No I/O.

An omitted record keeps its slices, so that earlier days stay as they were, and is marked with the day. A later line
replaces the marked slice or is newer than it, so whoever comes back is simply there again.
"""

from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from typing import Final, TypeVar

import msgspec
from msgspec.structs import replace

from services.people.derivation.slices import LEFT_TYPES, AssignmentSlice, PersonSlice, parse_facts
from shared.esr.date_slices import OMITTED_ON
from shared.facts import Fact

_ONE_DAY: Final = timedelta(days=1)

SliceT = TypeVar("SliceT", PersonSlice, AssignmentSlice)


def read_slices(facts: Sequence[Fact]) -> tuple[list[PersonSlice], list[AssignmentSlice]]:
    """Return a person's own slices and those of their assignments, with whatever is omitted ended."""
    people = end_omitted_person(parse_facts(facts, "person", PersonSlice), find_omissions(facts, "person"))
    assignments = parse_facts(facts, "assignment", AssignmentSlice)
    return people, end_omitted_assignments(assignments, find_omissions(facts, "assignment"))


def find_omissions(facts: Sequence[Fact], entity: str) -> dict[str, date]:
    """Return the day from which each omitted record of an entity is gone, by its ID."""
    if not any(OMITTED_ON in fact.data for fact in facts):
        return {}
    ordered = sorted((fact for fact in facts if fact.entity == entity), key=lambda fact: fact.version.order)
    newest = {fact.key: fact.data for fact in ordered}
    return {key: date.fromisoformat(data[OMITTED_ON]) for key, data in newest.items() if OMITTED_ON in data}


def classify_record(slices: Sequence[Fact], day: date) -> str:
    """Return a person's or an assignment's class in ``complete_for``, or nothing if a full file need not have it.

    Some feeds leave out what has yet to begin.
    """
    begun = [fact for fact in slices if fact.data["effective_start"] <= day.isoformat()]
    if not begun:
        return ""
    current = max(begun, key=lambda fact: fact.data["effective_start"])
    if current.entity != "person":
        return "assignments" if msgspec.convert(current.data, AssignmentSlice).of_employment else "applications"
    person = msgspec.convert(current.data, PersonSlice)
    return "employees" if person.employed and (person.hire_date or day) <= day else "applicants"


def end_omitted_person(people: Sequence[PersonSlice], omissions: Mapping[str, date]) -> list[PersonSlice]:
    """Return a person's slices as if ESR had ended their employment and any application on the eve of the omission."""
    day = omissions.get(people[0].person_id) if people else None
    if day is None:
        return list(people)
    last = max(people, key=lambda record: (record.effective_start <= day, record.effective_start))
    eve = day - _ONE_DAY
    has_worked = (last.employed and (last.hire_date or day) <= day) or last.system_person_type in LEFT_TYPES
    last_day = last.last_day(day)
    if has_worked and (last.employed or last_day):
        last_day = min(last_day or eve, eve)
    ended = replace(
        last,
        effective_start=day,
        system_person_type="EX_EMP" if has_worked else "EX_APL",
        hire_date=last.hire_date if has_worked and (last.hire_date or day) < day else None,
        actual_termination_date=last_day if has_worked else None,
        replaces_earlier="",
    )
    return [*(_cut_slice(record, eve) for record in people if record.effective_start < day), ended]


def end_omitted_assignments(
    assignments: Sequence[AssignmentSlice], omissions: Mapping[str, date]
) -> list[AssignmentSlice]:
    """Return the slices with each omitted assignment ending on the eve of its omission."""
    ended = []
    for assignment in assignments:
        day = omissions.get(assignment.assignment_id)
        if day is None:
            ended.append(assignment)
        elif assignment.effective_start < day:
            ended.append(_cut_slice(assignment, day - _ONE_DAY))
    return ended


def _cut_slice(record: SliceT, last_day: date) -> SliceT:
    return replace(record, effective_end=min(record.effective_end, last_day))
