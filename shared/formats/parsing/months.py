"""Reads the months of a table, which may leave their year to a title or to the sheet's name."""

import re
from datetime import date
from typing import Final, NamedTuple

from shared.formats.parsing.dates import parse_datetime

_FORMS: Final = (
    (re.compile(r"([a-z]{3,9})\.?[ ,/'\u2019\u2013-]*(\d{4}|\d\d)", re.IGNORECASE), r"1 \1 \2"),
    (re.compile(r"(\d\d?)[/.-](\d{4})"), r"1/\1/\2"),
    (re.compile(r"(\d{4})[/-](\d\d?)"), r"\1-\2-1"),
)
"""Ways to write a month without a day, and how to make a date of each."""
_FINANCIAL_YEAR: Final = re.compile(r"(?<![\d/-])(?:20)?(\d\d) ?[/_\u2013-] ?(?:20)?(\d\d)(?![\d/-])")
_APRIL: Final = 4


class Year(NamedTuple):
    """A calendar year, or the NHS's financial year that starts in its April."""

    number: int
    is_financial: bool = False

    def find_month(self, month: int) -> date:
        """Return the first day of one of its months."""
        return date(self.number + (self.is_financial and month < _APRIL), month, 1)


def parse_month(text: str) -> date | None:
    """Return a day in the month, or None unless the text has a month and a year. A footnote's mark is ignored."""
    text = text.rstrip("* ")
    dated = next((match.expand(template) for form, template in _FORMS if (match := form.fullmatch(text))), text)
    parsed = parse_datetime(dated)
    return parsed.date() if parsed else None


def parse_month_name(text: str) -> int | None:
    """Return the number of a month that is given by its name alone."""
    name = text.rstrip("*. ")
    parsed = parse_month(f"{name} 2000") if name.isalpha() else None
    return parsed.month if parsed else None


def parse_year(text: str) -> Year | None:
    """Return the one financial year in a text, or a year that stands alone. Among words, it may be a report's date."""
    starts = {int(first) for first, second in _FINANCIAL_YEAR.findall(text) if int(second) == int(first) + 1}
    if len(starts) == 1:
        return Year(2000 + starts.pop(), is_financial=True)
    return Year(int(text)) if re.fullmatch(r"20\d\d", text.strip()) else None
