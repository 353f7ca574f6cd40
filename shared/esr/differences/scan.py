"""Reads a file once, in bounded memory, and lists its differences from a profile."""

import csv
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from shared.errors import FileRefusedError
from shared.esr.differences.model import Difference, ProfileChange
from shared.esr.differences.record_types import UnknownTypes
from shared.esr.differences.shapes import SAMPLE_ROWS, list_wrong_shapes, sample_columns
from shared.esr.differences.values import VALUE_CODES, InvalidValues
from shared.esr.differences.widths import ColumnCounts
from shared.esr.faults import FaultList, FileCode, RecordCode, is_warning
from shared.esr.framing import DATA, Form, Frame, read_rows
from shared.esr.header import read_header, read_trailer
from shared.esr.lines import open_content
from shared.esr.profile import Profile, list_profiles, load_profile
from shared.esr.specification.layout import Kind
from shared.esr.structure import Structure

_LAYOUT_CODES: Final = VALUE_CODES | {
    FileCode.F001, FileCode.F002, FileCode.F005, FileCode.F009, FileCode.F010, FileCode.F025, RecordCode.R105,
    RecordCode.R111,
}  # fmt: skip
_DELIMITERS: Final = "~|,;^\t"
_START_BYTES: Final = 16
_TRAILER_COUNTS: Final = ("data_records", "all_lines", "all_but_trailer")


def find_differences(path: Path, profile: Profile, structure: Structure, codes: Collection[str]) -> list[Difference]:
    """Return the differences of a file whose validation found errors with these codes. Raises OSError."""
    if FileCode.F020 in codes:
        return []
    if _LAYOUT_CODES.isdisjoint(codes):  # even valid values can be in the wrong columns
        return _check_shapes_only(path, profile, structure)
    built_in = [load_profile(name) for name in list_profiles()]
    differences = []
    if structure.name is None:
        forms = " or ".join(dict.fromkeys(profile.for_kind(code).names.form for code in profile.kinds))
        misnamed = Difference("file_name", 1, forms, "another name", advice="Set the kind's name in a profile.")
        if other := next((candidate for candidate in built_in if _accepts_name(candidate, path.name)), None):
            return [replace(misnamed, found=other.names.form, advice=f"Use --profile {other.name}.")]
        differences.append(misnamed)
    # A misnamed file is still compared, as the kind that allows the most record types.
    kind = structure.kind or max(profile.kinds.values(), key=lambda candidate: len(candidate.records))
    profile = profile.for_kind(kind.code)
    if other_syntax := list(_compare_separators(path, profile, kind)):
        return [*differences, *other_syntax]
    scan = _Scan(profile, kind, {code for candidate in built_in for code in candidate.records})
    scan.read(path)
    differences += [*scan.compare_control_lines(structure), *scan.compare_records()]
    if not differences and (
        errors := sorted(code for code in _LAYOUT_CODES.intersection(codes) if not is_warning(code))
    ):
        advice = "Run validate without --summary for the lines and columns."
        return [Difference("other", 1, "what the profile describes", f"errors {', '.join(errors)}", advice=advice)]
    return differences


def _check_shapes_only(path: Path, profile: Profile, structure: Structure) -> list[Difference]:
    if structure.kind is None:
        return []
    profile = profile.for_kind(structure.kind.code)
    samples, frame = _Samples(profile), Frame(profile, structure.kind)
    wanted = Counter({code: min(count, SAMPLE_ROWS) for code, count in structure.records_by_type.items()})
    remaining = sum(wanted[profile.records[name].code] for name in structure.kind.records)
    with open_content(path) as file:
        for form, code, body, _, _, _ in read_rows(file, frame):
            if form is Form.RECORD and samples.add(frame.layout_names[code], body):
                remaining -= 1
                if not remaining:  # most of a large file is training, which comes last
                    break
    return [difference for name in profile.records for difference in samples.list_differences(name)]


def _accepts_name(profile: Profile, name: str) -> bool:
    try:
        profile.parse_file_name(name)
    except FileRefusedError:
        return False
    return True


def _compare_separators(path: Path, profile: Profile, kind: Kind) -> Iterator[Difference]:
    with open_content(path) as file:
        start = file.read(_START_BYTES).decode("iso-8859-1")
    if profile.syntax.quoting == "none" and start.startswith('"'):
        change = ProfileChange(("physical", "quoting"), "always")
        yield Difference("quoting", 1, "plain values", "values in quotes", changes=(change,))
    header = profile.records[kind.header].code if kind.header else ""
    for sign in _DELIMITERS.replace(profile.delimiter, ""):
        if header and start.replace('"', "").startswith(header + sign):
            change = ProfileChange(("physical", "delimiter"), sign)
            yield Difference("delimiter", 1, repr(profile.delimiter), repr(sign), changes=(change,))


def _count_quoted_columns(row: str, delimiter: str) -> int:
    """Return the number of columns if quotes protect delimiters, or 0 if the row cannot be read in that way."""
    try:
        return len(next(csv.reader([row], delimiter=delimiter, strict=True)))
    except csv.Error:
        return 0


class _Samples:
    """The first rows of each record type that have the right number of columns."""

    def __init__(self, profile: Profile) -> None:
        self._profile = profile
        self._rows: dict[str, list[bytes]] = defaultdict(list)

    def add(self, name: str, body: bytes) -> bool:
        """Return whether the row was kept."""
        rows = self._rows[name]
        has_room = len(rows) < SAMPLE_ROWS
        if has_room:
            rows.append(body)
        return has_room

    def list_differences(self, name: str) -> Iterator[Difference]:
        profile = self._profile
        if bodies := self._rows.get(name):
            rows = [body.decode(profile.encoding, "replace").split(profile.syntax.separator) for body in bodies]
            yield from list_wrong_shapes(profile.records[name], name, sample_columns(rows, profile.syntax))


class _Scan:
    def __init__(self, profile: Profile, kind: Kind, public_codes: Collection[str]) -> None:
        self._profile = profile
        self._kind = kind
        self._unknown = UnknownTypes(profile, kind, public_codes)
        self._values = InvalidValues(profile)
        self._samples = _Samples(profile)
        self._widths = {name: ColumnCounts(profile, name) for name in (*kind.records, kind.header) if name}
        self._totals: Counter[str] = Counter()
        self._checked_rows = 0
        self._data_rows = 0
        self._quoted_rows = 0
        self._controls: dict[Form, bytes] = {}

    def read(self, path: Path) -> None:
        profile, frame = self._profile, Frame(self._profile, self._kind)
        with open_content(path) as file:
            for form, code, body, line, _, _ in read_rows(file, frame):
                self._unknown.add(form, code, body)
                if form not in DATA:
                    self._controls.setdefault(form, body)
                    continue
                self._data_rows += 1
                if form in (Form.RECORD, Form.BROKEN, Form.MISCOUNTED):
                    name, row = frame.layout_names[code], body.decode(profile.encoding, "replace")
                    self._totals[name] += 1
                    if form is Form.MISCOUNTED:
                        self._add_miscounted(name, row)
                        continue
                    self._checked_rows += 1
                    self._samples.add(name, body)
                    fields, faults = profile.rows[name].read(row, line)
                    if faults:
                        self._values.add(name, fields, faults)

    def _add_miscounted(self, name: str, row: str) -> None:
        profile = self._profile
        width = len(profile.records[name].columns)
        if profile.syntax.quoting == "none" and _count_quoted_columns(row, profile.delimiter) == width:
            self._quoted_rows += 1
        else:
            self._widths[name].add(row)

    def compare_control_lines(self, structure: Structure) -> Iterator[Difference]:
        if self._kind.header:
            yield from self._compare_header(structure)
        if self._kind.trailer and Form.TRAILER in self._controls:
            yield from self._compare_trailer(self._kind.trailer, self._controls[Form.TRAILER])

    def _compare_trailer(self, name: str, body: bytes) -> Iterator[Difference]:
        profile, layout = self._profile, self._profile.records[name]
        columns = body.count(profile.syntax.separator.encode("ascii")) + 1
        if columns != len(layout.columns):
            yield Difference("column_count", 1, f"{len(layout.columns)} columns", str(columns), name)
        values = read_trailer(profile.syntax, layout, body) or {}
        if "record_count" not in values or profile.trailer_count == "ignore":
            return
        stated = int(values["record_count"])
        fitting = [way for way in _TRAILER_COUNTS if profile.count_lines(self._kind, self._data_rows, way) == stated]
        if fitting and profile.trailer_count not in fitting:
            expected, found = f"a count of {profile.trailer_count}", f"a count of {fitting[0]}"
            advice = "Compare another file first, because this one may have lost or gained a line."
            change = ProfileChange(("control", "trailer_count"), fitting[0])
            yield Difference("trailer_count", 1, expected, found, advice=advice, changes=(change,))

    def _compare_header(self, structure: Structure) -> Iterator[Difference]:
        profile, name = self._profile, self._kind.header
        body = self._controls.get(Form.HEADER)
        if body is None:
            yield Difference("header", 1, f"a line of type {profile.records[name].code}", "none")
            return
        row = body.decode(profile.encoding, "replace")
        if row.count(profile.syntax.separator) + 1 != len(profile.records[name].columns):
            self._widths[name].add(row)
            yield from self._widths[name].list_differences(1)
        elif structure.name is not None:
            faults = FaultList(len(profile.records[name].columns))
            read_header(profile, structure.name, self._kind, body, 1, faults)
            for fault in faults.listed:
                if fault.code == FileCode.F009:
                    versions, advice = " or ".join(profile.interface_versions), "Set control.interface_versions."
                    yield Difference("header", 1, versions, "another version", name, fault.column or "", 1, advice)
                elif constant := profile.records[name].kept_columns[fault.column or ""].constant:
                    yield Difference("header", 1, constant, "another value", name, fault.column or "", 1)
                elif fault.code == FileCode.F002:
                    pattern, advice = profile.syntax.timestamps.pattern, "Check physical.timestamp and null_timestamp."
                    yield Difference("date_form", 1, pattern, "another form", name, fault.column or "", 1, advice)

    def compare_records(self) -> Iterator[Difference]:
        if self._quoted_rows:
            change = ProfileChange(("physical", "quoting"), "when_needed")
            yield Difference("quoting", self._quoted_rows, "plain values", "delimiters in quotes", changes=(change,))
        for name in self._profile.records:
            if total := self._totals[name]:
                yield from self._widths[name].list_differences(total)
                invalid = list(self._values.list_differences(name, total, self._checked_rows))
                yield from invalid
                # A length alone does not show that a column holds its neighbour's values.
                explained = {item.column for item in invalid if item.kind in ("date_form", "code_form", "number_form")}
                yield from (item for item in self._samples.list_differences(name) if item.column not in explained)
        yield from self._unknown.list_differences()
