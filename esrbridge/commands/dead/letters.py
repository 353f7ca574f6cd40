"""``esrbridge dead``: dead letters of a folder, or of a console reached by its URL.

These commands act on single dead letters. Bulk actions, plans and runs are in ``esrbridge.commands.dead.runs``.
"""

from typing import Annotated

import typer
from rich.console import Console

from esrbridge.commands.dead import runs
from esrbridge.commands.options import (
    JsonOption,
    Now,
    Trust,
    Why,
    create_target,
    exit_on_error,
    print_json,
    run_and_print,
    run_async,
)
from shared.contracts.choices import DeadLetterState
from shared.errors import ConfigurationError

app = typer.Typer(no_args_is_help=True, help="Find, fix, replay and discard failed records, singly or in bulk.")

Target = Annotated[str, typer.Argument(help="A one-shot folder, or the URL of the console.")]
LetterId = Annotated[str, typer.Argument(help="Dead letter ID, or an ID prefix.")]

State = Annotated[DeadLetterState, typer.Option(help="Filter by state.")]


@app.command("list")
def list_(
    target: Target,
    trust: Trust = "",
    state: State = "open",
    code: Annotated[str, typer.Option(help="Filter by code.")] = "",
    type_: Annotated[str, typer.Option("--type", help="Filter by record type, for example person.upsert.")] = "",
    cause: Annotated[str, typer.Option(help="Filter by cause, as shown by 'dead groups'.")] = "",
    file: Annotated[str, typer.Option(help="Filter by file.")] = "",
    line: Annotated[int, typer.Option(min=0, help="Filter by line number.")] = 0,
    staff: Annotated[str, typer.Option(help="Filter by staff number.")] = "",
    assignee: Annotated[str, typer.Option(help="Filter by assignee.")] = "",
    limit: Annotated[int, typer.Option(min=1, help="Maximum number of rows.")] = 10_000,
    json_: JsonOption = False,
) -> None:
    """List failed records by file and line.

    Without --trust, lists all trusts of a folder. The exit code is 0 even if there are failed records.
    """
    from esrbridge.commands.dead import workflows

    filters = {"state": state, "code": code, "type": type_, "cause": cause, "file": file, "line": line}
    filters |= {"staff": staff, "assignee": assignee}
    rows = run_async(workflows.list_letters(create_target(target, trust), filters, limit))
    if json_:
        print_json(rows)
        return
    screen = Console(soft_wrap=True)
    for letter in rows:
        where = f"{letter['file']} line {letter['line']}" if letter["file"] else letter["type"]
        screen.print(f"{letter['id'][:12]}  {letter['vpd']}  {where}  {letter['code']}: {letter['reason']}")
    screen.print(f"{len(rows)} {state}")


@app.command("groups")
def groups_(target: Target, trust: Trust = "", state: State = "open", json_: JsonOption = False) -> None:
    """List the causes of failed records, largest group first, with what to do about each."""
    from shared.contracts import dead_letters as contract

    causes = run_async(create_target(target, trust).read(contract.LIST_GROUPS, state=state))
    if json_:
        print_json(causes)
        return
    screen = Console(soft_wrap=True)
    for group in causes:
        number = f"{group['letters']:>7}{'+' if group['more'] else ' '}"
        screen.print(f"{number} {group['cause']}  {group['meaning']}. {group['advice']}", highlight=False)
    if not causes:
        screen.print(f"0 {state}")


@app.command()
def show(
    target: Target,
    letter: LetterId,
    trust: Trust = "",
    reveal: Annotated[bool, typer.Option(help="Show the values. For a folder only.")] = False,
    edits: Annotated[bool, typer.Option("--edits", help="Show the edit history instead.")] = False,
) -> None:
    """Show one failed record. Its values are masked unless you reveal them.

    Also lists the record's current validation errors.
    """
    from esrbridge.commands.dead import workflows

    run_and_print(workflows.show_letter(create_target(target, trust), letter, edits=edits, reveal=reveal))


@app.command()
def edit(
    target: Target,
    letter: LetterId,
    set_: Annotated[list[str], typer.Option("--set", help="column=value. An empty value removes the column.")],
    why: Why,
    trust: Trust = "",
    replay: Annotated[bool, typer.Option("--replay", help="Replay the record immediately if it is valid.")] = False,
    now: Now = None,
) -> None:
    """Change columns of a failed record before replaying it. The original is kept.

    Every edit is kept too. An edit that adds an error is refused. With --replay, nothing is changed or sent if the
    record still has an error.
    """
    from esrbridge.commands.dead import workflows
    from shared.contracts import dead_letters as contract

    with exit_on_error():
        changes = dict(_parse_assignment(assignment) for assignment in set_)
    operation = contract.EDIT_AND_REPLAY_LETTER if replay else contract.EDIT_LETTER
    run_and_print(workflows.change_letter(create_target(target, trust, now), operation, letter, why, columns=changes))


@app.command()
def replay(
    target: Target,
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
    from esrbridge.commands.dead import workflows

    with exit_on_error():
        if not letters and not everything:
            raise ConfigurationError("specify the dead letters to replay, or use --all")
    filters = {"code": code} if everything else None
    results = run_async(workflows.replay_letters(create_target(target, trust, now), letters or [], filters, why))
    if json_:
        print_json(results)
    else:
        for letter in results:
            typer.echo(f"{letter['id'][:12]}  {letter['state']}  {letter['code'] if letter['state'] == 'open' else ''}")


@app.command()
def discard(target: Target, letter: LetterId, why: Why, trust: Trust = "") -> None:
    """Close a failed record without replaying it. Needs a reason. For many at once, see 'dead plan --discard'.

    Its line still counts as dead-lettered.
    """
    from esrbridge.commands.dead import workflows
    from shared.contracts import dead_letters as contract

    run_and_print(workflows.change_letter(create_target(target, trust), contract.DISCARD_LETTER, letter, why))


@app.command()
def undo(
    target: Target,
    letter: Annotated[str, typer.Argument(help="ID of a discarded dead letter.")] = "",
    why: Why = "undone from the command line",
    plan: Annotated[int, typer.Option("--plan", min=0, help="Reopen everything that this plan discarded.")] = 0,
    trust: Trust = "",
) -> None:
    """Reopen a discarded record, or all that a plan discarded."""
    from esrbridge.commands.dead import workflows
    from shared.contracts import dead_letters as contract

    with exit_on_error():
        if bool(letter) == bool(plan):
            raise ConfigurationError("specify either a dead letter or --plan")
    destination = create_target(target, trust)
    if plan:
        run_and_print(workflows.control_run(destination, plan, "undo", why))
    else:
        run_and_print(workflows.change_letter(destination, contract.REOPEN_LETTER, letter, why))


@app.command()
def audit(
    target: Target,
    letter: Annotated[str, typer.Option("--letter", help="Filter by full dead letter ID.")] = "",
    plan: Annotated[int, typer.Option("--plan", min=0, help="Filter by plan number.")] = 0,
    after: Annotated[int, typer.Option(min=0, help="Continue after this entry number.")] = 0,
    limit: Annotated[int, typer.Option(min=1, max=1000, help="Maximum number of rows.")] = 100,
    trust: Trust = "",
) -> None:
    """Print the audit trail for failed records as JSON, oldest first.

    Entries hold no values from the records. `esrbridge audit` lists all other actions too.
    """
    from shared.contracts import dead_letters as contract

    run_and_print(
        create_target(target, trust).read(
            contract.LIST_ACTIONS, letter=letter, operation=plan, after=after, limit=limit
        )
    )


def _parse_assignment(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not name or not equals:
        raise ConfigurationError("--set must be in the format column=value")
    return name, value


runs.add_to(app)
