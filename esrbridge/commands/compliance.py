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

from esrbridge.commands.options import Now, Trust, awaited, create_target, failing, out
from shared.choices import MOST_PEOPLE, ComplianceBy, ComplianceStatus
from shared.errors import ConfigurationError
from shared.files import create_private_file

Format = Literal["text", "json", "csv", "xlsx"]

BAR: Final = 24
"""In characters."""

WIDTH: Final = 120
"""The minimum width of a table, however narrow the terminal is."""

_COLOURS: Final = ("green", "yellow", "red")
_BLOCKS: Final = ("█", "▒", "░")
_PLAIN: Final = ("#", "=", ".")
_SHOWN: Final = ("due_30", "due_60", "due_90", "expired", "never")
_PERSON: Final = (
    "person_id", "name", "employee_number", "organisation", "staff_group", "requirement", "status", "expires_on",
)  # fmt: skip

Where = Annotated[str, typer.Argument(metavar="TARGET", help="Folder of a one-shot bridge, or the URL of competency.")]


def compliance(
    target: Where,
    by: Annotated[ComplianceBy, typer.Option("--by", help="What the figures are for.")] = "trust",
    list_: Annotated[
        ComplianceStatus | None,
        typer.Option("--list", help="List the people behind the figures, of a status or of several."),
    ] = None,
    organisation: Annotated[str | None, typer.Option("--organisation", help="Only of this organisation (ID).")] = None,
    staff_group: Annotated[str | None, typer.Option("--staff-group", help="Only of this staff group.")] = None,
    subject: Annotated[str | None, typer.Option("--subject", help="Only of this subject or competence.")] = None,
    day: Annotated[
        datetime | None, typer.Option("--day", formats=["%Y-%m-%d"], help="On this day instead of today.")
    ] = None,
    form: Annotated[Format, typer.Option("--format", help="Format of the answer.")] = "text",
    output: Annotated[Path | None, typer.Option("--output", help="Write to this file.", dir_okay=False)] = None,
    reveal: Annotated[bool, typer.Option("--reveal", help="List names too.")] = False,
    limit: Annotated[
        int, typer.Option("--limit", min=1, max=MOST_PEOPLE, help="Rows of a list at most.")
    ] = MOST_PEOPLE,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Show how many people have their required training, or list who has it and who does not."""
    from shared.contracts import compliance as contract

    with failing():
        if form == "xlsx" and output is None:
            raise ConfigurationError("a sheet is written into a file: name it with --output")
        bridge = create_target(target, trust, now)
        filters: dict[str, Any] = {
            "day": bridge.resolve_day(day),
            "organisation": organisation,
            "staff_group": staff_group,
            "subject": subject,
        }
    if list_ is None:
        report = awaited(bridge.read(contract.GET_STATISTICS, by=by, **filters))
    else:
        report = awaited(bridge.read(contract.LIST_PEOPLE, status=list_, limit=limit, reveal=reveal, **filters))
    with failing():
        _tell(report, form, output)


def _tell(said: dict[str, Any], form: Format, output: Path | None) -> None:
    """Print a report, or write it to a file atomically."""
    from services.competency.compliance.sheets import as_csv, written_as

    if output is not None:
        part = output.with_name(f".{output.name}.part")
        with create_private_file(part) as export:
            export.write(written_as(said, form) if form in ("csv", "xlsx") else _as_text(said, form).encode())
        part.replace(output)
        typer.echo(f"{output}: {len(said['rows'])} rows")
    elif form == "csv":
        typer.echo(as_csv(said), nl=False)
    elif form == "json":
        out(said)
    else:
        _show(said, Console(soft_wrap=True, width=max(Console().width, WIDTH)))


def _as_text(said: dict[str, Any], form: Format) -> str:
    if form == "json":
        return json.dumps(said, indent=2)
    written = io.StringIO()
    _show(said, Console(file=written, soft_wrap=True, width=WIDTH))
    return written.getvalue()


def _show(said: dict[str, Any], screen: Console) -> None:
    screen.print(_figures_table(said, screen.encoding) if "by" in said else _people_table(said))


def _figures_table(said: dict[str, Any], encoding: str) -> Table:
    table = Table(title=f"Compliance on {said['day']}", title_justify="left", box=box.SIMPLE_HEAD)
    table.add_column("" if said["by"] == "trust" else said["by"].replace("-", " "))
    table.add_column("", min_width=BAR)
    for heading in ("valid", "required", *_SHOWN, "people", "lacking"):
        table.add_column(heading.replace("_", " "), justify="right")
    for row in [*said["rows"], {**said["total"], "name": "in all"}]:
        counts = (row["required"], *(row[one] for one in _SHOWN), row["people"], row["lacking_people"])
        name = Text(row["name"] or "(not known)")
        table.add_row(name, bar(row, encoding), f"{row['percent']:.1f} %", *(f"{one:,}" for one in counts))
    return table


def bar(row: dict[str, Any], encoding: str) -> Text:
    """Draw the shares that are compliant, expiring within 90 days, and expired or never achieved."""
    signs = _BLOCKS if encoding.lower().startswith("utf") else _PLAIN
    required = row["required"] or 1
    ends = (round(BAR * row["compliant"] / required), round(BAR * row["valid"] / required), BAR)
    drawn = Text()
    if row["required"]:
        for sign, colour, start, end in zip(signs, _COLOURS, (0, *ends), ends, strict=False):
            drawn.append(sign * (end - start), style=colour)
    return drawn


def _people_table(said: dict[str, Any]) -> Table:
    named = any("name" in row for row in said["rows"])
    shown = [one for one in _PERSON if named or one != "name"]
    title = f"{said['status'].replace('_', ' ')} on {said['day']}: {said['total']:,}, shown: {len(said['rows']):,}"
    table = Table(title=title, title_justify="left", box=box.SIMPLE_HEAD)
    for heading in shown:
        table.add_column(heading.replace("_", " "))
    for row in said["rows"]:
        table.add_row(*(Text(str(row[one] or "")) for one in shown))
    return table
