"""Converts cell values to the text that a CSV export would contain."""

import re
from array import array
from datetime import datetime, time
from typing import Final

from shared.formats.parsing.cell_errors import CELL_ERROR, NO_RESULT
from shared.formats.parsing.dates import EXCEL_EPOCH, convert_serial
from shared.formats.parsing.rows import MAX_ROW_BYTES
from shared.formats.parsing.xlsx.package import Attributes, Contents, Package, PartHandler, refuse_size

_MAX_EXACT_NUMBER: Final = 10**15
"""Spreadsheets store 15 significant digits."""
_MAX_CACHED_DATES: Final = 20_000
_EPOCH_1904: Final = datetime(1904, 1, 1)  # noqa: DTZ001 - the caller applies the time zone
_FIRST_MARCH_1900: Final = 61
"""Excel treats 1900 as a leap year, so serials before this one are off by a day."""
_BUILT_IN_DATE_FORMATS: Final = frozenset(map(str, (*range(14, 23), *range(27, 37), 45, 47, *range(50, 59))))
_FORMAT_LITERALS: Final = re.compile(r'"[^"]*"|[\\_*].|\[[^\]]*\]')
_DATE_LETTERS: Final = re.compile(r"[dmyhs]", re.IGNORECASE)
_FORMAT_TOKENS: Final = re.compile(r'"([^"]*)"|\\(.)|([-/ ()])|[_*].|\[[^\]]*\]|(.)')
"""Quoted text, an escaped character, a sign that shows as it is, layout or colour, and a placeholder."""
_MAX_FORMAT_CHARACTERS: Final = 255
_ESCAPE: Final = re.compile(r"_x((?![Dd][89A-Fa-f])[0-9A-Fa-f]{4})_")
"""Matches the escape for characters that XML cannot represent. Surrogate escapes are left unchanged."""


class RichTextHandler(PartHandler):
    """Joins rich text runs into a string, skipping phonetic hints."""

    def __init__(self) -> None:
        super().__init__()
        self.runs: list[str] = []
        self._runs_before_hint = self._characters = 0

    def start(self, name: str, attributes: Attributes) -> None:
        """Record the start of a phonetic hint."""
        del attributes
        if name == "rPh":
            self._runs_before_hint = len(self.runs)

    def end(self, name: str) -> None:
        """Store a finished text run, or discard the runs of a phonetic hint."""
        if name == "t":
            self.runs.append("".join(self.text))
            self._characters += len(self.runs[-1]) + 1
            if self._characters > MAX_ROW_BYTES:
                raise refuse_size(f"{MAX_ROW_BYTES:,} characters in a cell")
        elif name == "rPh":
            del self.runs[self._runs_before_hint :]

    def take_string(self) -> str:
        """Return the collected string and reset the buffer."""
        string = "".join(self.runs)
        self.runs.clear()
        self._characters = 0
        return _ESCAPE.sub(lambda escape: chr(int(escape[1], 16)), string) if "_x" in string else string


class SharedStrings(RichTextHandler):
    """The workbook's shared string table, stored in one buffer.

    Separate Python strings would use five times as much memory.
    """

    def __init__(self, max_bytes: int) -> None:
        super().__init__()
        self._max_bytes = max_bytes
        self._buffer = bytearray()
        self._offsets = array("I", [0])

    def end(self, name: str) -> None:
        """Store a string when its element ends."""
        if name != "si":
            super().end(name)
            return
        self._buffer += self.take_string().encode()
        self._offsets.append(len(self._buffer))
        if len(self._buffer) + len(self._offsets) * self._offsets.itemsize > self._max_bytes:
            raise refuse_size(f"{self._max_bytes >> 20} MiB of different texts")

    def get(self, index: int) -> str:
        """Return the string at ``index``. Raises IndexError if it is out of range."""
        if index < 0:
            raise IndexError(index)
        return self._buffer[self._offsets[index] : self._offsets[index + 1]].decode()


class ValueConverter:
    """Converts a workbook's raw cell values to text."""

    def __init__(self, package: Package, contents: Contents, max_text_bytes: int) -> None:
        self._strings = SharedStrings(max_text_bytes)
        if contents.strings:
            package.parse(contents.strings, self._strings)
        self._date_styles, self._padded_styles = _read_styles(package, contents.styles)
        self._counts_from_1904 = contents.counts_from_1904
        self._dates: dict[float, str] = {}

    def convert(self, value: str, cell_type: str, style: str) -> str:
        """Convert a non-empty value to text. Raises ValueError or IndexError if it is malformed."""
        if cell_type == "s":
            return self._strings.get(int(value))
        if cell_type == "e":
            return value if CELL_ERROR.fullmatch(value) else NO_RESULT
        if cell_type == "b":
            return "no" if value.strip() in ("0", "false") else "yes"
        return self._convert_number(value, style) if cell_type == "n" else value

    def _convert_number(self, value: str, style: str) -> str:
        try:
            number = float(value)
        except ValueError:  # some applications store text without setting the cell type
            return value
        if style in self._date_styles and (timestamp := self._look_up_date(number)):
            return timestamp
        if not number.is_integer() or abs(number) >= _MAX_EXACT_NUMBER:
            return str(number)
        if number >= 0 and (template := self._padded_styles.get(style)):
            places = template.count("{}")
            digits = str(int(number)).zfill(places)
            extra = len(digits) - places + 1  # the first placeholder takes the digits that have no place
            return template.format(digits[:extra], *digits[extra:])
        return str(int(number))

    def _look_up_date(self, serial: float) -> str:
        if serial not in self._dates:
            if len(self._dates) >= _MAX_CACHED_DATES:
                self._dates.clear()
            self._dates[serial] = self._convert_date(serial)
        return self._dates[serial]

    def _convert_date(self, serial: float) -> str:
        """Convert a serial to an ISO 8601 date, time or datetime. Return an empty string if it is out of range."""
        if self._counts_from_1904:
            timestamp = convert_serial(serial, _EPOCH_1904)
        else:
            timestamp = convert_serial(serial + (0 <= serial < _FIRST_MARCH_1900 - 1), EXCEL_EPOCH)
        if timestamp is None:
            return ""
        if serial < 1:
            return timestamp.time().isoformat()
        return (timestamp.date() if timestamp.time() == time() else timestamp).isoformat()


def _read_styles(package: Package, part: str) -> tuple[set[str], dict[str, str]]:
    """Return the indexes of the cell styles that show dates or times, and the templates of those that add zeros."""
    elements = package.list_elements(part, {"numFmt", "xf"}) if part else []
    is_date, templates = dict.fromkeys(_BUILT_IN_DATE_FORMATS, True), {}
    for parent, _, attributes in elements:
        if parent == "numFmts":
            code = attributes.get("formatCode", "")[:_MAX_FORMAT_CHARACTERS]
            is_date[attributes["numFmtId"]] = _DATE_LETTERS.search(_FORMAT_LITERALS.sub("", code)) is not None
            templates[attributes["numFmtId"]] = _build_padding_template(code)
    formats = [attributes.get("numFmtId", "0") for parent, _, attributes in elements if parent == "cellXfs"]
    return (
        {str(style) for style, format_id in enumerate(formats) if is_date.get(format_id)},
        {str(style): templates[format_id] for style, format_id in enumerate(formats) if templates.get(format_id)},
    )


def _build_padding_template(code: str) -> str:
    """Convert a format for IDs, such as ``00000`` or ``"V-"0000``, for ``str.format``. Empty for any other format."""
    template = ""
    for quoted, escaped, sign, placeholder in _FORMAT_TOKENS.findall(code.partition(";")[0].lstrip("#")):
        if placeholder not in ("", "0") or {"{", "}"} & set(quoted + escaped):
            return ""
        template += "{}" if placeholder else quoted + escaped + sign
    return template if template.count("{}") > 1 else ""
