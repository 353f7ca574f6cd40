"""Plausibility checks for well-formed values. The record is loaded, with a warning that gives the location."""

from collections.abc import Iterator, MutableSequence, Sequence

from shared.esr.faults import Fault, RecordCode
from shared.esr.specification.layout import Column
from shared.formats.parsing.email_addresses import is_email_address

EARLIEST_BIRTH = "1900"


class Doubts:
    """Plausibility checks for one record layout. ``columns`` pairs each column with its index in the values."""

    def __init__(self, columns: Sequence[tuple[int, Column]]) -> None:
        indexes = {column.name: index for index, column in columns}
        self._email_columns = [(index, column.name) for index, column in columns if column.name.endswith("email")]
        self._birth_index = indexes.get("date_of_birth")
        self._start_index = indexes.get("effective_start")
        optional = {column.name for _, column in columns if not column.required}
        self._first_name_index = indexes["first_name"] if "first_name" in optional else None
        self.any = bool(self._email_columns) or self._birth_index is not None or self._first_name_index is not None
        """Whether the layout has any column to check."""

    def about(self, values: Sequence[str]) -> bool:
        """Return whether any value is implausible. Dates are in ISO format."""
        for index, _ in self._email_columns:
            if values[index] and "@" not in values[index]:
                return True
        if self._lacks_first_name(values):
            return True
        return (
            self._birth_index is not None
            and bool(values[self._birth_index])
            and self._is_birth_date_implausible(values, values[self._birth_index])
        )

    def explain(self, values: MutableSequence[str], line: int) -> Iterator[Fault]:
        """Yield a warning for each implausible value, and clear invalid e-mail addresses."""
        for index, name in self._email_columns:
            if values[index] and not is_email_address(values[index]):
                values[index] = ""
                yield Fault(RecordCode.R112, line, name, f"{name} is not a valid e-mail address and was left out")
        if (
            self._birth_index is not None
            and values[self._birth_index]
            and self._is_birth_date_implausible(values, values[self._birth_index])
        ):
            yield Fault(RecordCode.R113, line, "date_of_birth", "date_of_birth is not plausible")
        if self._lacks_first_name(values):
            yield Fault(RecordCode.R114, line, "first_name", "first_name is empty")

    def _lacks_first_name(self, values: Sequence[str]) -> bool:
        return self._first_name_index is not None and not values[self._first_name_index].strip()

    def _is_birth_date_implausible(self, values: Sequence[str], birth: str) -> bool:
        start = values[self._start_index] if self._start_index is not None else ""
        return birth < EARLIEST_BIRTH or (bool(start) and birth >= start)
