"""Parses a file's header and trailer: its sender, its name and the period it covers."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime, time
from pathlib import PurePath

from shared.esr.faults import Fault, FaultList, FileCode
from shared.esr.profile import Profile
from shared.esr.specification.layout import Column, FileName, Kind, RecordLayout
from shared.esr.specification.syntax import Syntax

_SHORT_VPD = re.compile(r"[0-9]{1,6}")
_NUMBER = re.compile(r"0*[0-9]{1,9}")
_TIMESTAMP_COLUMNS = ("created", "previous_run", "current_run", "as_at")


@dataclass(frozen=True, slots=True)
class Header:
    """The header line. Times are naive and local; ``previous_run`` is None in a full file.

    A header may lack any of these. One time then stands for the other, or else the start of the day in the file's name
    does. The VPD and the name come from the file's name, and ``interface_version`` is empty.
    """

    file_name: str
    created: datetime
    vpd: str
    previous_run: datetime | None
    current_run: datetime
    interface_version: str
    values: Mapping[str, str] = field(default_factory=dict, compare=False)
    """Every retained column, with dates in ISO form."""


def read_header(
    profile: Profile, name: FileName, kind: Kind, body: bytes, line: int, faults: FaultList
) -> Header | None:
    """Parse the header and add its errors to ``faults`` (F002, F003, F004, F009); None if it is unreadable.

    A full file that is named after its request may use either name in its header.
    """
    profile = profile.for_kind(kind.code)
    layout = profile.records[kind.header]
    parts = body.decode(profile.encoding, "replace").split(profile.syntax.separator)
    if len(parts) != len(layout.columns):
        text = f"Header has {len(parts)} columns, {len(layout.columns)} expected"
        faults.add(Fault(FileCode.F002, line, None, text))
        return None
    values = {column.name: part for column, part in zip(layout.columns, parts, strict=True) if column.kept}
    for fault in _check_identity(profile, name, kind, values, line):
        faults.add(fault)
    invalid = _convert_values(profile.syntax, layout, values)
    for column, expected in invalid.items():
        faults.add(Fault(FileCode.F002, line, column, f"{column} in the header is not {expected}"))
    return None if invalid else build_header(name, values)


def build_header(name: FileName, values: Mapping[str, str]) -> Header:
    """Return what is known of a file from its name and the values of its header, if it has one."""
    times = {column: datetime.fromisoformat(values[column]) for column in _TIMESTAMP_COLUMNS if values.get(column)}
    created = times.get("created") or times.get("as_at") or times.get("current_run")
    created = created or datetime.combine(name.date, time())
    return Header(
        file_name=values.get("file_name", name.name),
        created=created,
        vpd=values.get("vpd", name.vpd),
        previous_run=times.get("previous_run"),
        current_run=times.get("current_run") or times.get("as_at") or created,
        interface_version=values.get("interface_version", ""),
        values=values,
    )


def read_trailer(syntax: Syntax, layout: RecordLayout, body: bytes) -> dict[str, str] | None:
    """Return the trailer's retained columns, or None if it is unreadable."""
    parts = body.decode(syntax.encoding, "replace").split(syntax.separator)
    if len(parts) != len(layout.columns):
        return None
    values = {column.name: part for column, part in zip(layout.columns, parts, strict=True) if column.kept}
    return None if _convert_values(syntax, layout, values) else values


def _convert_values(syntax: Syntax, layout: RecordLayout, values: dict[str, str]) -> dict[str, str]:
    """Convert dates to ISO form in place. Return the invalid columns, each with what was expected."""
    invalid = {}
    for name, column in layout.kept_columns.items():
        if column.constant and values[name] != column.constant:
            invalid[name] = column.constant
        elif name in ("record_count", "sequence") and not _NUMBER.fullmatch(values[name]):
            invalid[name] = "a number"
        elif column.is_date or name in _TIMESTAMP_COLUMNS:
            iso = _read_time(syntax, column, values[name])
            values[name] = iso or ""
            if iso is None:
                invalid[name] = "a valid time"
    return invalid


def _read_time(syntax: Syntax, column: Column, text: str) -> str | None:
    if not text and not column.required:
        return ""
    if text == syntax.null_timestamp:
        return "" if column.name == "previous_run" or not column.required else None
    day = syntax.dates.to_iso(text) if column.type in ("D", "DT") else None
    return day or syntax.timestamps.to_iso(text)


def _check_identity(
    profile: Profile, name: FileName, kind: Kind, values: Mapping[str, str], line: int
) -> Iterator[Fault]:
    names = {name.name.upper(), PurePath(name.name).stem.upper()}
    if kind.code != name.kind:
        names.add(profile.file_name(name.vpd, kind.code, name.date, name.seq, name.parts).upper())
    if values.get("file_name", name.name).upper() not in names:
        text = f"File name in the header differs from the file's name {name.name}"
        yield Fault(FileCode.F003, line, "file_name", text)
    vpd = values.get("vpd", name.vpd)
    if name.vpd and vpd != name.vpd:
        shown = f" {vpd}" if _SHORT_VPD.fullmatch(vpd) else ""
        yield Fault(FileCode.F004, line, "vpd", f"VPD{shown} in the header differs from the file's VPD {name.vpd}")
    versions = profile.interface_versions
    column = profile.records[kind.header].kept_columns.get("interface_version")
    if column and not column.constant and values[column.name] not in versions:
        text = f"Interface version is not supported; expected {' or '.join(versions)}"
        yield Fault(FileCode.F009, line, column.name, text)
