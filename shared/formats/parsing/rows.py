"""Reads the rows of a text table with their line numbers and end offsets, in bounded memory.

Python's ``csv`` reader parses the rows. It is fed line by line and never reads ahead, so the offset after each row is
known and reading can resume there later.
"""

import csv
from collections.abc import Iterator
from typing import Any, BinaryIO, Final, Protocol

import msgspec

from shared.codes import LmsCode
from shared.errors import FileRefusedError
from shared.formats.parsing.code_pages import choose_code_page

MAX_ROW_BYTES: Final = 512 * 1024
"""The size limit of a row, even a multi-line one. Exceeding it suggests an unclosed quote or a wrong file type."""

MAX_VALUE_CHARACTERS: Final = 64 * 1024
"""The maximum length of a value."""

_CHUNK_BYTES: Final = 64 * 1024
_SAMPLE_BYTES: Final = 256 * 1024
_BYTE_ORDER_MARK: Final = b"\xef\xbb\xbf"


class TextFormat(Protocol):
    """The encoding and dialect of a text table."""

    @property
    def encoding(self) -> str:
        """The encoding of a file that is not UTF-8. With "utf-8", the code page is detected."""
        ...

    @property
    def delimiter(self) -> str:
        """The character that separates values."""
        ...

    @property
    def quote(self) -> str:
        """The quote character, which is escaped by doubling. Empty if values are never quoted."""
        ...


class Row(msgspec.Struct, frozen=True):
    """A non-blank row.

    ``line`` is its first line. ``last_line`` and ``offset`` mark its end, where reading can resume.
    """

    line: int
    last_line: int
    offset: int
    cells: list[str]


class UnreadableFileError(FileRefusedError):
    """The file is unreadable from ``line`` on. ``sentence`` gives the reason, defaulting to the code's meaning."""

    def __init__(self, code: LmsCode, line: int, sentence: str = "") -> None:
        super().__init__(code, sentence or code.meaning)
        self.line = line


def read_rows(file: BinaryIO, form: TextFormat, offset: int = 0, line: int = 0) -> Iterator[Row]:
    """Yield the rows of ``file``, which must be positioned at ``offset``, after ``line`` lines.

    A line ends with CR, LF or both. Raises UnreadableFileError (L001, L004).
    """
    position = _ReadPosition(offset, line)
    rows = csv.reader(
        _decode_lines(file, form.encoding, position), strict=True, skipinitialspace=True, **_dialect(form)
    )
    while True:
        first_line = position.line + 1
        position.row_bytes = 0
        try:
            cells = next(rows, None)
        except UnicodeDecodeError:  # its message quotes the file's content
            raise UnreadableFileError(LmsCode.L001, position.line) from None
        except csv.Error:
            raise UnreadableFileError(LmsCode.L004, first_line) from None
        if cells is None:
            return
        if position.row_bytes > MAX_VALUE_CHARACTERS and any(len(cell) > MAX_VALUE_CHARACTERS for cell in cells):
            raise UnreadableFileError(LmsCode.L004, first_line)
        if cells:
            yield Row(first_line, position.line, position.offset, cells)


def _dialect(form: TextFormat) -> dict[str, Any]:
    if not form.quote:
        return {"delimiter": form.delimiter, "quoting": csv.QUOTE_NONE}
    return {"delimiter": form.delimiter, "quotechar": form.quote}


class _ReadPosition:
    """The current read position in a file."""

    __slots__ = ("line", "offset", "row_bytes")

    def __init__(self, offset: int, line: int) -> None:
        self.offset = offset
        self.line = line
        self.row_bytes = 0
        """The bytes read so far in the current row."""


def _decode_lines(file: BinaryIO, encoding: str, position: _ReadPosition) -> Iterator[str]:
    """Yield decoded lines for ``csv.reader``, which reads no further than the end of the current row."""
    codec = "utf-8"
    for raw in _raw_lines(file):
        if raw is None or position.row_bytes + len(raw) > MAX_ROW_BYTES:
            raise csv.Error  # report it as an unclosed quote, which is the usual cause
        size = len(raw)
        content = raw if position.offset else raw.removeprefix(_BYTE_ORDER_MARK)
        position.line += 1
        position.offset += size
        position.row_bytes += size
        try:
            text = content.decode(codec)
        except UnicodeDecodeError:
            if codec != "utf-8" or not (code_page := detect_code_page(file)):
                raise
            codec = code_page if encoding == "utf-8" else encoding
            text = content.decode(codec)
        yield text


def detect_code_page(file: BinaryIO) -> str:
    """Detect the code page of the whole file, regardless of the read position; empty for ASCII and UTF-8.

    If any line is non-ASCII UTF-8, lines that are not valid UTF-8 count as damaged and do not indicate a code page.
    """
    position, sample = file.tell(), bytearray()
    file.seek(0)
    try:
        for line in _raw_lines(file):
            if line is None or line.isascii():
                continue
            if _is_utf_8(line):
                return ""
            if len(sample) < _SAMPLE_BYTES:
                sample += line
    finally:
        file.seek(position)
    return choose_code_page(bytes(sample)) if sample else ""


def _is_utf_8(line: bytes) -> bool:
    try:
        line.decode()
    except UnicodeDecodeError:
        return False
    return True


def _raw_lines(file: BinaryIO) -> Iterator[bytes | None]:
    """Yield lines including their line endings. If a line exceeds the row limit, yield None and stop."""
    rest = b""
    while chunk := file.read(_CHUNK_BYTES):
        lines = (rest + chunk).splitlines(keepends=True)  # bytes split only at CR, LF and CRLF
        rest = lines.pop()  # may be incomplete, or end in the CR of a CRLF
        yield from lines
        if len(rest) > MAX_ROW_BYTES:
            yield None
            return
    if rest:
        yield rest
