"""``python -m esrbridge.drill``: start a drill, check its progress, or show the solution."""

from pathlib import Path
from typing import Annotated

import typer

from esrbridge.commands.options import exit_on_error
from esrbridge.drill.exercise import TASK_SHEET_FILE, IncidentSelection, begin, check, print_verdicts, solve


def drill(
    folder: Annotated[Path, typer.Argument(help="Folder for the drill. It is recreated.")] = Path(".drill"),
    seed: Annotated[int, typer.Option(min=1, help="Seed that selects the incidents and their numbers.")] = 1,
    check_: Annotated[bool, typer.Option("--check", help="Show which incidents are resolved.")] = False,
    solve_: Annotated[bool, typer.Option("--solve", help="Resolve them using the runbook and show the steps.")] = False,
) -> None:
    """Start a drill of 5 incidents for an operator, or check its progress.

    Prints a task sheet and saves it in the folder as TASKS.md. An earlier drill is replaced; a folder with other
    content is refused. With --check or --solve, the exit code is 1 until every incident is resolved.
    """
    with exit_on_error():
        if solve_:
            typer.echo("\n".join(solve(folder)).replace("FOLDER", str(folder)))
        elif not check_:
            begin(folder, IncidentSelection.of(seed))
            typer.echo((folder / TASK_SHEET_FILE).read_text("utf-8"))
            return
        verdicts = check(folder)
    print_verdicts(verdicts)
    raise typer.Exit(0 if all(verdict.cleared for _, verdict in verdicts) else 1)


if __name__ == "__main__":
    typer.run(drill)
