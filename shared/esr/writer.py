"""Writes ESR files that the reader reads back unchanged."""

import io
from collections.abc import Iterable, Mapping
from datetime import date, datetime
from typing import BinaryIO

from shared.errors import RecordError
from shared.esr.faults import RecordCode
from shared.esr.lines import MAX_LINE_BYTES
from shared.esr.profile import Profile
from shared.esr.specification.layout import Column
from shared.esr.specification.syntax import Syntax

#: In Generic Outbound, a full file request is always numbered 00000001 (``counter: fixed_1`` in the profile).
REQUEST_NUMBER = 1


def write_file(
    profile: Profile,
    kind: str,
    *,
    vpd: str,
    date: date,
    seq: int,
    created: datetime,
    previous_run: datetime | None,
    current_run: datetime,
    records: Iterable[tuple[str, Mapping[str, str]]],
    interface_version: str | None = None,
    envelope: Mapping[str, str] | None = None,
) -> bytes:
    """Build a complete file in memory and return its bytes. See ``write_records``."""
    target = io.BytesIO()
    write_records(
        target,
        profile,
        kind,
        vpd=vpd,
        date=date,
        seq=seq,
        created=created,
        previous_run=previous_run,
        current_run=current_run,
        records=records,
        interface_version=interface_version,
        envelope=envelope,
    )
    return target.getvalue()


def write_records(
    target: BinaryIO,
    profile: Profile,
    kind: str,
    *,
    vpd: str,
    date: date,  # the date in the file name
    seq: int,
    created: datetime,
    previous_run: datetime | None,
    current_run: datetime,
    records: Iterable[tuple[str, Mapping[str, str]]],
    interface_version: str | None = None,
    envelope: Mapping[str, str] | None = None,
) -> int:
    """Write the header, the records in order and the trailer. Return the number of records written.

    Memory use is constant, unless the header counts the records. ``records`` holds (layout, columns) pairs, with dates
    in ISO form. Times must be naive local times. If ``previous_run`` is None, the null timestamp is written.
    ``interface_version`` defaults to the profile's first version. ``envelope`` has further values for the file's name,
    header and trailer.

    Raises RecordError if a field is missing, too long, an invalid date or contains a forbidden character; ``target`` is
    then left with a partial file. Raises ValueError for caller errors: a kind, record type or field that is not in the
    profile, an unsupported version, a time-zone-aware time, or a request with a sequence number other than 1.
    """
    if kind not in profile.kinds:
        raise ValueError(f"{kind} is not a file kind in profile {profile.name}")
    version = profile.interface_versions[0] if interface_version is None else interface_version
    if version not in profile.interface_versions:
        raise ValueError(f"interface version {version} is not in profile {profile.name}")
    if profile.kinds[kind].mode == "request" and seq != REQUEST_NUMBER:
        raise ValueError(f"a {kind} file must have the number {REQUEST_NUMBER}")
    profile, file_kind = profile.for_kind(kind), profile.kinds[kind]
    values: dict[str, str | datetime | None] = {
        **(envelope or {}),
        "file_name": profile.file_name(vpd, kind, date, seq, envelope),
        "created": created,
        "created_time": f"{created:%H%M%S}",
        "vpd": vpd,
        "previous_run": previous_run,
        "current_run": current_run,
        "interface_version": version,
        "as_at": current_run,
        "sequence": str(seq),
    }

    def write_row(name: str, row: str) -> None:
        if not profile.records[name].is_typed:
            row = row.partition(profile.syntax.separator)[2]
        target.write((profile.syntax.quote(row) + profile.syntax.line_ending).encode(profile.encoding))

    if file_kind.header:
        if "record_count" in profile.records[file_kind.header].kept_columns:
            records = list(records)
            values["record_count"] = str(profile.count_lines(file_kind, len(records)))
        write_row(file_kind.header, _control_line(profile, file_kind.header, values))
    count = 0
    for code, fields in records:
        count += 1
        write_row(code, _record_line(profile, kind, code, fields, count))
    if file_kind.trailer is not None:
        values["record_count"] = str(profile.count_lines(file_kind, count))
        write_row(file_kind.trailer, _control_line(profile, file_kind.trailer, values))
    return count


def _control_line(profile: Profile, name: str, values: Mapping[str, str | datetime | None]) -> str:
    layout = profile.records[name]
    cells = [
        _format_control_value(profile.syntax, column, values.get(column.name, "")) for column in layout.columns[1:]
    ]
    return profile.syntax.separator.join((layout.code, *cells))


def _format_control_value(syntax: Syntax, column: Column, value: str | datetime | None) -> str:
    if column.constant or not column.kept or value == "":
        return column.constant
    if value is None:
        return syntax.null_timestamp
    if isinstance(value, str) and not column.is_date:
        return value.zfill(column.length) if column.type == "L" else value
    timestamp = datetime.fromisoformat(value) if isinstance(value, str) else value
    return (syntax.dates if column.type == "D" else syntax.timestamps).write(timestamp)


def _record_line(profile: Profile, kind: str, code: str, fields: Mapping[str, str], position: int) -> str:
    if code not in profile.kinds[kind].records:
        raise ValueError(f"record type {code} is not allowed in {kind} files")
    row = profile.rows[code]
    for fault in row.check(fields):
        if fault.code == RecordCode.R108:
            raise ValueError(fault.text)
        if not fault.warning:
            raise RecordError(fault.code, f"Record {position} ({code}): {fault.text}.")
    line = row.line(fields)
    if len(line.encode(profile.encoding)) + len(profile.syntax.line_ending) > MAX_LINE_BYTES:
        raise RecordError(RecordCode.R102, f"Record {position} ({code}) is too long for a line.")
    return line
