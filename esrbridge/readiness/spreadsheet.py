"""A spreadsheet that the user has named, with its choice of columns."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import BinaryIO

from shared.errors import ConfigurationError
from shared.esr.reports.columns import ColumnChoice, ReportRow, ReportType
from shared.esr.reports.preview import ReportPreview, preview_report
from shared.esr.reports.reading import read_report
from shared.formats.parsing.rows import UnreadableFileError


@dataclass(slots=True)
class Spreadsheet:
    """A file and the option that names it, such as ``staff``. Its methods raise ConfigurationError."""

    option: str
    path: Path
    report: ReportType
    changes: ColumnChoice = field(default_factory=dict)
    choice: ColumnChoice = field(default_factory=dict)

    def choose_columns(self, remembered: ColumnChoice) -> ReportPreview:
        """Settle which column is which, and return how the first rows are read.

        Only the user's corrections are ``remembered``, so that a column that they add later is found as in a first run.
        """
        taken = set(self.changes.values()) - {""}
        kept = {fact: heading for fact, heading in remembered.items() if heading not in taken}
        self.changes = {**kept, **self.changes}
        with self._open() as file:
            preview = preview_report(file, self.report, {}, self.changes)
        self.choice = preview.choice
        return preview

    def read_rows(self) -> Iterator[ReportRow]:
        """Yield the chosen columns of every row."""
        with self._open() as file:
            yield from read_report(file, self.report, self.choice)

    def refuse(self, problem: str) -> ConfigurationError:
        """Return the error for a file from which no report can be made."""
        remedy = f"Correct the file, or name a column with --{self.option}-column FACT=HEADING"
        return ConfigurationError(f"{self.path}: {problem.rstrip('.')}. {remedy}")

    @contextmanager
    def _open(self) -> Iterator[BinaryIO]:
        try:
            with self.path.open("rb") as file:
                yield file
        except UnreadableFileError as error:
            raise ConfigurationError(f"{self.path}: {error.sentence}") from None
