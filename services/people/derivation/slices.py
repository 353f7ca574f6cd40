"""Records of people and org units, from ESR and from the trust's own list. No I/O.

People, assignments and positions arrive as date slices: each may have several, with their own start and end dates.
"""

from collections.abc import Iterable, Sequence
from datetime import date
from typing import Any, Final, TypeVar

import msgspec

from shared.esr.date_slices import DETAIL_ENTITY, OMITTED_ON, is_dropped
from shared.esr.translation.vocabulary import OFFERED
from shared.facts import Fact

POST_ENTITY: Final = "post"
UNMATCHED_ENTITY: Final = "unmatched_post"
"""A post from a second source, until its holder is found."""

APPLICANT_STATUSES: Final = frozenset(
    {"offered post conditional", "offered post unconditional", "offer accepted", OFFERED.lower()}
)
"""Applicant statuses in scope. A temporary account is needed from the conditional offer (ESR CSTF interface)."""

CLOSED_STATUSES: Final = frozenset({"terminated", "assignment costing deletion", "inactive not worked"})

PAUSED_STATUSES: Final = frozenset(
    {
        "career break",
        "maternity",
        "out on external secondment - paid",
        "out on external secondment - unpaid",
        "suspend assignment",
        "suspend no pay",
        "suspend with pay",
    }
)
"""The assignment continues and the absent person is still an employee. An internal secondment is not an absence."""

EMPLOYED_TYPES: Final = frozenset({"EMP", "EMP_APL", "CWK"})
LEFT_TYPES: Final = frozenset({"EX_EMP", "EX_EMP_APL"})
NO_APPLICATION_TYPES: Final = frozenset({"EMP", "EX_EMP", "EX_APL", "CWK"})
"""Person types with no open application. Any leftover applicant record is ignored (Oracle HR)."""

_REMOVABLE_DETAILS: Final = ("office_email", "contact_email", "title", "middle_names", "preferred_name")

END_OF_TIME: Final = date(4712, 12, 31)
"""Oracle's sentinel for an open-ended date range. A blank end date is equivalent."""

UNKNOWN_START: Final = date.min


class PersonSlice(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The columns of a person record that this service needs."""

    person_id: str
    effective_start: date
    effective_end: date = END_OF_TIME
    system_person_type: str
    user_person_type: str = ""
    last_name: str
    first_name: str
    previous_last_name: str = ""
    employee_number: str = ""
    applicant_number: str = ""
    title: str = ""
    middle_names: str = ""
    preferred_name: str = ""
    date_of_birth: date | None = None
    ni_number: str = ""
    hire_date: date | None = None
    actual_termination_date: date | None = None
    contact_email: str = ""
    office_email: str = ""
    applicant_status: str = ""
    replaces_earlier: str = ""
    """Set on a current state, which applies at once because no earlier slice is left."""
    leaves_with_last_assignment: str = ""
    is_minimised: bool = False

    @property
    def employed(self) -> bool:
        """Whether the person type is an employed type.

        Incoming secondees may have no system person type, so their user person type is checked instead.
        """
        if self.system_person_type in EMPLOYED_TYPES:
            return True
        known = self.system_person_type in LEFT_TYPES or self.system_person_type.endswith("APL")
        return not known and "secondee" in self.user_person_type.lower().split(".")

    @property
    def may_apply(self) -> bool:
        """Whether the person type allows an open application."""
        return self.system_person_type not in NO_APPLICATION_TYPES

    @property
    def has_offer(self) -> bool:
        """Whether the person's own record shows an application in scope, as it must where there are no assignments."""
        return self.system_person_type.endswith("APL") and self.applicant_status.lower() in APPLICANT_STATUSES

    def has_left(self, day: date) -> bool:
        """Return whether the person's last day was before ``day``."""
        last = self.last_day(day)
        return last is not None and last < day

    def last_day(self, day: date) -> date | None:
        """Return the last day of the current or latest employment, ignoring one from before the current hire."""
        last, hired = self.actual_termination_date, self.hire_date
        return None if last and hired and last < hired <= day else last


class AssignmentSlice(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The columns of an assignment record that this service needs."""

    person_id: str
    assignment_id: str
    effective_start: date
    effective_end: date = END_OF_TIME
    earliest_assignment_start: date | None = None
    assignment_end_date: date | None = None
    assignment_type: str
    user_assignment_status: str = ""
    system_assignment_status: str
    assignment_number: str = ""
    primary_assignment: str = ""
    position_id: str = ""
    position_name: str = ""
    organisation_id: str = ""
    assignment_location_id: str = ""
    assignment_category: str = ""
    payroll_name: str = ""
    grade: str = ""
    job_name: str = ""
    supervisor_person_id: str = ""
    supervisor_assignment_id: str = ""
    projected_hire_date: date | None = None
    added_facts: str | None = None
    is_minimised: bool = False

    @property
    def of_employment(self) -> bool:
        """Whether the assignment belongs to an employee or contingent worker rather than an applicant."""
        return self.assignment_type in ("E", "C")

    @property
    def in_scope_application(self) -> bool:
        """Whether this is an application that has reached the offer stage."""
        if not self.user_assignment_status:
            return self.assignment_type == "A" and self.system_assignment_status in ("OFFER", "ACCEPTED")
        return self.assignment_type == "A" and self.user_assignment_status.lower() in APPLICANT_STATUSES

    @property
    def employs(self) -> bool:
        """Whether this is a current employment assignment.

        If the user status is unknown, the system status decides.
        """
        return (
            self.of_employment
            and self.system_assignment_status != "TERM_ASSIGN"
            and self.normalised_status not in CLOSED_STATUSES
        )

    @property
    def paused(self) -> bool:
        """Whether the person is temporarily absent from this assignment."""
        return self.system_assignment_status == "SUSP_ASSIGN" or self.normalised_status in PAUSED_STATUSES

    @property
    def normalised_status(self) -> str:
        """The user status in lower case, with ESR's occasional en dashes replaced by hyphens."""
        return self.user_assignment_status.lower().replace("\u2013", "-")

    @property
    def is_primary(self) -> bool:
        """Whether ESR flags this as the primary assignment."""
        return self.primary_assignment.upper() in ("Y", "YES")


class PositionSlice(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The columns of a position record that this service needs."""

    position_id: str
    effective_from: date
    effective_to: date = END_OF_TIME
    position_name: str
    job_staff_group: str = ""
    job_role: str = ""
    organisation_id: str = ""


class Organisation(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The columns of an organisation record that this service needs."""

    organisation_id: str
    organisation_name: str
    effective_from: date
    effective_to: date = END_OF_TIME
    parent_organisation_id: str = ""


class NonStaff(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """A non-staff person supplied by the trust, in a file or an HTTP request."""

    reference: str
    kind: str
    first_name: str
    last_name: str
    start: date
    end: date = END_OF_TIME
    middle_names: str = ""
    email: str = ""
    date_of_birth: date | None = None
    organisation_id: str = ""
    position_name: str = ""
    employer_vpd: str = ""
    employee_number: str = ""
    """For a placement, the person's number at the employer."""


RecordT = TypeVar("RecordT", bound=msgspec.Struct)


def parse_facts(facts: Sequence[Fact], entity: str, kind: type[RecordT]) -> list[RecordT]:
    """Parse the facts of one entity, omitting slices that ESR has dropped."""
    matching = [fact for fact in facts if fact.entity == entity]
    details = _merge_details(facts) if entity == "person" else {}
    return [
        msgspec.convert(fact.data | details if details else fact.data, kind)
        for fact in matching
        if len(matching) == 1 or not is_dropped(fact, matching)
    ]


def _merge_details(facts: Iterable[Fact]) -> dict[str, Any]:
    """Return the facts that ESR sent apart from the person. They apply to all of the person's slices."""
    merged: dict[str, Any] = {}
    details = [fact for fact in facts if fact.entity == DETAIL_ENTITY]
    for detail in sorted(details, key=lambda fact: fact.version.order):
        merged |= {name: detail.data.get(name) for name in detail.slice.split()}
        if OMITTED_ON in detail.data:
            merged |= dict.fromkeys(list_omissible_facts(detail))
    return {name: value for name, value in merged.items() if value}


def list_omissible_facts(detail: Fact) -> list[str]:
    """Return the facts of a detail that end if a full file omits it.

    The others say who someone is, or hold back their access. A file may list former staff but only recent leaving
    dates, so its silence must not reopen an account.
    """
    names = [name for name in _REMOVABLE_DETAILS if detail.data.get(name)]
    if detail.data.get("applicant_status", "").lower() in APPLICANT_STATUSES:
        names.append("applicant_status")
    if detail.data.get("system_person_type") in EMPLOYED_TYPES:
        names.append("system_person_type")
    return names
