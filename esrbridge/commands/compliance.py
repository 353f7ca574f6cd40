"""``esrbridge reports compliance``: statistics, matrices and lists of people."""

import io
import json
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal

import typer

from esrbridge.commands.board_pack import write_pack
from esrbridge.commands.compliance_tables import print_report
from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    create_target,
    date_option,
    print_json,
    returns,
    run_async,
    save_file,
)
from esrbridge.reports.screen import Screen
from shared.common.counts import format_count
from shared.contracts.choices import MAX_COMPLIANCE_ROWS, ComplianceGrouping, ComplianceStatus
from shared.contracts.reporting import compliance as contract
from shared.contracts.reporting.board import GET_PACK
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from services.competency.reporting.compliance.export import Report

Format = Literal["text", "json", "csv", "xlsx"]

MIN_TABLE_WIDTH: Final = 120
"""The minimum width of a table, however narrow the terminal is."""


@returns(contract.GET_STATISTICS, contract.LIST_PEOPLE, contract.GET_MATRIX, contract.GET_PEOPLE_MATRIX, GET_PACK)
def compliance(
    target: TargetArgument,
    by: Annotated[ComplianceGrouping, typer.Option("--by", help="How to group the statistics.")] = "trust",
    list_: Annotated[
        ComplianceStatus | None, typer.Option("--list", help="List the people with this status or group of statuses.")
    ] = None,
    matrix: Annotated[
        Literal["organisation", "division", "staff-group", "person"] | None,
        typer.Option("--matrix", help="Show a matrix with these rows, and a column for each subject."),
    ] = None,
    levels: Annotated[bool, typer.Option("--levels", help="Give each level its own column in --matrix.")] = False,
    organisation: Annotated[
        str | None, typer.Option("--organisation", help="Filter by organisation ID, including those beneath it.")
    ] = None,
    direct: Annotated[
        bool, typer.Option("--direct", help="Leave out the organisations beneath --organisation.")
    ] = False,
    staff_group: Annotated[str | None, typer.Option("--staff-group", help="Filter by staff group.")] = None,
    subject: Annotated[
        str | None, typer.Option("--subject", help="Filter by subject, level (such as resuscitation:2) or competence.")
    ] = None,
    day: Annotated[
        datetime | None,
        date_option("--day", help="Date to report on. Default: today, or the last stored month for --pack."),
    ] = None,
    pack: Annotated[
        bool, typer.Option("--pack", help="Make the monthly board pack. --output names an .xlsx or .html file.")
    ] = False,
    form: Annotated[Format, typer.Option("--format", help="Output format.")] = "text",
    output: Annotated[Path | None, typer.Option("--output", help="Write to this file.", dir_okay=False)] = None,
    reveal: Annotated[
        bool,
        typer.Option("--reveal", help="Include names in a list or matrix of people, and contact details in files."),
    ] = False,
    limit: Annotated[
        int,
        typer.Option(
            "--limit", min=1, max=MAX_COMPLIANCE_ROWS, help="Maximum number of rows in a list or matrix of people."
        ),
    ] = MAX_COMPLIANCE_ROWS,
    trust: Trust = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Show how many people have their required training, or list who has it and who does not.

    An empty --organisation, --staff-group or --subject selects people without one. --format xlsx needs --output. For
    --list, valid means compliant or due, and lacking means expired or never.
    """
    conflicts = {
        f"--json cannot be combined with --format {form}": json_ and form not in ("text", "json"),
        "--format xlsx requires --output": form == "xlsx" and output is None,
        "--matrix cannot be combined with --list or --by": matrix and (list_ or by != "trust"),
        "--levels requires --matrix. For statistics, use --by level": levels and not matrix,
        "--direct requires --organisation": direct and not organisation,
        "--pack cannot be combined with --by, --list, --matrix, --subject or --reveal": pack
        and (by != "trust" or list_ or matrix or subject is not None or reveal),
    }
    for message in (message for message, applies in conflicts.items() if applies):
        raise ConfigurationError(message)
    destination = create_target(target, trust, now)
    filters: dict[str, Any] = {
        "day": destination.resolve_day(day),
        "organisation": organisation,
        "direct": direct,
        "staff_group": staff_group,
        "subject": subject,
    }
    if pack:
        del filters["subject"]
        write_pack(destination, filters | {"day": day.date() if day else None}, "json" if json_ else form, output)
        return

    async def read(session: "Session") -> "Report":
        if matrix == "person":
            return await session.call(contract.GET_PEOPLE_MATRIX, limit=limit, reveal=reveal, levels=levels, **filters)
        if matrix:
            return await session.call(contract.GET_MATRIX, by=matrix, levels=levels, **filters)
        if list_ is None:
            return await session.call(contract.GET_STATISTICS, by=by, **filters)
        return await session.call(contract.LIST_PEOPLE, status=list_, limit=limit, reveal=reveal, **filters)

    report = run_async(destination.run_reads(read))
    _write_report(report, "json" if json_ else form, output)
    if form == "csv":  # the file stays a plain table
        typer.echo("\n".join(report.notes), err=True)
    elif output:
        for warning in filter(None, (report.requirements.warning, report.gap_note)):
            typer.echo(warning, err=True)


def _write_report(report: "Report", form: Format, output: Path | None) -> None:
    """Print a report, or write it to a file atomically."""
    from services.competency.reporting.compliance.export import as_csv, export_report

    if output is not None:
        save_file(output, export_report(report, form) if form in ("csv", "xlsx") else _render(report, form).encode())
        typer.echo(f"{output}: {format_count(len(report.rows), 'row')}")
    elif form == "csv":
        typer.echo(as_csv(report), nl=False)
    elif form == "json":
        print_json(report.to_json())
    else:
        print_report(report.to_json(), Screen(width=max(Screen().width, MIN_TABLE_WIDTH)))


def _render(report: "Report", form: Format) -> str:
    if form == "json":
        return json.dumps(report.to_json(), indent=2)
    buffer = io.StringIO()
    print_report(report.to_json(), Screen(file=buffer, width=MIN_TABLE_WIDTH))
    return buffer.getvalue()
