"""Counts the records that have another number of columns, and works out where the columns differ."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

from shared.esr.differences.model import Difference, ProfileChange
from shared.esr.differences.shapes import SAMPLE_ROWS, ColumnSample, sample_columns
from shared.esr.profile import Profile
from shared.esr.specification.layout import Column

_MAX_SAMPLED_WIDTHS: Final = 8
_MAX_SUGGESTED_COLUMNS: Final = 50
_RERUN: Final = "These records' values are checked once the number of columns matches."


@dataclass(frozen=True, slots=True)
class Placement:
    """The indexes at which the block may start. ``candidates`` are contradicted equally little, likeliest first.

    ``misfits`` is the number of columns whose values contradict even these.
    """

    candidates: tuple[int, ...]
    misfits: int


def _place_block(columns: Sequence[Column], samples: Sequence[ColumnSample]) -> Placement:
    """Compare the profile's columns with the sampled ones, for every position of the block.

    Only contradictions rule a position out. Weaker evidence orders the rest, so that the range to check stays honest.
    """
    surplus = len(samples) - len(columns)
    added, removed = max(0, surplus), max(0, -surplus)
    # Columns before the block line up with the start of the row, and those after it with the end.
    before = list(zip(columns, samples, strict=False))
    after = list(zip(columns[removed:], samples[added:], strict=True))

    def total_by_position(head: list[bool], tail: list[bool]) -> dict[int, int]:
        return {position: sum(head[:position]) + sum(tail[position:]) for position in range(1, len(after) + 1)}

    misfits = total_by_position(
        *([sample.contradicts(column) for column, sample in pairs] for pairs in (before, after))
    )
    matches = total_by_position(*([sample.confirms(column) for column, sample in pairs] for pairs in (before, after)))

    def rank(position: int) -> tuple[int, bool, int, int]:
        # Layouts usually change at the end. Elsewhere, dropping a doubtful value is safer than storing it wrongly.
        dropped = sum(sample.filled for sample in samples[position : position + added])
        return matches[position], position == len(after), dropped, position

    fewest = min(misfits.values())
    best = (position for position, count in misfits.items() if count == fewest)
    return Placement(tuple(sorted(best, key=rank, reverse=True)), fewest)


class ColumnCounts:
    """Collects the widths of one record type's rows."""

    def __init__(self, profile: Profile, name: str) -> None:
        self._name = name
        self._syntax = profile.syntax
        self._columns = profile.records[name].columns
        self._delimiter = profile.syntax.separator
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
        placement = _place_block(columns, sample_columns(self._samples[width], self._syntax))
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
