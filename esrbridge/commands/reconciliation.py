"""``esrbridge reconciliation run`` and ``esrbridge reconciliation``: check the LMS against what it should hold."""

from datetime import datetime
from time import monotonic
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    Reveal,
    TargetArgument,
    Trust,
    Why,
    create_target,
    date_option,
    print_json,
    print_lines,
    print_result,
    returns,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, FAILED, SUCCESS
from shared.contracts.choices import MAX_ROWS
from shared.contracts.command import Each
from shared.contracts.lms import reconciliation as contract
from shared.formats.cstf import format_competence_name

if TYPE_CHECKING:
    from esrbridge.targets.session import Session

POLL_INTERVAL_SECONDS: Final = 0.5
MAX_ENTRIES_SHOWN: Final = 20


PersonOrKey = Annotated[
    str, typer.Argument(metavar="[PERSON_OR_KEY]", help="A person's name or number, or the key of one repair.")
]
RepairDay = Annotated[datetime | None, date_option("--day", help="Only the repairs made on this day.")]

_OVERWRITTEN_TEXT: Final = Each(
    "{day}  person {person_id}, {subject!c}[: {before}][ -> {after}]",
    "  Key: {key}. Can be put back: {can_undo}",
    empty="No repair has overwritten a value[ for {request.only}][ on {request.day}].",
)


@returns(
    contract.GET_RUN,
    note="{}, with `vpd`, and the first 1,000 `differences` and `attention` as in `reconciliation list`",
)
def reconcile(
    target: TargetArgument,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only read and compare. Do not change the LMS.")] = False,
    json_: JsonOption = False,
    why: Why = "requested on the command line",
    wait: Annotated[int, typer.Option(min=0, help="Seconds to wait for a running service to finish.")] = 1800,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Check the LMS against what it should hold, and repair it. The exit code is 1 if differences remain.

    For a folder, first processes pending files, unless it is a dry run. The exit code is 2 if the run did not finish;
    in a running service it then continues.
    """
    destination = create_target(target, trust, now)

    async def work(session: "Session") -> dict[str, Any]:
        started = await session.call(contract.START_RUN, who=destination.who, why=why, dry_run=dry_run)
        if not dry_run:
            await session.wait_until_idle()
        run = await _wait_for_run(session, started.number, wait if destination.is_remote else 0)
        lists = {
            "differences": await session.fetch_json(contract.LIST_DIFFERENCES, view="repairs"),
            "attention": await session.fetch_json(contract.LIST_DIFFERENCES, view="attention"),
        }
        return {"vpd": session.vpd, **run, **lists}

    run = run_async(destination.run_actions(work))
    if json_:
        print_json(run)
    else:
        _print_run(run, target)
    has_differences = any(run[name] for name in ("queued", "to_repair", "held", "needs_attention"))
    raise typer.Exit(FAILED if run["state"] != "done" else ATTENTION if has_differences else SUCCESS)


async def _wait_for_run(session: "Session", number: int, seconds: float) -> dict[str, Any]:
    """Poll a run until it has finished, the time is up, or the LMS needs more than a pause."""
    import asyncio

    from shared.errors import LmsBusyError

    deadline = monotonic() + seconds
    while True:
        run: dict[str, Any] = await session.fetch_json(contract.GET_RUN.at(number))
        if run["finished_at"] or run["error"] not in ("", LmsBusyError.code) or monotonic() >= deadline:
            return run
        await asyncio.sleep(POLL_INTERVAL_SECONDS)


def _print_run(run: dict[str, Any], target: str) -> None:
    import shlex

    summary = f"{run['summary'][:1].upper()}{run['summary'][1:]}"
    print_lines([f"{summary} (dry run)" if run["dry_run"] else summary])
    if run["state"] != "done":
        cause = f" ({run['error']})" if run["error"] else ""
        outlook = (
            "It has been abandoned" if run["state"] == "failed" else "It continues when the bridge can reach the LMS"
        )
        typer.echo(f"The reconciliation has not finished{cause}. {outlook}.", err=True)
        return
    for part in ("accounts", "training"):
        if not run[part]["verified"]:
            typer.echo(f"  {part} not verified: {run[part]['reason']}")
    listed = [*run["attention"], *run["differences"]]
    for entry in listed[:MAX_ENTRIES_SHOWN]:
        print_lines([f"  {_describe_entry(entry)}"])
    location = f"{shlex.quote(target)} --trust {run['vpd']}"
    if len(listed) > MAX_ENTRIES_SHOWN:
        typer.echo(f"  for the rest: esrbridge reconciliation list {location} --view repairs")
    if run["to_repair"] > run["limit"]:
        typer.echo(f"More than {run['limit']:,} repairs in a day need approval.")
    if run["held"]:
        typer.echo(f"next: esrbridge approvals show {shlex.quote(target)} repairs --trust {run['vpd']}")
    if run["needs_attention"]:
        typer.echo(f"next: esrbridge reconciliation list {location}")


def _describe_entry(entry: dict[str, Any]) -> str:
    name = (
        format_competence_name(entry["name"]) if entry["kind"] == "evidence" else ""
    )  # its reference is only a number
    record = " ".join(filter(None, (name or entry["reference"], entry["completed_on"])))
    subject = f"person {entry['person_id']}{f', {record}' if record else ''}"
    return f"{entry['state']}: {subject}: {entry['meaning']} [{entry['code']}]"


@returns(contract.LIST_OVERWRITTEN)
def overwritten(
    target: TargetArgument,
    only: PersonOrKey = "",
    day: RepairDay = None,
    reveal: Reveal = False,
    trust: Trust = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """List the values that repairs have overwritten, and whether each can be put back."""

    async def work(session: "Session") -> list[dict[str, Any]]:
        values: list[dict[str, Any]] = []
        while True:
            page = await session.fetch_json(
                contract.LIST_OVERWRITTEN,
                only=only,
                day=day.date() if day else None,
                reveal=reveal,
                after=values[-1]["cursor"] if values else "",
            )
            values += page
            if len(page) < MAX_ROWS:  # one more request would be recorded as a view that found nothing
                return values

    values = run_async(create_target(target, trust, now).run_reads(work))
    print_result(values, _OVERWRITTEN_TEXT, as_json=json_, request={"only": only, "day": day and day.date()})
