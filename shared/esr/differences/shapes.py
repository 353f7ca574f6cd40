"""Judges whether a column's values look as if they belong there.

Most columns are optional text, so a value that has slipped into its neighbour is usually still valid. Its shape gives
it away. A column is judged by the majority of its values, so that a few typing errors count for nothing.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from enum import StrEnum
from typing import Final

from shared.esr.differences.model import Difference
from shared.esr.differences.values import NAMED_MONTH, NUMBER, TIME_FORMATS
from shared.esr.specification.layout import Column, RecordLayout
from shared.esr.specification.syntax import Syntax
from shared.formats.parsing.email_addresses import is_email_address

SAMPLE_ROWS: Final = 1000
_NI_NUMBER: Final = re.compile(r"[A-Za-z]{2} ?(?:[0-9]{2} ?){3}[A-Za-z]?")
_LIKELY_YEARS: Final = ("19", "20", "4712")
_ADVICE: Final = (
    "Warning: values may be in the wrong columns. Compare the profile's column order with your specification."
)


class Shape(StrEnum):
    """What values look like, in the words of the report."""

    DATE = "dates"
    NI_NUMBER = "NI numbers"
    EMAIL = "e-mail addresses"
    OTHER = "other text"


class ColumnSample:
    """The sampled values at one position of a record type's rows."""

    def __init__(self, values: Iterable[str], syntax: Syntax) -> None:
        self._values = Counter(value.strip() for value in values)
        self._empty = self._values.pop("", 0)
        self._shapes = {value: _classify(value, syntax) for value in self._values}
        self.filled = self._values.total()

    def count_wrong_shapes(self, column: Column) -> Counter[Shape]:
        """Count by shape the values that do not belong in the column. Empty unless they are the majority."""
        wrong = Counter[Shape]()
        # Unused columns and ESR's general-purpose attributes can hold anything.
        if column.use != "U" and "attribute" not in column.name:
            expected = _expect_shape(column)
            is_identifier = expected is Shape.OTHER and (column.key or column.name.endswith(("_number", "person_id")))
            for value, shape in self._shapes.items():
                # An employee number such as 20101105 only looks like a date.
                if shape is not expected and not (is_identifier and value.isdigit()):
                    wrong[shape] += self._values[value]
        return wrong if wrong.total() * 2 > self.filled else Counter()

    def contradicts(self, column: Column) -> bool:
        """Whether most of the values speak against this being the column."""
        if (column.required or column.name == "first_name") and self._empty > self.filled:
            return True
        invalid = sum(count for value, count in self._values.items() if _breaks_definition(column, value))
        return invalid * 2 > self.filled or bool(self.count_wrong_shapes(column))

    def confirms(self, column: Column) -> bool:
        """Whether the column takes only a distinctive kind of value, and these are of that kind."""
        is_distinctive = column.list is not None or _expect_shape(column) is not Shape.OTHER
        return is_distinctive and self.filled > 0 and not self.contradicts(column)


def sample_columns(rows: Sequence[Sequence[str]], syntax: Syntax) -> list[ColumnSample]:
    """Return a sample for each position of rows that have the same width."""
    return [ColumnSample(values, syntax) for values in zip(*rows, strict=True)]


def list_wrong_shapes(layout: RecordLayout, name: str, samples: Sequence[ColumnSample]) -> Iterator[Difference]:
    """Yield a warning for each column of the record type ``name`` whose values mostly have the wrong shape."""
    for column, sample in zip(layout.columns, samples, strict=True):
        if wrong := sample.count_wrong_shapes(column):
            shape, found = _expect_shape(column), " and ".join(sorted(wrong))
            expected = f"no {' or '.join(sorted(wrong))}" if shape is Shape.OTHER else shape.value
            yield Difference("value_shape", wrong.total(), expected, found, name, column.name, sample.filled, _ADVICE)


def _expect_shape(column: Column) -> Shape:
    if column.type in ("D", "T", "DT"):
        return Shape.DATE
    if column.name.endswith("ni_number"):
        return Shape.NI_NUMBER
    return Shape.EMAIL if column.name.endswith(("email", "email_address")) else Shape.OTHER


def _classify(value: str, syntax: Syntax) -> Shape:
    if _NI_NUMBER.fullmatch(value):
        return Shape.NI_NUMBER
    if "@" in value and is_email_address(value):
        return Shape.EMAIL
    return Shape.DATE if _is_date(value, syntax) else Shape.OTHER


def _is_date(value: str, syntax: Syntax) -> bool:
    """Accept every format that can be detected, because the profile's date format may be wrong too."""
    if value == syntax.null_timestamp or value in syntax.open_end_dates or NAMED_MONTH.fullmatch(value):
        return True
    if not any(year in value for year in _LIKELY_YEARS):  # saves trying each format on most values
        return False
    formats = (syntax.dates, syntax.timestamps, *TIME_FORMATS)
    return any((candidate.to_iso(value) or "").startswith(_LIKELY_YEARS) for candidate in formats)


def _breaks_definition(column: Column, value: str) -> bool:
    if column.list is not None:
        return all(value.casefold() != listed.casefold() for listed in column.list.values)
    if column.type in ("N", "L"):
        return column.use != "U" and not NUMBER.fullmatch(value)
    return column.kept and column.type in ("X", "F") and len(value) > column.length
