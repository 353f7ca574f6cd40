"""Suggests the columns of the ward and the organisations above it."""

from collections.abc import Sequence
from typing import Final

from shared.esr.reports.columns import LEVELS
from shared.esr.reports.tables import SampledColumn
from shared.esr.reports.vocabulary import parse_unit_heading

_MAX_PARENTS_PER_CHILD: Final = 1.1
"""A few names, such as Admin, occur under several parents."""


def suggest_levels(columns: Sequence[SampledColumn]) -> dict[str, SampledColumn]:
    """Order the organisations by how their values nest, and by their headings where the values do not show it."""
    units = {}
    for column in columns:
        if unit := parse_unit_heading(column.heading):
            units[column] = unit
    ordered: list[SampledColumn] = []
    for column in sorted(units, key=units.__getitem__):
        below = [index for index, other in enumerate(ordered) if _is_above(column, other)]
        ordered.insert(min(below, default=len(ordered)), column)
    filled = [column for column in ordered if column.values]
    if not filled or not (units[filled[-1]].is_ward or units[filled[-1]].level):
        return dict(zip(LEVELS, ordered, strict=False))
    ward = filled[-1]
    if not units[ward].is_ward and (ward is not ordered[-1] or len(ward.values) < len(filled[0].values)):
        return dict(zip(LEVELS, ordered, strict=False))  # branches differ in depth, so no column has every ward
    ordered.remove(ward)
    levels = [column for column in ordered if not units[column].is_ward or is_nested(ward, column)]
    if len(levels) > len(LEVELS):
        levels = [column for column in levels if column.values]
    return dict(zip(LEVELS, levels, strict=False)) | {"organisation": ward}


def is_nested(child: SampledColumn, parent: SampledColumn) -> bool:
    """Return whether each value of one column goes with a single value of another."""
    children, parents = set(child.values), set(parent.values)
    rows = zip(child.texts, parent.texts, strict=True)
    pairs = {(lower, upper) for lower, upper in rows if lower in children and upper in parents}
    return len(pairs) <= _MAX_PARENTS_PER_CHILD * len({lower for lower, _ in pairs})


def _is_above(upper: SampledColumn, lower: SampledColumn) -> bool:
    return is_nested(lower, upper) and not is_nested(upper, lower)
