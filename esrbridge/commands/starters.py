"""``esrbridge reports starters``: who starts in a period, what they bring and need."""

from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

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
from shared.contracts.personal import is_withheld
from shared.contracts.reporting import starters as contract
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from shared.contracts.reporting.starters import StartersReport


@returns(contract.GET_STARTERS)
def starters(
    target: TargetArgument,
    first: Annotated[datetime | None, date_option("--from", help="First start date. Default: today.")] = None,
    last: Annotated[datetime | None, date_option("--to", help="Last start date. Default: 8 weeks on.")] = None,
    organisation: Annotated[
        list[str] | None, typer.Option("--organisation", help="Only this organisation ID and those beneath it.")
    ] = None,
    reveal: Annotated[bool, typer.Option("--reveal", help="Include names, e-mail addresses and managers.")] = False,
    output: Annotated[Path | None, typer.Option("--output", help="Write a .xlsx or .csv file.", dir_okay=False)] = None,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """List who starts in a period, what training they bring and still need, and the training that was saved."""
    from esrbridge.reports.starters import print_starters

    if output is not None and (json_ or output.suffix.lower() not in (".xlsx", ".csv")):
        raise ConfigurationError("--output needs a file name that ends in .xlsx or .csv, and no --json")
    if any(day and not contract.EARLIEST_DAY <= day.date() <= contract.LATEST_DAY for day in (first, last)):
        raise ConfigurationError("check the year in --from and --to. It must be between 1948 and 2199")
    if first and last and last < first:
        raise ConfigurationError("--to must be the same as or after --from")
    destination = create_target(target, trust, now)
    operation = contract.GET_NAMED_STARTERS if reveal else contract.GET_STARTERS
    # The audit entry names the period, so the defaults are filled in here.
    period = contract.resolve_period(
        first.date() if first else None, last.date() if last else None, destination.resolve_day(None)
    )
    report = run_async(
        destination.run_reads(
            lambda session: session.call(
                operation, first=period[0], last=period[1], within=",".join(organisation or ())
            )
        )
    )
    if output is not None:
        _write_file(report, output)
    elif json_:
        print_json(report.to_json())
    else:
        print_starters(report, Screen())


def _write_file(report: "StartersReport", output: Path) -> None:
    from shared.formats.spreadsheets import write_csv, write_xlsx
    from shared.sheets.starters_sheet import build_sheets

    sheets = build_sheets(report, has_people=not is_withheld(report, "starters"))
    is_csv = output.suffix.lower() == ".csv"
    content = write_csv([sheets[0].headings, *sheets[0].rows]) if is_csv else write_xlsx(sheets)
    save_file(output, content)
    typer.echo(f"{output}: {format_count(len(sheets[0].rows), 'row')}")
