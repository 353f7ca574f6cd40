"""Counts the records that have another number of columns, and works out where the columns differ."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from shared.esr.differences.model import Difference, ProfileChange
from shared.esr.profile import Profile
from shared.esr.specification.layout import Column

_MAX_SAMPLED_WIDTHS: Final = 8
_SAMPLE_ROWS: Final = 100
_MAX_SUGGESTED_COLUMNS: Final = 50
_RERUN: Final = "These records' values are checked once the number of columns matches."


class ColumnCounts:
    """Collects the widths of one record type's rows."""

    def __init__(self, profile: Profile, name: str) -> None:
        self._name = name
        self._format = profile.rows[name]
        self._columns = profile.records[name].columns
        self._delimiter = profile.delimiter
        self._widths: Counter[int] = Counter()
        self._samples: dict[int, list[list[str]]] = defaultdict(list)

    def add(self, row: str) -> None:
        """Take a row with the wrong number of columns."""
        parts = row.split(self._delimiter)
        width = len(parts)
        self._widths[width] += 1
        if self._widths[width] <= _SAMPLE_ROWS and (width in self._samples or len(self._samples) < _MAX_SAMPLED_WIDTHS):
            self._samples[width].append(parts)

    def list_differences(self, total: int) -> Iterator[Difference]:
        """Yield a difference for each width. ``total`` is the number of rows of this type."""
        for width, count in sorted(self._widths.items()):
            difference = Difference(
                "column_count", count, f"{len(self._columns)} columns", str(width), self._name, total=total
            )
            if count * 2 > total:
                yield replace(difference, advice=_RERUN, changes=tuple(self._suggest(width)))
            else:
                yield replace(difference, advice="A value may contain the delimiter or a line break.")

    def _suggest(self, width: int) -> Iterator[ProfileChange]:
        """Suggest one block of added or removed columns, at the position where the sampled rows fit best."""
        surplus = width - len(self._columns)
        removed = max(0, -surplus)
        positions = [
            position
            for position in range(1, len(self._columns) - removed + 1)
            if not any(column.required for column in self._columns[position : position + removed])
        ]
        if not positions or width not in self._samples or surplus > _MAX_SUGGESTED_COLUMNS:
            return
        errors = {position: self._count_errors(width, position) for position in positions}
        best = [position for position in positions if errors[position] == min(errors.values())]
        first, last = best[0], best[-1]
        comment = _describe_doubt(self._columns[first : last + removed]) if first < last else ""
        for column in self._columns[last : last + removed]:
            yield ProfileChange(("records", self._name, "remove"), column.name, comment)
        for name in self._name_new_columns(last, surplus):
            line = f"{name} X(240) U after {self._columns[last - 1].name}"
            yield ProfileChange(("records", self._name, "add"), line, comment)

    def _count_errors(self, width: int, position: int) -> int:
        surplus = width - len(self._columns)
        rows = (
            [*parts[:position], *[""] * -surplus, *parts[position + max(0, surplus) :]]
            for parts in self._samples[width]
        )
        return sum(len(self._format.read(self._delimiter.join(row), 0)[1]) for row in rows)

    def _name_new_columns(self, position: int, count: int) -> Iterator[str]:
        taken = {column.name for column in self._columns}
        for number in range(position + 1, position + 1 + count):
            name = f"extra_{number}"
            while name in taken:
                name += "_new"
            yield name


def _describe_doubt(columns: Sequence[Column]) -> str:
    """Warn if the positions that fit equally well would store different values."""
    if not any(column.kept for column in columns):
        return ""
    return f"CHECK: the position is a guess; anywhere from {columns[0].name} to {columns[-1].name} fits"
