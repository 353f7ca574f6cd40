"""Works out an account's assignments at the end of a day, from the reads before and after that moment. No I/O.

A change that the LMS dates counts from that date. Any other counts from the day of the read that found it, so that
nothing that happened after a day can change it.
"""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import date

import msgspec
from msgspec.structs import replace

from shared.events import AssignmentsChanged, ListedAssignment


class LmsAssignment(msgspec.Struct, frozen=True, gc=False):
    """One row of the LMS's own compliance figure. ``ListedAssignment`` describes the fields."""

    user_id: str
    name: str
    """Only for an account without a person."""
    person_id: str
    certification: str
    title: str
    due_on: date | None = None
    status: str = "assigned"
    completed_on: date | None = None
    expires_on: date | None = None
    is_bridge_made: bool = False
    is_dismissed: bool = False
    is_suspended: bool = False
    is_certified: bool = False
    """The LMS's own verdict. Like the next, it is a field because a comparison reads it half a million times."""
    is_requirement: bool = True
    """Whether the trust requires it. The LMS's own figure also counts the others."""


class LmsAccount(msgspec.Struct, frozen=True, gc=False):
    """An account whose assignments are decoded on request, because a whole trust's take over 100 MiB."""

    person_id: str
    list_assignments: Callable[[], list[LmsAssignment]]


@dataclass(frozen=True, slots=True)
class UnreadPeriod:
    """The days from the last read up to the day in question, both included."""

    first: date
    last: date

    def __contains__(self, day: date | None) -> bool:
        return day is not None and self.first <= day <= self.last


def list_at_end(
    period: UnreadPeriod, before: AssignmentsChanged | None, after: AssignmentsChanged
) -> list[LmsAssignment]:
    """Return the assignments of an account that changed between the two reads."""
    if after.deleted_on in period:
        return []
    held = {assignment.id: assignment for assignment in before.assignments} if before else {}
    ended = {key for key, day in after.ended_on.items() if day in period}
    result = {key: assignment for key, assignment in held.items() if key not in ended}
    for new in after.assignments:
        old = held.get(new.id)
        # An earlier start is not to be believed, because the last read would have found it.
        has_started = new.assigned_on in period or (new.assigned_on is None and period.first == date.min)
        is_dismissal = new.is_dismissed and new.id in ended
        if is_dismissal or (has_started and (new.id not in result or _is_taken_over(result[new.id], new))):
            is_dismissed = new.is_dismissed and (is_dismissal or new.id not in after.ended_on)
            result[new.id] = replace(_choose_verdict(period, new, old, new), is_dismissed=is_dismissed)
        elif old and new.id in result:
            result[new.id] = _choose_verdict(period, old, old, new)
    account = before if before and held else after
    if after.person_id and not account.person_id:  # a link says whose the account was all along
        account = replace(account, person_id=after.person_id, name="")
    return list_assignments(replace(account, assignments=tuple(result.values())))


def list_assignments(account: AssignmentsChanged) -> list[LmsAssignment]:
    """Return an account's assignments as they were read."""
    user_id = str(account.user_id)
    return [
        LmsAssignment(
            user_id,
            account.name,
            account.person_id,
            assignment.certification,
            assignment.title,
            assignment.due_on,
            assignment.status,
            assignment.completed_on,
            assignment.expires_on,
            assignment.is_bridge_made,
            assignment.is_dismissed,
            account.is_suspended,
            assignment.status == "certified",
            not (assignment.is_bridge_made or assignment.is_dismissed),
        )
        for assignment in account.assignments
    ]


def _is_taken_over(old: ListedAssignment, new: ListedAssignment) -> bool:
    """Whether the trust has begun to require something that was already listed."""
    return (old.is_bridge_made or old.is_dismissed) and not (new.is_bridge_made or new.is_dismissed)


def _choose_verdict(
    period: UnreadPeriod, assignment: ListedAssignment, old: ListedAssignment | None, new: ListedAssignment
) -> ListedAssignment:
    """Give an assignment the status and dates that it had at the end of the period."""
    is_completed_later = new.completed_on is not None and new.completed_on > period.last
    if old is None and is_completed_later:
        return replace(assignment, status="assigned", due_on=None, completed_on=None, expires_on=None)
    if old is None:
        return assignment
    is_completed = new.completed_on not in (None, old.completed_on) and not is_completed_later
    has_expired = new.status == "expired" and old.expires_on is not None and old.expires_on < period.last
    source = new if is_completed or has_expired else old
    due_on = assignment.due_on if new.status == "assigned" else source.due_on
    return replace(
        assignment, status=source.status, due_on=due_on, completed_on=source.completed_on, expires_on=source.expires_on
    )
