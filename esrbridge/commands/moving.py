"""Commands that bring a trust to this bridge, or restore it."""

import os
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from esrbridge.commands.options import JsonOption, Why, print_json, returns, run_async

if TYPE_CHECKING:
    from esrbridge.moving.home import Disks, Request
    from esrbridge.moving.importing import ImportReport

Vpd = Annotated[str, typer.Argument(help="The trust's VPD.")]
Folder = Annotated[
    Path | None, typer.Option(exists=True, file_okay=False, help="A one-shot folder, instead of the services.")
]
Files = Annotated[
    Path | None, typer.Option(exists=True, file_okay=False, help="The services' folder of trusts, ESRBRIDGE_FILES.")
]


@returns(
    note="what the export holds, what was `stored` here before, the `decisions` since, and whether it was `imported`"
)
def import_trust(
    vpd: Vpd,
    file: Annotated[Path, typer.Argument(help="The ZIP file from `admin export`.", exists=True, dir_okay=False)],
    why: Why,
    folder: Folder = None,
    files: Files = None,
    archive: Annotated[
        Path | None, typer.Option(exists=True, file_okay=False, help="The services' archive, ESRBRIDGE_ARCHIVE.")
    ] = None,
    keep: Annotated[
        Path | None, typer.Option(dir_okay=False, help="Replace the trust's data, after exporting it to this new file.")
    ] = None,
    yes: Annotated[bool, typer.Option("--yes", help="Import. Without this, only check the file and compare.")] = False,
    json_: JsonOption = False,
) -> None:
    """Load a trust from an export, to move it here or to restore it. This is audited.

    Without --folder it reads ESRBRIDGE_ADMIN_DATABASE_URL, as `migrate` does, and other trusts keep running. See
    docs/hosting/moving.md.
    """
    import msgspec

    from esrbridge.moving.importing import import_file

    disks = choose_disks(folder, files, archive)
    report = run_async(import_file(build_request(vpd, why, folder), disks, file, keep, apply=yes))
    if json_:
        print_json(msgspec.to_builtins(report))
        return
    for line in (*_describe_export(report), *_describe_decisions(report), *_describe_outcome(report, keep, folder)):
        typer.echo(line)


@returns(note="the `vpd`, and that it is `paused`")
def pause(vpd: Vpd, why: Why, folder: Folder = None, json_: JsonOption = False) -> None:
    """Stop reading and writing for a trust until it is resumed. This is audited.

    Pause a trust that is moving here before you add it to the services' settings. Without --folder it reads
    ESRBRIDGE_ADMIN_DATABASE_URL.
    """
    from esrbridge.moving.pausing import pause_trust

    run_async(pause_trust(build_request(vpd, why, folder)))
    if json_:
        print_json({"vpd": vpd, "paused": True})
    else:
        typer.echo(f"Trust {vpd} is paused until you run `{format_resume_command(vpd, folder)}`.")


@returns(note="the `vpd`, and that it is not `paused`")
def resume(
    vpd: Vpd,
    why: Why,
    folder: Folder = None,
    empty: Annotated[bool, typer.Option("--empty", help="Resume it although nothing was imported.")] = False,
    json_: JsonOption = False,
) -> None:
    """Serve a trust that was paused or handed over. No other bridge may be serving it. This is audited.

    Without --folder it reads ESRBRIDGE_ADMIN_DATABASE_URL.
    """
    from esrbridge.moving.pausing import resume_trust

    run_async(resume_trust(build_request(vpd, why, folder), may_be_empty=empty))
    if json_:
        print_json({"vpd": vpd, "paused": False})
    else:
        typer.echo(f"Trust {vpd} is no longer paused.")


def build_request(vpd: str, why: str, folder: Path | None) -> "Request":
    """Check the arguments that these commands share."""
    from esrbridge.folder import clock_at
    from esrbridge.moving.home import Request
    from esrbridge.settings.passwords import administrators_url

    if not (vpd.isascii() and vpd.isdecimal() and why.strip()):
        raise typer.BadParameter("give the trust's VPD, such as 999, and a reason")
    return Request(folder or administrators_url(os.environ), vpd, why, clock_at(None))


def choose_disks(folder: Path | None, files: Path | None, archive: Path | None) -> "Disks":
    """Return the folder's places for files, or the services'."""
    from esrbridge.moving.home import Disks

    if folder and not (files or archive):
        return Disks.in_folder(folder)
    if files and archive and not folder:
        return Disks(files, archive)
    raise typer.BadParameter("give either --folder, or the services' --files and --archive")


def format_resume_command(vpd: str, folder: Path | None) -> str:
    """Return the command that resumes a trust."""
    place = ["--folder", str(folder)] if folder else []
    return shlex.join(["esrbridge", "admin", "resume", vpd, *place, "--why", "REASON"])


def describe_left_out(files: list[tuple[str, bool]]) -> Iterator[str]:
    """Yield the lines about the files that an export lacks, given each one's name and whether it is still needed."""
    if files:
        yield f"Raw files left out, because they mention erased people: {len(files):,}. manifest.json lists them."
    for name, is_needed in files:
        if is_needed:
            yield f"  {name} has records that are not loaded yet. Supply it again where the export is imported."


def _describe_export(report: "ImportReport") -> Iterator[str]:
    from shared.common.clock import LONDON

    taken = f"{report.exported_at.astimezone(LONDON):%Y-%m-%d %H:%M}"
    yield f"The export of trust {report.vpd} was taken on {taken}. People: {report.people:,}. Rows: {report.rows:,}."
    if report.raw_files is None:
        yield "It has no raw files, so a held or unfinished file has to be supplied again."
    yield from describe_left_out([(file.name, file.is_needed) for file in report.left_out])
    if not report.handed_over:
        yield "It is not a handover, so it lacks whatever was done since. See docs/hosting/moving.md."
        yield "If it is from another bridge, stop the trust there before it runs here."
    stored = report.stored
    if stored.rows:
        last = f"{stored.last_file_at.astimezone(LONDON):%Y-%m-%d %H:%M}" if stored.last_file_at else "none"
        yield f"It replaces the trust's data here. People: {stored.people:,}. Rows: {stored.rows:,}. Last file: {last}."


def _describe_decisions(report: "ImportReport") -> Iterator[str]:
    from shared.common.clock import LONDON

    headings = {
        False: "The import undoes these later decisions. Make those again that were right:",
        True: "These later decisions still apply after the import:",
    }
    for is_kept, heading in headings.items():
        decisions = [decision for decision in report.decisions if decision.is_kept == is_kept]
        if decisions:
            yield heading
        for decision in decisions:
            when = f"{decision.at.astimezone(LONDON):%Y-%m-%d %H:%M}"
            line = f"  {when}  {decision.action} {decision.subject}, by {decision.who}: {decision.why}"
            yield "".join(character if character.isprintable() else " " for character in line)
    if report.unsent_withdrawals:
        yield f"Withdrawals that have not reached ESR: {report.unsent_withdrawals:,}. ESR may keep those records."
        if not report.imported:
            yield "Import after the next completion file has taken them to ESR."


def _describe_outcome(report: "ImportReport", keep: Path | None, folder: Path | None) -> Iterator[str]:
    if not report.imported:
        saving = ", and --keep with a new file to save the present data in" if report.stored.rows else ""
        yield f"Nothing was changed. To import it, add --yes{saving}."
        return
    yield f"Imported trust {report.vpd}."
    if report.stored.rows:
        yield f"Its earlier data is in {keep}. Import that file to undo this."
    if report.partners:
        yield f"It shares people with {', '.join(report.partners)}. See 'Agreements' in docs/hosting/moving.md."
    if report.paused:
        yield f"It is paused until you run `{format_resume_command(report.vpd, folder)}`."
