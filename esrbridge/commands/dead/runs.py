"""``esrbridge dead`` in bulk: assign, hold, note, link, and plans that become runs."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Final

import typer

from esrbridge.commands.options import Now, Trust, Why, create_target, date_option, exit_on_error, run_and_print
from shared.contracts.choices import DEFAULT_PAGE_SIZE, MAX_ROWS
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from shared.contracts.operation import AnyOperation

FOLDER_RUNS_LISTED: Final = 50

Target = Annotated[str, typer.Argument(help="A one-shot folder, or the URL of the console.")]
Ids = Annotated[list[str] | None, typer.Argument(help="Dead letter IDs.")]
Number = Annotated[int, typer.Argument(min=1, help="Plan number.")]
All = Annotated[bool, typer.Option("--all", help="Select all open dead letters that match the filters.")]
Code = Annotated[str, typer.Option("--code", help="With --all: filter by code.")]
Type = Annotated[str, typer.Option("--type", help="With --all: filter by record type.")]
Cause = Annotated[str, typer.Option("--cause", help="With --all: filter by cause, as shown by 'dead groups'.")]
File = Annotated[str, typer.Option("--file", help="With --all: filter by file.")]
Staff = Annotated[str, typer.Option("--staff", help="With --all: filter by staff number.")]


def add_to(app: typer.Typer) -> None:
    """Register the bulk commands under ``esrbridge dead``."""
    for command in (assign, hold, note, link, plan, runs, approve, run, pause, resume, stop):
        app.command()(command)


def assign(
    target: Target,
    letters: Ids = None,
    to: Annotated[str, typer.Option("--to", help="Assignee. Leave empty to unassign.")] = "",
    why: Why = "assigned from the command line",
    everything: All = False, code: Code = "", type_: Type = "", cause: Cause = "", file: File = "", staff: Staff = "",
    trust: Trust = "",
) -> None:  # fmt: skip
    """Assign failed records to a person."""
    from shared.contracts import dead_letters as contract

    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    _change(target, trust, contract.ASSIGN_LETTERS, letters, filters, why, assignee=to)


def hold(
    target: Target,
    letters: Ids = None,
    until: Annotated[
        datetime | None, date_option("--until", help="UK local time. Omit to remove the hold.", metavar="DATETIME")
    ] = None,
    why: Why = "put on hold from the command line",
    everything: All = False, code: Code = "", type_: Type = "", cause: Cause = "", file: File = "", staff: Staff = "",
    trust: Trust = "",
) -> None:  # fmt: skip
    """Stop failed records from being replayed before a given time."""
    from shared.common.clock import LONDON
    from shared.contracts import dead_letters as contract

    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    _change(
        target,
        trust,
        contract.HOLD_LETTERS,
        letters,
        filters,
        why,
        until=until.replace(tzinfo=LONDON) if until else None,
    )


def note(
    target: Target,
    why: Annotated[str, typer.Option("--why", help="Text of the note.")],
    letters: Ids = None,
    everything: All = False, code: Code = "", type_: Type = "", cause: Cause = "", file: File = "", staff: Staff = "",
    trust: Trust = "",
) -> None:  # fmt: skip
    """Add a note to failed records."""
    from shared.contracts import dead_letters as contract

    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    _change(target, trust, contract.ADD_NOTE, letters, filters, why)


def link(
    target: Target,
    letters: Ids = None,
    ticket: Annotated[str, typer.Option("--ticket", help="Ticket number or URL. Leave empty to unlink.")] = "",
    why: Why = "linked from the command line",
    everything: All = False, code: Code = "", type_: Type = "", cause: Cause = "", file: File = "", staff: Staff = "",
    trust: Trust = "",
) -> None:  # fmt: skip
    """Link failed records to a ticket."""
    from shared.contracts import dead_letters as contract

    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    _change(target, trust, contract.LINK_TICKET, letters, filters, why, ticket=ticket)


def plan(
    target: Target,
    why: Why,
    letters: Ids = None,
    everything: All = False,
    code: Code = "",
    type_: Type = "",
    cause: Cause = "",
    file: File = "",
    staff: Staff = "",
    discard: Annotated[bool, typer.Option("--discard", help="Plan a discard instead of a replay.")] = False,
    canary: Annotated[int | None, typer.Option(min=1, max=100, help="Number of records to send first.")] = None,
    per_second: Annotated[int | None, typer.Option(min=1, max=10_000, help="Maximum records per second.")] = None,
    allowed_percent: Annotated[
        int | None, typer.Option(min=0, max=100, help=("Halt above this failure percentage."))
    ] = None,
    insist: Annotated[
        bool, typer.Option("--insist", help="Also send records that are expected to fail again.")
    ] = False,
    trust: Trust = "",
) -> None:
    """Plan a replay of many failed records and predict each result. Nothing is sent yet.

    Limits that you do not give come from the console's ESRBRIDGE_DEAD_ variables.
    """
    from shared.contracts import dead_letter_runs as contract

    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    pace = {"canary": canary, "per_second": per_second, "allowed_percent": allowed_percent, "insist": insist}
    _change(target, trust, contract.PLAN_RUN, letters, filters, why, kind="discard" if discard else "replay", **pace)


def runs(
    target: Target,
    number: Annotated[int, typer.Argument(min=0, help="Plan number. Omit to list all plans.")] = 0,
    letters: Annotated[bool, typer.Option("--letters", help="List the plan's dead letters.")] = False,
    trust: Trust = "",
) -> None:
    """Show plans and runs, or the progress of one, as JSON.

    --letters lists at most 1,000.
    """
    from shared.contracts import dead_letter_runs as contract

    destination = create_target(target, trust)
    if not number:
        run_and_print(
            destination.read(
                contract.LIST_RUNS, limit=DEFAULT_PAGE_SIZE if destination.is_remote else FOLDER_RUNS_LISTED
            )
        )
    elif letters:
        run_and_print(destination.read(contract.LIST_RUN_ITEMS.at(number), limit=MAX_ROWS))
    else:
        run_and_print(destination.read(contract.GET_RUN.at(number)))


def approve(target: Target, number: Number, why: Why, trust: Trust = "") -> None:
    """Approve a large plan as the second person. Its proposer cannot."""
    _decide(target, trust, number, "approve", why)


def run(
    target: Target, number: Number, why: Why = "started from the command line", trust: Trust = "", now: Now = None
) -> None:
    """Run a plan: a few records first, then more, then the rest. For a folder, wait until it has finished."""
    _decide(target, trust, number, "start", why, now)


def pause(target: Target, number: Number, why: Why = "paused from the command line", trust: Trust = "") -> None:
    """Pause a run until it is resumed."""
    _decide(target, trust, number, "pause", why)


def resume(
    target: Target, number: Number, why: Why = "resumed from the command line", trust: Trust = "", now: Now = None
) -> None:
    """Resume a run that was paused or halted."""
    _decide(target, trust, number, "resume", why, now)


def stop(target: Target, number: Number, why: Why = "stopped from the command line", trust: Trust = "") -> None:
    """Stop a plan or run permanently."""
    _decide(target, trust, number, "stop", why)


def _create_filters(
    letters: list[str] | None, everything: bool, code: str, type_: str, cause: str, file: str, staff: str
) -> dict[str, str] | None:
    """Return the filters for ``--all``, or None if IDs were given.

    The user must specify either IDs or ``--all``, but not both.
    """
    with exit_on_error():
        if bool(letters) == everything:
            raise ConfigurationError("specify either dead letter IDs or --all")
    return {"code": code, "type": type_, "cause": cause, "file": file, "staff": staff} if everything else None


def _change(
    target: str,
    trust: str,
    operation: "AnyOperation",
    letters: list[str] | None,
    filters: dict[str, str] | None,
    why: str,
    **fields: object,
) -> None:
    from esrbridge.commands.dead import workflows

    run_and_print(
        workflows.change_selection(create_target(target, trust), operation, letters or [], filters, why, **fields)
    )


def _decide(target: str, trust: str, number: int, action: str, why: str, now: datetime | None = None) -> None:
    from esrbridge.commands.dead import workflows

    run_and_print(workflows.control_run(create_target(target, trust, now), number, action, why))
