"""Parses HR Import's files, and writes its log."""

import csv
import io
import re
import sqlite3
from datetime import UTC, date, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

from sandbox.totara.state import TotaraSettings

Rows = list[dict[str, str]]

_HEADER: Final = re.compile(r"[^A-Za-z0-9 ?!_-]")
_TAGS: Final = re.compile(r"<[^<>]*>")
_DATES: Final = {
    "d/m/Y": (re.compile(r"^(?P<d>\d{1,2})/(?P<m>\d{1,2})/(?P<y>\d{4})$")),
    "m/d/Y": (re.compile(r"^(?P<m>\d{1,2})/(?P<d>\d{1,2})/(?P<y>\d{4})$")),
    "Y-m-d": (re.compile(r"^(?P<y>\d{4})-(?P<m>\d{1,2})-(?P<d>\d{1,2})$")),
}


class InvalidFileError(Exception):
    """Raised when the whole file is rejected. The message is written to the log."""


class NoFileError(Exception):
    """Raised when there is no file to import."""


class EmptyFileError(Exception):
    """Raised for a zero-byte file, which aborts the import."""


class ImportLog:
    """Writes log entries for one element of an import run."""

    def __init__(self, db: sqlite3.Connection, element: str, runid: int, now: int) -> None:
        self._db = db
        self._element = element
        self._runid = runid
        self._now = now

    def info(self, action: str, text: str) -> None:
        """Log a successful action."""
        self._add("info", action, text)

    def warning(self, action: str, text: str) -> None:
        """Log a warning."""
        self._add("warn", action, text)

    def error(self, action: str, text: str) -> None:
        """Log a failed action."""
        self._add("error", action, text)

    def _add(self, kind: str, action: str, text: str) -> None:
        self._db.execute(
            "insert into log (time, element, logtype, action, info, runid) values (?, ?, ?, ?, ?, ?)",
            (self._now, self._element, kind, action, text[:255], self._runid),
        )


def read(content: bytes, settings: TotaraSettings, required_columns: tuple[str, ...], journal: ImportLog) -> Rows:
    """Return the rows of a file by column. Raises InvalidFileError and EmptyFileError.

    Bytes outside the source's encoding are dropped silently, as are columns that are not enabled.
    """
    if not content:
        raise EmptyFileError
    text = content.decode(settings.encoding, errors="ignore").removeprefix("\ufeff")
    lines = list(csv.reader(io.StringIO(text, newline=""), delimiter=settings.delimiter))
    header = [name.strip() for name in lines[0]] if lines else []
    for name in header:
        if invalid := _HEADER.search(name):
            raise InvalidFileError(
                f'CSV file not valid. It contains invalid characters ("{invalid[0]}"). Fields in a CSV file must be '
                f'separated by a selected delimiter ("{settings.delimiter}").'
            )
    for name in required_columns:
        if name not in header:
            raise InvalidFileError(f'CSV file not valid, missing field "{name}"')
    rows = []
    for number, line in enumerate(lines[1:], start=1):
        if len(line) != len(header):
            journal.error(
                "populatesynctablecsv",
                f"Skipping row {number} in CSV file - {len(line)} fields found but {len(header)} fields expected. "
                "Please check the delimiters for this row.",
            )
            continue
        rows.append(dict(zip(header, (_TAGS.sub("", value).strip() for value in line), strict=True)))
    return rows


def parse_date(text: str, date_format: str) -> date | None:
    """Parse a date as PHP does (31 February becomes 3 March), or return None if it is malformed."""
    match = _DATES[date_format].match(text)
    if not match:
        return None
    year, month, number = (int(match[part]) for part in "ymd")
    if not 1 <= month <= 12:
        year, month = year + (month - 1) // 12, (month - 1) % 12 + 1
    return date(year, month, 1) + timedelta(days=number - 1)


def parse_timestamp(text: str, settings: TotaraSettings) -> int | None:
    """Parse a date (as midnight in the server's time zone) or a Unix timestamp, returning None otherwise."""
    parsed_date = parse_date(text, settings.date_format)
    if parsed_date:
        return int(datetime.combine(parsed_date, time(), ZoneInfo(settings.zone)).timestamp())
    return int(text) if text.isdigit() else None


def noon_timestamp(parsed_date: date) -> str:
    """Return the timestamp of noon UTC on a date, which is how profile dates are stored."""
    return str(int(datetime.combine(parsed_date, time(12), UTC).timestamp()))
