"""Combines a person's posts from a staff list or a second feed with the feed's own assignments. No I/O.

Posts describe someone's work. Whether they are employed, or in scope, is decided without them.
"""

from collections.abc import Sequence
from datetime import date
from typing import Final

import msgspec
from msgspec.structs import replace

from services.people.derivation.jobs import current_assignments, main_assignment
from services.people.derivation.omissions import end_omitted_assignments, find_omissions
from services.people.derivation.slices import (
    END_OF_TIME,
    POST_ENTITY,
    UNKNOWN_START,
    AssignmentSlice,
    PersonSlice,
    parse_facts,
)
from shared.esr.date_slices import OMITTED_ON
from shared.esr.reports.numbers import fold_number, remove_suffix
from shared.esr.translation.vocabulary import LISTED_POSTS
from shared.facts import Fact

LISTED_ON: Final = "listed_on"
"""The field with the day on which a list first had a row as it is. The fact's slice is that list's number."""

_STATUS_FACTS: Final = frozenset({"system_assignment_status", "user_assignment_status"})


def select_posts(facts: Sequence[Fact], day: date) -> list[AssignmentSlice]:
    """Return a person's posts from the source that last had any."""
    posts = [fact for fact in facts if fact.entity == POST_ENTITY]
    if not posts:
        return []
    is_listed = LISTED_POSTS in max(posts, key=lambda fact: fact.version.order).data
    posts = [fact for fact in posts if (LISTED_POSTS in fact.data) == is_listed]
    if is_listed:
        return _select_listed(posts, day)
    return end_omitted_assignments(parse_facts(posts, POST_ENTITY, AssignmentSlice), find_omissions(posts, POST_ENTITY))


def _select_listed(facts: Sequence[Fact], day: date) -> list[AssignmentSlice]:
    """Return the rows of the last list that had the person by ``day``. The first list also stands for earlier days."""
    as_of = max(day.isoformat(), min(fact.data[LISTED_ON] for fact in facts))
    known = sorted((fact for fact in facts if fact.data[LISTED_ON] <= as_of), key=lambda fact: fact.slice)
    if known[-1].data.get(OMITTED_ON, date.max.isoformat()) <= day.isoformat():
        return []
    listed = known[-1].data[LISTED_POSTS].split("\t")
    rows = {fact.key: fact.data for fact in known if fact.key in listed}
    return [_parse_row(row) for row in rows.values()]


def _parse_row(row: dict[str, str]) -> AssignmentSlice:
    """Return a list's row as an assignment."""
    dates = {
        "effective_start": row.get("earliest_assignment_start", UNKNOWN_START),
        "effective_end": row.get("assignment_end_date", END_OF_TIME),
    }
    return msgspec.convert(row | dates, AssignmentSlice)


def combine_posts(
    person: PersonSlice, assignments: Sequence[AssignmentSlice], posts: Sequence[AssignmentSlice], day: date
) -> list[AssignmentSlice]:
    """Return the assignments that describe a person's work on ``day``."""
    if any(assignment.of_employment for assignment in assignments):
        additions = [post for post in current_assignments(posts, day) if post.added_facts is not None]
        main = main_assignment(current_assignments(assignments, day), "employee")
        return [_add_facts(item, _find_addition(item, additions, is_main=item is main)) for item in assignments]
    if not (person.employed or person.last_day(day)):
        return list(assignments)
    return [*assignments, *(_fit_to_person(post, person, day) for post in posts if post.added_facts is None)]


def _fit_to_person(post: AssignmentSlice, person: PersonSlice, day: date) -> AssignmentSlice:
    """End a post with the employment, and restore its number's leading zeros."""
    last_day, number = person.last_day(day) or END_OF_TIME, post.assignment_number
    stem = remove_suffix(number)
    if stem and fold_number(stem) == fold_number(person.employee_number):
        number = person.employee_number + number.removeprefix(stem)
    end = post.assignment_end_date and min(post.assignment_end_date, last_day)
    return replace(
        post, assignment_number=number, effective_end=min(post.effective_end, last_day), assignment_end_date=end
    )


def _find_addition(
    assignment: AssignmentSlice, posts: Sequence[AssignmentSlice], *, is_main: bool
) -> AssignmentSlice | None:
    """Match by ID or number. If either side has no numbers, only the main posts can be matched."""
    number = fold_number(assignment.assignment_number)
    for post in posts:
        if post.assignment_id == assignment.assignment_id or (number and fold_number(post.assignment_number) == number):
            return post
    has_numbers = number and any(post.assignment_number for post in posts)
    return main_assignment(posts, "employee") if is_main and not has_numbers else None


def _add_facts(assignment: AssignmentSlice, post: AssignmentSlice | None) -> AssignmentSlice:
    if post is None or not assignment.employs:
        return assignment
    names = set((post.added_facts or "").split())
    added = {name: getattr(post, name) for name in names - _STATUS_FACTS if not getattr(assignment, name)}
    if post.paused and names & _STATUS_FACTS:  # only the feed ends its assignments
        added["system_assignment_status"] = "SUSP_ASSIGN"
    return replace(assignment, **added)
