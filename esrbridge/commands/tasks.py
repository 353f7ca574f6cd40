"""``esrbridge tasks list``: what someone must decide or correct."""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Annotated, Any, Final

import typer

from esrbridge.commands.options import (
    CsvOutput,
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    check_csv_output,
    create_target,
    print_result,
    returns,
    run_async,
    save_csv,
)
from esrbridge.exit_codes import ATTENTION
from esrbridge.reports.next_steps import find_task_step
from shared.common.counts import format_count
from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.issue_kinds import IssueKind, list_kinds
from shared.contracts.attention.task_wording import describe_totals, list_item_lines
from shared.contracts.attention.tasks import LIST_TASKS
from shared.errors import ConfigurationError

MAX_ITEMS_SHOWN: Final = 3


@returns(LIST_TASKS)
def list_tasks(
    target: TargetArgument,
    owner: Annotated[Owner | None, typer.Option(help="Only this team's tasks.")] = None,
    kind: Annotated[str | None, typer.Option(help="Only tasks of this kind, such as completions.")] = None,
    set_aside: Annotated[bool, typer.Option("--set-aside", help="List the tasks that were set aside.")] = False,
    reveal: Annotated[bool, typer.Option("--reveal", help="Add names and employee numbers. This is audited.")] = False,
    output: CsvOutput = None,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """List what someone must decide or correct, by due date.

    The exit code is 1 if a service does not respond, because the list may then be incomplete.
    """
    from shared.sheets.task_sheet import build_sheet

    check_csv_output(output, as_json=json_)
    chosen = read_kind(kind) if kind else None
    destination = create_target(target, trust, now)
    reading = destination.run_reads(
        lambda session: session.call(LIST_TASKS, owner=owner, kind=chosen, set_aside=set_aside, reveal=reveal)
    )
    listed = run_async(reading)
    if output is None:
        print_result(LIST_TASKS.to_json(listed), partial(_describe_list, target=target, vpd=trust), as_json=json_)
    else:
        save_csv(output, build_sheet(listed.tasks))
    if listed.unread:
        typer.echo(f"The list may be incomplete, because {', '.join(listed.unread)} did not respond.", err=True)
        raise typer.Exit(ATTENTION)


def read_kind(name: str) -> IssueKind:
    """Return the kind of issue that a user typed. Raises ConfigurationError."""
    if name not in list_kinds():
        raise ConfigurationError(f"unknown kind of issue. Choose one of: {', '.join(list_kinds())}")
    return IssueKind(name)


def _describe_list(listed: Mapping[str, Any], target: str, vpd: str) -> Iterator[str]:
    for task in listed["tasks"]:
        yield f"Due {task['due']}  {Owner(task['owner']).label}  key {task['key']}"
        if task["people"]:
            yield "  " + ": ".join(filter(None, (_describe_people(task), task.get("consequence"))))
        code = f" ({task['code']})" if task["code"] else ""
        yield f"  {task['text']} {task['advice']}{code}"
        for line in list_item_lines(task, MAX_ITEMS_SHOWN):
            yield f"    {line}"
        if task["set_aside"]:
            yield f"  Set aside by {task['set_aside']['who']}: {task['set_aside']['why']}"
        elif task["owner"] != Owner.HR and (command := find_task_step(task, target, vpd)):
            yield f"  next: {command}"
    yield f"All teams: {describe_totals(listed['totals'])}"


def _describe_people(task: Mapping[str, Any]) -> str:
    if not task.get("person_id"):
        return format_count(task["people"], "person", "people")
    return ", ".join(filter(None, (f"Person {task['person_id']}", task.get("name"), task.get("ward"))))
