"""The ``people`` section of a trust in ``bridge.yaml``: which of ESR's people are in scope for its LMS."""

from typing import Annotated

from pydantic import BaseModel, ConfigDict, StringConstraints

FilterValue = Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=240)]


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


class AssignmentFilter(_Section):
    """Selects the assignments that match any value of any list.

    Matching ignores case, spacing and the style of quotes. An organisation does not include those beneath it.
    """

    payrolls: tuple[FilterValue, ...] = ()
    """Payroll names."""
    positions: tuple[FilterValue, ...] = ()
    """ESR position IDs or names."""
    organisations: tuple[FilterValue, ...] = ()
    """ESR organisation IDs or names."""
    staff_groups: tuple[FilterValue, ...] = ()
    """Staff groups, such as ``Estates``."""
    assignment_categories: tuple[FilterValue, ...] = ()
    """Assignment categories, such as ``Permanent``."""
    assignment_numbers: tuple[FilterValue, ...] = ()
    """Assignment numbers, such as ``20001-2``."""


class PeopleSettings(_Section):
    """A person is in scope if one assignment matches ``include`` (empty matches all) and not ``exclude``.

    A change is not applied automatically: an operator reviews its effect and applies it (see docs/reference/people.md).
    """

    include: AssignmentFilter = AssignmentFilter()
    """The assignments to include; by default, all. One match in any list is enough."""
    exclude: AssignmentFilter = AssignmentFilter()
    """The assignments to leave out. One match in any list is enough."""
    minimise: bool = False
    """Whether to store only what decides scope about people who have never been in it: no names, birth dates or NI
    numbers. Someone who later moves into scope then needs a full file. See docs/reference/data-protection.md."""
