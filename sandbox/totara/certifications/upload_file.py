"""Parses a completion upload file, which is either rejected whole or stored row by row with its errors."""

import csv
import io
import re
from collections import defaultdict
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

#: The file's columns and their maximum lengths.
COLUMNS: Final = {
    "username": 100, "certificationshortname": 255, "certificationidnumber": 100, "completiondate": 10, "duedate": 10,
}  # fmt: skip

_PARTS: Final = {"Y": r"(?P<Y>\d{4})", "y": r"(?P<y>\d{2})", "m": r"(?P<m>\d{1,2})", "d": r"(?P<d>\d{1,2})"}


class RefusedFileError(Exception):
    """Raised when the upload form rejects the whole file, with the message that the form displays."""


@dataclass(frozen=True, slots=True)
class UploadSettings:
    """The options on the upload form, and the time zones of the uploader and of the task's user."""

    action: int = 0
    """The import action: 0 saves to history, 1 certifies if more recent, 2 certifies uncertified users."""
    date_format: str = "Y-m-d"
    separator: str = ","
    quote: str = '"'
    encoding: str = "UTF-8"
    create_evidence: bool = False
    force_case_insensitive: bool = False
    """Ignored, because it had no observable effect in the real product."""
    uploader_zone: str = "Europe/London"
    task_zone: str = "Europe/London"


def read(content: bytes, settings: UploadSettings) -> list[dict[str, str]]:
    """Parse a file into rows keyed by column name. Raises RefusedFileError."""
    text = content.decode(settings.encoding, errors="ignore").removeprefix("\ufeff")
    lines = [
        line
        for line in csv.reader(io.StringIO(text, newline=""), delimiter=settings.separator, quotechar=settings.quote)
        if line
    ]
    if not lines:
        raise RefusedFileError("The CSV file is empty")
    header = [name.strip() for name in lines[0]]
    errors = [f"Unknown column '{name}'" for name in header if name not in COLUMNS]
    errors += [f"Missing required column '{name}'" for name in COLUMNS if name not in header]
    if errors:
        raise RefusedFileError("\n".join(errors))
    if any(len(line) != len(header) for line in lines):
        raise RefusedFileError("Invalid CSV file format - number of columns is not constant!")
    return [dict(zip(header, line, strict=True)) for line in lines[1:]]


def truncate_row(row: dict[str, str]) -> tuple[dict[str, str], str]:
    """Truncate over-long values and return the row together with the resulting errors."""
    too_long = [name for name, limit in COLUMNS.items() if len(row[name]) > limit]
    stored = {name: f"{row[name][: COLUMNS[name] - 3]}..." if name in too_long else row[name] for name in COLUMNS}
    return stored, "".join(f"fieldtoolarge_{name};" for name in too_long)


def parse_date(text: str, date_format: str) -> date | None:
    """Parse a date strictly, returning None if it is malformed or does not exist."""
    parts = _parse_date_parts(text, date_format)
    try:
        return date(*parts) if parts else None
    except ValueError:
        return None


def parse_date_with_rollover(text: str, date_format: str) -> date | None:
    """Parse a date, rolling over impossible ones (31 February becomes 3 March).

    Returns None if the text does not match the format.
    """
    parts = _parse_date_parts(text, date_format)
    if parts is None or parts[0] == 0:
        return None
    year, month, number = parts
    index = year * 12 + month - 1
    return date(index // 12, index % 12 + 1, 1) + timedelta(days=number - 1)


def midnight(day: date, zone: str) -> int:
    """Return the Unix timestamp of the start of a day in the given time zone."""
    return int(datetime.combine(day, time(), ZoneInfo(zone)).timestamp())


def find_conflicting_idnumbers(rows: list[dict[str, str]]) -> set[str]:
    """Return the idnumbers that appear with more than one short name."""
    names: dict[str, set[str]] = defaultdict(set)
    for row in rows:
        if row["certificationidnumber"].strip() and row["certificationshortname"].strip():
            names[row["certificationidnumber"].strip()].add(row["certificationshortname"].strip())
    return {idnumber for idnumber, short_names in names.items() if len(short_names) > 1}


def _parse_date_parts(text: str, date_format: str) -> tuple[int, int, int] | None:
    pattern = "".join(_PARTS.get(letter) or re.escape(letter) for letter in date_format)
    match = re.fullmatch(pattern, text, re.ASCII)
    if not match:
        return None
    named = match.groupdict()
    year = int(named["Y"]) if "Y" in named else int(named["y"]) + (1900 if int(named["y"]) >= 70 else 2000)
    return year, int(named["m"]), int(named["d"])
