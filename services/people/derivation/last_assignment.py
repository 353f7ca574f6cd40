"""Finds the leaving date where ESR only ends a leaver's assignments. No I/O."""

from collections.abc import Sequence
from datetime import date, timedelta

from msgspec.structs import replace

from services.people.derivation.slices import END_OF_TIME, AssignmentSlice, PersonSlice


def apply_end_date(assignment: AssignmentSlice) -> AssignmentSlice:
    """Return a slice that lasts no longer than its assignment, because no other slice may come to end it."""
    end = min(assignment.effective_end, assignment.assignment_end_date or END_OF_TIME)
    return replace(assignment, effective_end=end)


def add_leaving_date(person: PersonSlice, assignments: Sequence[AssignmentSlice]) -> PersonSlice:
    """Give a person the day on which their last post ends. Someone whose posts have not arrived does not leave."""
    by_start = sorted(assignments, key=lambda assignment: assignment.effective_start)
    last_slices = {assignment.assignment_id: assignment for assignment in by_start if assignment.of_employment}
    last_day = max(map(_find_last_day, last_slices.values()), default=END_OF_TIME)
    if person.actual_termination_date or last_day >= END_OF_TIME:
        return person
    return replace(person, actual_termination_date=last_day)


def _find_last_day(assignment: AssignmentSlice) -> date:
    if assignment.employs or assignment.effective_end < END_OF_TIME:
        return assignment.effective_end
    return assignment.effective_start - timedelta(days=1)
