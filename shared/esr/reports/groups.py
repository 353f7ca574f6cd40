"""Restores the values that a grouped report shows only on the first row of each group.

A blank can also be a missing value, and filling it could give one person another's training. So only the leftmost
columns are filled, and only if the file never repeats their values.
"""

import itertools
from collections.abc import Mapping, Sequence
from typing import Final

from shared.esr.reports.cells import read_number_or_nothing
from shared.esr.reports.columns import PERSONAL_FACTS
from shared.esr.reports.tables import ReportTable, SampledColumn
from shared.esr.reports.vocabulary import rank_facts
from shared.formats.parsing.grids import list_filled

_MIN_BLANK_SHARE: Final = 0.25
_MIN_BLANKS: Final = 2


def count_grouped_columns(table: ReportTable) -> int:
    """Return how many of the leftmost columns leave repeated values blank."""
    if not table.sample or not table.columns[0].texts[0]:
        return 0
    pairs = itertools.pairwise(table.top)
    page_starts = {row.line for above, row in pairs if table.furniture.repeats(list_filled(above.cells))}
    continuing = set(range(1, len(table.sample)))
    for count, column in enumerate(table.columns):
        seen: set[tuple[str, ...]] = set()
        for index, key in enumerate(_list_group_keys(table.columns[count:])):
            if index not in continuing:
                seen.clear()
            if key[0] and key in seen and table.sample[index].line not in page_starts:
                return count
            seen.add(key)
        continuing = {index for index in continuing if not column.texts[index]}
        if len(continuing) < max(_MIN_BLANKS, _MIN_BLANK_SHARE * len(table.sample)):
            return count
    return 0


def _list_group_keys(columns: Sequence[SampledColumn]) -> list[tuple[str, ...]]:
    """Return each row's text in the first column and in those that are blank with it, which tell namesakes apart."""
    pattern = list(map(bool, columns[0].texts))
    together = itertools.takewhile(lambda column: list(map(bool, column.texts)) == pattern, columns)
    return list(zip(*(column.texts for column in together), strict=True))


def fill_sample(grouped: Sequence[SampledColumn]) -> list[list[str]]:
    """Return the sampled texts of each grouped column, with the repeated values restored."""
    rows = [list(cells) for cells in zip(*(column.texts for column in grouped), strict=True)]
    for above, cells in itertools.pairwise(rows):
        _fill_from_left(cells, above, range(len(grouped)))
    return [list(texts) for texts in zip(*rows, strict=True)]


def looks_grouped(column: SampledColumn) -> bool:
    """Return whether a column is mostly blank, and has each value once, starting in the first row."""
    filled = list(filter(None, column.texts))
    return 1 < len(set(filled)) == len(filled) < 0.4 * len(column.texts) and bool(column.texts[0])


class GroupFiller:
    """Fills the rows of one table, in order."""

    def __init__(self, table: ReportTable, chosen: Mapping[str, SampledColumn], identifiers: Sequence[str]) -> None:
        numbers = [chosen[name] for name in identifiers if name in chosen]
        never_filled = [chosen[name] for name in ("achieved", "valid_from", "expires") if name in chosen]
        if "competence" not in chosen or len(set(chosen["competence"].values)) == 1:
            never_filled += numbers  # each row is another assignment, or another person
        grouped = table.columns[: count_grouped_columns(table)]
        self.columns = list(itertools.takewhile(lambda column: column not in never_filled, grouped))
        self._indexes = [column.index for column in self.columns]
        self._numbers = [column.index for column in numbers]
        personal = [column for column in table.columns if rank_facts(column.heading).keys() & PERSONAL_FACTS]
        personal += [chosen[name] for name in (*PERSONAL_FACTS, "hire_date", "leaving_date") if name in chosen]
        self._personal = [column.index for column in personal]
        self._above: list[str] = []

    def fill(self, cells: list[str]) -> None:
        """Fill a row's blanks from the row above."""
        above, self._above = self._above, cells
        if not above:
            return
        lacks_number = not cells[self._numbers[0]].strip()
        indexes = self._indexes
        if lacks_number and self._is_other_person(cells, above):
            indexes = [index for index in indexes if index < min(self._numbers + self._personal)]
        elif lacks_number and self._find_person(cells):  # a further assignment
            for index in (self._numbers[0], *self._personal):
                cells[index] = cells[index] or above[index]
        _fill_from_left(cells, above, indexes)

    def end_group(self) -> None:
        """Fill nothing from the rows so far, because an unreadable row may have started a new group."""
        self._above = []

    def is_group_title(self, cells: list[str]) -> bool:
        """Return whether a row only names the group of the rows below it."""
        return bool(self._indexes) and not any(cells[self._indexes[-1] + 1 :])

    def _find_person(self, cells: list[str]) -> str:
        return read_number_or_nothing(cells[self._numbers[-1]]).partition("-")[0]

    def _is_other_person(self, cells: list[str], above: list[str]) -> bool:
        if cells[self._numbers[-1]].strip():
            return self._find_person(cells) != self._find_person(above)
        return any(cells[index].strip() not in ("", above[index].strip()) for index in self._personal)


def _fill_from_left(cells: list[str], above: list[str], indexes: Sequence[int]) -> None:
    for index in indexes:
        if cells[index].strip():
            return
        cells[index] = above[index]
