"""Writes ESR files that the reader reads back unchanged."""

import io
from collections.abc import Iterable, Mapping
from datetime import date, datetime
from typing import BinaryIO

from shared.errors import RecordError
from shared.esr.faults import RecordCode
from shared.esr.lines import MAX_LINE_BYTES
from shared.esr.profile import Profile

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
) -> int:
    """Write the header, the records in order and the trailer. Return the number of records written.

    Memory use is constant. ``records`` holds (record type, fields) pairs in the form that the reader produces. Times
    must be naive local times. If ``previous_run`` is None, the null timestamp is written. A request's short header
    contains only ``current_run``. ``interface_version`` defaults to the profile's first version.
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
    format_timestamp = profile.syntax.timestamps.write
    header = {
        "file_name": profile.file_name(vpd, kind, date, seq),
        "created": format_timestamp(created),
        "vpd": vpd,
        "previous_run": profile.syntax.null_timestamp if previous_run is None else format_timestamp(previous_run),
        "current_run": format_timestamp(current_run),
        "interface_version": version,
        "as_at": format_timestamp(current_run),
    }
    end = profile.syntax.line_ending

    def write_line(line: str) -> None:
        target.write((line + end).encode(profile.encoding))

    write_line(_control_line(profile, profile.kinds[kind].header, header))
    count = 0
    for code, fields in records:
        count += 1
        write_line(_record_line(profile, kind, code, fields, count))
    trailer = profile.kinds[kind].trailer
    if trailer is not None:
        counted = count + 2 if profile.trailer_count == "all_lines" else count
        write_line(_control_line(profile, trailer, {"record_count": str(counted)}))
    return count


def _control_line(profile: Profile, name: str, values: Mapping[str, str]) -> str:
    layout = profile.records[name]
    return profile.delimiter.join((layout.code, *(values.get(column.name, "") for column in layout.columns[1:])))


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
