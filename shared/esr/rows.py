"""A compiled record layout: converts a row to fields and errors, and fields back to a line.

A valid row needs one regular expression match. Only a row that does not match is checked column by column to report its
errors.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from difflib import get_close_matches
from functools import cached_property
from itertools import compress
from operator import itemgetter

from shared.esr.faults import Fault, RecordCode
from shared.esr.plausible import Doubts
from shared.esr.row_pattern import FORBIDDEN, form_pattern, row_pattern
from shared.esr.specification.layout import Column, RecordLayout
from shared.esr.specification.syntax import Syntax

#: Substituted for forbidden characters (control characters and undecodable bytes).
REPLACEMENT = "\ufffd"
_FORBIDDEN = re.compile(f"[{FORBIDDEN}]")
_FIELD_NAME = re.compile(r"[a-z][a-z0-9_]{0,59}")


class RowFormat:
    """Reads and writes the rows of one record layout. Safe to share between threads and tasks."""

    def __init__(self, layout: RecordLayout, syntax: Syntax) -> None:
        self.layout = layout
        self.width = len(layout.columns)
        self._delimiter = syntax.separator
        self._encoding = syntax.encoding
        self._signs = syntax.signs
        kept = [(index, column) for index, column in enumerate(layout.columns) if column.kept]
        self._kept = kept
        self._names = tuple(column.name for _, column in kept)
        self._kept_values = _items_getter([index for index, _ in kept])
        tables = {index: syntax.table_of(column) for index, column in kept if column.type in ("D", "T", "DT")}
        self._dates = tuple(tables.items())
        self._kept_dates = tuple(
            (value_index, tables[index]) for value_index, (index, _) in enumerate(kept) if index in tables
        )
        self._plausibility = Doubts([(value_index, column) for value_index, (_, column) in enumerate(kept)])
        self._full_row_plausibility = Doubts(kept)
        self._index_of = {column.name: index for index, column in kept}
        self._patterns = {index: pattern for index, column in kept if (pattern := form_pattern(column)) is not None}

    @cached_property
    def _match(self) -> Callable[[str], re.Match[str] | None]:
        """Compiled on first use, because a night's file has few of the layouts."""
        return row_pattern(self.layout, self._delimiter).fullmatch

    def read(self, row: str, line: int) -> tuple[dict[str, str], tuple[Fault, ...]]:
        """Return a row's retained, non-empty fields and its validation errors.

        An invalid column keeps its raw text so that an operator can correct it. A line break inside the row is an error
        in its column, retained or not. A row with the wrong number of columns has one error, R111, and only the fields
        that are safe to show; see ``_recover_fields``.
        """
        match = self._match(row)
        if match is None and self._signs:
            row = row.translate(self._signs)
            match = self._match(row)
        if match is not None:
            values = list(match.groups())
            for value_index, table in self._kept_dates:
                if raw := values[value_index]:
                    iso = table[raw]
                    if iso is None:
                        break
                    values[value_index] = iso
            else:
                if not (self._plausibility.any and self._plausibility.about(values)):
                    return dict(compress(zip(self._names, values), values)), ()  # noqa: B905 - equal lengths; hot path
        return self._read_by_column(row.split(self._delimiter), line)

    def _read_by_column(self, parts: list[str], line: int) -> tuple[dict[str, str], tuple[Fault, ...]]:
        if len(parts) != self.width:
            text = f"{self.layout.code} has {len(parts)} columns, {self.width} expected"
            return self._recover_fields(parts), (Fault(RecordCode.R111, line, None, text),)
        bad_dates = []
        for index, table in self._dates:
            if parts[index]:
                iso = table[parts[index]]
                if iso is None:
                    bad_dates.append(index)
                else:
                    parts[index] = iso
        faults = self._collect_errors(parts, bad_dates, line)
        doubts = self._full_row_plausibility.explain(parts, line)
        faults += tuple(doubt for doubt in doubts if not (bad_dates and doubt.code == RecordCode.R113))
        return self._non_empty_fields(self._kept_values(parts)), faults

    def _non_empty_fields(self, values: Sequence[str]) -> dict[str, str]:
        return dict(compress(zip(self._names, values, strict=True), values))

    def _recover_fields(self, parts: Sequence[str]) -> dict[str, str]:
        """Return the fields of a row with the wrong number of columns that are safe to show an operator.

        The missing or extra column could be anywhere, so a value may belong to any neighbouring column. It is retained
        only if all of those are: discarded data must not leave the parser under another name.
        """
        surplus = len(parts) - self.width
        columns = self.layout.columns
        values = [""] * self.width
        for index, _ in self._kept:
            neighbours = columns[max(1, index - max(0, surplus)) : index + max(0, -surplus) + 1]
            if index < len(parts) and all(other.kept for other in neighbours):
                values[index] = _FORBIDDEN.sub(REPLACEMENT, parts[index])
        for index, table in self._dates:
            if values[index] and (iso := table[values[index]]) is not None:
                values[index] = iso
        return self._non_empty_fields(self._kept_values(values))

    def check(self, fields: Mapping[str, str]) -> tuple[Fault, ...]:
        """Validate fields in ISO form as if they had come from a file. Line numbers are 0."""
        return () if self._is_valid(fields) else self._check_by_column(fields)

    def _is_valid(self, fields: Mapping[str, str]) -> bool:
        if not fields.keys() <= self._index_of.keys():
            return False
        row = self.line(fields)
        try:
            row.encode(self._encoding)
        except UnicodeEncodeError:
            return False
        return self._match(row) is not None

    def _check_by_column(self, fields: Mapping[str, str]) -> tuple[Fault, ...]:
        parts = [""] * self.width
        undeclared = []
        for name, value in fields.items():
            if name in self._index_of:
                parts[self._index_of[name]] = value
            else:
                undeclared.append(self._undeclared_field_error(name))
        bad_dates = [index for index, table in self._dates if parts[index] and table.text_of(parts[index]) is None]
        unwritable = [
            _column_error(RecordCode.R106, 0, column, "contains a character that cannot be written to a file")
            for index, column in self._kept
            if not self._is_writable(parts[index])
        ]
        return (*undeclared, *unwritable, *self._collect_errors(parts, bad_dates, 0))

    def line(self, fields: Mapping[str, str]) -> str:
        """Format a row without its line ending. ``fields`` must have passed ``check`` without errors.

        Otherwise the result may be malformed, and an invalid date appears as a forbidden character.
        """
        parts = [""] * self.width
        parts[0] = self.layout.code
        for name, value in fields.items():
            parts[self._index_of[name]] = value
        for index, table in self._dates:
            if parts[index]:
                parts[index] = table.text_of(parts[index]) or REPLACEMENT
        return self._delimiter.join(parts)

    def _collect_errors(self, parts: list[str], bad_dates: Iterable[int], line: int) -> tuple[Fault, ...]:
        """Return all errors in column order, replacing characters that cannot be stored."""
        faults: list[Fault] = []
        bad = frozenset(bad_dates)
        for index, column in enumerate(self.layout.columns):
            value = parts[index]
            if not column.kept:
                if "\n" in value:
                    faults.append(_column_error(RecordCode.R106, line, column, "contains a line break"))
            elif _FORBIDDEN.search(value):
                faults.append(_column_error(RecordCode.R106, line, column, "contains a character that is not allowed"))
                parts[index] = _FORBIDDEN.sub(REPLACEMENT, value)
                faults.extend(self._format_errors(index, column, value, line, bad))
            elif column.required and not value.strip():
                faults.append(_column_error(RecordCode.R101, line, column, "is mandatory"))
            elif value:
                faults.extend(self._format_errors(index, column, value, line, bad))
        return tuple(faults)

    def _format_errors(
        self, index: int, column: Column, value: str, line: int, bad_dates: frozenset[int]
    ) -> Iterable[Fault]:
        if index in bad_dates:
            yield _column_error(RecordCode.R103, line, column, "is not a valid date")
        if column.type in ("X", "F") and len(value) > column.length:
            yield _column_error(RecordCode.R102, line, column, f"is longer than {column.length}")
        elif index in self._patterns and not self._patterns[index].fullmatch(value):
            yield _column_error(RecordCode.R107, line, column, f"is not in the format {column.form}")
        if column.list is not None and value not in column.list.values:
            code = RecordCode.R104 if column.list.closed else RecordCode.R109
            yield _column_error(code, line, column, f"value is not in the list {column.list.name}")

    def _is_writable(self, value: str) -> bool:
        if self._delimiter in value:
            return False
        try:
            value.encode(self._encoding)
        except UnicodeEncodeError:
            return REPLACEMENT in value  # reported once, as forbidden, by _collect_errors
        return True

    def _undeclared_field_error(self, name: str) -> Fault:
        # The name comes from an edited record, so echo it only if it looks like a field name.
        shown = name if _FIELD_NAME.fullmatch(name) else None
        suggestions = get_close_matches(name.lower(), list(self._index_of), 1)
        message = f"{shown or 'A field'} is not a field of {self.layout.code} records"
        return Fault(RecordCode.R108, 0, shown, message + (f" ({suggestions[0]} is one)" if suggestions else ""))


def _column_error(code: RecordCode, line: int, column: Column, text: str) -> Fault:
    return Fault(code, line, column.name, f"{column.name} {text}")


def _items_getter(indexes: Sequence[int]) -> Callable[[list[str]], Sequence[str]]:
    """Return a fast getter that always gives a sequence; ``itemgetter`` gives a bare item for one index."""
    if not indexes:
        return lambda parts: ()
    if len(indexes) == 1:
        only = indexes[0]
        return lambda parts: (parts[only],)
    return itemgetter(*indexes)
