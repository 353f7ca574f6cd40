"""Turns a row's chosen cells into values and faults."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from shared.codes import LmsCode
from shared.esr.faults import Fault, RecordCode
from shared.esr.reports.across import SUBJECT_FACTS, is_blank
from shared.esr.reports.cells import CellError, read_cell, split_full_name
from shared.esr.reports.columns import ColumnChoice, ReportFact, ReportRow, ReportType
from shared.esr.reports.tables import SampledColumn
from shared.formats.parsing.dates import detect_date_order, is_serial
from shared.formats.parsing.rows import UnreadableFileError

_MAX_CACHED_CELLS: Final = 20_000
"""For each column: more than fifty years of dates."""
_MAX_CACHED_CHARACTERS: Final = 200
_MAX_MISTYPED_DATES: Final = 2
"""More month-first dates among day-first ones mean that two reports were pasted together."""
_SHORTENED_OPEN_END: Final = "2012-12-31"
"""ESR's open end, 31 December 4712, after it was written with two digits for the year."""
_STARTS: Final = {"expires": "achieved", "end": "start", "leaving_date": "hire_date"}


class _ColumnReader:
    def __init__(self, fact: ReportFact, column: SampledColumn, *, counts_from_1904: bool) -> None:
        self.fact = fact
        self.index = column.index
        self.heading = column.heading
        self.cache: dict[str, str] = {}
        self.date_orders = Counter[str | None]()
        self.month_first_line = 0
        self._counts_from_1904 = counts_from_1904

    def read(self, cell: str, line: int) -> str:
        if self.fact.form.endswith("date"):
            order = detect_date_order(cell)
            self.date_orders[order] += 1
            if order == "month":
                self.month_first_line = self.month_first_line or line
            if self._counts_from_1904 and is_serial(cell):
                raise CellError(RecordCode.R103, "is a number in a workbook that counts from 1904. Format it as a date")
        value = read_cell(self.fact, cell)
        if len(self.cache) >= _MAX_CACHED_CELLS:
            self.cache.clear()
        if len(cell) <= _MAX_CACHED_CHARACTERS:
            self.cache[cell] = value
        return value


class RowConverter:
    """Converts the rows of one table. A text that recurs in a column is parsed once."""

    def __init__(self, report: ReportType, chosen: Mapping[str, SampledColumn], *, counts_from_1904: bool) -> None:
        self._readers = {
            name: _ColumnReader(report.facts_by_name[name], column, counts_from_1904=counts_from_1904)
            for name, column in chosen.items()
        }
        self._numbers = [name for name in report.identifiers if name in chosen]
        self._identifier_label = report.identifier_label

    def convert(self, line: int, cells: list[str]) -> ReportRow:
        """Return a row's values and faults."""
        values, faults = {}, []
        for name, reader in self._readers.items():
            cell = cells[reader.index]
            value = reader.cache.get(cell)
            if value is None:
                try:
                    value = reader.read(cell, line)
                except CellError as error:
                    faults.append(Fault(error.code, line, name, f"{reader.fact.label} {error}"))
            if value:
                values[name] = value
        if "full_name" in values:
            values = split_full_name(values["full_name"]) | values
        if "valid_from" in self._readers:
            faults = _use_start_date(values, faults)
        if _SHORTENED_OPEN_END in values.values():
            faults += self._restore_open_ends(line, cells, values)
        faults += self._list_missing(line, values, faults)
        return ReportRow(line, values, tuple(faults))

    def check_date_order(self) -> None:
        """Raise UnreadableFileError if a column has had the month first, so that other dates were misread."""
        for reader in self._readers.values():
            typing_errors = _MAX_MISTYPED_DATES if reader.date_orders["day"] else 0
            if reader.date_orders["month"] > typing_errors:
                line = reader.month_first_line
                message = (
                    f"dates in {reader.heading!r} have the month before the day, as in row {line}. "
                    "Save them like 31/01/2026 or 2026-01-31"
                )
                raise UnreadableFileError(LmsCode.L009, line, message)

    def _list_missing(self, line: int, values: dict[str, str], faults: list[Fault]) -> list[Fault]:
        present = {fault.column for fault in faults}.union(values)
        if present.isdisjoint(self._numbers):
            return [Fault(RecordCode.R101, line, self._numbers[0], f"The row has no {self._identifier_label}")]
        if "achieved" in values and "competence" in self._readers and "competence" not in present:
            return [Fault(RecordCode.R101, line, "competence", "Competence name is empty")]
        return []

    def _restore_open_ends(self, line: int, cells: list[str], values: dict[str, str]) -> list[Fault]:
        faults = []
        for end, start in _STARTS.items():
            if values.get(end) != _SHORTENED_OPEN_END:
                continue
            cell = cells[self._readers[end].index]
            starts_later = values.get(start, "") > _SHORTENED_OPEN_END
            if not starts_later and ("2012" in cell or is_serial(cell)):
                continue
            del values[end]
            if end == "expires" and start in values and not starts_later:  # old training may really have expired then
                text = "Expiry date could be in 2012 or ESR's 4712 (no expiry). Save the dates with 4-digit years"
                faults.append(Fault(RecordCode.R103, line, end, text))
        return faults


class SubjectConverter(RowConverter):
    """Converts the cells of one subject across the top, as if they were a row of their own."""

    def __init__(
        self,
        report: ReportType,
        choice: ColumnChoice,
        name: str,
        chosen: Mapping[str, SampledColumn],
        *,
        counts_from_1904: bool,
    ) -> None:
        super().__init__(report, chosen, counts_from_1904=counts_from_1904)
        self._name = name
        self._subject_fact = report.subject
        self._indexes = [chosen[fact].index for fact in SUBJECT_FACTS if fact in chosen]
        self._unknown_facts = frozenset(choice.keys() - chosen.keys())

    def has_values(self, cells: list[str]) -> bool:
        """Return whether a row says anything about the subject."""
        return not all(is_blank(cells[index]) for index in self._indexes)

    def convert(self, line: int, cells: list[str]) -> ReportRow:
        """Return the subject's values and faults. A fault names the subject, since the line has several."""
        row = super().convert(line, cells)
        faults = tuple(replace(fault, text=f"{fault.text}, under {self._name!r}") for fault in row.faults)
        return ReportRow(line, row.values | {self._subject_fact: self._name}, faults, self._unknown_facts)


def _use_start_date(values: dict[str, str], faults: list[Fault]) -> list[Fault]:
    """Let the start stand in for an empty date achieved, and return the faults that matter.

    Only an expiry shows that such a row is training, and not a requirement that began on that day.
    """
    start = values.pop("valid_from", "")
    if "achieved" in values or "expires" not in values or any(fault.column == "achieved" for fault in faults):
        return [fault for fault in faults if fault.column != "valid_from"]
    if start:
        values["achieved"] = start
    return faults
