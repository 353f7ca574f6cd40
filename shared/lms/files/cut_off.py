"""Tells a text file that was cut off from one that does not fit its profile.

Many programs end a file without a line break, so that alone proves nothing. The last row must also be unfinished.
"""

import re
from collections.abc import Collection
from typing import BinaryIO, Final

from shared.formats.parsing.rows import Row
from shared.formats.parsing.utf16 import as_utf_8
from shared.formats.parsing.workbooks import is_workbook

_DIGIT: Final = re.compile(r"[0-9]")
_MIN_ROWS: Final = 2
_MAX_SHAPES: Final = 20
_BLOCK_BYTES: Final = 64 * 1024


class LastRowCheck:
    """Follows a table's rows. ``date_indexes`` are its columns of dates."""

    def __init__(self, width: int, date_indexes: Collection[int]) -> None:
        self._width = width
        self._ends_with_date = width - 1 in date_indexes
        self._shapes: set[str] = set()
        self._dates = 0
        self.last: Row | None = None

    def add(self, row: Row) -> None:
        """Note the next row."""
        if self._ends_with_date and self.last and len(self._shapes) < _MAX_SHAPES:
            self._add_shape(self.last)
        self.last = row

    def is_unfinished(self) -> bool:
        """Whether the last row lacks columns, or ends in the beginning of a date, such as 2026-03-1 for the 15th."""
        if self.last is None:
            return False
        if len(self.last.cells) != self._width:
            return len(self.last.cells) < self._width
        shape = _to_shape(self.last)
        if not shape or self._dates < _MIN_ROWS:
            return False
        return all(other.startswith(shape) and other.removeprefix(shape)[:1].strip() for other in self._shapes)

    def _add_shape(self, row: Row) -> None:
        if len(row.cells) == self._width and (shape := _to_shape(row)):
            self._shapes.add(shape)
            self._dates += 1


def _to_shape(row: Row) -> str:
    return _DIGIT.sub("0", row.cells[-1].strip())


def find_unended_line(file: BinaryIO) -> int:
    """Return the number of a text file's last line if it has no line break, and otherwise 0."""
    file.seek(0)
    if is_workbook(file.read(4)):
        return 0
    file.seek(0)
    text = as_utf_8(file)
    line_feeds, returns, last = 0, 0, b"\n"
    try:
        while block := text.read(_BLOCK_BYTES):
            line_feeds += block.count(b"\n")
            returns += block.count(b"\r")
            last = block[-1:]
    except UnicodeDecodeError:  # UTF-16 that ends in the middle of a character
        last = b""
    return 0 if last in (b"\r", b"\n") else max(line_feeds, returns) + 1
