"""Groups lines into rows and classifies each row.

Both passes over a file (``structure`` and ``reader``) use this module, so they always agree on the number of data
records and on where each begins and ends.
A line break inside a value splits a record. Lines that do not begin with a known record type are joined to the
preceding record if together they have exactly its columns. A stray byte therefore parks one record, not the file (HEE's
TIS-ESR lost whole batches to a single character).
"""

import re
from codecs import BOM_UTF8
from collections.abc import Iterable, Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from shared.esr.lines import MAX_LINE_BYTES, Readable, read_blocks
from shared.esr.profile import Profile
from shared.esr.specification.layout import Kind

#: Maximum lines per record. Anything longer indicates a damaged file rather than a value with line breaks.
MAX_PARTS = 8


class Position(NamedTuple):
    """A position between two rows: the number of bytes, lines and data records before it."""

    offset: int
    line: int
    position: int


START = Position(0, 0, 0)


class Form(Enum):
    """The classification of a row.

    RECORD: a record of this kind of file with its columns. BROKEN: the same, with line breaks in values. MISCOUNTED: a
    record of this kind with a wrong number of columns. OTHER: a record of a type this kind does not have. HEADER,
    TRAILER: control lines. UNTYPED: a line that begins with no record type. TOO_LONG: a line too long for any record.
    """

    RECORD = auto()
    BROKEN = auto()
    MISCOUNTED = auto()
    OTHER = auto()
    HEADER = auto()
    TRAILER = auto()
    UNTYPED = auto()
    TOO_LONG = auto()


#: Row forms that count as data records, both for record positions and for the trailer count.
DATA = frozenset(Form) - {Form.HEADER, Form.TRAILER}

#: (form, record type, row content with LF line breaks, first line number, last line number, end offset). This is a
#: plain tuple for speed, because two are created for every record.
Row = tuple[Form, bytes, bytes, int, int, int]


class _BufferedLine(NamedTuple):
    """A buffered line. ``text`` is None if the line is too long."""

    number: int
    code: bytes
    text: bytes | None
    end: int


class Frame:
    """The framing rules for one kind of file. Safe to share."""

    def __init__(self, profile: Profile, kind: Kind) -> None:
        self._syntax = profile.for_kind(kind.code).syntax
        self.delimiter = self._syntax.separator.encode("ascii")
        self.byte_order_mark = BOM_UTF8 if self._syntax.encoding == "utf-8" else b""
        self.by_record = self._syntax.column_count == "record"
        self.layout_names = {profile.records[name].code.encode("ascii"): name for name in kind.records}
        self.widths = {code: len(profile.records[name].columns) for code, name in self.layout_names.items()}
        self._header_prefix = self._find_missing_prefix(profile, [kind.header] if kind.header else [])
        self._record_prefix = self._find_missing_prefix(profile, kind.records)
        self.is_plain = self._syntax.quoting == "none" and not (self._header_prefix or self._record_prefix)
        """Whether lines are rows as they stand, without ``normalise``."""
        self.controls: dict[bytes, Form] = {}
        if kind.header:
            self.controls[profile.records[kind.header].code.encode("ascii")] = Form.HEADER
        if kind.trailer is not None:
            self.controls[profile.records[kind.trailer].code.encode("ascii")] = Form.TRAILER
        self.starts = {*self.widths, *self.controls, *(code.encode("ascii") for code in profile.ignored_types)}
        self._type = _type_pattern({*profile.ignored_types, *(layout.code for layout in profile.records.values())})

    def _find_missing_prefix(self, profile: Profile, names: Iterable[str]) -> bytes:
        untyped = [profile.records[name] for name in names if not profile.records[name].is_typed]
        return untyped[0].code.encode("ascii") + self.delimiter if untyped else b""

    def normalise(self, line: bytes, number: int) -> bytes:
        """Return a line without quotes, and with its record type in front if the file leaves that out."""
        if not line.strip() or len(line) >= MAX_LINE_BYTES:
            return line
        row = self._syntax.unquote(line)
        if number == 1 and self._header_prefix:
            return self._header_prefix + row
        is_control = row.partition(self.delimiter)[0] in self.controls
        return row if is_control else self._record_prefix + row

    def typed(self, code: bytes) -> bool:
        """Whether a first column looks like a record type, known or not.

        Any other line is a fragment that may begin with a person's name, so its start is never quoted.
        """
        return self._type.fullmatch(code) is not None

    def starts_record(self, code: bytes) -> bool:
        """Return whether a line whose first column is ``code`` starts a data record."""
        return self.typed(code) and code not in self.controls


def _type_pattern(known: set[str]) -> re.Pattern[bytes]:
    """Build a pattern for record types: upper-case letters and digits, with the lengths used in the profile."""
    lengths = sorted({len(code) for code in known})
    first = "[A-Z0-9]" if any(code[0].isdigit() for code in known) else "[A-Z]"
    return re.compile("|".join(rf"{first}[A-Z0-9]{{{length - 1}}}" for length in lengths).encode("ascii"))


def read_rows(file: Readable, frame: Frame, start: Position = START) -> Iterator[Row]:
    """Yield the rows after ``start``, skipping blank lines. ``file`` must be positioned at ``start``.

    Each row is buffered until the next line shows that it does not continue.
    """
    delimiter, delimiters = frame.delimiter, {code: width - 1 for code, width in frame.widths.items()}
    record, end, number = Form.RECORD, start.offset, start.line
    is_plain = frame.is_plain
    complete_row: Row | None = None  # buffered: a record with the right number of columns (the usual case)
    parts: list[_BufferedLine] = []  # buffered: any other row, with its likely continuation lines
    for lines, dropped_bytes in _read_without_mark(file, frame, start):
        end += dropped_bytes
        for raw in lines:
            number += 1
            end += len(raw) + 1
            line = raw.removesuffix(b"\r") if is_plain else frame.normalise(raw.removesuffix(b"\r"), number)
            code = line.partition(delimiter)[0]
            if delimiters.get(code) == line.count(delimiter) and len(raw) < MAX_LINE_BYTES:
                if complete_row is not None:
                    yield complete_row
                elif parts:
                    yield from _assemble_rows(frame, parts)
                    parts = []
                complete_row = (record, code, line, number, number, end)
            elif line.strip() or len(raw) >= MAX_LINE_BYTES:
                current_line = (
                    _BufferedLine(number, code, line, end)
                    if len(raw) < MAX_LINE_BYTES
                    else _BufferedLine(number, b"", None, end)
                )
                if complete_row is not None:
                    parts, complete_row = (
                        [_BufferedLine(complete_row[3], complete_row[1], complete_row[2], complete_row[5])],
                        None,
                    )
                if parts and _is_continuation(frame, parts, current_line):
                    parts.append(current_line)
                else:
                    yield from _assemble_rows(frame, parts)
                    parts = [current_line]
    if complete_row is not None:
        yield complete_row
    yield from _assemble_rows(frame, parts)


def _read_without_mark(file: Readable, frame: Frame, start: Position) -> Iterator[tuple[list[bytes], int]]:
    """Yield the blocks of ``read_blocks``, counting a byte order mark among the dropped bytes."""
    mark = frame.byte_order_mark if start == START else b""
    for lines, dropped_bytes in read_blocks(file):
        skipped = len(mark) if lines[0].startswith(mark) else 0
        lines[0] = lines[0][skipped:]
        mark = b""
        yield lines, dropped_bytes + skipped


def _is_continuation(frame: Frame, parts: Sequence[_BufferedLine], line: _BufferedLine) -> bool:
    """Whether a line appears to continue the previous row."""
    head = parts[0]
    if line.text is None or line.code in frame.starts or not frame.starts_record(head.code):
        return False
    if len(parts) == MAX_PARTS or sum(len(part.text or b"") for part in (*parts, line)) > MAX_LINE_BYTES:
        return False
    typed, width = frame.typed(line.code), frame.widths.get(head.code)
    if width is None or (frame.by_record and not typed):
        return not typed
    return _count_columns(frame, parts[:1]) > 1 and (not typed or _count_columns(frame, parts) < width)


def _assemble_rows(frame: Frame, parts: Sequence[_BufferedLine]) -> Iterator[Row]:
    """Yield the buffered lines as one row if they belong together, otherwise as separate rows."""
    if not parts:
        return
    width = frame.widths.get(parts[0].code)
    together = width is None or _count_columns(frame, parts) == width
    rows = [[parts[0]]]
    for line in parts[1:]:
        if together or (frame.by_record and not frame.typed(line.code)):
            rows[-1].append(line)
        else:
            rows.append([line])
    for row in rows:
        body = b"\n".join(part.text or b"" for part in row)
        yield _classify_row(frame, row), row[0].code, body, row[0].number, row[-1].number, row[-1].end


def _classify_row(frame: Frame, row: Sequence[_BufferedLine]) -> Form:
    head = row[0]
    if head.text is None:
        return Form.TOO_LONG
    if head.code in frame.controls:
        return frame.controls[head.code]
    if head.code in frame.widths:
        if _count_columns(frame, row) != frame.widths[head.code]:
            return Form.MISCOUNTED
        return Form.RECORD if len(row) == 1 else Form.BROKEN
    return Form.OTHER if frame.typed(head.code) else Form.UNTYPED


def _count_columns(frame: Frame, parts: Sequence[_BufferedLine]) -> int:
    return sum((part.text or b"").count(frame.delimiter) for part in parts) + 1
