"""``esrbridge files``: manage files through a one-shot folder or the ``ingest`` service."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated

import typer
from rich.console import Console

from esrbridge.commands.options import JsonOption, Now, Trust, Why, create_target, print_json, run_and_print, run_async
from shared.common.counts import format_count
from shared.contracts.choices import DEFAULT_PAGE_SIZE, MAX_ROWS, FileStatus

if TYPE_CHECKING:
    from esrbridge.targets.session import Session

app = typer.Typer(no_args_is_help=True, help="List files, look up lines, release files on hold and request full files.")

Target = Annotated[str, typer.Argument(help="A one-shot folder, or the URL of the ingest service.")]
Name = Annotated[str, typer.Argument(help="File name.")]
Sha = Annotated[str, typer.Option("--sha256", help="Checksum or checksum prefix, if several files have the same name.")]


@app.command("list")
def list_(
    target: Target,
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

    The cursor for --after is the last file's received_at, name and sha256, joined by ~.
    """
    from esrbridge.reports.next_steps import format_file_steps
    from shared.contracts import ingest as contract

    files = run_async(create_target(target, trust).read(contract.LIST_FILES, status=status, after=after, limit=limit))
    if json_:
        print_json(files)
        return
    screen = Console(soft_wrap=True)
    for file in files:
        counts = ", ".join(
            f"{number} {group.replace('_', '-')}" for group, number in file["accounted"].items() if number
        )
        detail = f"{file['code']}: {file['reason']}" if file["code"] else counts
        screen.print(f"{file['name']}  {file['status']}  {format_count(file['records'], 'record')}  {detail}")
        for step in format_file_steps(file, files, target, file["vpd"]):
            screen.print(step, markup=False, highlight=False)
    if len(files) == limit:
        cursor = "~".join(files[-1][key] for key in ("received_at", "name", "sha256"))
        screen.print(f"To list any older files, use --after '{cursor}'")


@app.command()
def show(target: Target, name: Name, trust: Trust = "") -> None:
    """Show one file: its outcomes, errors and confirmations, and the actions available.

    Lists every file that arrived under this name.
    """
    from shared.contracts import ingest as contract

    run_and_print(create_target(target, trust).read(contract.GET_FILE.at(name)))


@app.command()
def line(
    target: Target,
    name: Name,
    number: Annotated[int, typer.Argument(min=1, help="Line number. The header is line 1.")],
    trust: Trust = "",
) -> None:
    """Show the outcome of one line of a file."""
    from shared.contracts import ingest as contract

    run_and_print(create_target(target, trust).read(contract.GET_LINE.at(name, number)))


@app.command()
def release(target: Target, name: Name, why: Why, trust: Trust = "", sha256: Sha = "", now: Now = None) -> None:
    """Release a held file so that it is applied anyway.

    Overrides a missing sequence number (F006), a gap or overlap between windows (F008), the lack of a full file (F016),
    too many full files (F017) or too many absent people (F018). A refused file cannot be released. A file that waits
    for a missing one continues by itself when that arrives.
    """
    _decide(target, trust, now, "release", name, why, sha256)


@app.command()
def discard(target: Target, name: Name, why: Why, trust: Trust = "", sha256: Sha = "", now: Now = None) -> None:
    """Discard a held or quarantined file without applying it.

    ESR is notified, and later files no longer wait for its sequence number.
    """
    _decide(target, trust, now, "discard", name, why, sha256)


@app.command()
def recheck(target: Target, name: Name, why: Why, trust: Trust = "", sha256: Sha = "", now: Now = None) -> None:
    """Check a quarantined or refused file again, for example after its profile was corrected."""
    _decide(target, trust, now, "recheck", name, why, sha256)


@app.command()
def request(target: Target, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Request a full file from ESR, timed to avoid gaps and overlaps in the feed.

    The request is for the end of the next window, and must reach ESR before then.
    """
    from shared.contracts import ingest as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.REQUEST_FULL_FILE, who=destination.who, why=why))


@app.command()
def requests(target: Target, trust: Trust = "") -> None:
    """List the requests for full files."""
    from shared.contracts import ingest as contract

    run_and_print(create_target(target, trust).read(contract.LIST_FULL_FILE_REQUESTS))


@app.command()
def absent(target: Target, trust: Trust = "") -> None:
    """List people who were missing from a full file and have not appeared in a later file.

    Nobody is deleted for being absent.
    """
    from shared.contracts import ingest as contract

    run_and_print(create_target(target, trust).read(contract.LIST_ABSENT_PEOPLE))


@app.command()
def alarms(target: Target, trust: Trust = "") -> None:
    """List files that arrived late, early or not at all, according to the file calendar."""
    from shared.contracts import ingest as contract

    run_and_print(create_target(target, trust).read(contract.LIST_ALARMS))


def _decide(target: str, trust: str, now: datetime | None, action: str, name: str, why: str, sha256: str) -> None:
    """Release, discard or recheck a file.

    For a folder target, print the file's state after processing finishes.
    """
    from shared.contracts import ingest as contract

    destination = create_target(target, trust, now)

    async def work(session: "Session") -> object:
        result = await session.fetch_json(
            contract.FILE_ACTIONS[action].at(name), who=destination.who, why=why, sha256=sha256
        )
        await session.wait_until_idle()
        return result if destination.is_remote else await session.fetch_json(contract.GET_FILE.at(name))

    run_and_print(destination.run_actions(work))
