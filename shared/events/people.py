"""Events published by ``people``: changes to a person's status and details."""

from typing import Literal

from shared.events.terms import Event, Person


class PersonEvent(Event, frozen=True, kw_only=True):
    """Base class for person events. Each carries the person's current state."""

    person: Person
    approved: bool = False
    """Whether an approver saw, in the preview of a restriction, that this takes the person out of scope."""


class ApplicantOffered(PersonEvent, frozen=True, kw_only=True):
    """A person has just received an offer (conditional, unconditional or accepted)."""


class ApplicantChanged(PersonEvent, frozen=True, kw_only=True):
    """An applicant's details changed, or the bridge has found someone who already had an offer."""


class ApplicantWithdrawn(PersonEvent, frozen=True, kw_only=True):
    """An applicant no longer has an application in scope, and was not hired."""


class EmployeeHired(PersonEvent, frozen=True, kw_only=True):
    """A person has just become an employee."""


class EmployeeChanged(PersonEvent, frozen=True, kw_only=True):
    """An employee's details changed, or the bridge has found someone who was already employed."""


class EmployeeTerminated(PersonEvent, frozen=True, kw_only=True):
    """An employee has just left. If their state is not ``leaver``, they have left the scope or were deleted."""


class LeaverChanged(PersonEvent, frozen=True, kw_only=True):
    """A former employee's details or state changed, or the bridge has found someone who had already left."""


class EmployeeRehired(PersonEvent, frozen=True, kw_only=True):
    """A leaver has just been rehired under the same person ID."""


class NonStaffRegistered(PersonEvent, frozen=True, kw_only=True):
    """A trust added a non-staff person or changed their details."""


class NonStaffEnded(PersonEvent, frozen=True, kw_only=True):
    """A non-staff person left the trust."""


class DuplicatePersonSuspected(Event, frozen=True, kw_only=True):
    """Two ESR records appear to be the same person. They stay separate until an operator decides."""

    person_id: str
    other_person_id: str
    agree: tuple[str, ...]
    """The names of the columns that match, never their values."""


class HierarchyChanged(Event, frozen=True, kw_only=True):
    """An organisation or position changed.

    The event carries its state on the business day. ``revision`` increases with every change.
    """

    kind: Literal["organisation", "position"]
    key: str
    revision: int
    name: str = ""
    parent: str = ""
    """An organisation's parent, or the organisation that a position belongs to."""
    active: bool = True
