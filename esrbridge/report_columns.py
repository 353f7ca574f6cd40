"""The choice of a report's columns on the command line: ``FACT=HEADING`` options, and a preview as text."""

import re
from collections.abc import Iterable
from typing import Final

import typer

from esrbridge.reports.printable import make_printable
from shared.esr.reports.columns import ReportType
from shared.esr.reports.preview import ReportPreview

_SHOWN_ROWS: Final = 3
_MAX_VALUE_CHARACTERS: Final = 26


def parse_column_options(options: Iterable[str] | None, option_name: str = "--column") -> dict[str, str]:
    """Return the heading for each fact. ``FACT=`` means no column. The preview checks that both exist."""
    changes: dict[str, str] = {}
    for option in options or ():
        name, equals, heading = map(str.strip, option.partition("="))
        fact = re.sub(r"[ -]+", "_", name.lower())
        if not fact or not equals:
            message = f'write {option!r} as FACT=HEADING, like "employee_number=Staff No"'
            raise typer.BadParameter(message, param_hint=option_name)
        if changes.setdefault(fact, heading) != heading:
            raise typer.BadParameter(f"{fact!r} is given 2 different columns", param_hint=option_name)
    return changes


def describe_preview(preview: ReportPreview, report: ReportType) -> str:
    """Return plain text with a line for each chosen fact, then the notes and problems. Print it without markup."""
    rows = preview.rows[:_SHOWN_ROWS]
    table = [["Fact", "Column", *(f"Example {number}" for number in range(1, len(rows) + 1))]]
    for fact, heading in preview.choice.items():
        table.append([fact, heading, *(_format_value(row, fact) for row in rows)])
    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    lines = ["  ".join(map(str.ljust, cells, widths)).rstrip() for cells in table]
    lines.append("")
    if unread := [heading for heading in preview.headings if heading not in preview.choice.values()]:
        lines.append(f"Columns that are not read: {', '.join(unread)}")
    unchosen = [name for name in report.facts_by_name if name not in preview.choice]
    spare_levels = [name for name in unchosen if name.startswith("level_")][1:]
    if unchosen:
        lines.append(f"Facts without a column: {', '.join(name for name in unchosen if name not in spare_levels)}")
    lines += [f"Note: {note}" for note in preview.notes]
    lines += [f"Problem: {problem}" for problem in preview.problems]
    return "\n".join(map(make_printable, lines)).rstrip()


def _format_value(row: dict[str, str], fact: str) -> str:
    value = row.get(fact, "-")
    if len(value) > _MAX_VALUE_CHARACTERS:
        return value[: _MAX_VALUE_CHARACTERS - 3] + "..."
    return value
