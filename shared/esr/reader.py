"""Streams the records of a file in the form that the services use.

Fields contain only retained, non-empty values, with dates as ISO text. The record type and columns marked I or U are
omitted. See ``shared.esr.structure`` for the check that must come first.
"""

from collections.abc import Iterator, Mapping
from pathlib import Path

import msgspec

from shared.errors import FileRefusedError
from shared.esr.faults import Fault, FileCode, RecordCode
from shared.esr.framing import START, Form, Frame, Position, Row, read_rows
from shared.esr.header import Header
from shared.esr.lines import open_content
from shared.esr.profile import Profile
from shared.esr.seeds import kind_of
from shared.esr.specification.layout import Kind
from shared.esr.structure import Structure, check_structure, miscounted

__all__ = [
    "START",
    "Header",
    "Position",
    "Record",
    "Structure",
    "check_fields",
    "check_structure",
    "read_records",
]


class Record(msgspec.Struct, gc=False):
    """One data record.

    ``line`` is 1-based in the file, ``position`` 1-based among the data records (confirmations refer to it).
    ``end_line`` exceeds ``line`` only if values contain line breaks. ``routing`` is empty for an unused record.
    ``ignored`` means counted but not parsed, because the profile skips the type (no errors) or it is unknown in this
    kind of file (R105); ``fields`` and ``routing`` are then empty. A record with errors other than warnings must not be
    loaded. It still carries its fields, raw where invalid, so that an operator can correct it.
    """

    line: int
    position: int
    code: str
    routing: str
    fields: dict[str, str]
    faults: tuple[Fault, ...]
    end_offset: int
    end_line: int
    ignored: bool = False

    @property
    def after(self) -> Position:
        """The position of the next record."""
        return Position(self.end_offset, self.end_line, self.position)

    @property
    def sound(self) -> bool:
        """Whether the record can be loaded: it is not ignored and has no errors other than warnings."""
        return not self.ignored and all(fault.warning for fault in self.faults)


def read_records(
    content: Path | bytes,
    profile: Profile,
    *,
    start: Position = START,
    name: str | None = None,
    leave_out_broken: bool = False,
) -> Iterator[Record]:
    """Yield the data records after ``start``, without header, trailer and blank lines.

    The file should have passed ``check_structure``. If it is broken anyway, FileRefusedError is raised at the broken
    line (F001, F010, F012); ``leave_out_broken`` skips such lines instead, for callers that have already reported them.
    ``content`` is a path or bytes. ``name`` is the delivered file name, if different from the path's. OSError
    propagates.
    """
    code_in_name = profile.parse_file_name(name or (content.name if isinstance(content, Path) else "")).kind
    kind = kind_of(profile, code_in_name, content)
    frame = Frame(profile, kind)
    formats = {code.encode("ascii"): (profile.rows[code], code, profile.records[code].routing) for code in kind.records}
    encoding, ordinary, position = profile.encoding, Form.RECORD, start.position
    with open_content(content) as file:
        file.seek(start.offset)
        for row in read_rows(file, frame, start):
            form, code, body, line, end_line, end = row
            if form is ordinary or form is Form.BROKEN or (form is Form.MISCOUNTED and frame.by_record):
                row_format, text, routing = formats[code]
                fields, faults = row_format.read(body.decode(encoding, "replace"), line)
                position += 1
                yield Record(line, position, text, routing, fields, faults, end, end_line)
            elif form is Form.TRAILER:
                return
            elif form is Form.OTHER:
                position += 1
                yield _ignored_record(profile, kind, row, position)
            elif form is not Form.HEADER:
                position += 1
                if not leave_out_broken:
                    raise _refused_error(frame, row)


def _ignored_record(profile: Profile, kind: Kind, row: Row, position: int) -> Record:
    """Build a record for a type that is skipped, silently or with the warning R105."""
    _, code, _, line, end_line, end = row
    text = code.decode("ascii")
    faults: tuple[Fault, ...] = ()
    if text not in profile.ignored_types:
        faults = (Fault(RecordCode.R105, line, None, f"Record type {text} is not known in {kind.code} files"),)
    return Record(line, position, text, "", {}, faults, end, end_line, ignored=True)


def _refused_error(frame: Frame, row: Row) -> FileRefusedError:
    form, code, body, line, _, _ = row
    if form is Form.TOO_LONG:
        return FileRefusedError(FileCode.F012, f"Line {line} is too long for any record")
    if form is Form.MISCOUNTED:
        return FileRefusedError(FileCode.F010, miscounted(frame, code, body, line))
    return FileRefusedError(FileCode.F010, f"Line {line} does not begin with a record type")


def check_fields(profile: Profile, code: str, fields: Mapping[str, str]) -> tuple[Fault, ...]:
    """Validate a decoded record, such as one that an operator has edited. Line numbers are 0.

    ``fields`` is in the reader's form: ISO dates, and empty fields may be omitted. A value that cannot be written to a
    file (it contains the delimiter, a line end or characters outside the encoding) is an error too. An unknown ``code``
    is R110.
    """
    if not any(code in kind.records for kind in profile.kinds.values()):
        return (Fault(RecordCode.R110, 0, None, "The record type has no layout in this profile"),)
    return profile.rows[code].check(fields)
