"""Compliance reports as tables for the terminal."""

from typing import Any, Final

from rich import box
from rich.console import Console
from rich.table import Table
from rich.text import Text

from shared.formats.cstf import format_competence_name

BAR_WIDTH: Final = 24
"""In characters."""

_COLOURS: Final = ("green", "yellow", "red")
_BLOCKS: Final = ("█", "▒", "░")
_PLAIN: Final = ("#", "=", ".")
_COUNT_COLUMNS: Final = ("due_30", "due_60", "due_90", "expired", "never")
_PERSON_COLUMNS: Final = (
    "person_id", "name", "employee_number", "organisation", "staff_group", "requirement", "status", "expires_on",
    "due_on", "absent",
)  # fmt: skip
_STATUS_WORDS: Final = {"compliant": "ok", "expired": "EXP", "never": "NONE"}


def print_report(report: dict[str, Any], screen: Console) -> None:
    """Print a report, followed by the rules that it follows."""
    is_grouped = "by" in report
    is_empty = not report["total"]["required"] if is_grouped else not report["rows"]
    if is_empty and report.get("post_gaps", {}).get("missing"):
        screen.print("Nobody was found for this report.")
    elif "subjects" in report:
        table = _build_matrix(report) if is_grouped else _build_people_matrix(report)
        # Rich would shorten cells to fit the terminal.
        screen.width = max(screen.width, screen.measure(table, options=screen.options.update_width(10_000)).maximum)
        screen.print(table)
        for number, subject in enumerate(report["subjects"], start=1):
            screen.print(f"{number:>3}  {format_competence_name(subject['name'])}")
        key = "Percent valid" if is_grouped else "ok: valid. due: expires within 90 days. EXP: expired. NONE: never met"
        screen.print()
        screen.print(f"{key}. -: not required.")
    else:
        screen.print(_build_statistics_table(report, screen.encoding) if is_grouped else _build_people_table(report))
    for note in report.get("notes", ()):
        screen.print(note)


def _build_matrix(report: dict[str, Any]) -> Table:
    table = _create_matrix(
        report, f"Compliance on {report['day']}", [report["by"].replace("-", " ")], "people", "absent", "all"
    )
    for row in [*report["rows"], {**report["total"], "name": "total"}]:
        cells = (f"{cell['percent']:.1f}" if cell and cell["required"] else "-" for cell in (row, *row["cells"]))
        table.add_row(_name_row(row), f"{row['people']:,}", f"{row['absent_people']:,}", *cells)
    return table


def _build_people_matrix(report: dict[str, Any]) -> Table:
    columns = [
        column for column in _list_person_columns(report) if column in ("person_id", "name", "organisation", "absent")
    ]
    title = f"People on {report['day']}: {report['total']:,}, shown: {len(report['rows']):,}"
    table = _create_matrix(report, title, [column.replace("_", " ") for column in columns])
    for row in report["rows"]:
        cells = (_STATUS_WORDS.get(cell["status"], "due") if cell else "-" for cell in row["cells"])
        table.add_row(*(_to_text(row, column) for column in columns), *cells)
    return table


def _create_matrix(report: dict[str, Any], title: str, labels: list[str], *numbers: str) -> Table:
    """Create a table with numbered subject columns, because eleven titles do not fit side by side."""
    table = Table(*labels, title=title, title_justify="left", box=box.SIMPLE_HEAD, collapse_padding=True)
    for heading in (*numbers, *range(1, len(report["subjects"]) + 1)):
        table.add_column(str(heading), justify="right")
    return table


def _name_row(row: dict[str, Any]) -> str:
    return (format_competence_name(row["name"] or "") or "(unknown)") + (" (itself)" if row.get("direct") else "")


def _list_person_columns(report: dict[str, Any]) -> list[str]:
    missing = report.get("post_gaps", {}).get("missing", ())
    is_shown = {
        "name": any("name" in row for row in report["rows"]),
        "due_on": any("due_on" in row for row in report["rows"]),
        "organisation": "organisations" not in missing,
        "staff_group": "staff_groups" not in missing,
    }
    return [column for column in _PERSON_COLUMNS if is_shown.get(column, True)]


def _to_text(row: dict[str, Any], column: str) -> str:
    text = "yes" if row.get(column) is True else str(row.get(column) or "")
    return format_competence_name(text) if column == "requirement" else text


def _build_statistics_table(report: dict[str, Any], encoding: str) -> Table:
    table = Table(title=f"Compliance on {report['day']}", title_justify="left", box=box.SIMPLE_HEAD)
    table.add_column("" if report["by"] == "trust" else report["by"].replace("-", " "))
    table.add_column("", min_width=BAR_WIDTH)
    for heading in ("valid", "required", *_COUNT_COLUMNS, "people", "lacking"):
        table.add_column(heading.replace("_", " "), justify="right")
    for row in [*report["rows"], {**report["total"], "name": "total"}]:
        counts = (row["required"], *(row[column] for column in _COUNT_COLUMNS), row["people"], row["lacking_people"])
        name = _name_row(row)
        table.add_row(
            name,
            draw_bar(row, encoding),
            f"{row['percent']:.1f} %" if row["required"] else "-",
            *(f"{count:,}" for count in counts),
        )
    return table


def draw_bar(row: dict[str, Any], encoding: str) -> Text:
    """Draw the shares that are compliant, expiring within 90 days, and expired or never achieved."""
    characters = _BLOCKS if encoding.lower().startswith("utf") else _PLAIN
    required = row["required"] or 1
    ends = (round(BAR_WIDTH * row["compliant"] / required), round(BAR_WIDTH * row["valid"] / required), BAR_WIDTH)
    drawn = Text()
    if row["required"]:
        for sign, colour, start, end in zip(characters, _COLOURS, (0, *ends), ends, strict=False):
            drawn.append(sign * (end - start), style=colour)
    return drawn


def _build_people_table(report: dict[str, Any]) -> Table:
    columns = _list_person_columns(report)
    title = (
        f"{report['status'].replace('_', ' ')} on {report['day']}: {report['total']:,}, shown: {len(report['rows']):,}"
    )
    table = Table(title=title, title_justify="left", box=box.SIMPLE_HEAD)
    for heading in columns:
        table.add_column(heading.replace("_", " "))
    for row in report["rows"]:
        table.add_row(*(_to_text(row, column) for column in columns))
    return table
