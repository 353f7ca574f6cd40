"""Converts dates and numbers between ESR's file formats and the ISO forms that the services use."""

import re
from collections.abc import Iterable, MutableMapping, Sequence
from datetime import date, datetime, time

# Bounds a cache's memory for any input; it fits 90 years of dates, more than a real file has.
_MAX_CACHE_ENTRIES = 32_768
_TOKEN = re.compile(r"YYYY|YY|MON|Mon|MM|MI|DD|HH24|HH|SS")
_SYNONYMS = {"YY": "YYYY", "MON": "MM", "Mon": "MM", "HH24": "HH"}
_MONTH_NAMES = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
_MONTH_NUMBERS = {name.upper(): f"{number:02d}" for number, name in enumerate(_MONTH_NAMES, start=1)}
_ISO_ORDER = ("YYYY", "MM", "DD", "HH", "MI", "SS")
_ISO_DATE_LENGTH = 10
_ISO_MINUTE_LENGTH = len("2026-03-02T03:15")
_ISO_TIMESTAMP_LENGTH = 19


class TimeFormat:
    """A date or timestamp format, such as ``YYYYMMDD`` or ``YYYYMMDD HHMMSS``.

    ``MM`` means the month before ``HH`` and the minute after it. Oracle's ``MON``, ``Mon``, ``HH24`` and ``MI`` work
    too. Raises ValueError unless the pattern describes a complete date, with or without a time.

    ``is_recent`` allows ``YY`` for this century. In a record, 31-DEC-12 could be an expiry in 2012 or Oracle's 4712.
    """

    def __init__(self, pattern: str, *, is_recent: bool = False) -> None:
        tokens = []
        century = ""
        expression, template, last = "", "", 0
        offsets: dict[str, int] = {}
        for match in _TOKEN.finditer(pattern):
            token = "MI" if match[0] == "MM" and "HH" in tokens else _SYNONYMS.get(match[0], match[0])
            tokens.append(token)
            literal = pattern[last : match.start()]
            offsets[token] = len(pattern[:last].replace("HH24", "HH"))
            if match[0] in ("MON", "Mon"):
                expression += f"{re.escape(literal)}(?P<MM>[A-Za-z]{{3}})"
                template += f"{_escape_braces(literal)}{{{match[0]}}}"
            elif match[0] == "YY":
                expression += f"{re.escape(literal)}(?P<YYYY>[0-9]{{2}})"
                template += f"{_escape_braces(literal)}{{YY:02d}}"
                century = "20"
            else:
                expression += f"{re.escape(literal)}(?P<{token}>[0-9]{{{len(token)}}})"
                template += f"{_escape_braces(literal)}{{{token}:0{len(token)}d}}"
            last = match.end()
        if sorted(tokens) not in [sorted(_ISO_ORDER[:count]) for count in (3, 5, 6)] or (century and not is_recent):
            raise ValueError(f"{pattern!r} must contain YYYY, MM and DD (and optionally HH, MM and SS) once each")
        self.pattern = pattern
        self.has_time = "HH" in tokens
        self.cuts = (offsets["HH"], offsets["SS"]) if tokens[3:] == ["HH", "MI", "SS"] else None
        """Offsets of the hour and the second, including their separators; None unless the order is HH, MM, SS."""
        self._expression = re.compile(expression + re.escape(pattern[last:]))
        self._template = template + _escape_braces(pattern[last:])
        self._iso_order = tuple(token for token in _ISO_ORDER if token in tokens)
        self._iso = century + {3: "{}-{}-{}", 5: "{}-{}-{}T{}:{}:00", 6: "{}-{}-{}T{}:{}:{}"}[len(tokens)]

    def to_iso(self, text: str) -> str | None:
        """Convert to ``YYYY-MM-DD`` or ``YYYY-MM-DDTHH:MM:SS``. Return None if the text is invalid in this format."""
        match = self._expression.fullmatch(text)
        if match is None:
            return None
        year, month, *rest = match.group(*self._iso_order)
        iso = self._iso.format(year, _MONTH_NUMBERS.get(month.upper(), month), *rest)
        try:
            parsed = datetime.fromisoformat(iso)
        except ValueError:
            return None
        return iso if parsed.isoformat().startswith(iso) else None  # reject 24:00, which newer Pythons accept

    def from_iso(self, iso: str) -> str | None:
        """Convert an ISO value to this format. Return None unless it is a strict ISO value of the right kind."""
        if len(iso) != (_ISO_TIMESTAMP_LENGTH if self.has_time else _ISO_DATE_LENGTH):
            return None
        try:
            parsed = datetime.fromisoformat(iso)
        except ValueError:
            return None
        # fromisoformat also accepts forms such as 2026-W10-2. Allow only the form that the reader produces.
        if parsed.tzinfo is not None or not parsed.isoformat().startswith(iso):
            return None
        return self.write(parsed)

    def write(self, moment: datetime | date) -> str:
        """Format a date or naive local datetime, truncating fractional seconds."""
        clock = moment if isinstance(moment, datetime) else datetime.combine(moment, time())
        if clock.tzinfo is not None:
            raise ValueError("times in files must be naive local times")
        month = _MONTH_NAMES[clock.month - 1]
        return self._template.format(
            YYYY=clock.year, YY=clock.year % 100, MM=clock.month, MON=month.upper(), Mon=month, DD=clock.day,
            HH=clock.hour, MI=clock.minute, SS=clock.second,
        )  # fmt: skip


def _cache_put(table: MutableMapping[str, str] | MutableMapping[str, str | None], key: str, value: str) -> None:
    if len(table) >= _MAX_CACHE_ENTRIES:
        table.clear()
    table[key] = value


def _escape_braces(literal: str) -> str:
    return literal.replace("{", "{{").replace("}", "}}")


class IsoTable(dict[str, str | None]):
    """Caches the ISO form of each date text: ``""`` for an empty equivalent, None for an invalid date.

    Timestamps rarely repeat, so their days, minutes of the day and seconds of the minute are cached separately. (A
    table of all seconds of the day would not fit in the CPU cache.)
    """

    __slots__ = ("_cuts", "_days", "_empties", "_formats", "_minutes", "_seconds", "_texts")

    def __init__(self, formats: Sequence[TimeFormat], empties: Iterable[str]) -> None:
        self._formats = tuple(formats)
        self._empties = frozenset(empties)
        self._cuts = self._formats[0].cuts or (0, 0)
        self._days: dict[str, str] = {}
        self._minutes: dict[str, str] = {}
        self._seconds: dict[str, str] = {}
        self._texts: dict[str, str] = {}
        super().__init__()

    def __missing__(self, text: str) -> str | None:
        minute, second = self._cuts
        try:
            return self._days[text[:minute]] + self._minutes[text[minute:second]] + self._seconds[text[second:]]
        except KeyError:
            return self._look_up(text)

    def _look_up(self, text: str) -> str | None:
        if text in self._empties:
            _cache_put(self, text, "")
            return ""
        for time_format in self._formats:
            iso = time_format.to_iso(text)
            if iso is not None:
                self._cache_result(time_format, text, iso)
                return iso
        return None  # not cached: invalid values are unbounded

    def _cache_result(self, time_format: TimeFormat, text: str, iso: str) -> None:
        if not time_format.has_time:
            _cache_put(self, text, iso)
        elif time_format.cuts == self._cuts:
            minute, second = self._cuts
            _cache_put(self._days, text[:minute], iso[:_ISO_DATE_LENGTH])
            self._minutes[text[minute:second]] = iso[_ISO_DATE_LENGTH:_ISO_MINUTE_LENGTH]
            self._seconds[text[second:]] = iso[_ISO_MINUTE_LENGTH:]

    def text_of(self, iso: str) -> str | None:
        """Return the file text that parses back to ``iso``, or None if no format can represent it."""
        cached = self._texts.get(iso)
        if cached is not None:
            return cached
        for time_format in self._formats:
            text = time_format.from_iso(iso)
            if text is not None and self[text] == iso:
                _cache_put(self._texts, iso, text)
                return text
        return None


def number_pattern(length: int, scale: int) -> re.Pattern[str]:
    """Compile the pattern for ``N(length, scale)``: up to ``length`` digits, with ``scale`` decimal places.

    The leading zero is optional, because Oracle writes ``.5``.
    """
    whole = length - scale
    if scale == 0:
        return re.compile(rf"-?[0-9]{{1,{whole}}}")
    if whole == 0:
        return re.compile(rf"-?0?\.[0-9]{{1,{scale}}}")
    return re.compile(rf"-?(?:[0-9]{{1,{whole}}}(?:\.[0-9]{{1,{scale}}})?|\.[0-9]{{1,{scale}}})")


def fixed_number_pattern(length: int) -> re.Pattern[str]:
    """Compile the pattern for ``L(length)``: exactly ``length`` digits, zero-padded."""
    return re.compile(rf"[0-9]{{{length}}}")
