"""Shows how a report would be read, from its first rows."""

from collections import Counter
from typing import BinaryIO, Final

from pydantic import BaseModel

from shared.esr.reports.across import SUBJECT_FACTS, choose_subject_columns
from shared.esr.reports.choices import describe_changed_headings, list_choice_problems, select_table
from shared.esr.reports.columns import EVERY_SUBJECT, ColumnChoice, ReportRow, ReportType
from shared.esr.reports.fit import explain_misfit
from shared.esr.reports.layouts import explain_impossible_layout, explain_missing_columns
from shared.esr.reports.reading import ReportReader
from shared.esr.reports.suggestion import suggest_columns
from shared.esr.reports.tables import ReportTable, SampledColumn, open_report
from shared.esr.reports.vocabulary import names_manager, names_other_person, rank_facts
from shared.formats.parsing.data_rows import SkippedRow
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.text import WINDOWS

_SHOWN_ROWS: Final = 5
_SHOWN_FAULTS: Final = 5


class ReportPreview(BaseModel):
    """A choice of columns, and a few rows as it reads them, by fact. It is usable if there are no problems."""

    headings: list[str]  # without those of subjects that are read across the top
    choice: dict[str, str]
    rows: list[dict[str, str]]
    problems: list[str]
    notes: list[str]


def preview_report(
    file: BinaryIO, report: ReportType, remembered: ColumnChoice, changes: ColumnChoice, encoding: str = WINDOWS
) -> ReportPreview:
    """Preview the remembered choice if it still fits, or else a suggested one.

    ``changes`` override either, and an empty heading means no column. Raises UnreadableFileError if there is no table.
    """
    tables = open_report(file, report, encoding, top_only=True)
    remembered = {name: heading for name, heading in remembered.items() if heading and name in report.facts_by_name}
    previews = {table: _propose_choice(table, report, remembered, changes) for table in tables}

    def rate_table(table: ReportTable) -> tuple[int, ...]:
        named = table.count_headings({**remembered, **changes}.values())
        return bool(table.sample), named, not previews[table].problems, len(previews[table].choice)

    table = max(tables, key=rate_table)
    preview = previews[table]
    try:
        if not preview.problems:
            select_table(tables, report, preview.choice)
        _add_rows(preview, table, report)
    except UnreadableFileError as error:
        preview.problems.append(error.sentence)
    preview.notes += _list_doubts(preview, report)
    preview.problems = list(map(_make_sentence, preview.problems))
    preview.notes = list(map(_make_sentence, preview.notes))
    return preview


def _propose_choice(
    table: ReportTable, report: ReportType, remembered: ColumnChoice, changes: ColumnChoice
) -> ReportPreview:
    facts = report.facts_by_name
    headings = [column.heading for column in table.columns]
    preview = ReportPreview(headings=headings, choice={}, rows=[], problems=[], notes=[])
    if changed := describe_changed_headings(table, report, remembered):
        preview.notes.append(changed)
    wanted = _override(table, _renew_choice(table, report, remembered), changes)
    for name in sorted(wanted.keys() - facts.keys()):
        preview.problems.append(f"a {report.label} has no fact {name!r}. Its facts are {', '.join(facts)}")
    for name in filter(wanted.get, facts):
        if column := table.find_column(wanted[name]):
            preview.choice[name] = column.heading
        elif wanted[name] == EVERY_SUBJECT and name in SUBJECT_FACTS and choose_subject_columns(table, report, wanted):
            preview.choice[name] = EVERY_SUBJECT
        else:
            listed = ", ".join(map(repr, headings))
            preview.problems.append(f"the file has no column {wanted[name]!r}. Its columns are {listed}")
    preview.problems += _list_layout_problems(table, report, preview.choice)
    for columns in choose_subject_columns(table, report, preview.choice).values():
        read = {column.heading for column in columns.values()}
        preview.headings = [heading for heading in preview.headings if heading not in read]
    return preview


def _list_layout_problems(table: ReportTable, report: ReportType, choice: ColumnChoice) -> list[str]:
    """Nobody is asked to choose a column that the layout cannot have."""
    problems = list_choice_problems(report, choice)
    if not problems and choice.get("achieved") != EVERY_SUBJECT:
        return []
    if layout := explain_impossible_layout(table, report, choice):
        return [layout]
    if problems and (kind := explain_missing_columns(table, report, choice)):
        problems.append(kind)
    return problems


def _renew_choice(table: ReportTable, report: ReportType, remembered: ColumnChoice) -> ColumnChoice:
    """If only a few headings changed, keep the rest of the choice, including what it left out."""
    kept = {name: heading for name, heading in remembered.items() if table.find_column(heading)}
    if kept and kept == remembered:
        return kept
    suggested = suggest_columns(table, report)
    if 2 * len(kept) <= len(remembered):
        return suggested
    return _override(table, {name: suggested.get(name, "") for name in remembered}, kept)


def _override(table: ReportTable, choice: ColumnChoice, changes: ColumnChoice) -> dict[str, str]:
    """Apply changes. A column that is given to a fact is taken from the one that had it."""
    taken = [table.find_column(heading) for name, heading in changes.items() if heading != choice.get(name)]
    taken = list(filter(None, taken))
    kept = {name: heading for name, heading in choice.items() if table.find_column(heading) not in taken}
    return kept | {name: heading.strip() for name, heading in changes.items()}


def _add_rows(preview: ReportPreview, table: ReportTable, report: ReportType) -> None:
    fitting = dict(preview.choice)
    for name, heading in preview.choice.items():
        column = table.find_column(heading)
        if column and (misfit := explain_misfit(report.facts_by_name[name], column)):
            preview.problems.append(misfit)
            del fitting[name]
        elif column and table.sample and not column.values:
            preview.notes.append(f"the column {heading!r} {_describe_emptiness(column)}")
    preview.notes += _explain_passed_over(table, report, preview.choice)
    if not fitting.keys() & report.identifiers:
        return
    reader = ReportReader(table, report, fitting)
    rows = list(reader.read(table.top))
    preview.rows = [_show_values(row, fitting) for row in rows if row.values][:_SHOWN_ROWS]
    preview.notes += _summarise_faults(rows)
    preview.notes += _describe_skipped([row for row in reader.skipped if row.line > table.line])
    if reader.subjects:
        names = ", ".join(map(repr, reader.subjects))
        preview.notes.append(f"the {report.subject}s are across the top, and these are read: {names}")
    if grouped := [repr(column.heading) for column in reader.groups.columns if column.heading in fitting.values()]:
        preview.notes.append(f"the report is grouped, so blanks in {', '.join(grouped)} repeat the value above")
    if not table.has_more:
        reader.check_complete()
    if not any(row.values.keys() & report.identifiers for row in rows):
        preview.problems.append(f"none of the first rows has a readable {report.identifier_label}")
        preview.problems += _explain_empty_identifiers(table, report, fitting)
    preview.problems += _list_date_problems(rows)


def _describe_emptiness(column: SampledColumn) -> str:
    if "Email is private" in column.texts:
        return "hides the addresses. Totara's column \"User's Email (ignoring user display setting)\" has them"
    return "is empty in the first rows"


def _show_values(row: ReportRow, choice: ColumnChoice) -> dict[str, str]:
    names = [row.values[name] for name in ("last_name", "first_name") if name in row.values]
    if "full_name" in choice and names:
        return row.values | {"full_name": ", ".join(names)}
    return row.values


def _explain_passed_over(table: ReportTable, report: ReportType, choice: ColumnChoice) -> list[str]:
    """Say why a column with just the right heading is not used."""
    notes = []
    for column in table.columns:
        for name, rank in rank_facts(column.heading).items():
            fact = report.facts_by_name.get(name)
            if fact and name not in choice and name != "valid_from" and (rank == 0 or name == "achieved"):
                notes.append(explain_misfit(fact, column))
    return list(filter(None, notes))


def _explain_empty_identifiers(table: ReportTable, report: ReportType, choice: ColumnChoice) -> list[str]:
    columns = [table.find_column(choice[name]) for name in report.identifiers if name in choice]
    empty = [column for column in columns if column and not column.values]
    return [f"the column {column.heading!r} {_describe_emptiness(column)}" for column in empty]


def _list_date_problems(rows: list[ReportRow]) -> list[str]:
    dated = [row.values for row in rows if row.values.keys() >= {"achieved", "expires"}]
    if 2 * sum(values["achieved"] > values["expires"] for values in dated) > len(dated):
        return ["most dates achieved are after their expiry dates. Check that the 2 columns are the right way round"]
    return []


def _describe_skipped(rows: list[SkippedRow]) -> list[str]:
    lines = sorted(row.line for row in rows)
    if not lines:
        return []
    shown = ", ".join(map(str, lines[:_SHOWN_ROWS]))
    more = f" and {len(lines) - _SHOWN_ROWS:,} more" if len(lines) > _SHOWN_ROWS else ""
    return [f"rows that are left out as totals, filters or remarks: {shown}{more}"]


def _summarise_faults(rows: list[ReportRow]) -> list[str]:
    faults = [fault for row in rows for fault in row.faults]
    first_lines = {fault.text: fault.line for fault in reversed(faults)}
    notes = []
    for text, count in Counter(fault.text for fault in faults).most_common(_SHOWN_FAULTS):
        more = f" and {count - 1:,} more of the first {len(rows):,}" if count > 1 else ""
        notes.append(f"row {first_lines[text]}{more}: {text}")
    return notes


def _list_doubts(preview: ReportPreview, report: ReportType) -> list[str]:
    facts, choice = report.facts_by_name, preview.choice
    notes = []
    lacks_manager = "manager_employee_number" in facts and not any(name.startswith("manager_") for name in choice)
    if lacks_manager and any(map(names_manager, preview.headings)):
        notes.append("managers are not read. A manager's employee or assignment number is needed, not only a name")
    if "expires" in facts and choice.keys().isdisjoint({"expires", "due"}):
        notes.append("no column is chosen for the expiry date")
    if "expires" in rank_facts(choice.get("achieved", "")):
        notes.append(f"check the date achieved: {choice['achieved']!r} seems to be the expiry date")
    for name, heading in choice.items():
        if names_other_person(heading) and not name.startswith("manager_") and name not in rank_facts(heading):
            notes.append(f"check {facts[name].label!r}: {heading!r} seems to be about another person")
    return notes


def _make_sentence(text: str) -> str:
    return f"{text[0].upper()}{text[1:]}."
