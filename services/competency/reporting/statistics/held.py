"""Shows apart the requirements that training on hold would meet. No I/O."""

from collections.abc import Mapping, Sequence
from datetime import date

from msgspec.structs import replace

from services.competency.reporting.requirements.requirements import Requirements, list_limits
from services.competency.reporting.statistics.counting import count_members
from services.competency.reporting.statistics.expiries import ExpiryTable, list_columns
from services.competency.reporting.statistics.figures import Counts, Figures, Group
from services.competency.reporting.statistics.scope import Member
from services.competency.training.translation.holdings import Holding


def add_held(
    figures: Figures,
    members: Sequence[Member],
    expiries: ExpiryTable,
    held: Mapping[str, Sequence[Holding]],
    requirements: Requirements,
    day: date,
) -> Figures:
    """Return the members' figures with what approval would add. ``held``, by person ID, is added to ``expiries``."""
    expiries.add(list_columns(held, list_limits(requirements.variants), day))
    if_approved = count_members(members, expiries, requirements, day)
    return replace(figures, groups=list(map(_add_to_group, figures.groups, if_approved.groups)))


def _add_to_group(group: Group, if_approved: Group) -> Group:
    return replace(
        group,
        total=_add(group.total, if_approved.total),
        subjects={key: _add(counts, if_approved.subjects[key]) for key, counts in group.subjects.items()},
        levels={key: _add(counts, if_approved.levels[key]) for key, counts in group.levels.items()},
    )


def _add(counts: Counts, if_approved: Counts) -> Counts:
    return replace(counts, held=if_approved.valid - counts.valid)
