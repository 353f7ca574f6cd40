"""Streams the records of a file in the form that the services use.

Fields contain only retained, non-empty values, with dates as ISO text. The record type and columns marked I or U are
omitted, and lines from ESR are translated by the profile's meaning. See ``shared.esr.structure`` for the check that
must come first.
"""

from collections.abc import Container, Iterator, Mapping
from contextlib import suppress
from pathlib import Path

import msgspec

from shared.errors import FileRefusedError
from shared.esr.dispensable import leave_out_invalid, list_dispensable_columns
from shared.esr.faults import Fault, FaultList, FileCode, RecordCode
from shared.esr.framing import START, Form, Frame, Position, Row, read_rows
from shared.esr.header import Header, read_header
from shared.esr.lines import open_content
from shared.esr.profile import Profile
from shared.esr.seeds import kind_of
from shared.esr.specification.layout import FileName, Kind
from shared.esr.structure import Structure, check_structure, miscounted
from shared.esr.translation.answers import count_answers
from shared.esr.translation.incoming import LineTranslator
from shared.esr.translation.meaning import list_layouts
from shared.esr.translation.vocabulary import ANSWER, SUMMARY, UNTRANSLATED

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
    layouts: Container[str] | None = None,
) -> Iterator[Record]:
    """Yield the data records after ``start``, without header, trailer and blank lines.

    The file should have passed ``check_structure``. If it is broken anyway, FileRefusedError is raised at the broken
    line (F001, F010, F012); ``leave_out_broken`` skips such lines instead, for callers that have already reported them.
    ``content`` is a path or bytes. ``name`` is the delivered file name, if different from the path's. ``layouts``
    limits the records that are parsed. OSError propagates.
    """
    file_name = profile.parse_file_name(name or (content.name if isinstance(content, Path) else ""))
    kind = kind_of(profile, file_name.kind, content)
    profile = profile.for_kind(kind.code)
    if kind.role == "answers":
        answers = _read_answers(content, profile, file_name, kind, leave_out_broken=leave_out_broken)
        yield from (record for record in answers if record.position > start.position)
        return
    records = _read_columns(content, profile, kind, start, layouts, leave_out_broken=leave_out_broken)
    if kind.is_feed:
        records = _translate_records(records, profile, kind, _read_context(content, profile, file_name, kind))
    yield from records


def has_summary_header(profile: Profile, kind: Kind) -> bool:
    """Return whether the header of a kind of file is read as a record too."""
    return kind.role == "answers" and kind.header in profile.dialect.incoming


def _read_context(content: Path | bytes, profile: Profile, name: FileName, kind: Kind) -> dict[str, str]:
    """Return the values that every line has from its file's name and header."""
    parts = {**name.parts, "vpd": name.vpd, "kind": kind.code, "date": name.date.isoformat(), "seq": str(name.seq)}
    if profile.completion_kind:
        with suppress(ValueError):
            answered = profile.completion_kind.code
            parts["answered_name"] = profile.file_name(name.vpd, answered, name.date, name.seq, name.parts)
    context = {f"file.{part}": value for part, value in parts.items()}
    with open_content(content) as file:
        first = next(read_rows(file, Frame(profile, kind)), None)
    if first and first[0] is Form.HEADER and (header := read_header(profile, name, kind, first[2], 1, FaultList(0))):
        context |= {f"header.{column}": value for column, value in header.values.items()}
    return {name: value for name, value in context.items() if value}


def _translate_records(
    records: Iterator[Record], profile: Profile, kind: Kind, context: Mapping[str, str]
) -> Iterator[Record]:
    translators = {name: LineTranslator(profile, name) for name in list_layouts(kind, profile.dialect.incoming)}
    translators = {name: translator for name, translator in translators.items() if not translator.changes_nothing}
    return _apply_translators(records, translators, dict(context)) if translators else records


def _apply_translators(
    records: Iterator[Record], translators: Mapping[str, LineTranslator], context: dict[str, str]
) -> Iterator[Record]:
    answers = 0
    for record in records:
        translator = None if record.ignored else translators.get(record.code)
        if translator:
            if translator.context_names:
                context["line.position"] = str(answers + 1)
                record.fields |= {name: context[name] for name in translator.context_names if name in context}
            record.routing, record.fields, record.faults = translator.translate(
                record.fields, record.faults, record.line
            )
        if record.routing == SUMMARY:
            answers = 0
        elif record.routing == ANSWER or record.faults:
            answers += 1
        yield record


def _read_answers(
    content: Path | bytes, profile: Profile, name: FileName, kind: Kind, *, leave_out_broken: bool
) -> Iterator[Record]:
    """Yield all of a file's answers. A summary that ESR left incomplete needs a second pass over the file."""
    context = _read_context(content, profile, name, kind)

    def read_all() -> Iterator[Record]:
        records = _read_columns(content, profile, kind, START, None, leave_out_broken=leave_out_broken)
        return _translate_records(records, profile, kind, context)

    counts, summaries = None, 0
    for record in read_all():
        if record.routing == SUMMARY:
            if not {"file_status", "records_failed"} <= record.fields.keys() or UNTRANSLATED in record.fields:
                lines = ((line.routing, line.fields) for line in read_all() if line.routing or line.faults)
                counts = counts or count_answers(lines)
                record.fields = counts[summaries].complete(record.fields)
            summaries += 1
        yield record


def _read_columns(
    content: Path | bytes,
    profile: Profile,
    kind: Kind,
    start: Position,
    layouts: Container[str] | None,
    *,
    leave_out_broken: bool,
) -> Iterator[Record]:
    frame = Frame(profile, kind)
    formats = {
        code: (profile.rows[name], name, profile.records[name].routing)
        for code, name in frame.layout_names.items()
        if layouts is None or name in layouts
    }
    dispensable = {
        name: list_dispensable_columns(profile.records[name], profile.dialect.incoming.get(name, ()))
        for name in (kind.records if kind.is_feed else ())
    }
    encoding, ordinary, position = profile.encoding, Form.RECORD, start.position
    with open_content(content) as file:
        file.seek(start.offset)
        for row in read_rows(file, frame, start):
            form, code, body, line, end_line, end = row
            if form is ordinary or form is Form.BROKEN or (form is Form.MISCOUNTED and frame.by_record):
                position += 1
                if code in formats:
                    row_format, text, routing = formats[code]
                    fields, faults = row_format.read(body.decode(encoding, "replace"), line)
                    if faults and text in dispensable and end_line == line:  # a line break may have joined two records
                        faults = leave_out_invalid(fields, faults, dispensable[text])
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
            elif has_summary_header(profile, kind):
                position += 1
                fields, _ = profile.rows[kind.header].read(body.decode(encoding, "replace"), line)
                yield Record(line, position, kind.header, "", fields, (), end, end_line)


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
