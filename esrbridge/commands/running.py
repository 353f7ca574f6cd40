"""Deployment commands for migrating the database and running each service as a process."""

import os
from enum import StrEnum
from importlib import import_module
from pathlib import Path
from typing import Annotated

import typer

from esrbridge.commands.moving import Files, build_request, choose_disks, describe_left_out, format_resume_command
from esrbridge.commands.options import JsonOption, Why, print_json, returns, run_async


class ServiceName(StrEnum):
    """Names of the services that can be run as processes."""

    ingest = "ingest"
    people = "people"
    competency = "competency"
    outbound = "outbound"
    confirmations = "confirmations"
    console = "console"


def migrate(
    take_over: Annotated[
        bool, typer.Option("--take-over-roles", help="Take over the roles from a database that this one replaces.")
    ] = False,
) -> None:
    """Create or update the database: a schema, a role and the tables of every service.

    Reads ESRBRIDGE_ADMIN_DATABASE_URL and one password per service, ESRBRIDGE_PEOPLE_PASSWORD and so on, each from the
    environment or from a secret file of that name in lower case. ESRBRIDGE_ROLE_PREFIX gives a second installation on
    the same server its own roles.

    Waits up to two minutes for the services of any other release to stop.

    Refuses roles that belong to another database on the server. One-shot folders migrate themselves.
    """
    from esrbridge.settings.passwords import read_roles, service_passwords
    from shared.db.migrate import migrate_at

    url, passwords = service_passwords(os.environ)
    roles = read_roles(os.environ)
    run_async(migrate_at(url, passwords, roles, take_over=take_over, report=lambda line: typer.echo(line, err=True)))
    typer.echo("the database is up to date")


def copy_secrets(
    settings: Annotated[Path, typer.Argument(help="The host's folder of settings.", exists=True, file_okay=False)],
    output: Annotated[Path, typer.Argument(help="The folder for the copies.", file_okay=False)],
    watch: Annotated[bool, typer.Option("--watch", help="Keep the copies up to date until stopped.")] = False,
) -> None:
    """Copy the files in `secrets` into a folder for each service that uses them: ingest, outbound and console.

    Mount each of these in place of `secrets`. A copy is deleted with its original, or when no setting names it.
    """
    from esrbridge.folder import CONFIG
    from esrbridge.settings import secret_copies
    from shared.network.transport.local import translate_storage_errors

    with translate_storage_errors():
        if watch:
            secret_copies.keep_copying(settings / CONFIG, output)
        copied = secret_copies.copy_once(settings / CONFIG, output)
    for service, names in copied.items():
        typer.echo(f"{output / service}: {', '.join(names) or 'no secrets'}")


@returns(note="the content of `manifest.json`, and after a handover the `uncollected` files by folder")
def export(
    vpd: Annotated[str, typer.Argument(help="The trust's VPD.")],
    file: Annotated[Path, typer.Argument(help="The ZIP file to create.", dir_okay=False)],
    why: Why,
    folder: Annotated[
        Path | None, typer.Option(exists=True, file_okay=False, help="Export from this one-shot folder.")
    ] = None,
    archive: Annotated[
        Path | None, typer.Option(exists=True, file_okay=False, help="The services' archive, to include raw files.")
    ] = None,
    raw: Annotated[bool, typer.Option(help="Include a folder's raw files, which have every column of ESR's.")] = True,
    files: Files = None,
    hand_over: Annotated[
        bool, typer.Option("--hand-over", help="First stop serving the trust, to move it. `admin resume` undoes this.")
    ] = False,
    json_: JsonOption = False,
) -> None:
    """Write everything that is stored about one trust to a ZIP file, with nothing of any other trust. This is audited.

    The file is not encrypted. It has manifest.json with the counts, tables/SERVICE.TABLE.jsonl with one JSON object per
    row (binary values in Base64), and raw/SHA256.dat for each archived file; ingest.files has their names. Without
    --folder it reads ESRBRIDGE_ADMIN_DATABASE_URL, as `migrate` does, and the services may keep running.

    A raw file that mentions an erased person is left out, and listed in the manifest under `left_out`.
    """
    from esrbridge import trust_export
    from esrbridge.folder import clock_at
    from esrbridge.moving import pausing
    from esrbridge.settings.passwords import administrators_url

    if folder and archive:
        raise typer.BadParameter("a folder has its own archive, so use --folder or --archive, not both")
    if hand_over and not raw:
        raise typer.BadParameter("the new home needs the raw files, so use --hand-over without --no-raw")
    if not (vpd.isalnum() and why.strip()):
        raise typer.BadParameter("give the trust's VPD, such as 999, and a reason")
    now, url = clock_at(None).now(), "" if folder else administrators_url(os.environ)
    if hand_over:
        work = pausing.hand_over(build_request(vpd, why, folder), choose_disks(folder, files, archive), file)
    elif folder:
        work = trust_export.export_folder(folder, vpd, file, why, now, raw=raw)
    else:
        work = trust_export.export_trust(url, archive if raw else None, vpd, file, why, now, files)
    manifest = run_async(work)
    if json_:
        print_json(manifest)
        return
    raw_files = "not included" if manifest["raw_files"] is None else manifest["raw_files"]
    typer.echo(f"Wrote {file} for trust {vpd}. Rows: {sum(manifest['rows'].values()):,}. Raw files: {raw_files}.")
    for line in describe_left_out([(file["name"], file["is_needed"]) for file in manifest["left_out"]]):
        typer.echo(line)
    if hand_over:
        typer.echo(f"This bridge no longer serves the trust. To undo that, run `{format_resume_command(vpd, folder)}`.")
        for path, count in manifest["uncollected"].items():
            typer.echo(f"Files left in {path}: {count:,}. Unless a connection delivered them, have them collected.")


@returns(note="the number of rows by service")
def forget(
    vpd: Annotated[str, typer.Argument(help="The trust's VPD.")],
    yes: Annotated[bool, typer.Option("--yes", help="Delete the data. Without this, only count the rows.")] = False,
    json_: JsonOption = False,
) -> None:
    """Delete all database records of a trust that has left: people, training, files and audit entries.

    Refuses a trust that is still served. Reads ESRBRIDGE_ADMIN_DATABASE_URL, as `migrate` does.
    """
    from esrbridge.settings.passwords import administrators_url
    from shared.db.purge_trust import count_or_purge

    url = administrators_url(os.environ)
    rows = run_async(count_or_purge(url, vpd, remove=yes))
    if json_:
        print_json(rows)
        return
    for service, number in rows.items():
        typer.echo(f"{service:<14}{number:>12,}")
    typer.echo(
        f"deleted these rows for trust {vpd}"
        if yes
        else f"these rows belong to trust {vpd}. Use --yes to delete them permanently"
    )


def serve(service: Annotated[ServiceName, typer.Argument(help="The service to run.")]) -> None:
    """Run one service until it is stopped.

    For its environment variables, see docs/reference/settings.md. The exit code is 1 if it cannot start.
    """
    from shared.platform.service.runtime import serve as run

    module = import_module(f"services.{service.value}.main")
    run(service.value, module.build)
