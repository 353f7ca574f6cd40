"""Checks a file's structure (name, header, columns, trailer) before its records are read."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from shared.common.atomic_files import MOST_BYTES
from shared.errors import FileRefusedError
from shared.esr.faults import Fault, FaultList, FileCode
from shared.esr.framing import Form, Frame, Row, read_rows
from shared.esr.header import Header, build_header, read_header, read_trailer
from shared.esr.lines import READ_BYTES, Content
from shared.esr.profile import Profile
from shared.esr.seeds import kind_of
from shared.esr.specification.layout import NO_DATE, SEQUENCE_SPAN, FileName, Flow, Kind


@dataclass(frozen=True, slots=True)
class Structure:
    """The result of a structure check. ``faults`` is empty if the records may be read.

    ``name`` is None if the name does not follow the profile; only ``sha256`` and ``size`` are then known. ``kind`` is
    the actual kind, which can differ from the name when a full file is named after its request. ``records_by_type``
    counts the records between header and trailer. ``faults`` lists the first errors; ``fault_counts`` counts all of
    them by code.
    """

    name: FileName | None
    kind: Kind | None
    header: Header | None
    records_by_type: Mapping[str, int]
    data_records: int
    sha256: str
    size: int
    faults: tuple[Fault, ...]
    fault_counts: Mapping[str, int]


def check_structure(
    content: Path | bytes,
    profile: Profile,
    *,
    name: str | None = None,
    vpd: str | None = None,
    flow: Flow | None = None,
    max_faults: int = 100,
    on_fault: Callable[[Fault], None] | None = None,
    on_read: Callable[[int], None] | None = None,
) -> Structure:
    """Stream the whole file once, in bounded memory, and check its structure.

    ``content`` is a path or bytes. ``name`` is the delivered file name, if different from the path's. ``vpd`` and
    ``flow`` are the required VPD and direction. ``on_fault`` is called for every error, even beyond ``max_faults``;
    ``on_read`` with the number of bytes read. Invalid content never raises; OSError propagates.
    """
    faults = FaultList(max_faults, on_fault)
    file_name = _parse_name(profile, name or (content.name if isinstance(content, Path) else ""), faults)
    kind = kind_of(profile, file_name.kind, content) if file_name is not None else None
    if isinstance(content, Path) and (size := content.stat().st_size) > MOST_BYTES:
        faults.add(
            Fault(
                FileCode.F020,
                0,
                None,
                f"The file is {size >> 20} MiB, which is over the limit of {MOST_BYTES >> 20} MiB",
            )
        )
        return Structure(file_name, None, None, {}, 0, "", size, tuple(faults.listed), dict(faults.counts))
    with Content(content, on_read) as source:
        if file_name is None or kind is None:
            scan = None
            while source.read(READ_BYTES):
                pass
        else:
            file_name = replace(file_name, vpd=file_name.vpd or vpd or "")
            _check_vpd_and_flow(file_name, kind, vpd, flow, faults)
            scan = _StructureScanner(profile.for_kind(kind.code), file_name, kind, faults)
            scan.run(source)
            file_name = _complete_name(file_name, scan.header)
        return Structure(
            name=file_name,
            kind=kind,
            header=scan.header if scan else None,
            records_by_type=scan.by_type if scan else {},
            data_records=scan.data_records if scan else 0,
            sha256=source.sha256,
            size=source.size,
            faults=tuple(faults.listed),
            fault_counts=dict(faults.counts),
        )


def _complete_name(name: FileName, header: Header | None) -> FileName:
    """Take a date or number that the name lacks from the header. Without a number, the time of day orders the files."""
    if header is None:
        return name
    day = header.created.date() if name.date == NO_DATE else name.date
    seq = name.seq or int(header.values.get("sequence") or name.parts.get("time") or 0) % SEQUENCE_SPAN
    return replace(name, date=day, seq=seq)


def _parse_name(profile: Profile, name: str, faults: FaultList) -> FileName | None:
    try:
        return profile.parse_file_name(name)
    except FileRefusedError as error:
        faults.add(Fault(error.file_code, 0, None, error.sentence))
        return None


def _check_vpd_and_flow(name: FileName, kind: Kind, vpd: str | None, flow: Flow | None, faults: FaultList) -> None:
    if vpd is not None and name.vpd != vpd:
        text = f"VPD {name.vpd} is not configured for this connection; expected {vpd}"
        faults.add(Fault(FileCode.F004, 0, None, text))
    if flow is not None and kind.flow != flow:
        text = f"A {kind.code} file goes {_DIRECTIONS[kind.flow]}, not {_DIRECTIONS[flow]}"
        faults.add(Fault(FileCode.F011, 0, None, text))


_MAX_ROW_FAULTS = 100
_CONTROL_LINES = 2
"""A header's count may be wrong by this many because the profile counts the header and trailer differently."""

_DIRECTIONS = {"esr_to_lms": "from ESR to the LMS", "lms_to_esr": "from the LMS to ESR"}


class _StructureScanner:
    """Scans one file's rows, expecting its kind's header, records and trailer."""

    def __init__(self, profile: Profile, name: FileName, kind: Kind, faults: FaultList) -> None:
        self._profile = profile
        self._name = name
        self._kind = kind
        self._faults = faults
        self._row_faults = FaultList(_MAX_ROW_FAULTS)
        """The errors of the last unusual row. They wait, because a cut in that row would explain them."""
        self._frame = Frame(profile, kind)
        self._started = not kind.header
        self._trailer_line = 0
        self._trailer_count: int | None = None
        self._counts: dict[bytes, int] = {}
        self._uncounted = 0  # data rows with no record type
        self.header: Header | None = None if kind.header else build_header(name, {})

    @property
    def by_type(self) -> dict[str, int]:
        return {code.decode("ascii"): count for code, count in self._counts.items()}

    @property
    def data_records(self) -> int:
        return sum(self._counts.values()) + self._uncounted

    def run(self, source: Content) -> None:
        counts, ordinary = self._counts, Form.RECORD
        row: Row | None = None
        for row in read_rows(source, self._frame):
            if row[0] is not ordinary or not self._started or self._trailer_line:
                self._handle_row(row)
            else:
                code = row[1]
                counts[code] = counts.get(code, 0) + 1
        if row and self._is_cut_off(row, is_ended=source.ends_with_line_break):
            self._report_cut(row[3], is_ended=source.ends_with_line_break)
        else:
            self._finish()
            self._report_row_faults()

    def _is_cut_off(self, last: Row, *, is_ended: bool) -> bool:
        """Whether the file stops early. A last line that is whole but does not fit points to the profile instead."""
        form, code, body, line, _, _ = last
        if not is_ended and self._is_unfinished(form, code, body):
            return self._trailer_line in (0, line)
        is_unknown = form is Form.OTHER and code not in self._frame.starts  # perhaps another kind of trailer
        if is_unknown or self._trailer_line or any(fault.line == line for fault in self._row_faults.listed):
            return False
        if self._kind.trailer is not None:
            return True
        stated = int(self.header.values.get("record_count", 0)) if self.header else 0
        missing = stated - self._profile.count_lines(self._kind, self.data_records)
        return missing > _CONTROL_LINES and self._profile.trailer_count != "ignore"

    def _is_unfinished(self, form: Form, code: bytes, body: bytes) -> bool:
        """Whether a last line without a line break is only the beginning of a line."""
        columns = body.count(self._frame.delimiter) + 1
        if form is Form.HEADER:
            width = len(self._profile.records[self._kind.header].columns)
            return columns < width or (columns == width and self._kind.trailer is not None)
        if form is Form.TRAILER:
            return self._is_trailer_unfinished(body, columns)
        if form is Form.MISCOUNTED:
            # Without a trailer, a profile may let such a record fail alone.
            is_required = self._kind.trailer is not None or not self._frame.by_record
            return columns < self._frame.widths[code] and is_required
        return form is Form.UNTYPED and any(start.startswith(body.lstrip(b'"')) for start in self._frame.starts)

    def _is_trailer_unfinished(self, body: bytes, columns: int) -> bool:
        if self._trailer_count is None:
            width = len(self._profile.records[self._kind.trailer or ""].columns)
            is_short = columns < width or (columns == width and body.endswith(self._frame.delimiter))
            return is_short and bool(self._row_faults.listed)
        expected = self._profile.count_lines(self._kind, self.data_records)
        is_wrong = self._trailer_count != expected and self._profile.trailer_count != "ignore"
        return is_wrong and str(expected).startswith(str(self._trailer_count).lstrip("0"))

    def _report_cut(self, line: int, *, is_ended: bool) -> None:
        for fault in self._row_faults.listed:
            if fault.line != line:
                self._faults.add(fault)
        self._faults.add(
            Fault(FileCode.F025, line, None, f"The file is cut off {'after' if is_ended else 'in'} line {line}")
        )

    def _report_row_faults(self) -> None:
        for fault in self._row_faults.listed:
            self._faults.add(fault)
        self._row_faults.listed.clear()

    def _handle_row(self, row: Row) -> None:
        """Handle any row that is not an ordinary record between header and trailer."""
        self._report_row_faults()
        form, _, body, line, _, _ = row
        first, self._started = not self._started, True
        if form is Form.HEADER:
            self._handle_header(line, body, first=first)
        elif form is Form.TOO_LONG:
            self._add_error(FileCode.F012, line, f"Line {line} is too long for any record")
            self._uncounted += 1
        else:
            if first:
                self._add_error(FileCode.F002, line, "The file does not begin with a header")
            if form is Form.TRAILER and not self._trailer_line:
                self._handle_trailer(line, body)
            else:
                self._handle_data_row(row)

    def _handle_header(self, line: int, body: bytes, *, first: bool) -> None:
        if first:
            self.header = read_header(self._profile, self._name, self._kind, body, line, self._row_faults)
        else:
            self._add_error(FileCode.F002, line, f"Line {line} is a second header")

    def _handle_trailer(self, line: int, body: bytes) -> None:
        self._trailer_line = line
        values = read_trailer(self._profile.syntax, self._profile.records[self._kind.trailer or ""], body)
        if values is None:
            self._add_error(FileCode.F005, line, "Trailer is not readable")
        elif "record_count" in values:
            self._trailer_count = int(values["record_count"])

    def _handle_data_row(self, row: Row) -> None:
        form, code, body, line, _, _ = row
        if self._trailer_line:
            self._add_error(FileCode.F005, line, f"Line {line} comes after the trailer")
        if form is Form.UNTYPED:
            self._add_error(FileCode.F010, line, f"Line {line} does not begin with a record type")
            self._uncounted += 1
            return
        if form is Form.MISCOUNTED and not self._frame.by_record:
            self._add_error(FileCode.F010, line, miscounted(self._frame, code, body, line))
        self._counts[code] = self._counts.get(code, 0) + 1

    def _finish(self) -> None:
        if not self._started:
            self._add_error(FileCode.F013, 0, "The file is empty")
        elif self._kind.trailer is None:
            if self.data_records and not self._kind.records:
                text = f"A {self._kind.code} file is a single header line, but {self.data_records} lines follow"
                self._add_error(FileCode.F005, 0, text)
        elif not self._trailer_line:
            self._add_error(FileCode.F005, 0, f"Trailer is missing after {self.data_records} records")
        elif self._trailer_count is not None:
            self._check_count("Trailer", self._trailer_line, self._trailer_count)
        if self.header and "record_count" in self.header.values:
            self._check_count("Header", 1, int(self.header.values["record_count"]))

    def _check_count(self, place: str, line: int, count: int) -> None:
        expected = self._profile.count_lines(self._kind, self.data_records)
        if count != expected and self._profile.trailer_count != "ignore":
            self._add_error(
                FileCode.F005, line, f"{place} count is {count}, but the file has {expected}", "record_count"
            )

    def _add_error(self, code: FileCode, line: int, text: str, column: str | None = None) -> None:
        self._row_faults.add(Fault(code, line, column, text))


def miscounted(frame: Frame, code: bytes, body: bytes, line: int) -> str:
    """Return the F010 message for a record with the wrong number of columns."""
    columns = body.count(frame.delimiter) + 1
    return f"Line {line}: {code.decode('ascii')} has {columns} columns, {frame.widths[code]} expected"
