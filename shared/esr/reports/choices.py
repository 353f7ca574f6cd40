"""Checks a choice of columns against a report's type and its file."""

from collections.abc import Sequence
from difflib import get_close_matches

from shared.codes import LmsCode
from shared.esr.reports.columns import EVERY_SUBJECT, LEVELS, OWN_NUMBERS, ColumnChoice, ReportType
from shared.esr.reports.suggestion import suggest_columns
from shared.esr.reports.tables import ReportTable
from shared.esr.reports.vocabulary import is_neutral_heading
from shared.formats.parsing.headings import Heading
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.tables import choose_table


def list_choice_problems(report: ReportType, choice: ColumnChoice) -> list[str]:
    """Return what is wrong with a choice, whatever the file."""
    facts = report.facts_by_name
    problems = []
    is_across = bool(report.subject) and choice.get("achieved") == EVERY_SUBJECT
    for names in report.needs:
        if not choice.keys() & names and not (is_across and names == report.subject_facts):
            wanted = " or ".join(f"{facts[name].label!r} ({name})" for name in names)
            problems.append(f"choose the column for {wanted}")
    may_share = (
        {*OWN_NUMBERS},
        {*LEVELS, "organisation"},
        {"position", "job_role"},
        {"start", "hire_date"},
        {"end", "leaving_date"},
    )
    for heading in dict.fromkeys(drop_subject_facts(choice).values()):
        sharing = [name for name in choice if choice[name] == heading]
        if len(sharing) > 1 and not any(group.issuperset(sharing) for group in may_share):
            problems.append(f"the column {heading!r} is chosen for {' and '.join(sharing)}. Choose it for 1 of them")
    return problems


def drop_subject_facts(choice: ColumnChoice) -> dict[str, str]:
    """Return the part of a choice that names single columns."""
    return {name: heading for name, heading in choice.items() if heading != EVERY_SUBJECT}


def select_table(tables: Sequence[ReportTable], report: ReportType, choice: ColumnChoice) -> ReportTable:
    """Return the one table with the chosen headings. Raises UnreadableFileError if rows could be missed."""
    choice = drop_subject_facts(choice)
    with_rows = [table for table in tables if table.sample] or tables
    best = max(with_rows, key=lambda table: table.count_headings(choice.values()))
    if message := describe_changed_headings(best, report, choice):
        raise UnreadableFileError(LmsCode.L002, best.line, f"{message}. Choose the columns again")
    candidates = [best]
    for other in with_rows:
        missing = len(choice) - other.count_headings(choice.values())
        is_near_miss = missing == 1 and len(choice) > 2 and len(other.columns) == len(best.columns)
        if other is not best and (not missing or is_near_miss):
            candidates.append(other)
    table = choose_table(candidates)
    table.check_surroundings({column.index: Heading(column.heading, needed=False) for column in table.columns})
    return table


def describe_changed_headings(table: ReportTable, report: ReportType, choice: ColumnChoice) -> str:
    """Name each chosen heading that is gone, and its likely successor. Empty if none is gone."""
    gone = {name: heading for name, heading in choice.items() if not table.find_column(heading)}
    if not gone:
        return ""
    in_use = [table.find_column(heading) for heading in choice.values()]
    free = [column.heading for column in table.columns if column not in in_use]
    suggested = suggest_columns(table, report)
    parts = []
    for name, heading in gone.items():
        likely = [other for other in free if other == suggested.get(name)]
        likely += [other for other in free if other.startswith(f"{heading} (")]
        likely += get_close_matches(heading, list(filter(is_neutral_heading, free)))
        hint = f" (it may now be {likely[0]!r})" if likely else ""
        parts.append(f"{heading!r} is missing{hint}")
    return f"the {report.label}'s headings have changed: {', '.join(parts)}"
