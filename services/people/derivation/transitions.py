"""Chooses the event to publish when a person's derived state changes. No I/O."""

from typing import Final

import msgspec

from shared import events

NON_STAFF: Final = events.NON_STAFF_PREFIX
_EventType = type[events.PersonEvent] | None


def event_for_change(before: events.Person | None, after: events.Person, *, is_news: bool = True) -> _EventType:
    """Return the event type for a change, or None if there is nothing to publish.

    An offer, hire or leaving that is not news is published like a change of details.
    """
    old = before.state if before else "unknown"
    if old == after.state:
        same = before is None or before == with_revision(after, before.revision)
        event_type = None if same else UPDATE_EVENTS.get(after.state)
    else:
        event_type = TRANSITIONS[old, after.state]
        if event_type in _NEWS_EVENTS and not is_news:
            event_type = UPDATE_EVENTS.get(after.state, event_type)
    if event_type is None and before and before.links != after.links:
        # A record that was withdrawn or deleted keeps its account and training, so its links still matter.
        return event_for_state(before) and event_for_state(with_revision(after, before.revision))
    if event_type in (events.EmployeeTerminated, events.LeaverChanged) and after.person_id.startswith(NON_STAFF):
        return events.NonStaffEnded
    return event_type


def event_for_state(person: events.Person) -> _EventType:
    """Return the event type that republishes a person's state, or None if they were never published."""
    if person.state not in ("unknown", "out_of_scope"):
        return event_for_change(None, person, is_news=False)
    if person.revision <= 1:  # went straight from unknown to out of scope, so no event was ever published
        return None
    if person.person_id.startswith(NON_STAFF):
        return events.NonStaffEnded
    return events.LeaverChanged if person.hire_date else events.ApplicantWithdrawn


def with_revision(person: events.Person, revision: int) -> events.Person:
    """Return a copy of the person with the given revision."""
    return msgspec.structs.replace(person, revision=revision)


_NEWS_EVENTS: Final = (events.ApplicantOffered, events.EmployeeHired, events.EmployeeRehired, events.EmployeeTerminated)

UPDATE_EVENTS: Final[dict[str, type[events.PersonEvent]]] = {
    "applicant": events.ApplicantChanged,
    "employee": events.EmployeeChanged,
    "leaver": events.LeaverChanged,
    "non_staff": events.NonStaffRegistered,
}
"""The event for a change of details without a change of state."""

TRANSITIONS: Final[dict[tuple[str, str], _EventType]] = {
    ("unknown", "out_of_scope"): None,
    ("unknown", "applicant"): events.ApplicantOffered,
    ("unknown", "employee"): events.EmployeeHired,
    ("unknown", "leaver"): events.EmployeeTerminated,
    ("unknown", "non_staff"): events.NonStaffRegistered,
    ("out_of_scope", "unknown"): None,
    ("out_of_scope", "applicant"): events.ApplicantOffered,
    ("out_of_scope", "employee"): events.EmployeeHired,
    ("out_of_scope", "leaver"): events.EmployeeTerminated,
    ("out_of_scope", "non_staff"): events.NonStaffRegistered,
    ("applicant", "unknown"): events.ApplicantWithdrawn,
    ("applicant", "out_of_scope"): events.ApplicantWithdrawn,
    ("applicant", "employee"): events.EmployeeHired,
    ("applicant", "leaver"): events.EmployeeTerminated,
    ("applicant", "non_staff"): events.NonStaffRegistered,
    ("employee", "unknown"): events.EmployeeTerminated,
    ("employee", "out_of_scope"): events.EmployeeTerminated,
    ("employee", "applicant"): events.ApplicantOffered,
    ("employee", "leaver"): events.EmployeeTerminated,
    ("employee", "non_staff"): events.NonStaffRegistered,
    ("leaver", "unknown"): events.LeaverChanged,
    ("leaver", "out_of_scope"): events.LeaverChanged,
    ("leaver", "applicant"): events.ApplicantOffered,
    ("leaver", "employee"): events.EmployeeRehired,
    ("leaver", "non_staff"): events.NonStaffRegistered,
    ("non_staff", "unknown"): events.NonStaffEnded,
    ("non_staff", "out_of_scope"): events.NonStaffEnded,
    ("non_staff", "applicant"): events.ApplicantOffered,
    ("non_staff", "employee"): events.EmployeeHired,
    ("non_staff", "leaver"): events.NonStaffEnded,
}
"""The event for every pair of different states. A test checks that the table is complete.

ESR's people never become non-staff or the reverse, because their person IDs never overlap, but those pairs are included
so that no caller relies on that. For non-staff, termination is published as NonStaffEnded.
"""
