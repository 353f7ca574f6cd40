"""Commands for setting up a trust and using its folder: ``init``, ``doctor``, ``schema`` and ``console``."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from esrbridge.commands.folders import Folder
from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    create_target,
    print_json,
    returns,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, SUCCESS
from shared.contracts.administration.connections import CHECK_ALL_CONNECTIONS

if TYPE_CHECKING:
    from esrbridge.setup.answers import Answers


def _days_option(what: str) -> Any:  # noqa: ANN401 - as in typer.Option
    return typer.Option(metavar="DAYS", help=f"Days until {what}. Default: never.")


def _secret_option(what: str) -> Any:  # noqa: ANN401 - as in typer.Option
    return typer.Option(exists=True, dir_okay=False, help=f"An existing file with {what}. Only --host copies it.")


def _file_option(what: str) -> Any:  # noqa: ANN401 - as in typer.Option
    return typer.Option(exists=True, dir_okay=False, help=f"A file with {what}. It is copied into the folder.")


def _is_terminal() -> bool:
    return sys.stdin.isatty()


def init(
    folder: Annotated[Path, typer.Argument(help="The folder to create, or a host's folder.", file_okay=False)],
    vpd: Annotated[str, typer.Option(help="The trust's three-digit VPD.")] = "",
    name: Annotated[str, typer.Option(help="The trust's name.")] = "",
    lms: Annotated[str, typer.Option(help="totara or moodle, each with its plugin, or files for any other.")] = "",
    lms_url: Annotated[str, typer.Option(metavar="URL", help="The LMS's address.")] = "",
    client_id: Annotated[str, typer.Option(help="The ID of Totara's API client.")] = "",
    lms_secret_file: Annotated[Path | None, _secret_option("Totara's client secret or Moodle's token")] = None,
    esr: Annotated[str, typer.Option(help="How ESR's files arrive: folder (the default), sftp or ftps.")] = "",
    esr_host: Annotated[str, typer.Option(help="The host name of the server with ESR's files.")] = "",
    esr_port: Annotated[int | None, typer.Option(min=1, max=65535, help="That server's port, if unusual.")] = None,
    esr_user: Annotated[str, typer.Option(help="The user name on that server.")] = "",
    esr_host_key: Annotated[str, typer.Option(help="The SFTP server's public key: 'ssh-ed25519 AAAA...'.")] = "",
    esr_password_file: Annotated[Path | None, _secret_option("that user's password")] = None,
    leavers_days: Annotated[int | None, _days_option("a leaver is erased")] = None,
    withdrawn_applicants_days: Annotated[int | None, _days_option("a withdrawn applicant is erased")] = None,
    dead_letters_days: Annotated[int | None, _days_option("a resolved failed record is deleted")] = None,
    audit_days: Annotated[int | None, _days_option("an audit entry is deleted")] = None,
    archive_days: Annotated[
        int | None,
        typer.Option(metavar="DAYS", help="Days until raw files are deleted. Default: the host's, or 400."),
    ] = None,
    requirements: Annotated[
        str, typer.Option(help="What says who needs which training: lms, esr, your own rules, or later (the default).")
    ] = "",
    profile: Annotated[Path | None, _file_option("the trust's own ESR profile")] = None,
    framework: Annotated[Path | None, _file_option("the trust's own training framework")] = None,
    host: Annotated[
        bool,
        typer.Option("--host", help="Add the trust to the services' folder of settings, and create that if needed."),
    ] = False,
    systemd: Annotated[
        bool,
        typer.Option("--systemd", help="With --host: run the services as this account, without containers or root."),
    ] = False,
    pilot: Annotated[
        Path | None,
        typer.Option(
            "--from",
            exists=True,
            file_okay=False,
            help="With --host: copy this folder's trusts, or only that of --vpd.",
        ),
    ] = None,
    data: Annotated[
        Path | None,
        typer.Option(
            file_okay=False,
            help="With --host: where files and the archive go. Default: /srv/esrbridge, or with --systemd "
            "~/.local/share/esrbridge.",
        ),
    ] = None,
    ask: Annotated[bool, typer.Option(help="In a terminal, ask for whatever the options leave out.")] = True,
    sample: Annotated[
        bool, typer.Option("--sample", help="Set up an invented trust with an ESR file and a simulated Totara.")
    ] = False,
    sample_port: Annotated[int, typer.Option(min=1, max=65535, help="The simulated Totara's port.")] = 8200,
) -> None:
    """Create a folder for one trust, with a short commented bridge.yaml, and print the next steps.

    The settings are the safe ones: plan mode, automatic matching, existing ID numbers kept, and your own training rules
    added to ESR's. Secrets typed at the prompt are saved in the subfolder secrets, readable only by you.

    With --host, the folder is for the services. It has a file for each trust, their profiles, frameworks and secrets,
    and Compose's .env and passwords. The first run also asks about sign-in and mail. Run it again for each trust.

    With --systemd, a new folder gets user units instead of Compose's .env. This needs ESRBRIDGE_ADMIN_DATABASE_URL and
    ESRBRIDGE_BROKER_URL. See docs/hosting/systemd.md.
    """
    from esrbridge.folder import CONFIG, clock_at
    from esrbridge.setup import new_folder
    from esrbridge.setup.answers import RETENTION_QUESTIONS, Answers, Interviewer

    periods = (leavers_days, withdrawn_applicants_days, dead_letters_days, audit_days)
    answers = Answers(
        vpd, name, lms, lms_url, client_id, lms_secret_file,
        esr, esr_host, esr_port, esr_user, esr_host_key, esr_password_file,
        dict(zip(RETENTION_QUESTIONS, periods, strict=True)), archive_days, requirements, profile, framework,
    )  # fmt: skip
    if sample and (lms or lms_url or client_id or lms_secret_file or esr or profile or host):
        raise typer.BadParameter("--sample sets up its own folder, LMS and ESR, so leave out their options")
    if (pilot or data or systemd) and not host:
        raise typer.BadParameter("--from, --data and --systemd need --host")
    if pilot and answers != Answers(vpd):
        raise typer.BadParameter("--from copies a trust's settings as they are, so leave out its options, except --vpd")
    if host:
        _init_host(folder, answers, pilot, data, for_systemd=systemd, can_ask=ask and _is_terminal())
        return
    new_folder.require_new(folder)
    if sample:
        from esrbridge.setup.sample import fill_sample_answers, list_sample_steps, write_sample

        fill_sample_answers(answers, sample_port)
        Interviewer(can_ask=False).complete(answers)
        write_sample(folder, answers, clock_at(None).today())
        steps = list_sample_steps(folder, sample_port)
    else:
        Interviewer(can_ask=ask and _is_terminal()).complete(answers)
        new_folder.write_folder(folder, answers)
        steps = new_folder.list_next_steps(folder, answers)
    typer.echo(f"Wrote {folder / CONFIG}. Next:")
    typer.echo("\n".join(f"  {step}" for step in steps))


def _init_host(
    path: Path, answers: "Answers", source: Path | None, data: Path | None, *, for_systemd: bool, can_ask: bool
) -> None:
    from esrbridge.setup import host_folder
    from esrbridge.setup.answers import Interviewer
    from esrbridge.setup.host_answers import ask_about_host
    from esrbridge.setup.host_steps import describe_result
    from esrbridge.setup.new_folder import draft_trust
    from esrbridge.setup.pilot import read_pilot

    folder = host_folder.open_host_folder(path, data, for_systemd=for_systemd)
    interviewer = Interviewer(can_ask=can_ask, require_new_trust=folder.require_new_trust)
    pilot = read_pilot(source, answers.vpd) if source else None
    if pilot is None:
        interviewer.complete(answers)
        interviewer.complete_profile(answers)
    drafts = pilot.trusts if pilot else [draft_trust(answers, f"files/{answers.vpd}")]
    trusts = host_folder.prepare_trusts(folder, drafts, pilot)
    host = ask_about_host(interviewer) if folder.is_new else None
    added = host_folder.add_trusts(folder, trusts, host, pilot)
    typer.echo("\n".join(describe_result(added, pilot)))


@returns(CHECK_ALL_CONNECTIONS)
def doctor(
    target: TargetArgument,
    trust: Annotated[str, typer.Option("--trust", help="Test only the trust with this VPD.")] = "",
    json_: JsonOption = False,
) -> None:
    """Test every configured connection without changing anything, and give a remedy for each failure.

    It tests ESR's server, the LMS and its plugin, the directory, the mail server and the identity provider, and a
    folder's settings as `check` does. With a URL, each test runs in the service that uses the connection.

    Nothing is uploaded and no message is sent, so write access
    is not tested; `esrbridge admin notify test` tests the notification channels. The exit code is 1 if a test fails.

    The JSON has `exit`, and `trusts` with a list of results for each VPD.
    """
    from esrbridge.setup import doctor as checks

    destination = create_target(target, trust)
    is_remote = destination.is_remote
    results = run_async(
        destination.run_reads(checks.check_services) if is_remote else checks.check_folder(Path(target), trust)
    )
    code = ATTENTION if checks.count_failures(results) else SUCCESS
    if json_:
        trusts = {vpd: [result.to_json() for result in listed] for vpd, listed in results.items()}
        print_json({"exit": code, "trusts": trusts})
    else:
        typer.echo("\n".join(checks.describe_results(results)))
    raise typer.Exit(code)


def schema() -> None:
    """Print the JSON Schema of bridge.yaml, with which an editor can complete and check it."""
    from esrbridge.settings.schema import render_schema

    typer.echo(render_schema(), nl=False)


def console(
    folder: Folder,
    port: Annotated[int, typer.Option(min=1, max=65535, help="The port on 127.0.0.1.")] = 8106,
    now: Now = None,
) -> None:
    """Serve a folder's console on this machine only, and print a sign-in link that works once.

    You sign in under your login name, with every role. While it is open, the console processes new files and runs the
    nightly steps. It pauses for any other command on the folder, so a scheduled `esrbridge once` still works.
    """
    from esrbridge.folder_console.server import serve_with_links

    serve_with_links(folder, now, port)
