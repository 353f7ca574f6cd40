"""``esrbridge dead`` in bulk: assign, hold, note, link, and plans that become runs."""

from collections.abc import Callable
from datetime import datetime
from typing import Annotated, Final

import typer

from esrbridge.commands.dead import workflows
from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    date_option,
    print_result,
    returns,
    run_async,
)
from shared.contracts.administration import dead_letter_runs as contract
from shared.contracts.administration.dead_letters import ADD_NOTE, ASSIGN_LETTERS, HOLD_LETTERS, LINK_TICKET
from shared.contracts.choices import DEFAULT_PAGE_SIZE, MAX_ROWS
from shared.contracts.command import Table, Text
from shared.contracts.operation import AnyOperation
from shared.errors import ConfigurationError

FOLDER_RUNS_LISTED: Final = 50

RUN_TEXT: Final = (
    "Plan {operation}, to {kind} {total:failed record}: {state}[, {sent:,} done][. {reason}]",
    "  By {who}[, approved by {approver}][, started by {starter}]: {why}",
    "[  Expected: {expected}]",
    "[  So far: {letters}]",
)
_RUNS_TEXT: Final = Table(
    {
        "Plan": "{operation}",
        "To": "{kind}",
        "State": "{state}",
        "Records": "{total:,}",
        "Done": "{sent:,}",
        "By": "{who}: {why}",
    },
    empty="There are no plans.",
)
_ITEMS_TEXT: Final = Table(
    {"Failed record": "{letter}", "State": "{state}[ {code}]", "Expected": "{expected}[: {because}]"},
    empty="The plan has no records.",
)

Ids = Annotated[list[str] | None, typer.Argument(help="Dead letter IDs.")]
Number = Annotated[int, typer.Argument(min=1, help="Plan number.")]
All = Annotated[bool, typer.Option("--all", help="Select all open dead letters that match the filters.")]
Code = Annotated[str, typer.Option("--code", help="With --all: filter by code.")]
Type = Annotated[str, typer.Option("--type", help="With --all: filter by record type.")]
Cause = Annotated[str, typer.Option("--cause", help="With --all: filter by cause, as shown by 'dead groups'.")]
File = Annotated[str, typer.Option("--file", help="With --all: filter by file.")]
Staff = Annotated[str, typer.Option("--staff", help="With --all: filter by a person's name or number.")]


@returns(ASSIGN_LETTERS)
def assign(
    target: TargetArgument,
    letters: Ids = None,
    to: Annotated[str, typer.Option("--to", help="Assignee. Leave empty to unassign.")] = "",
    why: Why = "assigned from the command line",
    everything: All = False, code: Code = "", type_: Type = "", cause: Cause = "", file: File = "", staff: Staff = "",
    trust: Trust = "", json_: JsonOption = False,
) -> None:  # fmt: skip
    """Assign failed records to a person."""
    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    _change(target, trust, ASSIGN_LETTERS, letters, filters, why, json_, assignee=to)


@returns(HOLD_LETTERS)
def hold(
    target: TargetArgument,
    letters: Ids = None,
    until: Annotated[
        datetime | None, date_option("--until", help="UK local time. Omit to remove the hold.", metavar="DATETIME")
    ] = None,
    why: Why = "put on hold from the command line",
    everything: All = False, code: Code = "", type_: Type = "", cause: Cause = "", file: File = "", staff: Staff = "",
    trust: Trust = "", json_: JsonOption = False,
) -> None:  # fmt: skip
    """Stop failed records from being replayed before a given time."""
    from shared.common.clock import LONDON

    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    _change(
        target, trust, HOLD_LETTERS, letters, filters, why, json_, until=until.replace(tzinfo=LONDON) if until else None
    )


@returns(ADD_NOTE)
def note(
    target: TargetArgument,
    why: Annotated[str, typer.Option("--why", help="Text of the note.")],
    letters: Ids = None,
    everything: All = False, code: Code = "", type_: Type = "", cause: Cause = "", file: File = "", staff: Staff = "",
    trust: Trust = "", json_: JsonOption = False,
) -> None:  # fmt: skip
    """Add a note to failed records."""
    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    _change(target, trust, ADD_NOTE, letters, filters, why, json_)


@returns(LINK_TICKET)
def link(
    target: TargetArgument,
    letters: Ids = None,
    ticket: Annotated[str, typer.Option("--ticket", help="Ticket number or URL. Leave empty to unlink.")] = "",
    why: Why = "linked from the command line",
    everything: All = False, code: Code = "", type_: Type = "", cause: Cause = "", file: File = "", staff: Staff = "",
    trust: Trust = "", json_: JsonOption = False,
) -> None:  # fmt: skip
    """Link failed records to a ticket."""
    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    _change(target, trust, LINK_TICKET, letters, filters, why, json_, ticket=ticket)


@returns(contract.PLAN_RUN)
def plan(
    target: TargetArgument,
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
    json_: JsonOption = False,
) -> None:
    """Plan a replay of many failed records and predict each result. Nothing is sent yet.

    Limits that you do not give come from the console's ESRBRIDGE_DEAD_ variables.
    """
    filters = _create_filters(letters, everything, code, type_, cause, file, staff)
    pace = {"canary": canary, "per_second": per_second, "allowed_percent": allowed_percent, "insist": insist}
    _change(
        target, trust, contract.PLAN_RUN, letters, filters, why, json_, kind="discard" if discard else "replay", **pace
    )


@returns(contract.LIST_RUNS, contract.LIST_RUN_ITEMS, contract.GET_RUN)
def runs(
    target: TargetArgument,
    number: Annotated[int, typer.Argument(min=0, help="Plan number. Omit to list all plans.")] = 0,
    letters: Annotated[bool, typer.Option("--letters", help="List the plan's dead letters.")] = False,
    trust: Trust = "",
    json_: JsonOption = False,
) -> None:
    """Show plans and runs, or the progress of one.

    --letters lists at most 1,000.
    """
    destination = create_target(target, trust)
    text: Text
    if not number:
        limit = DEFAULT_PAGE_SIZE if destination.is_remote else FOLDER_RUNS_LISTED
        reading, text = destination.read(contract.LIST_RUNS, limit=limit), _RUNS_TEXT
    elif letters:
        reading, text = destination.read(contract.LIST_RUN_ITEMS.at(number), limit=MAX_ROWS), _ITEMS_TEXT
    else:
        reading, text = destination.read(contract.GET_RUN.at(number)), RUN_TEXT
    print_result(run_async(reading), text, as_json=json_)


def _build_control(operation: AnyOperation, verb: str, description: str) -> Callable[..., None]:
    """Return a command that changes a run's state. ``verb`` is for its default reason."""

    @returns(operation)
    def control(
        target: TargetArgument,
        number: Number,
        why: Why = f"{verb} from the command line",
        trust: Trust = "",
        now: Now = None,
        json_: JsonOption = False,
    ) -> None:
        result = run_async(workflows.control_run(create_target(target, trust, now), operation, number, why))
        print_result(result, RUN_TEXT, as_json=json_)

    control.__doc__ = description
    return control


run: Final = _build_control(
    contract.START_RUN,
    "started",
    "Run a plan: a few records first, then more, then the rest. For a folder, wait until it has finished.",
)
pause: Final = _build_control(contract.PAUSE_RUN, "paused", "Pause a run until it is resumed.")
resume: Final = _build_control(contract.RESUME_RUN, "resumed", "Resume a run that was paused or halted.")
stop: Final = _build_control(contract.STOP_RUN, "stopped", "Stop a plan or run permanently.")


def _create_filters(
    letters: list[str] | None, everything: bool, code: str, type_: str, cause: str, file: str, staff: str
) -> dict[str, str] | None:
    """Return the filters for ``--all``, or None if IDs were given.

    The user must specify either IDs or ``--all``, but not both.
    """
    if bool(letters) == everything:
        raise ConfigurationError("specify either dead letter IDs or --all")
    return {"code": code, "type": type_, "cause": cause, "file": file, "staff": staff} if everything else None


def _change(
    target: str,
    trust: str,
    operation: AnyOperation,
    letters: list[str] | None,
    filters: dict[str, str] | None,
    why: str,
    as_json: bool,
    **fields: object,
) -> None:
    change = workflows.change_selection(create_target(target, trust), operation, letters or [], filters, why, **fields)
    text = RUN_TEXT if operation is contract.PLAN_RUN else "Updated {letters:failed record}."
    print_result(run_async(change), text, as_json=as_json)
