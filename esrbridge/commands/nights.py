"""``esrbridge nights``: the steps of the nightly cycle, of a one-shot folder or of a running service."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer
from rich import box
from rich.console import Console
from rich.table import Table
from rich.text import Text

from esrbridge.commands.options import JsonOption, Now, Trust, Why, awaited, create_target, out
from esrbridge.exit_codes import ATTENTION, FINE
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session

app = typer.Typer(no_args_is_help=True, help="See what ran every night, what is due or late, and run a step again.")

Target = Annotated[str, typer.Argument(help="Folder of a one-shot bridge, or the URL of a running service.")]
Day = Annotated[datetime | None, typer.Option("--day", formats=["%Y-%m-%d"], help="Which day; today, unless said.")]

_SHOWN: Final = ("service", "step", "due", "state", "ended", "result")


@app.command()
def show(target: Target, trust: Trust = "", day: Day = None, json_: JsonOption = False, now: Now = None) -> None:
    """Show one day's steps, and the late steps of any day. The exit code is 1 if any are late."""
    from shared.contracts import common as contract

    bridge = create_target(target, trust, now)

    async def read(session: "Session") -> dict[str, Any]:
        chosen = bridge.resolve_day(day)
        services = ("service",) if bridge.is_remote else contract.PIPELINE_SERVICES
        nights = [await session.fetch_json(contract.GET_NIGHT.on(service), day=chosen) for service in services]
        steps = {key: [step for night in nights for step in night[key]] for key in ("steps", "late")}
        return {"day": chosen.isoformat(), **steps}

    found = awaited(bridge.run_reads(read))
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
    """Run a step for a day, even if it has already run. The exit code is 1 if it fails."""
    from shared.contracts import common as contract

    bridge = create_target(target, trust, now)

    async def work(session: "Session") -> list[object]:
        operation = contract.RUN_STEP.at(step, bridge.resolve_day(day))
        services = session.list_services_with_step(step)
        if not services:
            raise ConfigurationError(f"there is no step {step}; 'esrbridge nights show' lists them")
        results = [await session.fetch_json(operation.on(service), who=bridge.who, why=why) for service in services]
        await session.wait_until_idle()
        return results

    found = awaited(bridge.run_actions(work))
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
