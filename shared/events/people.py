"""Events published by ``people``: changes to a person's status and details."""

from typing import Literal

from shared.events.terms import Event, Person


class PersonEvent(Event, frozen=True, kw_only=True):
    """An event about a person, with the person as they now are."""

    person: Person


class ApplicantOffered(PersonEvent, frozen=True, kw_only=True):
    """Someone holds an offer from this trust (conditional, unconditional or accepted), or their details changed."""


class ApplicantWithdrawn(PersonEvent, frozen=True, kw_only=True):
    """An applicant no longer has an application in scope, and was not hired."""


class EmployeeHired(PersonEvent, frozen=True, kw_only=True):
    """Someone is now an employee."""


class EmployeeChanged(PersonEvent, frozen=True, kw_only=True):
    """An employee's details changed."""


class EmployeeTerminated(PersonEvent, frozen=True, kw_only=True):
    """Someone has left, or the details of a leaver changed."""


class EmployeeRehired(PersonEvent, frozen=True, kw_only=True):
    """A leaver is an employee again, under the same person ID."""


class NonStaffRegistered(PersonEvent, frozen=True, kw_only=True):
    """A trust added someone who is not in ESR, or changed their details."""


class NonStaffEnded(PersonEvent, frozen=True, kw_only=True):
    """Someone who is not in ESR is no longer with the trust."""


class DuplicatePersonSuspected(Event, frozen=True, kw_only=True):
    """Two ESR records appear to be the same person. They stay separate until an operator decides."""

    person_id: str
    other_person_id: str
    agree: tuple[str, ...]
    """The names of the columns that match, never their values."""


class HierarchyChanged(Event, frozen=True, kw_only=True):
    """An organisation or a position, as it is on the business day. ``revision`` grows with every change of it."""

    kind: Literal["organisation", "position"]
    key: str
    revision: int
    name: str = ""
    parent: str = ""
    """The organisation above an organisation, or the organisation a position belongs to."""
    active: bool = True
