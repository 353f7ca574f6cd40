"""Reads the rows of a text table with their line numbers and end offsets, in bounded memory.

Python's ``csv`` reader parses the rows. It is fed line by line and never reads ahead, so the offset after each row is
known and reading can resume there later.
"""

import codecs
import csv
import itertools
from collections.abc import Iterator
from dataclasses import dataclass
from typing import BinaryIO, Final, Literal

import msgspec

from shared.codes import LmsCode
from shared.errors import FileRefusedError
from shared.formats.parsing.text import WINDOWS

MAX_ROW_BYTES: Final = 512 * 1024
"""The size limit of a row, even a multi-line one. Exceeding it suggests an unclosed quote or a wrong file type."""

MAX_VALUE_CHARACTERS: Final = 64 * 1024
"""The maximum length of a value."""

_BLOCK_BYTES: Final = 64 * 1024


@dataclass(frozen=True, slots=True, kw_only=True)
class TextFormat:
    """How a text table is written."""

    encoding: str = WINDOWS
    """Of a file that is not Unicode."""
    delimiter: str = ","
    quote: str = '"'
    """It is escaped by doubling. Empty if values are never quoted."""


class Row(msgspec.Struct, frozen=True):
    """A non-blank row.

    ``line`` is its first line. ``last_line`` and ``offset`` mark its end, where reading can resume.
    """

    line: int
    last_line: int
    offset: int
    cells: list[str]
    has_line_ending: bool = True


TOP: Final = Row(0, 0, 0, [])
"""The place before the first row."""


class UnreadableFileError(FileRefusedError):
    """The file is unreadable from ``line`` on. ``sentence`` gives the reason, defaulting to the code's meaning."""

    def __init__(self, code: LmsCode, line: int, sentence: str = "") -> None:
        super().__init__(code, sentence or code.meaning)
        self.line = line


def refuse_cut_row(line: int) -> UnreadableFileError:
    """Return the error for a file that ends in the middle of a row."""
    message = (
        f"the file seems to be cut off in the middle of row {line}. Export it again, or if that row is complete, open "
        "the file in Excel and save it"
    )
    return UnreadableFileError(LmsCode.L010, line, message)


def _refuse_value(line: int) -> UnreadableFileError:
    message = (
        f"row {line} has a quote that does not close at the end of its value, or is too long. A value may have "
        f"{MAX_VALUE_CHARACTERS:,} characters, and a row {MAX_ROW_BYTES >> 10} KiB"
    )
    return UnreadableFileError(LmsCode.L004, line, message)


def read_rows(file: BinaryIO, form: TextFormat, after: Row = TOP) -> Iterator[Row]:
    """Yield the rows of a file that is in the format's encoding. A line ends with CR, LF or both.

    Raises UnreadableFileError (L001, L004, L010).
    """
    lines = _LineReader(file, form.encoding, after)
    quoting: Literal[0, 3] = csv.QUOTE_MINIMAL if form.quote else csv.QUOTE_NONE
    rows = csv.reader(
        lines,
        delimiter=form.delimiter,
        quotechar=form.quote or None,
        quoting=quoting,
        strict=True,
        skipinitialspace=True,
    )
    while True:
        first_line = lines.number + 1
        lines.row_bytes = 0
        try:
            cells = next(rows, None)
        except UnicodeError:  # its message quotes the file's content
            line = max(lines.number, first_line)
            message = f"row {line} is not text in UTF-8, UTF-16 or the expected encoding. Save the file as CSV UTF-8"
            raise UnreadableFileError(LmsCode.L001, line, message) from None
        except csv.Error:
            if lines.is_at_end and lines.number == first_line and not lines.has_ending:
                raise refuse_cut_row(first_line) from None
            raise _refuse_value(first_line) from None
        if cells is None:
            return
        if lines.row_bytes > MAX_VALUE_CHARACTERS and max(map(len, cells)) > MAX_VALUE_CHARACTERS:
            raise _refuse_value(first_line)
        if cells:
            yield Row(first_line, lines.number, lines.offset, cells, lines.has_ending)


class _LineReader:
    """Yields decoded lines, and knows where the last one ended."""

    def __init__(self, file: BinaryIO, encoding: str, after: Row) -> None:
        self.offset = after.offset
        self.number = after.last_line
        self.row_bytes = 0
        self.has_ending = True
        self.is_at_end = False
        self._codec = "utf-8" if encoding.startswith("utf") else encoding
        is_wide = encoding.startswith("utf-16")
        self._blocks = _read_as_utf_8(file, encoding, after.offset) if is_wide else read_blocks(file, after.offset)

    def __iter__(self) -> Iterator[str]:
        for line in _split_lines(self._blocks):
            self.row_bytes += len(line)
            if self.row_bytes > MAX_ROW_BYTES:
                raise csv.Error
            content = line.removeprefix(codecs.BOM_UTF8)  # files that were joined have one each
            self.number += 1
            self.offset += len(line)
            self.has_ending = line[-1] in b"\r\n"
            yield content.decode(self._codec)
        self.is_at_end = True


def read_blocks(file: BinaryIO, offset: int = 0) -> Iterator[bytes]:
    """Yield a file's bytes from an offset, wherever others move its position meanwhile."""
    for start in itertools.count(offset, _BLOCK_BYTES):
        file.seek(start)
        block = file.read(_BLOCK_BYTES)
        if not block:
            return
        yield block


def _read_as_utf_8(file: BinaryIO, encoding: str, offset: int) -> Iterator[bytes]:
    """Lines and offsets of UTF-16 are those of the same text in UTF-8, including its byte order mark."""
    texts = codecs.iterdecode(read_blocks(file), encoding)
    for block in codecs.iterencode(texts, "utf-8-sig" if encoding == "utf-16" else "utf-8"):
        if offset < len(block):
            yield block[offset:]
        offset = max(offset - len(block), 0)


def _split_lines(blocks: Iterator[bytes]) -> Iterator[bytes]:
    """Yield lines with their endings. Stop after a piece of a line that exceeds the row limit."""
    rest = b""
    for block in blocks:
        *lines, rest = (rest + block).splitlines(keepends=True)  # the rest may end in the CR of a CRLF
        yield from lines
        if len(rest) > MAX_ROW_BYTES:
            break
    if rest:
        yield rest
