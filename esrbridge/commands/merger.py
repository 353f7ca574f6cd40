"""``esrbridge merger``: hand accounts over when trusts merge."""

from pathlib import Path
from typing import Annotated

import typer

from esrbridge.commands.accounts import TargetArgument
from esrbridge.commands.options import Now, Trust, Why, create_target, exit_on_error, run_and_print

app = typer.Typer(no_args_is_help=True, help="Hand accounts over when trusts merge.")


@app.command()
def show(target: TargetArgument, trust: Trust = "") -> None:
    """Show a trust's merger partners, the accounts handed over and the leavers that are kept open."""
    from shared.contracts.mergers import GET_MERGER

    run_and_print(create_target(target, trust).read(GET_MERGER))


@app.command("import")
def import_numbers(
    target: TargetArgument,
    file: Annotated[Path, typer.Argument(help="An XLSX or CSV file with old and new employee numbers or person IDs.")],
    why: Why,
    trust: Trust = "",
    replace: Annotated[
        bool, typer.Option("--replace", help="Give up any account that a person has in the new trust.")
    ] = False,
    now: Now = None,
) -> None:
    """Link the new trust's people to their old accounts. If any row has a problem, nothing is linked."""
    from shared.contracts.merger_sheet import read_pairs
    from shared.contracts.mergers import IMPORT_NUMBERS

    with exit_on_error():
        rows = read_pairs(file.read_bytes())
    destination = create_target(target, trust, now)
    run_and_print(destination.act(IMPORT_NUMBERS, who=destination.who, why=why, rows=rows, replace=replace))
