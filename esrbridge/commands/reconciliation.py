"""``esrbridge reconcile`` and ``esrbridge reconciliation``: check the LMS against what it should hold."""

from datetime import datetime
from enum import StrEnum
from time import monotonic
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal

import typer

from esrbridge.commands.accounts import Reveal, TargetArgument
from esrbridge.commands.options import (
    JsonOption,
    Now,
    Trust,
    Why,
    create_target,
    date_option,
    print_json,
    run_and_print,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, FAILED, SUCCESS
from shared.contracts.choices import MAX_ROWS

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from esrbridge.targets.target import Target

POLL_INTERVAL_SECONDS: Final = 0.5
MAX_ENTRIES_SHOWN: Final = 20

app = typer.Typer(no_args_is_help=True, help="Show differences in the LMS, decide on them and approve repairs.")

Expected = Annotated[int, typer.Option(min=1, help="Number of repairs you saw on hold.")]
EntryId = Annotated[str, typer.Argument(metavar="[ID]", help="The difference's ID from 'list', or its start.")]
AllWithCode = Annotated[str, typer.Option("--code", help="Decide on all differences with this code instead.")]
ExpectedEntries = Annotated[int, typer.Option(min=1, help="Number of differences you saw with this code.")]
PersonOrKey = Annotated[str, typer.Argument(metavar="[PERSON_OR_KEY]", help="A person ID, or the key of one repair.")]
RepairDay = Annotated[datetime | None, date_option("--day", help="Only the repairs made on this day.")]


class View(StrEnum):
    """The lists of differences."""

    ATTENTION = "attention"
    ACCEPTED = "accepted"
    REPAIRS = "repairs"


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
    from shared.contracts import reconciliation as contract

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

    from shared.contracts import reconciliation as contract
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
    typer.echo(f"{summary} (dry run)" if run["dry_run"] else summary)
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
        typer.echo(f"  {_describe_entry(entry)}")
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
    name = entry["name"] if entry["kind"] == "evidence" else ""  # its reference is only a number
    record = " ".join(filter(None, (name or entry["reference"], entry["completed_on"])))
    subject = f"person {entry['person_id']}{f', {record}' if record else ''}"
    return f"{entry['state']}: {subject}: {entry['meaning']} [{entry['code']}]"


@app.command()
def show(target: TargetArgument, trust: Trust = "", now: Now = None) -> None:
    """Show the latest reconciliation, the repairs on hold and the number of differences that need attention."""
    from shared.contracts import reconciliation as contract

    run_and_print(create_target(target, trust, now).read(contract.GET_RECONCILIATION))


@app.command("list")
def list_differences(
    target: TargetArgument,
    view: Annotated[View, typer.Option(help="Which differences to list.")] = View.ATTENTION,
    code: Annotated[str, typer.Option(help="Only differences with this code.")] = "",
    after: Annotated[str, typer.Option(help="Continue after the entry with this cursor.")] = "",
    limit: Annotated[int, typer.Option(min=1, max=MAX_ROWS, help="Maximum number of rows.")] = MAX_ROWS,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """List the accounts and training that need attention, with what to do about each.

    The view repairs has the repairs that are planned, held, queued or just made.
    """
    from shared.contracts import reconciliation as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.read(contract.LIST_DIFFERENCES, view=view.value, code=code, after=after, limit=limit))


@app.command()
def approve(target: TargetArgument, why: Why, expected: Expected, trust: Trust = "", now: Now = None) -> None:
    """Approve the repairs on hold.

    Starts a run that makes them. Nothing is approved if their number differs from --expected.
    """
    from shared.contracts import reconciliation as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.APPROVE_REPAIRS, who=destination.who, why=why, expected=expected))


@app.command()
def reject(target: TargetArgument, why: Why, expected: Expected, trust: Trust = "", now: Now = None) -> None:
    """Reject the repairs on hold. They stay on hold until they are approved or no longer needed."""
    from shared.contracts import reconciliation as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.REJECT_REPAIRS, who=destination.who, why=why, expected=expected))


@app.command()
def accept(
    target: TargetArgument,
    why: Why,
    entry: EntryId = "",
    code: AllWithCode = "",
    expected: ExpectedEntries = 1,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Accept a difference. It needs attention again if its facts change."""
    _decide(create_target(target, trust, now), "accept", why, entry, code, expected)


@app.command()
def repair(
    target: TargetArgument,
    why: Why,
    entry: EntryId = "",
    code: AllWithCode = "",
    expected: ExpectedEntries = 1,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Have the bridge repair a difference that needs attention or was accepted."""
    _decide(create_target(target, trust, now), "repair", why, entry, code, expected)


@app.command()
def overwritten(
    target: TargetArgument,
    only: PersonOrKey = "",
    day: RepairDay = None,
    reveal: Reveal = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """List the values that repairs have overwritten, and whether each can be put back."""
    from shared.contracts.reconciliation import LIST_OVERWRITTEN

    async def work(session: "Session") -> list[dict[str, Any]]:
        values: list[dict[str, Any]] = []
        while page := await session.fetch_json(
            LIST_OVERWRITTEN,
            only=only,
            day=day.date() if day else None,
            reveal=reveal,
            after=values[-1]["cursor"] if values else "",
        ):
            values += page
        return values

    run_and_print(create_target(target, trust, now).run_reads(work))


@app.command()
def undo(
    target: TargetArgument,
    why: Why,
    only: PersonOrKey = "",
    day: RepairDay = None,
    expected: Annotated[int, typer.Option(min=1, help="Number of repairs you saw that can be undone.")] = 1,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Put back what the repairs of a person or a day overwrote, and accept those differences.

    Nothing is undone if their number differs from --expected.
    """
    from shared.contracts.reconciliation import UNDO_REPAIRS

    if not (only or day):
        raise typer.BadParameter("give a person ID, a key or --day")
    destination = create_target(target, trust, now)
    run_and_print(
        destination.act(
            UNDO_REPAIRS, who=destination.who, why=why, only=only, day=day.date() if day else None, expected=expected
        )
    )


def _decide(
    destination: "Target", decision: Literal["accept", "repair"], why: str, entry: str, code: str, expected: int
) -> None:
    from shared.contracts import reconciliation as contract

    if bool(entry) == bool(code):
        raise typer.BadParameter("give either the ID of a difference or --code")
    run_and_print(
        destination.act(
            contract.DECIDE_DIFFERENCES,
            who=destination.who,
            why=why,
            decision=decision,
            id=entry,
            code=code,
            expected=expected,
        )
    )
