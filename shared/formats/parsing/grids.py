"""Opens any file that a user brings as rows of cells: delimited text, or the visible sheets of a workbook."""

import itertools
import re
from collections import Counter
from collections.abc import Iterator, Set
from contextlib import suppress
from dataclasses import dataclass
from io import SEEK_END
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.common.atomic_files import MOST_BYTES
from shared.formats.parsing.cell_errors import MERGED
from shared.formats.parsing.file_cache import FileCache
from shared.formats.parsing.headings import fold_heading
from shared.formats.parsing.rows import TOP, Row, TextFormat, UnreadableFileError, read_blocks, read_rows
from shared.formats.parsing.text import detect_encoding
from shared.formats.parsing.workbooks import Sheet, is_workbook, read_sheets

_DELIMITERS: Final = ";\t,|"
"""The earlier one wins a tie. Names contain commas, and those of competences contain bars."""
_RATED_ROWS: Final = 100
_SAMPLE_BLOCKS: Final = 4
_OTHER_FORMAT: Final = re.compile(
    rb"[\s\x80-\xff]*(%PDF|MIME-Version|<(!doctype|!--|\?xml|html|head|meta|style|body|div|table)\b)", re.IGNORECASE
)
"""Reporting tools also save web pages under the name .xls."""
_UTF_8_LETTER: Final = re.compile(rb"\A\xef\xbb\xbf|[\xc3-\xc5][\x80-\xbf]|\xe2\x80[\x80-\xbf]")
_LINE_END: Final = re.compile(r"[\r\n]")
_FORMATS: Final = FileCache[TextFormat]()


@dataclass(frozen=True, eq=False)
class TextGrid:
    """The rows of delimited text."""

    file: BinaryIO
    form: TextFormat
    name = ""
    counts_from_1904 = False

    def read_rows(self, after: Row = TOP, heading_line: int = 0) -> Iterator[Row]:
        """Yield the rows that are not blank."""
        del heading_line
        for row in read_rows(self.file, self.form, after):
            if "".join(row.cells).strip(" \t\u00a0\x00\x1a"):
                yield row

    def hides_rows(self, row: Row) -> bool:
        """Return whether a value is really the text between two stray quotes, such as ditto marks in one column."""
        for index, cell in enumerate(row.cells):
            first, *others = _LINE_END.split(cell)
            ends_row = first.count(self.form.delimiter) == len(row.cells) - 1 - index
            if others and ends_row and others[-1].count(self.form.delimiter) == index:
                return len(row.cells) > 1
        return False


class SheetGrid:
    """The rows of a sheet, each as wide as the sheet."""

    def __init__(self, sheet: Sheet) -> None:
        self.sheet = sheet
        self.name = sheet.name
        self.counts_from_1904 = sheet.counts_from_1904

    def read_rows(self, after: Row = TOP, heading_line: int = 0) -> Iterator[Row]:
        """Yield the rows that are not blank, with merged cells filled in unless they continue a heading."""
        for row in self.sheet.rows(after.last_line):
            cells = row.cells + [""] * (self.sheet.width - len(row.cells))
            for column, first_row, text in row.merged:
                if first_row > heading_line:
                    cells[column] = text
            yield Row(row.number, row.number, row.number, cells)


Grid = TextGrid | SheetGrid


def open_grids(file: BinaryIO, form: TextFormat, *, headings: Set[str] = frozenset(), top_rows: int = 0) -> list[Grid]:
    """Return a text file's grid, or one for each visible sheet. With ``top_rows``, later rows may be missing.

    ``headings`` are folded ones that the file may have. Raises UnreadableFileError; OSError propagates.
    """
    if file.seek(0, SEEK_END) > MOST_BYTES:
        raise UnreadableFileError(LmsCode.L008, 1, f"the file is larger than {MOST_BYTES >> 30} GiB")
    start = next(read_blocks(file), b"")
    if is_workbook(start):
        return [SheetGrid(sheet) for sheet in read_sheets(file, top_rows)]
    if _OTHER_FORMAT.match(start.replace(b"\0", b"")):
        raise UnreadableFileError(LmsCode.L007, 1, "the file is a web page, XML or PDF. Save it as .xlsx or as CSV")
    expected = (form.encoding, form.delimiter, form.quote, frozenset(headings))
    return [TextGrid(file, _FORMATS.load(file, expected, lambda: _find_format(file, form, headings)))]


def list_filled(cells: list[str]) -> list[str]:
    """Return the text of the cells that have any of their own."""
    return [text for text in map(str.strip, cells) if text and text != MERGED]


def _find_format(file: BinaryIO, expected: TextFormat, headings: Set[str]) -> TextFormat:
    encoding = _find_encoding(file, expected.encoding)
    delimiters = _DELIMITERS if expected.delimiter in _DELIMITERS else expected.delimiter + _DELIMITERS
    forms = [TextFormat(encoding=encoding, delimiter=delimiter, quote=expected.quote) for delimiter in delimiters]
    return max(forms, key=lambda form: _rate_delimiter(TextGrid(file, form), headings))


def _find_encoding(file: BinaryIO, code_page: str) -> str:
    """A file may be too large for memory, and have its first accent in its last row."""
    telling_blocks = itertools.dropwhile(lambda block: block.isascii() and b"\0" not in block, read_blocks(file))
    sample = b"".join(itertools.islice(telling_blocks, _SAMPLE_BLOCKS))
    encoding = detect_encoding(sample, code_page)
    if not encoding.startswith("utf") and _UTF_8_LETTER.search(sample):
        message = "the file mixes UTF-8 with another encoding. Correct its accents, and save it as CSV UTF-8"
        raise UnreadableFileError(LmsCode.L001, 1, message)
    return encoding


def _rate_delimiter(grid: TextGrid, headings: Set[str]) -> tuple[int, int]:
    """Return how many of the headings a delimiter brings out, and how many of the first rows it divides alike."""
    most_headings = 0
    rows_by_width = Counter[int]()
    with suppress(UnreadableFileError):  # a wrong delimiter breaks the quoting
        for row in itertools.islice(grid.read_rows(), _RATED_ROWS):
            rows_by_width[len(row.cells)] += len(row.cells) > 1
            if headings and len(row.cells) > most_headings:
                most_headings = max(most_headings, len(headings & set(map(fold_heading, set(row.cells)))))
    return most_headings, max(rows_by_width.values(), default=0)
