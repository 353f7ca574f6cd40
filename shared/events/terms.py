"""The base event and the value types that events share."""

from typing import Final, Literal

import msgspec

PersonState = Literal["unknown", "out_of_scope", "applicant", "employee", "leaver", "non_staff"]
"""``non_staff``: volunteers, students, bank and honorary staff added by a trust and never sent to ESR."""


NON_STAFF_PREFIX: Final = "N-"
"""Prefix for the IDs of people added by a trust, so that they never collide with ESR's."""


class Cause(msgspec.Struct, frozen=True, gc=False):
    """The newest file that the event derives from. Effects wait until that file is complete."""

    stream: str
    file: str
    file_no: int


NO_CAUSE: Final = Cause("", "", 0)
"""For an event that derives from no file, and so waits for none."""


class Job(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """An active assignment, with the fields that an LMS job assignment needs. Dates are ISO."""

    assignment_id: str
    assignment_number: str = ""
    primary: bool = False
    paused: bool = False
    position_id: str = ""
    position_name: str = ""
    organisation_id: str = ""
    start: str = ""
    end: str = ""
    manager_person_id: str = ""
    manager_assignment_id: str = ""


class OtherPost(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """How ESR classifies an assignment other than the main one, for training requirements."""

    staff_group: str = ""
    job_role: str = ""
    assignment_category: str = ""


class RecordLink(msgspec.Struct, frozen=True, order=True, gc=False):
    """Another record of the same person, in this trust or in one that it has an agreement with."""

    vpd: str
    person_id: str
    purpose: Literal["duplicate", "shared-site", "placement"]
    """``duplicate`` is within one trust."""
    state: Literal["proposed", "active", "ended"]
    """``proposed`` waits for an operator. ``ended``: the agreement is over, and what has crossed stays.

    A link that was a mistake is left out instead, and what has crossed is withdrawn.
    """
    start: str = ""
    end: str = ""
    """A placement's first and last day, as ISO dates."""
    is_host: bool = False
    """Whether the record that has this link is on the host's side of a placement."""

    @property
    def key(self) -> str:
        """The other record as ``<trust>-<person ID>``."""
        return f"{self.vpd}-{self.person_id}"


class Leaving(msgspec.Struct, frozen=True, gc=False):
    """When an employee's future-dated records make them a leaver, as ISO dates. Both are empty if they never do."""

    leaver_from: str
    last_day: str
    """The termination date that the person will have then, if any."""


class Person(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """A person's derived state on a business day, with the fields needed for accounts and completions."""

    person_id: str
    state: PersonState
    revision: int = 0
    employee_number: str = ""
    applicant_number: str = ""
    title: str = ""
    first_name: str = ""
    middle_names: str = ""
    last_name: str = ""
    preferred_name: str = ""
    email: str = ""
    hire_date: str = ""
    termination_date: str = ""
    assignment_number: str = ""
    position_name: str = ""
    organisation_id: str = ""
    paused: bool = False
    """Whether the person is still employed but on extended leave, such as maternity leave or a career break."""
    birth_date: str = ""
    ni_number: str = ""
    """Set only if the trust needs NI numbers, for example to link accounts."""
    position_id: str = ""
    organisation_name: str = ""
    location_id: str = ""
    staff_group: str = ""
    assignment_category: str = ""
    job_role: str = ""
    grade: str = ""
    payroll: str = ""
    manager_person_id: str = ""
    applying: bool = False
    """Whether this employee also holds an offer from the same trust."""
    same_as: str = ""
    """Person ID of the primary record, if an operator decided that two records are the same person."""
    kind: str = ""
    """The type of non-staff person: ``volunteer``, ``student``, ``bank``, ``honorary`` or ``other``."""
    jobs: tuple[Job, ...] = ()
    """Active assignments, the person's main one first. Empty for applicants."""
    projected_hire_date: str = ""
    """The day on which an applicant is expected to start, if ESR has one."""
    previous_last_name: str = ""
    has_home_email: bool = False
    """Whether ``email`` is the person's own contact address, because ESR has no office address."""
    links: tuple[RecordLink, ...] = ()
    """The person's other records."""
    leaving: Leaving | None = None
    """Set if future-dated records say something other than that the employee leaves after ``termination_date``."""
    other_posts: tuple[OtherPost, ...] = ()
    """The staff groups, roles and categories of an employee's further assignments."""
    returns_on: str = ""
    """The day on which a present or future leaver comes back, if that is soon enough to keep their account open."""


class Event(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The fields of every event: the trust and the file that caused it."""

    vpd: str
    cause: Cause
