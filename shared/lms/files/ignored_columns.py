"""Detects a column that is not read although it changes what its rows mean: an outcome, or an end date."""

import re
from collections import Counter
from collections.abc import Callable
from datetime import timedelta
from typing import Final

from shared.codes import LmsCode
from shared.formats.parsing.dates import is_serial, parse_datetime
from shared.formats.parsing.headings import fold_heading
from shared.formats.parsing.known_columns import KnownTable
from shared.formats.parsing.rows import Row, UnreadableFileError
from shared.lms.files.profile import LmsProfile
from shared.lms.files.subjects import WITHDRAWN

_OUTCOME_HEADING: Final = re.compile(
    "(course|completion|training|attempt|lesson|final)?(status|state|outcome|result|progress|pass(ed)?(or)?(fail)?"
    "|success(ful)?|attended|attendance|completed?|achieved)"
)
_PASS: Final = re.compile(
    r"(?!.*\b(not|fail(ed)?|pending)\b)((fully|successfully) )?(pass(ed)?|completed?|achieved|attended|present"
    r"|certified|compliant|competent|success(ful)?|finished|done|distinction|merit|p|y|yes|true|1$|100|ok"
    r"|valid|current|expired)\b"
)
_FAILURE: Final = re.compile(
    r"(fail(ed)?|in ?progress|incomplete|unsuccessful|did ?not ?attend|dna|no ?show"
    r"|not ?(yet ?)?(started|completed?|passed|achieved|attempted|attended|competent))\b"
    r"|(booked|cancell?ed|revoked|withdrawn)$"
)
_REMOVAL_HEADING: Final = re.compile("(is)?(failed|deleted|removed|revoked|cancell?ed|void(ed)?|dna|noshow|absent)")
_NO: Final = re.compile("(n|no|false|0|n a|)$")
_HAS_LEFT: Final = re.compile(r"(leaver|inactive|terminated|resigned|retired|deceased|no longer|left (in|on))\b")
_STATUS_HEADING: Final = re.compile(".*(status|state|placement|notes?|comments?)|")
_STATUS_HAS_LEFT: Final = re.compile(rf"{_HAS_LEFT.pattern}|(left|ended|finished|withdrawn|removed|cancell?ed)\b")
_LEAVER_HEADING: Final = re.compile("(is|has)?(left|leaver|inactive|ended|finished)")
_ACTIVE_HEADING: Final = re.compile("(is|currently)?(active|current)|still.*")
_END_HEADING: Final = re.compile(r"\b(due|expir\w+|renew\w*|finish\w*|ends?|ended|until|left|leav\w+)\b")
_MONTH: Final = re.compile(r"[a-z]{3,9} ([0-9]{2}|[0-9]{4})|[0-9]{1,2} [0-9]{4}")
_WORDS: Final = re.compile(r"[^\W_]+")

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

    def __init__(self, profile: LmsProfile, table: KnownTable) -> None:
        self._table = table
        self._headers = {field.name: field.header for field in profile.fields if field.header}
        self._is_list = profile.subject.record == "non_staff"
        applies = profile.further_columns != "ignore" and profile.subject.record in _PERIODS
        ignored = table.unknown_columns if applies else {}
        ignored = {key: name for key, name in ignored.items() if fold_heading(name) not in profile.ignored_columns}
        self._tests = {index: self._choose_test(fold_heading(heading)) for index, heading in ignored.items()}
        self._harmless: set[tuple[int, str]] = set()
        self._start, self._end, self._min_period = _PERIODS.get(profile.subject.record, _PERIODS["completion"])
        has_end = self._end in self._headers
        lacks_end = has_end and self._headers[self._end] not in table.columns
        self._ends = {index for index, heading in ignored.items() if has_end and _END_HEADING.search(_split(heading))}
        self._sampled = Counter(dict.fromkeys(ignored if lacks_end else (), 0))
        self._later = Counter[int]()
        outcomes = (index for index, heading in ignored.items() if _OUTCOME_HEADING.fullmatch(fold_heading(heading)))
        self._first_lines: dict[int, dict[bool, int]] = {} if self._is_list else {index: {} for index in outcomes}
        """For each column of outcomes, the first line that has one and the first that has none."""

    def add(self, row: Row) -> None:
        """Check a row that has the table's width. Raises UnreadableFileError if an ignored cell contradicts it."""
        for index, contradicts in self._tests.items():
            text = row.cells[index].strip()
            if index in self._first_lines and not self._has_ended(row):
                self._first_lines[index].setdefault(bool(text), row.line)
            if not text:
                continue
            self._check_date(row, index, text)
            if (index, text) in self._harmless:
                continue
            if not contradicts(_split(text)):
                if len(self._harmless) < _MAX_REMEMBERED_VALUES and len(text) < 100:
                    self._harmless.add((index, text))
            elif not self._has_ended(row):
                left = "says that someone has left. If so, give them a date under 'end'"
                failed = "looks like an outcome other than a pass. Export only passes"
                raise self._refuse(index, row.line, left if self._is_list else failed)

    def finish(self) -> None:
        """Raise UnreadableFileError if a column could be the missing end date, or only some rows have an outcome."""
        for index, count in self._sampled.items():
            if 2 * self._later[index] > count:
                raise self._refuse_dates(index, self._table.line)
        for index, lines in self._first_lines.items():
            if len(lines) > 1:
                raise self._refuse(index, lines[False], "has no outcome here, and other rows have. Export only passes")

    def _check_date(self, row: Row, index: int, text: str) -> None:
        if index in self._ends and not (self._read(row, self._end) or self._has_ended(row)):
            if _MONTH.fullmatch(_split(text)) or self._could_be_end(text, self._read(row, self._start)):
                raise self._refuse_dates(index, row.line)
        elif self._sampled.get(index, _SAMPLE_VALUES) < _SAMPLE_VALUES:
            self._sampled[index] += 1
            self._later[index] += self._could_be_end(text, self._read(row, self._start))

    def _has_ended(self, row: Row) -> bool:
        if self._is_list:
            return bool(self._read(row, "end")) or self._read(row, "action") == "remove"
        return self._read(row, WITHDRAWN) in ("yes", "true", "1")

    def _choose_test(self, heading: str) -> Callable[[str], object]:
        if (_LEAVER_HEADING if self._is_list else _REMOVAL_HEADING).fullmatch(heading):
            return lambda value: not _NO.match(value)
        if self._is_list and _ACTIVE_HEADING.fullmatch(heading):
            return lambda value: value in ("n", "no", "false", "0")
        if self._is_list:
            return (_STATUS_HAS_LEFT if _STATUS_HEADING.fullmatch(heading) else _HAS_LEFT).match
        return (lambda value: not _PASS.match(value)) if _OUTCOME_HEADING.fullmatch(heading) else _FAILURE.match

    def _read(self, row: Row, field: str) -> str:
        index = self._table.columns.get(self._headers.get(field, ""))
        return "" if index is None else row.cells[index].strip().lower()

    def _could_be_end(self, text: str, start_text: str) -> bool:
        if is_serial(text) and not is_serial(start_text):  # more likely a cost centre or a telephone extension
            return False
        start, end = (parse_datetime(_OFFSET.sub("", value)) for value in (start_text, text))
        return end is not None and (start is None or end - start >= self._min_period)

    def _refuse_dates(self, index: int, line: int) -> UnreadableFileError:
        name = self._headers[self._end]
        return self._refuse(index, line, f"has dates that may belong under {name!r}. If so, move them there")

    def _refuse(self, index: int, line: int, problem: str) -> UnreadableFileError:
        override = "remove it" if self._is_list else "remove it, or name it under 'ignored_columns' in a profile"
        column = self._table.name_columns([index])
        message = f"column {column} is not read, but it {problem}. If the column does not matter, {override}"
        return UnreadableFileError(LmsCode.L002, line, message)


def _split(text: str) -> str:
    """Return the words in lower case, separated by single spaces."""
    return " ".join(_WORDS.findall(text.casefold()))
