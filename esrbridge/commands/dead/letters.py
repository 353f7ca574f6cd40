"""``esrbridge dead``: dead letters of a folder, or of a console reached by its URL.

These commands act on single dead letters. Bulk actions, plans and runs are in ``esrbridge.commands.dead.runs``.
"""

from typing import Annotated, Final

import typer

from esrbridge.commands.dead import runs, workflows
from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    print_json,
    print_lines,
    print_result,
    returns,
    run_async,
)
from esrbridge.reports.screen import Screen
from shared.contracts.administration import dead_letters as contract
from shared.contracts.administration.dead_letter_runs import UNDO_RUN
from shared.contracts.choices import DeadLetterState
from shared.contracts.command import Each, Table
from shared.errors import ConfigurationError

LetterId = Annotated[str, typer.Argument(help="Dead letter ID, or an ID prefix.")]

State = Annotated[DeadLetterState, typer.Option(help="Filter by state.")]

_STATE_TEXT: Final = "Failed record {id} is now {state}."
_LETTER_TEXT: Final = (
    "Failed record {id}: {state}[, {outcome}]",
    "{type}[ from {file} line {line}]. It failed {failures:time}, last on {last_at}.",
    "{code}: {reason}[. {advice}]",
    "[Assigned to {assignee}. ][Ticket: {ticket}. ][On hold until {hold_until}. ][Edited {edits:time}.]",
    Table({"Column": "{key}", "Value": "{value}"}, of="columns"),
    Each("Error {code}[ in {column}]: {text}[. {advice}]", of="faults"),
)
_EDITS_TEXT: Final = Each(
    "{number}. {at}, {who}[: {why}]",
    Each("  {column}: '{before}' -> '{after}'", of="changes"),
    empty="The record has not been edited.",
)


@returns(contract.LIST_LETTERS)
def list_(
    target: TargetArgument,
    trust: Trust = "",
    state: State = "open",
    code: Annotated[str, typer.Option(help="Filter by code.")] = "",
    type_: Annotated[str, typer.Option("--type", help="Filter by record type, for example person.upsert.")] = "",
    cause: Annotated[str, typer.Option(help="Filter by cause, as shown by 'dead groups'.")] = "",
    file: Annotated[str, typer.Option(help="Filter by file.")] = "",
    line: Annotated[int, typer.Option(min=0, help="Filter by line number.")] = 0,
    staff: Annotated[str, typer.Option(help="Filter by a person's name or any of their numbers.")] = "",
    assignee: Annotated[str, typer.Option(help="Filter by assignee.")] = "",
    limit: Annotated[int, typer.Option(min=1, help="Maximum number of rows.")] = 10_000,
    json_: JsonOption = False,
) -> None:
    """List failed records by file and line.

    Without --trust, lists all trusts of a folder. The exit code is 0 even if there are failed records.
    """
    filters = {"state": state, "code": code, "type": type_, "cause": cause, "file": file, "line": line}
    filters |= {"staff": staff, "assignee": assignee}
    rows = run_async(workflows.list_letters(create_target(target, trust), filters, limit))
    if json_:
        print_json(rows)
        return
    screen = Screen()
    for letter in rows:
        where = f"{letter['file']} line {letter['line']}" if letter["file"] else letter["type"]
        screen.print(f"{letter['id'][:12]}  {letter['vpd']}  {where}  {letter['code']}: {letter['reason']}")
    screen.print(f"{len(rows)} {state}")


@returns(contract.GET_LETTER, contract.LIST_EDITS)
def show(
    target: TargetArgument,
    letter: LetterId,
    trust: Trust = "",
    reveal: Annotated[bool, typer.Option(help="Show the values. For a folder only.")] = False,
    edits: Annotated[bool, typer.Option("--edits", help="Show the edit history instead.")] = False,
    json_: JsonOption = False,
) -> None:
    """Show one failed record. Its values are masked unless you reveal them.

    Also lists the record's current validation errors.
    """
    result = run_async(workflows.show_letter(create_target(target, trust), letter, edits=edits, reveal=reveal))
    print_result(result, _EDITS_TEXT if edits else _LETTER_TEXT, as_json=json_)


@returns(contract.EDIT_LETTER, note="{}. With `--replay` in a folder, also `outcome`")
def edit(
    target: TargetArgument,
    letter: LetterId,
    set_: Annotated[list[str], typer.Option("--set", help="column=value. An empty value removes the column.")],
    why: Why,
    trust: Trust = "",
    replay: Annotated[bool, typer.Option("--replay", help="Replay the record immediately if it is valid.")] = False,
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Change columns of a failed record before replaying it. The original is kept.

    Every edit is kept too. An edit that adds an error is refused. With --replay, nothing is changed or sent if the
    record still has an error.
    """
    changes = dict(_parse_assignment(assignment) for assignment in set_)
    operation = contract.EDIT_AND_REPLAY_LETTER if replay else contract.EDIT_LETTER
    result = run_async(
        workflows.change_letter(create_target(target, trust, now), operation, letter, why, columns=changes)
    )
    print_result(result, "Edited {id}[: {changed}].[ It is now {state}.][ Outcome: {outcome}.]", as_json=json_)


@returns(contract.LIST_LETTERS)
def replay(
    target: TargetArgument,
    letters: Annotated[list[str] | None, typer.Argument(help="Dead letter IDs.")] = None,
    everything: Annotated[bool, typer.Option("--all", help="Replay all open dead letters.")] = False,
    code: Annotated[str, typer.Option(help="With --all: filter by code.")] = "",
    why: Why = "replayed from the command line",
    trust: Trust = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Send failed records back to their queues, and show the results.

    A record keeps its version, so a replay never overwrites newer data. The exit code is 0 even if a record fails
    again. For more than 500 records, use `dead plan`.
    """
    if not letters and not everything:
        raise ConfigurationError("specify the dead letters to replay, or use --all")
    filters = {"code": code} if everything else None
    results = run_async(workflows.replay_letters(create_target(target, trust, now), letters or [], filters, why))
    if json_:
        print_json(results)
        return
    lines = [f"{row['id'][:12]}  {row['state']}  {row['code'] if row['state'] == 'open' else ''}" for row in results]
    print_lines(lines or ["No failed records match."])


@returns(contract.DISCARD_LETTER)
def discard(target: TargetArgument, letter: LetterId, why: Why, trust: Trust = "", json_: JsonOption = False) -> None:
    """Close a failed record without replaying it. Needs a reason. For many at once, see 'dead plan --discard'.

    Its line still counts as dead-lettered.
    """
    result = run_async(workflows.change_letter(create_target(target, trust), contract.DISCARD_LETTER, letter, why))
    print_result(result, _STATE_TEXT, as_json=json_)


@returns(contract.REOPEN_LETTER, UNDO_RUN)
def undo(
    target: TargetArgument,
    letter: Annotated[str, typer.Argument(help="ID of a discarded dead letter.")] = "",
    why: Why = "undone from the command line",
    plan: Annotated[int, typer.Option("--plan", min=0, help="Reopen everything that this plan discarded.")] = 0,
    trust: Trust = "",
    json_: JsonOption = False,
) -> None:
    """Reopen a discarded record, or all that a plan discarded."""
    if bool(letter) == bool(plan):
        raise ConfigurationError("specify either a dead letter or --plan")
    destination = create_target(target, trust)
    if plan:
        print_result(run_async(workflows.control_run(destination, UNDO_RUN, plan, why)), runs.RUN_TEXT, as_json=json_)
    else:
        result = run_async(workflows.change_letter(destination, contract.REOPEN_LETTER, letter, why))
        print_result(result, _STATE_TEXT, as_json=json_)


def _parse_assignment(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not name or not equals:
        raise ConfigurationError("--set must be in the format column=value")
    return name, value
