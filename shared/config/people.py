"""The ``people`` section of a trust in ``bridge.yaml``: which of ESR's people are in scope for its LMS."""

from typing import Annotated

from pydantic import BaseModel, ConfigDict, StringConstraints

FilterValue = Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=240)]


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True)


class AssignmentFilter(_Section):
    """Selects the assignments that match any value of any list.

    Matching ignores case. An organisation does not include those beneath it.
    """

    payrolls: tuple[FilterValue, ...] = ()
    positions: tuple[FilterValue, ...] = ()
    """ESR position IDs or names."""
    organisations: tuple[FilterValue, ...] = ()
    """ESR organisation IDs."""
    staff_groups: tuple[FilterValue, ...] = ()
    assignment_categories: tuple[FilterValue, ...] = ()
    assignment_numbers: tuple[FilterValue, ...] = ()


class PeopleSettings(_Section):
    """A person is in scope if one assignment matches ``include`` (empty matches all) and not ``exclude``.

    A change is not applied automatically: an operator reviews its effect and applies it (see docs/people.md).
    """

    include: AssignmentFilter = AssignmentFilter()
    exclude: AssignmentFilter = AssignmentFilter()
