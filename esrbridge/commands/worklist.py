"""``esrbridge completions worklist``: the changes that only ESR's administrator can make."""

from pathlib import Path
from typing import Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    create_target,
    exit_on_error,
    print_result,
    returns,
    run_async,
    save_file,
)
from shared.common.counts import format_count
from shared.contracts.command import Each
from shared.contracts.completions.outbound import LIST_WORKLIST
from shared.errors import ConfigurationError

_TEXT: Final = Each(
    "Person {person_id}[, employee number {employee_number}]: {competence_name!c} ({competence_id})",
    "  [ESR's record{date_from!x}][ {esr_record_id}][ is from {date_from}][ to {date_to}][. {date_from!x}]"
    "{instruction}",
    "  Reference {reference}: {meaning} ({code}).",
    empty="ESR's administrator has nothing to do.",
)


@returns(LIST_WORKLIST)
def worklist(
    target: TargetArgument,
    output: Annotated[Path | None, typer.Option("--output", help="Write a .csv file.", dir_okay=False)] = None,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """List the records that ESR's administrator has to add, change or delete, because ESR's interface cannot."""
    from shared.formats.spreadsheets import write_csv
    from shared.sheets.worklist_sheet import build_sheet, fetch_all, sort_for_typing

    with exit_on_error():
        if output is not None and (json_ or output.suffix.lower() != ".csv"):
            raise ConfigurationError("--output needs a file name that ends in .csv, and no --json")
        destination = create_target(target, trust, now)
    reading = destination.run_reads(lambda session: fetch_all(lambda after: session.call(LIST_WORKLIST, after=after)))
    entries = run_async(reading)
    if output is None:
        print_result(LIST_WORKLIST.to_json(entries if json_ else sort_for_typing(entries)), _TEXT, as_json=json_)
        return
    sheet = build_sheet(entries)
    with exit_on_error():
        save_file(output, write_csv([sheet.headings, *sheet.rows]))
    typer.echo(f"{output}: {format_count(len(entries), 'row')}")
