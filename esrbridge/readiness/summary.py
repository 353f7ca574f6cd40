"""The one-page summary of a readiness report, as text, a sheet and JSON. It names nobody. No I/O."""

import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final, NamedTuple

from esrbridge.readiness import sheets
from shared.formats.spreadsheets import Sheet
from shared.platform.plan_workbook import SheetLayout


class Figure(NamedTuple):
    """A line of the summary, with its key in the JSON and the sheet that has its rows."""

    key: str
    label: str
    sheet: SheetLayout


SECTIONS: Final = {
    "People and accounts": (
        Figure("people", "People on the staff list", sheets.PEOPLE),
        Figure("duplicate_records", "Possible duplicate records in ESR", sheets.DUPLICATES),
        Figure("matched_accounts", "People matched to their account", sheets.LINKS),
        Figure("several_accounts", "People who may have several accounts", sheets.SEVERAL_ACCOUNTS),
        Figure("accounts_to_confirm", "People whose account needs confirming", sheets.QUESTIONS),
        Figure("people_without_account", "People without an account", sheets.WITHOUT_ACCOUNT),
        Figure("open_accounts_not_on_list", "Open accounts of people not on the list", sheets.NOT_ON_LIST),
        Figure("open_accounts_of_leavers", "Open accounts of leavers on the list", sheets.LEAVERS),
        Figure("suspended_accounts_of_staff", "Current staff whose account is suspended", sheets.SUSPENDED),
    ),
    "Mappings": (
        Figure("mappings", "Mappings from a competence to a course", sheets.MAPPINGS),
        Figure("competences_to_map", "Competences without a mapping", sheets.UNMAPPED_COMPETENCES),
        Figure("courses_without_mapping", "Courses without a mapping", sheets.UNMAPPED_COURSES),
    ),
    "Training": (
        Figure("training_only_in_esr", "Valid training that only ESR has", sheets.ONLY_ESR),
        Figure("other_training_in_esr", "Expired or unmapped training in ESR", sheets.EVIDENCE),
        Figure("training_only_in_lms", "Training that only the LMS has", sheets.ONLY_LMS),
        Figure("hours_saved", "Hours that a transfer would save (estimate)", sheets.HOURS),
    ),
    "Gaps in this report": (
        Figure("people_not_compared", "People whose training was not compared", sheets.NOT_COMPARED),
        Figure("undated_training", "Unexpired training in ESR without a date achieved", sheets.UNDATED),
        Figure("unreadable_rows", "Rows that could not be read in full", sheets.UNREADABLE),
        Figure("rows_matching_nobody", "Rows of training that match nobody", sheets.MATCH_NOBODY),
        Figure("rows_left_out", "Other rows left out, such as totals and unfinished training", sheets.LEFT_OUT),
    ),
}
FIGURES: Final = tuple(figure for figures in SECTIONS.values() for figure in figures)

_LINE_CHARACTERS: Final = 79


@dataclass(frozen=True, slots=True)
class Summary:
    """A report's figures by key, and what a reader must know about them. A figure that is not known is None."""

    name: str
    day: date
    figures: dict[str, float | None]
    provisional_mappings: bool
    notes: Sequence[str]
    workbook: str

    @property
    def title(self) -> str:
        """The heading of the page."""
        return ", ".join(filter(None, ("Readiness report", self.name, f"{self.day.day} {self.day:%B %Y}")))

    def list_lines(self) -> Iterator[str]:
        """Yield the page for a terminal."""
        yield self.title
        for section, figures in SECTIONS.items():
            yield from ("", section)
            for figure in figures:
                number = self.figures[figure.key]
                shown = "not known" if number is None else f"{number:,}".removesuffix(".0")
                yield f"{shown:>11}  {figure.label}"
        yield ""
        for note in self.notes:
            yield from textwrap.wrap(
                note, _LINE_CHARACTERS, initial_indent="* ", subsequent_indent="  ", break_on_hyphens=False
            )
        yield from ("", f"The rows behind each figure: {self.workbook}")

    def build_sheet(self) -> Sheet:
        """Return the page for the workbook."""
        rows: list[Sequence[object]] = []
        gap = (None, None, None)
        for section, figures in SECTIONS.items():
            rows += [gap, (section.upper(), None, None)]
            for figure in figures:
                number = self.figures[figure.key]
                shown = "not known" if number is None else number
                rows.append((figure.label, shown, figure.sheet.title if number else None))
        rows += [gap, ("NOTES", None, None)]
        rows += [(note, None, None) for note in self.notes]
        return Sheet("Summary", (self.title, "Number", "Sheet"), rows, is_page=True)
