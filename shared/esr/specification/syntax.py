"""The physical format of a profile's files: encoding, delimiter, line endings and dates."""

import csv
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date
from typing import Literal, cast, get_args

from shared.errors import ConfigurationError
from shared.esr.specification.layout import Column
from shared.esr.specification.yaml_source import Section
from shared.esr.values import IsoTable, TimeFormat

ColumnCount = Literal["strict", "record"]
Quoting = Literal["none", "when_needed", "always"]

#: Oracle's date for "no end".
END_OF_TIME = date(4712, 12, 31)
#: Separates the values of an unquoted row, which may contain the delimiter.
_UNIT_SEPARATOR = "\x1f"

#: Encodings in which delimiters, digits and line endings are single ASCII bytes.
_ENCODINGS = ("iso-8859-1", "iso-8859-15", "windows-1252", "utf-8", "us-ascii")
#: These settings are informational: each has only one supported value.
_SINGLE_VALUE_SETTINGS = {"escaping": "none", "timezone": "Europe/London"}
#: The Windows-1252 characters for bytes that are control characters in ISO 8859. Curly apostrophes become plain ones so
#: that names compare equal everywhere.
_WINDOWS_1252_REPLACEMENTS = {byte: bytes([byte]).decode("windows-1252", "replace") for byte in range(0x80, 0xA0)}
_WINDOWS_1252_REPLACEMENTS |= dict.fromkeys((0x91, 0x92), "'")
_SETTINGS = (
    *_SINGLE_VALUE_SETTINGS,
    "encoding",
    "quoting",
    "windows_signs",
    "delimiter",
    "header_row",
    "column_count",
    "line_ending",
    "blank_lines",
    "date",
    "timestamp",
    "null_timestamp",
    "open_end_dates",
)


@dataclass(frozen=True, slots=True)
class Syntax:
    """The physical format of a file.

    ``line_ending`` is used for writing; any line ending is accepted when reading. ``column_count`` controls whether a
    wrong number of columns invalidates the whole file or only that record.
    """

    encoding: str
    delimiter: str
    column_count: ColumnCount
    line_ending: str
    dates: TimeFormat
    timestamps: TimeFormat
    null_timestamp: str
    open_end_dates: tuple[str, ...]
    signs: Mapping[int, str] = field(default_factory=dict)
    """Known replacements for characters that are forbidden in values."""
    _tables: dict[tuple[str, bool], IsoTable] = field(default_factory=dict, repr=False, compare=False)
    quoting: Quoting = "none"

    @property
    def separator(self) -> str:
        """The character between the values of a row after ``unquote`` and before ``quote``."""
        return self.delimiter if self.quoting == "none" else _UNIT_SEPARATOR

    def unquote(self, line: bytes) -> bytes:
        """Return a line of a file as plain values with ``separator`` between them."""
        if self.quoting == "none":
            return line
        # Latin-1 passes every byte through. A stray carriage return would stop the parser, and is as invalid as NUL.
        text = line.decode("latin-1").replace("\r", "\0")
        if self.delimiter != _UNIT_SEPARATOR:
            text = text.replace(_UNIT_SEPARATOR, "\0")  # or it would split its value
        values = next(csv.reader([text], delimiter=self.delimiter), [])
        return _UNIT_SEPARATOR.join(values).encode("latin-1")

    def quote(self, row: str) -> str:
        """Return a row as a line of a file."""
        if self.quoting == "none":
            return row
        return self.delimiter.join(map(self._quote_value, row.split(_UNIT_SEPARATOR)))

    def _quote_value(self, value: str) -> str:
        if self.quoting == "always" or self.delimiter in value or '"' in value:
            return '"' + value.replace('"', '""') + '"'
        return value

    def table_of(self, column: Column) -> IsoTable:
        """Return the date cache for a column. Similar columns share one, to save memory.

        In an optional column, an open-end date counts as empty.
        """
        cache_key = (column.type, column.required)
        if cache_key not in self._tables:
            formats = {"D": (self.dates,), "T": (self.timestamps,), "DT": (self.timestamps, self.dates)}
            empties = () if column.required else (*filter(None, self.open_end_dates), self.null_timestamp)
            self._tables[cache_key] = IsoTable(formats[column.type], empties)
        return self._tables[cache_key]


def read_syntax(section: Section) -> Syntax:
    """Read the ``physical`` section. Raises ConfigurationError if it is invalid or unsupported."""
    section.only(_SETTINGS)
    for setting, supported in _SINGLE_VALUE_SETTINGS.items():
        section.one_of(setting, (supported,))
    if section.flag("header_row", default=False):
        raise ConfigurationError(
            f"{section.place}: header_row true is not supported. Describe the headings as a header."
        )
    section.section("blank_lines").one_of("read", ("ignore",))
    endings = section.section("line_ending")
    endings.one_of("read", ("any",))
    delimiter = section.text("delimiter")
    if len(delimiter) != 1 or not delimiter.isascii() or delimiter.isalnum() or delimiter in '\r\n\0"':
        raise ConfigurationError(
            f"{section.place}: delimiter must be a single ASCII character that is not a letter, digit or line ending."
        )
    dates = _read_time_format(section, "date", has_time=False)
    open_end_dates = section.texts("open_end_dates")
    if f"{END_OF_TIME:%Y%m%d}" in open_end_dates:  # the default must survive a change of the date format
        open_end_dates = tuple(dict.fromkeys((*open_end_dates, dates.write(END_OF_TIME))))
    return Syntax(
        quoting=cast("Quoting", section.one_of("quoting", get_args(Quoting))),
        encoding=section.one_of("encoding", _ENCODINGS),
        delimiter=delimiter,
        column_count=cast("ColumnCount", section.one_of("column_count", get_args(ColumnCount))),
        line_ending={"crlf": "\r\n", "lf": "\n"}[endings.one_of("write", ("crlf", "lf"))],
        dates=dates,
        timestamps=_read_time_format(section, "timestamp", has_time=True),
        null_timestamp=section.word("null_timestamp"),
        open_end_dates=open_end_dates,
        signs=_WINDOWS_1252_REPLACEMENTS
        if section.one_of("windows_signs", ("read", "refuse"), "read") == "read"
        else {},
    )


def _read_time_format(section: Section, key: str, *, has_time: bool) -> TimeFormat:
    try:
        time_format = TimeFormat(section.text(key))
    except ValueError as error:
        raise ConfigurationError(f"{section.place}: {key} {error}.") from error
    if time_format.has_time != has_time:
        raise ConfigurationError(
            f"{section.place}: {key} has the wrong format. Date formats must not include a time of day, and timestamp "
            "formats must include one, in capitals, such as HHMMSS."
        )
    return time_format
