"""``esrbridge compliance``: statistics and lists of people, from a folder or a running ``competency``."""

import io
import json
from datetime import datetime
from pathlib import Path
from typing import Annotated, Any, Final, Literal

import typer
from rich import box
from rich.console import Console
from rich.table import Table
from rich.text import Text

from esrbridge.commands.options import Now, Trust, create_target, date_option, exit_on_error, print_json, run_async
from shared.common.atomic_files import create_private_file
from shared.common.counts import format_count
from shared.contracts.choices import MAX_COMPLIANCE_ROWS, ComplianceGrouping, ComplianceStatus
from shared.errors import ConfigurationError

Format = Literal["text", "json", "csv", "xlsx"]

BAR_WIDTH: Final = 24
"""In characters."""

MIN_TABLE_WIDTH: Final = 120
"""The minimum width of a table, however narrow the terminal is."""

_COLOURS: Final = ("green", "yellow", "red")
_BLOCKS: Final = ("█", "▒", "░")
_PLAIN: Final = ("#", "=", ".")
_COUNT_COLUMNS: Final = ("due_30", "due_60", "due_90", "expired", "never")
_PERSON_COLUMNS: Final = (
    "person_id", "name", "employee_number", "organisation", "staff_group", "requirement", "status", "expires_on",
)  # fmt: skip

TargetArgument = Annotated[
    str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the competency service.")
]


def compliance(
    target: TargetArgument,
    by: Annotated[ComplianceGrouping, typer.Option("--by", help="How to group the statistics.")] = "trust",
    list_: Annotated[
        ComplianceStatus | None,
        typer.Option("--list", help="List the people with this status or group of statuses."),
    ] = None,
    organisation: Annotated[str | None, typer.Option("--organisation", help="Filter by organisation ID.")] = None,
    staff_group: Annotated[str | None, typer.Option("--staff-group", help="Filter by staff group.")] = None,
    subject: Annotated[str | None, typer.Option("--subject", help="Filter by subject or competence.")] = None,
    day: Annotated[datetime | None, date_option("--day", help="Date to report on. Default: today.")] = None,
    form: Annotated[Format, typer.Option("--format", help="Output format.")] = "text",
    output: Annotated[Path | None, typer.Option("--output", help="Write to this file.", dir_okay=False)] = None,
    reveal: Annotated[bool, typer.Option("--reveal", help="Include names in the list.")] = False,
    limit: Annotated[
        int, typer.Option("--limit", min=1, max=MAX_COMPLIANCE_ROWS, help="Maximum number of rows in a list.")
    ] = MAX_COMPLIANCE_ROWS,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Show how many people have their required training, or list who has it and who does not."""
    from shared.contracts import compliance as contract

    with exit_on_error():
        if form == "xlsx" and output is None:
            raise ConfigurationError("--format xlsx requires --output")
        destination = create_target(target, trust, now)
        filters: dict[str, Any] = {
            "day": destination.resolve_day(day),
            "organisation": organisation,
            "staff_group": staff_group,
            "subject": subject,
        }
    if list_ is None:
        report = run_async(destination.read(contract.GET_STATISTICS, by=by, **filters))
    else:
        report = run_async(destination.read(contract.LIST_PEOPLE, status=list_, limit=limit, reveal=reveal, **filters))
    with exit_on_error():
        _write_report(report, form, output)


def _write_report(report: dict[str, Any], form: Format, output: Path | None) -> None:
    """Print a report, or write it to a file atomically."""
    from services.competency.compliance.export import as_csv, export_report

    if output is not None:
        part = output.with_name(f".{output.name}.part")
        with create_private_file(part) as export:
            export.write(export_report(report, form) if form in ("csv", "xlsx") else _render(report, form).encode())
        part.replace(output)
        typer.echo(f"{output}: {format_count(len(report['rows']), 'row')}")
    elif form == "csv":
        typer.echo(as_csv(report), nl=False)
    elif form == "json":
        print_json(report)
    else:
        _print_table(report, Console(soft_wrap=True, width=max(Console().width, MIN_TABLE_WIDTH)))


def _render(report: dict[str, Any], form: Format) -> str:
    if form == "json":
        return json.dumps(report, indent=2)
    buffer = io.StringIO()
    _print_table(report, Console(file=buffer, soft_wrap=True, width=MIN_TABLE_WIDTH))
    return buffer.getvalue()


def _print_table(report: dict[str, Any], screen: Console) -> None:
    screen.print(_build_statistics_table(report, screen.encoding) if "by" in report else _build_people_table(report))


def _build_statistics_table(report: dict[str, Any], encoding: str) -> Table:
    table = Table(title=f"Compliance on {report['day']}", title_justify="left", box=box.SIMPLE_HEAD)
    table.add_column("" if report["by"] == "trust" else report["by"].replace("-", " "))
    table.add_column("", min_width=BAR_WIDTH)
    for heading in ("valid", "required", *_COUNT_COLUMNS, "people", "lacking"):
        table.add_column(heading.replace("_", " "), justify="right")
    for row in [*report["rows"], {**report["total"], "name": "total"}]:
        counts = (row["required"], *(row[column] for column in _COUNT_COLUMNS), row["people"], row["lacking_people"])
        name = Text(row["name"] or "(unknown)")
        table.add_row(name, draw_bar(row, encoding), f"{row['percent']:.1f} %", *(f"{count:,}" for count in counts))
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
    named = any("name" in row for row in report["rows"])
    columns = [column for column in _PERSON_COLUMNS if named or column != "name"]
    title = (
        f"{report['status'].replace('_', ' ')} on {report['day']}: {report['total']:,}, shown: {len(report['rows']):,}"
    )
    table = Table(title=title, title_justify="left", box=box.SIMPLE_HEAD)
    for heading in columns:
        table.add_column(heading.replace("_", " "))
    for row in report["rows"]:
        table.add_row(*(Text(str(row[column] or "")) for column in columns))
    return table
