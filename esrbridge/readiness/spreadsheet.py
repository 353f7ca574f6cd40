"""A spreadsheet that the user has named, with its choice of columns."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import BinaryIO, Final

from shared.errors import ConfigurationError
from shared.esr.reports.columns import EVERY_SUBJECT, ColumnChoice, ReportRow, ReportType
from shared.esr.reports.layouts import DATES_ACROSS_CHOICE, names_impossible_layout
from shared.esr.reports.lms_vocabulary import rank_lms_facts
from shared.esr.reports.preview import ReportPreview, preview_report
from shared.esr.reports.reading import read_report
from shared.formats.parsing.data_rows import SkippedRow
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.text import WINDOWS

_EXPORT_LIMITS: Final = frozenset({30_000, 65_000, 65_536, 150_000, 500_000, 1_048_576})
"""The usual limits of Power BI, Oracle BI and Excel, with or without the headings. A cut file need not say so."""


@dataclass(slots=True)
class Spreadsheet:
    """A file and the option that names it, such as ``staff``. Its methods raise ConfigurationError."""

    option: str
    path: Path
    report: ReportType
    changes: ColumnChoice = field(default_factory=dict)
    encoding: str = WINDOWS
    choice: ColumnChoice = field(default_factory=dict)
    row_count: int = 0
    unread_columns: list[str] = field(default_factory=list)
    skipped_rows: list[SkippedRow] = field(default_factory=list)

    def choose_columns(self, remembered: ColumnChoice) -> ReportPreview:
        """Settle which column is which, and return how the first rows are read.

        Only the user's corrections are ``remembered``, so that a column that they add later is found as in a first run.
        """
        taken = set(self.changes.values()) - {"", EVERY_SUBJECT}
        kept = {fact: heading for fact, heading in remembered.items() if heading not in taken}
        self.changes = {**kept, **self.changes}
        with self._open() as file:
            preview = preview_report(file, self.report, {}, self.changes, self.encoding)
        self.choice = preview.choice
        self.unread_columns = [heading for heading in preview.headings if heading not in self.choice.values()]
        return preview

    def read_rows(self) -> Iterator[ReportRow]:
        """Yield the chosen columns of every row."""
        with self._open() as file:
            self.row_count = 0
            self.skipped_rows = []
            last_line = 0
            for row in read_report(file, self.report, self.choice, self.skipped_rows.append, self.encoding):
                self.row_count += row.line != last_line
                last_line = row.line
                yield row

    def find_undivided_name(self, values: Mapping[str, str]) -> str:
        """Return a row's full name, unless the file also has both its parts."""
        return "" if self.choice.keys() >= {"first_name", "last_name"} else values.get("full_name", "")

    def list_notes(self) -> Iterator[str]:
        """Yield the columns that were left out, and a warning if the rows that were read may not be all."""
        if self.unread_columns:
            yield f"Columns of {self.path.name} that were not read: {', '.join(self.unread_columns)}."
        if self.report.subject and "expires" not in self.choice:
            for heading in self.unread_columns:
                if not rank_lms_facts(heading).keys().isdisjoint({"expires", "due"}):
                    yield f'If {heading} is the expiry date, add --{self.option}-column "expires={heading}".'
        if self.row_count in _EXPORT_LIMITS or self.row_count + 1 in _EXPORT_LIMITS:
            yield f"{self.path.name} may be incomplete: it has {self.row_count:,} rows, a usual limit for an export."

    def refuse(self, problem: str) -> ConfigurationError:
        """Return the error for a file from which no report can be made."""
        option = f"--{self.option}-column"
        message = f"{self.path}: {problem.rstrip('.')}"
        if names_impossible_layout(problem):
            return ConfigurationError(message.replace(DATES_ACROSS_CHOICE, f"{option} {DATES_ACROSS_CHOICE}"))
        return ConfigurationError(f"{message}. If a column was not recognised, name it with {option} FACT=HEADING")

    @contextmanager
    def _open(self) -> Iterator[BinaryIO]:
        try:
            with self.path.open("rb") as file:
                yield file
        except UnreadableFileError as error:
            raise ConfigurationError(f"{self.path}: {error.sentence}") from None
