"""``esrbridge admin nights``: manage the nightly steps of a one-shot folder or a running service."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer
from rich import box
from rich.table import Table

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    date_option,
    print_json,
    print_result,
    returns,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.reports.screen import Screen
from shared.contracts.administration import common as contract
from shared.contracts.administration.console import GET_WHOLE_NIGHT, RUN_STEP_EVERYWHERE
from shared.contracts.command import Each

if TYPE_CHECKING:
    from esrbridge.targets.session import Session


Day = Annotated[datetime | None, date_option("--day", help="Business day. Default: today.")]

_RUN_TEXT: Final = Each("Ran {request.step}[, which failed with {code}][ ({result})].")
_COLUMNS: Final = ("service", "step", "due", "state", "ended", "result")


@returns(contract.GET_NIGHT)
def show(
    target: TargetArgument, trust: Trust = "", day: Day = None, json_: JsonOption = False, now: Now = None
) -> None:
    """Show one day's steps, and the late steps of any day. The exit code is 1 if a late step is not done.

    A service other than the console knows only its own steps.
    """
    destination = create_target(target, trust, now)

    async def read(session: "Session") -> dict[str, Any]:
        operation = GET_WHOLE_NIGHT if await session.reaches_all_services() else contract.GET_NIGHT
        night: dict[str, Any] = await session.fetch_json(operation, day=destination.resolve_day(day))
        return night

    night_report = run_async(destination.run_reads(read))
    if json_:
        print_json(night_report)
    else:
        screen = Screen(width=max(Screen().width, 120))
        screen.print(_build_table(f"Scheduled steps for {night_report['day']}", night_report["steps"]))
        if night_report["late"]:
            screen.print(_build_table("Late", night_report["late"]))
    raise typer.Exit(ATTENTION if night_report["late"] else SUCCESS)


@returns(contract.RUN_STEP, note="list of {}")
def run(
    target: TargetArgument,
    step: Annotated[str, typer.Argument(help="The step, for example completion-file.")],
    why: Why,
    trust: Trust = "",
    day: Day = None,
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Run a step for a day, even if it has already run. The exit code is 1 if it fails.

    For a folder or the console, runs it in every service that has it.
    """
    destination = create_target(target, trust, now)

    async def work(session: "Session") -> list[object]:
        path, who = (step, destination.resolve_day(day)), destination.who
        if not await session.reaches_all_services():
            return [await session.fetch_json(contract.RUN_STEP.at(*path), who=who, why=why)]
        results: list[object] = await session.fetch_json(RUN_STEP_EVERYWHERE.at(*path), who=who, why=why)
        await session.wait_until_idle()
        return results

    outcomes = run_async(destination.run_actions(work))
    print_result(outcomes, _RUN_TEXT, as_json=json_, request={"step": step})
    raise typer.Exit(ATTENTION if any(outcome["code"] for outcome in outcomes) else SUCCESS)


def _build_table(title: str, rows: list[dict[str, Any]]) -> Table:
    table = Table(title=title, title_justify="left", box=box.SIMPLE_HEAD)
    for heading in _COLUMNS:
        table.add_column(heading)
    for row in rows:
        state = f"{row['state']}{', late' if row['late'] else ''}{' ' + row['code'] if row['code'] else ''}"
        result = ", ".join(f"{number} {what.replace('_', ' ')}" for what, number in row["result"].items())
        cells = (row["service"], row["step"], _format_time(row["due_at"]), state, _format_time(row["ended_at"]), result)
        table.add_row(*cells, style="yellow" if row["late"] else "")
    return table


def _format_time(timestamp: str | None) -> str:
    return timestamp[:16].replace("T", " ") if timestamp else ""
