"""``esrbridge files``: files of a one-shot folder, or of a running ``ingest`` reached by its URL."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated

import typer
from rich.console import Console

from esrbridge.commands.options import JsonOption, Now, Trust, Why, answer, awaited, out
from shared.choices import MOST_ROWS, PAGE, FileStatus

if TYPE_CHECKING:
    from esrbridge.targets.files import Files

app = typer.Typer(no_args_is_help=True, help="List files, look up lines, let held files in, ask for full files.")

Target = Annotated[str, typer.Argument(help="Folder of a one-shot bridge, or the URL of a running ingest.")]
Name = Annotated[str, typer.Argument(help="The file's name.")]
Sha = Annotated[str, typer.Option("--sha256", help="Checksum, or its beginning, of one of several files of a name.")]


def _at(target: str, trust: str, now: datetime | None = None) -> "Files":
    from esrbridge.targets.files import Files

    return Files(target, trust, now)


@app.command("list")
def list_(
    target: Target,
    trust: Trust = "",
    status: Annotated[FileStatus | None, typer.Option("--status", help="Only with this status.")] = None,
    after: Annotated[str, typer.Option("--after", help="Go on after where the last page ended.")] = "",
    limit: Annotated[int, typer.Option("--limit", min=1, max=MOST_ROWS, help="How many.")] = PAGE,
    json_: JsonOption = False,
) -> None:
    """List files that came, the newest first, with their account."""
    found, end = awaited(_at(target, trust).page(status, after, limit))
    if json_:
        out(found)
        return
    screen = Console(soft_wrap=True)
    for file in found:
        said = ", ".join(f"{number} {group.replace('_', '-')}" for group, number in file["accounted"].items() if number)
        why = f"{file['code']}: {file['reason']}" if file["code"] else said
        screen.print(f"{file['name']}  {file['status']}  {file['records']} records  {why}")
    if end:
        screen.print(f"Older files, if there are any: --after '{end}'")


@app.command()
def show(target: Target, name: Name, trust: Trust = "") -> None:
    """Show one file: its account, its faults, its confirmations, and what may be done with it."""
    answer(_at(target, trust).show(name))


@app.command()
def line(target: Target, name: Name, number: Annotated[int, typer.Argument(min=1)], trust: Trust = "") -> None:
    """Show what became of one line of a file."""
    answer(_at(target, trust).line(name, number))


@app.command()
def release(target: Target, name: Name, why: Why, trust: Trust = "", sha256: Sha = "", now: Now = None) -> None:
    """Apply a held file in spite of the reason it is held for."""
    answer(_at(target, trust, now).settle("release", name, why, sha256))


@app.command()
def discard(target: Target, name: Name, why: Why, trust: Trust = "", sha256: Sha = "", now: Now = None) -> None:
    """Discard a held file; it is never applied."""
    answer(_at(target, trust, now).settle("discard", name, why, sha256))


@app.command()
def recheck(target: Target, name: Name, why: Why, trust: Trust = "", sha256: Sha = "", now: Now = None) -> None:
    """Check a refused file again, for example after its profile was corrected."""
    answer(_at(target, trust, now).settle("recheck", name, why, sha256))


@app.command()
def request(target: Target, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Ask ESR for a full file, timed so that it leaves neither gap nor overlap."""
    answer(_at(target, trust, now).request(why))


@app.command()
def requests(target: Target, trust: Trust = "") -> None:
    """List the requests for full files."""
    answer(_at(target, trust).requests())


@app.command()
def absent(target: Target, trust: Trust = "") -> None:
    """List the people whom a full file left out and no later file has brought back."""
    answer(_at(target, trust).absent())


@app.command()
def alarms(target: Target, trust: Trust = "") -> None:
    """List files that came late, early or not at all, by the file calendar."""
    answer(_at(target, trust).alarms())
