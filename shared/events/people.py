"""Events published by ``people``: changes to a person's status and details."""

from typing import Literal

from shared.events.terms import Event, Person


class PersonEvent(Event, frozen=True, kw_only=True):
    """Base class for person events. Each carries the person's current state."""

    person: Person
    approved: bool = False
    """Whether an approver saw, in the preview of a restriction, that this takes the person out of scope."""


class ApplicantOffered(PersonEvent, frozen=True, kw_only=True):
    """An applicant received an offer (conditional, unconditional or accepted), or their details changed."""


class ApplicantWithdrawn(PersonEvent, frozen=True, kw_only=True):
    """An applicant no longer has an application in scope, and was not hired."""


class EmployeeHired(PersonEvent, frozen=True, kw_only=True):
    """A person became an employee."""


class EmployeeChanged(PersonEvent, frozen=True, kw_only=True):
    """An employee's details changed."""


class EmployeeTerminated(PersonEvent, frozen=True, kw_only=True):
    """An employee left, or a leaver's details changed."""


class EmployeeRehired(PersonEvent, frozen=True, kw_only=True):
    """A leaver was rehired under the same person ID."""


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
