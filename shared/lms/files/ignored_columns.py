"""Detects a column that is not read although it changes what its rows mean: an outcome, or an end date."""

import re
from collections import Counter
from collections.abc import Callable
from datetime import timedelta
from typing import Final

from shared.codes import LmsCode
from shared.formats.parsing.dates import is_serial, parse_datetime
from shared.formats.parsing.headings import fold_heading
from shared.formats.parsing.rows import Row, UnreadableFileError
from shared.formats.parsing.tables import Table
from shared.lms.files.profile import LmsProfile
from shared.lms.files.subjects import WITHDRAWN

_OUTCOME_HEADING: Final = re.compile(
    "(course|completion|training|attempt|lesson|final)?(status|state|outcome|result|progress|pass(ed)?(or)?(fail)?"
    "|success(ful)?|attended|attendance|completed?|achieved)"
)
_PASS: Final = re.compile(
    "(fully|successfully)?(pass(ed)?|completed?|achieved|attended|certified|compliant|competent|success(ful)?|finished"
    "|done|viarpl)+|p|y|yes|true|1|100|ok|valid|current|expired"
)
_FAILURE: Final = re.compile(
    "fail(ed)?|inprogress|incomplete|unsuccessful|didnotattend|dna|noshow|booked|cancell?ed|revoked|withdrawn"
    "|not(yet)?(started|completed?|passed|achieved|attempted|attended|competent)"
)
_REMOVAL_HEADING: Final = re.compile("(is)?(failed|deleted|removed|revoked|cancell?ed|void(ed)?)")
_NO: Final = re.compile("n|no|false|0|-")
_HAS_LEFT: Final = re.compile("left|leaver|inactive|ended|finished|withdrawn|terminated|resigned|removed|cancell?ed")

_PERIODS: Final = {
    "completion": ("completed_at", "expires_on", timedelta(days=80)),
    "non_staff": ("start", "end", timedelta()),
}
"""By record type: the fields that begin and end a row's period, and the shortest period that is likely."""
_OFFSET: Final = re.compile(r"(?<=:[0-9]{2})(\.[0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})$", re.IGNORECASE)
_SAMPLE_VALUES: Final = 500
"""The values of a column that decide whether it holds end dates."""
_MAX_REMEMBERED_VALUES: Final = 10_000


class IgnoredColumnCheck:
    """Checks the ignored columns of completions and lists of people, unless the profile says to ignore any column."""

    def __init__(self, profile: LmsProfile, table: Table) -> None:
        self._table = table
        self._headers = {field.name: field.header for field in profile.fields if field.header}
        self._is_list = profile.subject.record == "non_staff"
        applies = profile.further_columns != "ignore" and profile.subject.record in _PERIODS
        ignored = table.unknown_columns if applies else {}
        self._tests = {index: self._choose_test(fold_heading(heading)) for index, heading in ignored.items()}
        self._harmless: set[tuple[int, str]] = set()
        self._start, self._end, self._min_period = _PERIODS.get(profile.subject.record, _PERIODS["completion"])
        lacks_end = self._end in self._headers and self._headers[self._end] not in table.columns
        self._sampled = Counter(dict.fromkeys(ignored if lacks_end else (), 0))
        self._later = Counter[int]()

    def add(self, row: Row) -> None:
        """Check a row that has the table's width. Raises UnreadableFileError if an ignored cell contradicts it."""
        for index, contradicts in self._tests.items():
            if not (text := row.cells[index].strip()):
                continue
            if self._sampled.get(index, _SAMPLE_VALUES) < _SAMPLE_VALUES:
                self._sampled[index] += 1
                self._later[index] += self._could_be_end(text, self._read(row, self._start))
            if (index, text) in self._harmless:
                continue
            if not contradicts(fold_heading(text)):
                if len(self._harmless) < _MAX_REMEMBERED_VALUES and len(text) < 100:
                    self._harmless.add((index, text))
            elif self._is_list and not (self._read(row, "end") or self._read(row, "action") == "remove"):
                raise self._refuse(index, row.line, "says that someone has left. Give them a date under 'end'")
            elif not self._is_list and self._read(row, WITHDRAWN) not in ("yes", "true", "1"):
                raise self._refuse(index, row.line, "looks like an outcome other than a pass. Export only passes")

    def finish(self) -> None:
        """Raise UnreadableFileError if most values of an ignored column could be the missing end date."""
        for index, count in self._sampled.items():
            if 2 * self._later[index] > count:
                name = self._headers[self._end]
                advice = f"has dates, and there is no {name!r}. Rename it, or add an empty {name!r} column"
                raise self._refuse(index, self._table.line, advice)

    def _choose_test(self, heading: str) -> Callable[[str], object]:
        if self._is_list:
            return _HAS_LEFT.fullmatch
        if _REMOVAL_HEADING.fullmatch(heading):
            return lambda value: not _NO.fullmatch(value)
        if _OUTCOME_HEADING.fullmatch(heading):
            return lambda value: not _PASS.fullmatch(value)
        return _FAILURE.fullmatch

    def _read(self, row: Row, field: str) -> str:
        index = self._table.columns.get(self._headers.get(field, ""))
        return "" if index is None else row.cells[index].strip().lower()

    def _could_be_end(self, text: str, start_text: str) -> bool:
        if is_serial(text) and not is_serial(start_text):  # more likely a cost centre or a telephone extension
            return False
        start, end = (parse_datetime(_OFFSET.sub("", value)) for value in (start_text, text))
        return end is not None and (start is None or end - start >= self._min_period)

    def _refuse(self, index: int, line: int, problem: str) -> UnreadableFileError:
        override = (
            "" if self._is_list else ". If the column does not matter, set 'further_columns: ignore' in a profile"
        )
        message = f"column {self._table.name_columns([index])} is not read, but it {problem}{override}"
        return UnreadableFileError(LmsCode.L002, line, message)
