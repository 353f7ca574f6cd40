"""``esrbridge nights``: the steps of the nightly cycle, of a one-shot folder or of a running service."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer
from rich import box
from rich.console import Console
from rich.table import Table
from rich.text import Text

from esrbridge.commands.options import JsonOption, Now, Trust, Why, awaited, out
from esrbridge.exit_codes import ATTENTION, FINE

if TYPE_CHECKING:
    from esrbridge.targets.nights import Nights

app = typer.Typer(no_args_is_help=True, help="See what ran every night, what is due or late, and run a step again.")

Target = Annotated[str, typer.Argument(help="Folder of a one-shot bridge, or the URL of a running service.")]
Day = Annotated[datetime | None, typer.Option("--day", formats=["%Y-%m-%d"], help="Which day; today, unless said.")]

_SHOWN: Final = ("service", "step", "due", "state", "ended", "result")


def _at(target: str, trust: str, now: datetime | None = None) -> "Nights":
    from esrbridge.targets.nights import Nights

    return Nights(target, trust, now)


@app.command()
def show(target: Target, trust: Trust = "", day: Day = None, json_: JsonOption = False, now: Now = None) -> None:
    """Show the steps of one day, and those of any day that are late; exit code 1 when there are such."""
    found = awaited(_at(target, trust, now).show(day.date() if day else None))
    if json_:
        out(found)
    else:
        screen = Console(soft_wrap=True, width=max(Console().width, 120))
        screen.print(_table(f"Steps of {found['day']}", found["steps"]))
        if found["late"]:
            screen.print(_table("Late", found["late"]))
    raise typer.Exit(ATTENTION if found["late"] else FINE)


@app.command()
def run(
    target: Target,
    step: Annotated[str, typer.Argument(help="The step, for example completion-file.")],
    why: Why,
    trust: Trust = "",
    day: Day = None,
    now: Now = None,
) -> None:
    """Run a step again for a day, whether it was run or not; exit code 1 when it fails."""
    found = awaited(_at(target, trust, now).run(step, day.date() if day else None, why))
    out(found)
    raise typer.Exit(ATTENTION if any(one["code"] for one in found) else FINE)


def _table(title: str, rows: list[dict[str, Any]]) -> Table:
    table = Table(title=title, title_justify="left", box=box.SIMPLE_HEAD)
    for heading in _SHOWN:
        table.add_column(heading)
    for row in rows:
        state = f"{row['state']}{', late' if row['late'] else ''}{' ' + row['code'] if row['code'] else ''}"
        result = ", ".join(f"{number} {what.replace('_', ' ')}" for what, number in row["result"].items())
        shown = (row["service"], row["step"], _moment(row["due_at"]), state, _moment(row["ended_at"]), result)
        table.add_row(*(Text(one) for one in shown), style="yellow" if row["late"] else "")
    return table


def _moment(said: str | None) -> str:
    return said[:16].replace("T", " ") if said else ""
