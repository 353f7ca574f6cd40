"""Reduces the facts of people outside a trust's restriction to what decides their scope. No I/O."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from services.people.derivation.hierarchy import OrgUnits
from services.people.derivation.jobs import build_post
from services.people.derivation.restriction import Restriction
from services.people.derivation.slices import AssignmentSlice, parse_facts
from shared.esr.date_slices import DETAIL_ENTITY, MINIMISED, OMITTED_ON
from shared.esr.translation.vocabulary import LEAVES_WITH_LAST_ASSIGNMENT, REPLACES_EARLIER
from shared.facts import Fact

_DATES: Final = ("person_id", "effective_start", "effective_end", REPLACES_EARLIER, OMITTED_ON)
_STATUS: Final = ("system_person_type", "user_person_type", "applicant_status", "hire_date", "actual_termination_date")
_SCOPE_COLUMNS: Final = {
    "person": (*_DATES, *_STATUS, LEAVES_WITH_LAST_ASSIGNMENT),
    DETAIL_ENTITY: ("person_id", *_STATUS),
    "assignment": (
        *_DATES, "assignment_id", "assignment_type", "user_assignment_status", "system_assignment_status",
        "payroll_name", "position_id", "position_name", "organisation_id", "job_name", "assignment_category",
        "assignment_number", "assignment_end_date",
    ),
}  # fmt: skip
_BLANKS: Final[dict[str, dict[str, str]]] = {"person": {"first_name": "", "last_name": ""}}
"""Columns that a stored fact must have."""

ENTITIES: Final = tuple(_SCOPE_COLUMNS)


def is_outside(facts: Sequence[Fact], places: OrgUnits, restriction: Restriction) -> bool:
    """Return whether none of someone's assignments is in scope, whether past, future or only applied for."""
    posts = [build_post(assignment, places) for assignment in parse_facts(facts, "assignment", AssignmentSlice)]
    return not restriction.admits(posts)


def minimise(entity: str, data: Mapping[str, Any]) -> dict[str, Any]:
    """Return the data to store instead of a fact's."""
    needed = {name: data[name] for name in _SCOPE_COLUMNS[entity] if name in data}
    return needed | _BLANKS.get(entity, {}) | {MINIMISED: True}
