"""Parses the rows and merged cells from a sheet's XML."""

import re
from array import array
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from typing import Final

import msgspec

from shared.formats.parsing.cell_errors import MERGED, NO_RESULT
from shared.formats.parsing.rows import MAX_ROW_BYTES
from shared.formats.parsing.xlsx.package import Attributes, refuse_size
from shared.formats.parsing.xlsx.values import RichTextHandler, ValueConverter

MAX_ROWS: Final = 1_048_576
"""Of a sheet, including blank rows. It is Excel's own limit."""
MAX_CELLS: Final = 12_000_000
"""The maximum size of the range from A1 to the last row and column with a value. Formatting is not counted."""
MAX_MERGED_CELLS: Final = 1_000_000

_MAX_COLUMNS: Final = 16_384
_COLUMN: Final = re.compile(r"[A-Za-z]{1,3}")
_ROW_END: Final = re.compile(rb"</(\w+:|)row>(?=\s*<\1row[ >])")
"""Followed by another row, unlike the row elements of a drawing."""
_RANGE: Final = re.compile(r"([A-Za-z]{1,3})([0-9]{1,7}):([A-Za-z]{1,3})([0-9]{1,7})")


class SheetRow(msgspec.Struct, array_like=True, gc=False):
    """A non-blank row, with the row number shown in the spreadsheet."""

    number: int
    cells: list[str]
    hidden: bool = False
    merged: tuple[tuple[int, int, str], ...] = ()
    """Cells covered by a merge, as (column index, first row of the merge, merged text)."""


class SheetHandler(RichTextHandler):
    """Parses a sheet and calls ``on_row`` for each row.

    Raises UnreadableFileError (L008) as soon as a cell exceeds a limit.
    """

    def __init__(self, converter: ValueConverter, on_row: Callable[[SheetRow], None]) -> None:
        super().__init__()
        self.width = 0
        self.hidden_columns: set[tuple[int, int]] = set()
        """Ranges of column numbers, first and last."""
        self._converter = converter
        self._on_row = on_row
        self._in_data = self._row_hidden = False
        self._row = self._last_filled_row = self._column = self._merged_cells = self._row_characters = 0
        self._cells: list[str] = []
        self._cell: Attributes = {}
        self._value = ""
        self._has_formula = False
        self._merges: dict[int, array[int]] = defaultdict(lambda: array("I"))
        """The left column, right column and last row of each merge, keyed by its first row."""

    def start(self, name: str, attributes: Attributes) -> None:
        """Track the current row and cell. An element with no reference follows the previous one."""
        if name == "c":
            self._cell, self._value, self._has_formula = attributes, "", False
        elif name == "row" and self._in_data:  # drawings also contain row elements
            self._row, self._column = int(attributes.get("r") or self._row + 1), 0
            self._row_hidden = _is_hidden(attributes, "ht")
        elif name == "col" and _is_hidden(attributes, "width") and len(self.hidden_columns) < _MAX_COLUMNS:
            self.hidden_columns.add((int(attributes.get("min", 0)), int(attributes.get("max", 0))))
        elif name == "rPh":
            super().start(name, attributes)
        elif name == "sheetData":
            self._in_data = True
        elif name == "mergeCell":
            self._add_merge(attributes.get("ref", ""))

    def end(self, name: str) -> None:
        """Finish the current value, cell or row."""
        if not self._in_data:
            return
        if name == "c":
            self._add_cell()
        elif name == "v":
            self._value = "".join(self.text)
        elif name == "row":
            self._finish_row()
        elif name == "f":
            self._has_formula = True
        elif name == "sheetData":
            self._in_data = False
        else:
            super().end(name)

    @property
    def has_merges(self) -> bool:
        """Whether any cells of the table are merged."""
        return bool(self._merges)

    def mark_merges(self, rows: Iterable[SheetRow]) -> Iterator[SheetRow]:
        """Yield the rows with their merged cells filled in.

        This needs a second pass, because a sheet lists its merges after its rows.
        """
        covering: dict[int, tuple[int, int, str]] = {}
        for row in rows:
            covering = {column: merge for column, merge in covering.items() if merge[1] >= row.number}
            ranges = iter(self._merges.get(row.number, ()))
            for left, right, bottom in zip(ranges, ranges, ranges, strict=True):
                if left < len(row.cells) and row.cells[left].strip():
                    covering[left] = (row.number, bottom, row.cells[left])
                    covering |= dict.fromkeys(range(left + 1, right + 1), (row.number, bottom, MERGED))
            if sum(len(text) for _, _, text in covering.values()) > MAX_ROW_BYTES:
                raise refuse_size(f"{MAX_ROW_BYTES:,} characters in a row", row.number)
            row.merged = tuple((column, top, text) for column, (top, _, text) in covering.items())
            yield row

    def _add_cell(self) -> None:
        cell, cells = self._cell, self._cells
        reference = cell.get("r")
        column = self._column = _parse_column_letters(reference.rstrip("0123456789")) if reference else self._column + 1
        if self.runs:
            text = self.take_string()
        elif self._value:
            text = self._converter.convert(self._value, cell.get("t", "n"), cell.get("s", "0"))
        else:  # a formula that evaluates to an empty string has type "str"
            text = NO_RESULT if self._has_formula and cell.get("t") != "str" else ""
        if not text:
            return
        self._row_characters += len(text)
        if self._row_characters > MAX_ROW_BYTES:
            raise refuse_size(f"{MAX_ROW_BYTES:,} characters in a row", self._row)
        if column > self.width:
            self.width = column
            self._check_limits()
        if column <= len(cells):
            cells[column - 1] = text
            return
        if column > len(cells) + 1:
            cells += [""] * (column - 1 - len(cells))
        cells.append(text)

    def _finish_row(self) -> None:
        cells, self._cells, self._row_characters = self._cells, [], 0
        if not cells:
            return
        self._check_limits()
        if self._row <= self._last_filled_row:
            raise ValueError("rows are out of order")
        self._last_filled_row = self._row
        if not all(not cell or cell.isspace() for cell in cells):
            self._on_row(SheetRow(self._row, cells, self._row_hidden))

    def _check_limits(self) -> None:
        if self._row > MAX_ROWS or self.width > _MAX_COLUMNS:
            raise refuse_size(f"{MAX_ROWS:,} rows or {_MAX_COLUMNS:,} columns in a sheet", self._row)
        if self._row * self.width > MAX_CELLS:
            advice = "Delete columns that are not needed and anything far outside the table, or save it as CSV"
            raise refuse_size(f"{MAX_CELLS:,} cells in a sheet, counting empty ones. {advice}", self._row)

    def _add_merge(self, cells: str) -> None:
        match = _RANGE.fullmatch(cells)
        if match is None:  # a single cell
            return
        left, right = _parse_column_letters(match[1]), min(_parse_column_letters(match[3]), self.width)
        top, bottom = int(match[2]), int(match[4])
        if left <= right and top <= min(bottom, self._last_filled_row):
            self._merged_cells += right - left + 1
            if self._merged_cells > MAX_MERGED_CELLS:
                raise refuse_size(f"{MAX_MERGED_CELLS:,} merged cells in a sheet")
            self._merges[top].extend((left - 1, right - 1, bottom))


def skip_later_rows(chunks: Iterator[bytes], has_enough: Callable[[], bool]) -> Iterator[bytes]:
    """Yield a sheet's XML without the rows that are not needed. The merges come after the rows, and are kept."""
    for chunk in chunks:
        if has_enough() and (row_end := _ROW_END.search(chunk)):
            yield chunk[: row_end.end()]
            data_end = b"</" + row_end[1] + b"sheetData"
            rest = chunk[row_end.end() :]
            while data_end not in rest and (following := next(chunks, b"")):
                rest = rest[-len(data_end) :] + following
            yield rest[rest.index(data_end) :]
            yield from chunks
            return
        yield chunk


def _is_hidden(attributes: Attributes, size: str) -> bool:
    return attributes.get("hidden") in ("1", "true") or attributes.get(size) == "0"


@cache
def _parse_column_letters(letters: str) -> int:
    """Convert column letters to a 1-based number. Raises ValueError if they are invalid."""
    if not _COLUMN.fullmatch(letters):
        raise ValueError("invalid cell reference")
    number = 0
    for letter in letters.upper():
        number = number * 26 + ord(letter) - ord("A") + 1
    return number
