"""Finds the competences or courses of a report that has them across the top, with a row for each person."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from shared.esr.reports.cells import clean_text
from shared.esr.reports.columns import EVERY_SUBJECT, ColumnChoice, ReportType
from shared.esr.reports.fit import measure_share
from shared.esr.reports.lms_vocabulary import rank_lms_facts
from shared.esr.reports.tables import ReportTable, SampledColumn
from shared.esr.reports.vocabulary import VALUE_PATTERNS, is_known_heading
from shared.formats.parsing.cell_errors import MERGED
from shared.formats.parsing.dates import parse_datetime
from shared.formats.parsing.rows import Row

UNLABELLED: Final = ""
"""In place of a fact, for a column whose heading names only its subject."""
SUBJECT_FACTS: Final = ("achieved", "expires", "due", "outcome")
"""What a subject's own columns can say."""

_MAX_LABEL_WORDS: Final = 4
_MOST: Final = 0.6
_SEPARATORS: Final = " -–:(_"
_LABEL_FIRST: Final = re.compile(r"(.+?)(?::| [-–]) (.+)")
_OTHER_DATE: Final = re.compile(r"\b(date|time|access(ed)?|log ?(in|on)|created|modified|updated)\b", re.IGNORECASE)
_MARK: Final = re.compile(
    r"(no[nt][ -](yet )?)?(compliant|complete|certified|required|started|achieved|met)\b.*|completed.*|in progress"
    r"|(expir|due|overdue|pass|fail).*|green|amber|red|yes|no|[ynx01✓✔✗✘]|[\d.]+ ?%",
    re.IGNORECASE,
)
_NOT_REQUIRED: Final = re.compile(r"\s*(not required|n/r)?\s*", re.IGNORECASE)


class _Meaning(NamedTuple):
    subject: str
    fact: str


@dataclass(slots=True)
class Subject:
    """A competence or course, and its columns by fact."""

    name: str
    columns: dict[str, SampledColumn] = field(default_factory=dict)

    @property
    def has_unlabelled_dates(self) -> bool:
        """Whether it has dates that could be those of the training or of its expiry."""
        return UNLABELLED in self.columns and _has_dates(self.columns[UNLABELLED])

    def choose(self, choice: ColumnChoice, *, is_labelled: bool) -> dict[str, SampledColumn]:
        """Return its chosen columns, or none without a date achieved. Unlabelled dates are what the user says."""
        columns = dict(self.columns)
        if not is_labelled and self.has_unlabelled_dates:
            columns["achieved"] = columns[UNLABELLED]
        chosen = {fact: column for fact, column in columns.items() if choice.get(fact) == EVERY_SUBJECT}
        return chosen if "achieved" in chosen else {}


def find_subjects(table: ReportTable, report: ReportType) -> list[Subject]:
    """Return the subjects across the top. One alone counts only if it has a national name."""
    if not report.subject:
        return []
    subjects: dict[str, Subject] = {}
    for column, meaning in _read_headings(table):
        subject = subjects.setdefault(meaning.subject.casefold(), Subject(meaning.subject))
        subject.columns.setdefault(meaning.fact, column)
    found = list(subjects.values())
    return found if len(found) > 1 or any(_is_national(subject.name) for subject in found) else []


def has_dates_achieved(subjects: Sequence[Subject]) -> bool:
    """Return whether the headings say which dates are those of the training."""
    labelled = [subject for subject in subjects if "achieved" in subject.columns]
    unlabelled = [subject for subject in subjects if subject.has_unlabelled_dates]
    return len(labelled) > len(unlabelled)


def are_activities(subjects: Sequence[Subject]) -> bool:
    """Return whether these are the activities of one course, as Moodle's completion reports head them."""
    for subject in subjects:
        dates = subject.columns.get("achieved")
        if dates and UNLABELLED in subject.columns and dates.heading.endswith(" - Completion date"):
            return True
    return False


def choose_subject_columns(
    table: ReportTable, report: ReportType, choice: ColumnChoice
) -> dict[str, dict[str, SampledColumn]]:
    """Return the columns that a choice reads, by subject and fact. Empty unless it reads across the top."""
    if choice.get("achieved") != EVERY_SUBJECT:
        return {}
    subjects = find_subjects(table, report)
    is_labelled = has_dates_achieved(subjects)
    chosen = {subject.name: subject.choose(choice, is_labelled=is_labelled) for subject in subjects}
    return {name: columns for name, columns in chosen.items() if columns}


def is_blank(cell: str) -> bool:
    """Return whether a subject's cell says nothing about training."""
    return bool(_NOT_REQUIRED.fullmatch(cell))


def _read_headings(table: ReportTable) -> Iterator[tuple[SampledColumn, _Meaning]]:
    """The cells themselves are read, because a column's name may be shortened or numbered."""
    *above, lowest = [*table.titles, *table.heading_rows]
    group = ""
    for column in table.columns:
        upper = _read_heading(above[-1], column.index) if above else ""
        own = _read_heading(lowest, column.index)
        is_title = column.index == 0 and not _find_fact(upper)
        if upper and not is_title:
            group = upper
        meaning = _join_cells(group, own) or _join_cells(own, group) or _split_heading(own)
        is_named_by_own_cell = meaning and meaning.subject == own
        if meaning and (not is_named_by_own_cell or _is_subject_column(own, column)):
            yield column, meaning


def _read_heading(row: Row, index: int) -> str:
    return clean_text(row.cells[index].replace(MERGED, "")) if index < len(row.cells) else ""


def _join_cells(subject: str, label: str) -> _Meaning | None:
    fact = _find_fact(label)
    return _Meaning(subject, fact) if fact and subject and not _is_known(subject) else None


def _split_heading(heading: str) -> _Meaning | None:
    if not heading or _is_known(heading):
        return None
    words = heading.split()
    for count in range(min(_MAX_LABEL_WORDS, len(words) - 1), 0, -1):
        subject = " ".join(words[:-count]).rstrip(_SEPARATORS)
        if meaning := _join_cells(subject, " ".join(words[-count:])):
            return meaning
    parts = _LABEL_FIRST.fullmatch(heading)
    if parts and (meaning := _join_cells(parts[2], parts[1])):
        return meaning
    return _Meaning(heading, UNLABELLED)


def _find_fact(label: str) -> str:
    """A start date is not taken for the date achieved here: it may be that of a post or an enrolment."""
    ranks = rank_lms_facts(label)
    facts = [fact for fact in SUBJECT_FACTS if fact in ranks]
    return facts[0] if facts and "valid_from" not in ranks else ""


def _is_known(heading: str) -> bool:
    return is_known_heading(heading) or bool(rank_lms_facts(heading))


def _is_national(name: str) -> bool:
    return bool(VALUE_PATTERNS["competence"].fullmatch(name))


def _is_subject_column(heading: str, column: SampledColumn) -> bool:
    """Return whether a column is about training, and not the last login or a supervisor."""
    if _is_national(heading):
        return True
    has_training = _has_dates(column) or measure_share(column, _MARK) >= _MOST
    return has_training and not _OTHER_DATE.search(heading)


def _has_dates(column: SampledColumn) -> bool:
    """A bare number is more likely a cost centre than a day's number."""
    return any(parse_datetime(value) for value in column.values if not value.isdecimal())
