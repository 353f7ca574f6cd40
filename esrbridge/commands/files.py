"""``esrbridge files``: manage files through a one-shot folder or the ``ingest`` service."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    is_terminal,
    print_json,
    print_result,
    returns,
    run_async,
)
from esrbridge.reports.printable import quote_word
from esrbridge.reports.screen import Screen
from shared.common.counts import format_count
from shared.contracts.choices import DEFAULT_PAGE_SIZE, MAX_ROWS, FileStatus
from shared.contracts.feeds import ingest as contract

if TYPE_CHECKING:
    from esrbridge.targets.session import Session


Name = Annotated[str, typer.Argument(help="File name.")]
Sha = Annotated[str, typer.Option("--sha256", help="Checksum or checksum prefix, if several files have the same name.")]


@returns(contract.LIST_FILES)
def list_(
    target: TargetArgument,
    trust: Trust = "",
    status: Annotated[FileStatus | None, typer.Option("--status", help="Filter by status.")] = None,
    after: Annotated[
        str, typer.Option("--after", help="Continue from this cursor, given with the previous page.")
    ] = "",
    limit: Annotated[
        int, typer.Option("--limit", min=1, max=MAX_ROWS, help="Maximum number of rows.")
    ] = DEFAULT_PAGE_SIZE,
    json_: JsonOption = False,
) -> None:
    """List received files, newest first, with the counts of their records' outcomes.

    On a terminal, the finished batches from the LMS share a line, unless you give --status. The cursor for --after
    is the last file's received_at, name and sha256, joined by ~.
    """
    from esrbridge.reports.batches import merge_batches
    from esrbridge.reports.next_steps import format_file_steps

    files = run_async(create_target(target, trust).read(contract.LIST_FILES, status=status, after=after, limit=limit))
    if json_:
        print_json(files)
        return
    screen = Screen()
    for file in merge_batches(files) if is_terminal() and not status else files:
        counts = ", ".join(
            f"{number} {group.replace('_', '-')}" for group, number in file["accounted"].items() if number
        )
        detail = f"{file['code']}: {file['reason']}" if file["code"] else counts
        screen.print(f"{file['name']}  {file['status']}  {format_count(file['records'], 'record')}  {detail}")
        for step in format_file_steps(file, files, target, file["vpd"]):
            screen.print(step)
    if not files:
        screen.print("No files match.")
    if len(files) == limit:
        cursor = "~".join(files[-1][key] for key in ("received_at", "name", "sha256"))
        screen.print(f"To list any older files, use --after {quote_word(cursor)}")


@returns(contract.DISCARD_FILE, contract.GET_FILE)
def discard(
    target: TargetArgument,
    name: Name,
    why: Why,
    trust: Trust = "",
    sha256: Sha = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Discard a held or quarantined file without applying it.

    ESR is notified, and later files no longer wait for its sequence number.
    """
    _decide(target, trust, now, "discard", name, why, sha256, as_json=json_)


@returns(contract.RECHECK_FILE, contract.GET_FILE)
def recheck(
    target: TargetArgument,
    name: Name,
    why: Why,
    trust: Trust = "",
    sha256: Sha = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Check a quarantined or refused file again, for example after its profile was corrected."""
    _decide(target, trust, now, "recheck", name, why, sha256, as_json=json_)


def _decide(
    target: str, trust: str, now: datetime | None, action: str, name: str, why: str, sha256: str, *, as_json: bool
) -> None:
    """Discard or recheck a file.

    For a folder target, print the file's state after processing finishes.
    """
    destination = create_target(target, trust, now)

    async def work(session: "Session") -> object:
        result = await session.fetch_json(
            contract.FILE_ACTIONS[action].at(name), who=destination.who, why=why, sha256=sha256
        )
        await session.wait_until_idle()
        return result if destination.is_remote else await session.fetch_json(contract.GET_FILE.at(name))

    text = "{file} is now {status}." if destination.is_remote else contract.FILE_TEXT
    print_result(run_async(destination.run_actions(work)), text, as_json=as_json)
