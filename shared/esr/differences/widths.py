"""Counts the records that have another number of columns, and works out where the columns differ."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from shared.esr.differences.model import Difference, ProfileChange
from shared.esr.differences.positions import Placement, place_block
from shared.esr.differences.shapes import SAMPLE_ROWS, sample_columns
from shared.esr.profile import Profile

_MAX_SAMPLED_WIDTHS: Final = 8
_MAX_SUGGESTED_COLUMNS: Final = 50
_RERUN: Final = "These records' values are checked once the number of columns matches."


class ColumnCounts:
    """Collects the widths of one record type's rows."""

    def __init__(self, profile: Profile, name: str) -> None:
        self._name = name
        self._syntax = profile.syntax
        self._columns = profile.records[name].columns
        self._delimiter = profile.delimiter
        self._widths: Counter[int] = Counter()
        self._samples: dict[int, list[list[str]]] = defaultdict(list)

    def add(self, row: str) -> None:
        """Take a row with the wrong number of columns."""
        width = row.count(self._delimiter) + 1
        self._widths[width] += 1
        if width > len(self._columns) + _MAX_SUGGESTED_COLUMNS:
            return
        if self._widths[width] <= SAMPLE_ROWS and (width in self._samples or len(self._samples) < _MAX_SAMPLED_WIDTHS):
            self._samples[width].append(row.split(self._delimiter))

    def list_differences(self, total: int) -> Iterator[Difference]:
        """Yield a difference for each width. ``total`` is the number of rows of this type."""
        for width, count in sorted(self._widths.items()):
            difference = Difference(
                "column_count", count, f"{len(self._columns)} columns", str(width), self._name, total=total
            )
            if count * 2 > total:
                yield self._suggest(replace(difference, advice=_RERUN), width)
            else:
                yield replace(difference, advice="A value may contain the delimiter or a line break.")

    def _suggest(self, difference: Difference, width: int) -> Difference:
        """Suggest one block of added or removed columns, at the position where the sampled rows fit best."""
        if width not in self._samples:
            return difference
        columns, surplus = self._columns, width - len(self._columns)
        placement = place_block(columns, sample_columns(self._samples[width], self._syntax))
        likeliest, first, last = placement.candidates[0], min(placement.candidates), max(placement.candidates)
        if surplus > 0:
            others = f"it fits after any column from {columns[first - 1].name} to {columns[last - 1].name}"
            comment = self._describe_doubt(placement, others)
            previous = columns[likeliest - 1].name
            changes = tuple(
                ProfileChange(("records", self._name, "add"), f"{name} X(240) U after {previous}", comment)
                for name in self._name_new_columns(likeliest, surplus)
            )
            return replace(difference, changes=changes)
        removed = -surplus
        others = f"any column from {columns[first].name} to {columns[last + removed - 1].name} may be missing instead"
        comment = self._describe_doubt(placement, others)
        blocks = [columns[position : position + removed] for position in placement.candidates]
        for block in blocks:
            if not any(column.required for column in block):
                path = ("records", self._name, "remove")
                return replace(difference, changes=tuple(ProfileChange(path, column.name, comment) for column in block))
        mandatory = next(column.name for column in blocks[0] if column.required)
        advice = f"The mandatory column {mandatory} seems to be missing. Compare the profile with your specification."
        return replace(difference, advice=advice)

    def _describe_doubt(self, placement: Placement, others: str) -> str:
        """Even a single best position is a guess: the sample cannot show what its values mean."""
        doubt = others if len(placement.candidates) > 1 else "no other position fits as well"
        if placement.misfits:
            doubt += ", but at no position do all values fit, so columns may differ in several places"
        return f"CHECK: a guess; {doubt}. Compare with the order of {self._name}'s columns in your specification"

    def _name_new_columns(self, position: int, count: int) -> Iterator[str]:
        taken = {column.name for column in self._columns}
        for number in range(position + 1, position + 1 + count):
            name = f"extra_{number}"
            while name in taken:
                name += "_new"
            yield name
