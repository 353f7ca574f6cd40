"""Parses dates and times as British users, spreadsheets and LMSs write them: day before month."""

import re
from datetime import datetime, timedelta
from typing import Final, Generic, Literal, TypeVar

CENTURY_PIVOT: Final = 70
"""Two-digit years from this value are in the 1900s, as in POSIX."""

BIRTH_CENTURY_PIVOT: Final = 30
"""The two-digit year pivot for dates of birth, matching Excel's."""

Order = Literal["day", "month"]
LocationT = TypeVar("LocationT")

_MONTHS: Final = (
    "january february march april may june july august september october november december".split()  # noqa: SIM905
)
_TIME: Final = (
    r"(?:(?:,? +(?:at )?|T)(?P<hour>\d{1,2})[:.](?P<minute>\d\d)(?::(?P<second>\d\d)(?:\.\d+)?)?"
    r"(?: ?(?P<half>[ap])\.?m\.?)?)?"
)
_WEEKDAY: Final = r"(?:(?:mon|tues?|wed(?:nes)?|thu(?:rs?)?|fri|sat(?:ur)?|sun)(?:day)?\.?,? +)?"
_FORMS: Final = tuple(
    re.compile(form + _TIME, re.IGNORECASE | re.ASCII)
    for form in (
        r"(?P<day>\d{1,2})(?P<sign>[/.-])(?P<month>\d{1,2})(?P=sign)(?P<year>\d{4}|\d\d)",
        r"(?P<year>\d{4})(?P<sign>[/.-])(?P<month>\d{1,2})(?P=sign)(?P<day>\d{1,2})",
        _WEEKDAY + r"(?P<day>\d{1,2})(?:st|nd|rd|th)?[ -]*(?:of )?(?P<name>[a-z]{3,9})\.?,?[ -]*(?P<year>\d{4}|\d\d)",
        _WEEKDAY + r"(?P<name>[a-z]{3,9})\.? +(?P<day>\d{1,2})(?:st|nd|rd|th)?,? +(?P<year>\d{4})",
        r"(?P<year>(?:19|20)\d\d)(?P<month>\d\d)(?P<day>\d\d)",
    )
)
_SERIAL: Final = re.compile(r"[1-9][0-9]{4}(?:\.[0-9]+)?")
"""A spreadsheet date serial (days since 30 December 1899). Shorter values are treated as years or numbers."""
EXCEL_EPOCH: Final = datetime(1899, 12, 30)  # noqa: DTZ001 - the caller applies the time zone
_DAY_MILLISECONDS: Final = 86_400_000
_NUMBERS: Final = re.compile(r"\s*([0-9]{1,2})[/.-]([0-9]{1,2})[/.-](?:[0-9]{4}|[0-9]{2})(?![0-9])")


def parse_datetime(text: str, *, birth: bool = False) -> datetime | None:
    """Parse a date and optional time (default midnight). Return None if the text is not a date."""
    text = " ".join(text.split())  # also normalises thin and non-breaking spaces
    if is_serial(text):
        return convert_serial(float(text), EXCEL_EPOCH)
    for form in _FORMS:
        if match := form.fullmatch(text):
            return _build_datetime(match.groupdict(), BIRTH_CENTURY_PIVOT if birth else CENTURY_PIVOT)
    return None


def parse_typed_datetime(text: str, *, birth: bool = False) -> datetime | None:
    """Parse a date that a user typed. Five digits are a typing error here, not a spreadsheet's serial date."""
    return None if is_serial(text) else parse_datetime(text, birth=birth)


def is_serial(text: str) -> bool:
    """Return whether the text could be a spreadsheet's day number."""
    return _SERIAL.fullmatch(text.strip()) is not None


def convert_serial(serial: float, epoch: datetime) -> datetime | None:
    """Convert a spreadsheet's serial date to a datetime, to the second; None if it is out of range.

    23:59:59.997, which is how SQL Server writes the end of a day, stays on its day.
    """
    try:
        days, milliseconds = divmod(round(serial * _DAY_MILLISECONDS), _DAY_MILLISECONDS)
        seconds = min(milliseconds + 500, _DAY_MILLISECONDS - 1) // 1000
        return epoch + timedelta(days=days, seconds=seconds) if days >= 0 else None
    except (OverflowError, ValueError):
        return None


class MonthFirstDetector(Generic[LocationT]):
    """Detects whether a table uses month-first dates, which would cause its ambiguous dates to be misread."""

    def __init__(self) -> None:
        self.location: LocationT | None = None
        """The location of the first month-first date, or None once a day-first date has been seen."""
        self.day_first = False
        """Whether any date has the day first. A month above 12 is then a typo, and an error in its row only."""

    def add(self, text: str, location: LocationT) -> None:
        """Check one date of the table."""
        order = detect_date_order(text)
        if order == "day":
            self.location, self.day_first = None, True
        elif order == "month" and self.location is None and not self.day_first:
            self.location = location


def detect_date_order(text: str) -> Order | None:
    """Return whether a numeric date must have the day or the month first; None if ambiguous or not a date."""
    match = _NUMBERS.match(text)
    if match is None:
        return None
    first, second = int(match[1]), int(match[2])
    if second > 12 >= first:
        return "month"
    return "day" if first > 12 >= second else None


def _build_datetime(parts: dict[str, str | None], pivot: int) -> datetime | None:
    year, hour = parts["year"] or "", int(parts["hour"] or 0)
    if len(year) == 2:
        year = f"{'19' if int(year) >= pivot else '20'}{year}"
    if half := parts["half"]:
        if not 1 <= hour <= 12:
            return None
        hour = hour % 12 + (12 if half in "pP" else 0)
    month = int(parts.get("month") or 0) or _month_number(parts.get("name") or "")
    clock = (hour, int(parts["minute"] or 0), int(parts["second"] or 0))
    try:
        return datetime(int(year), month, int(parts["day"] or 0), *clock)  # noqa: DTZ001 - caller applies the zone
    except ValueError:
        return None


def _month_number(name: str) -> int:
    """Return the number of the month whose name starts with ``name``, or 0 if there is none."""
    prefix = name.casefold()
    return next((number for number, month in enumerate(_MONTHS, start=1) if month.startswith(prefix)), 0)
