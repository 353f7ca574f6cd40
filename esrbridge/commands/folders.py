"""Commands for a folder of trusts and its files: the embedded mode."""

import sys
from datetime import date, datetime
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final, NoReturn

import typer

from esrbridge.commands.options import (
    EncodingOption,
    JsonOption,
    Now,
    TargetArgument,
    create_target,
    date_option,
    print_json,
    returns,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.reports.screen import Screen
from shared.common.counts import format_count
from shared.contracts.choices import DEFAULT_MAX_ERRORS

SIMULATION_START: Final = datetime(2026, 3, 2)  # noqa: DTZ001 - only the date is used

Folder = Annotated[
    Path, typer.Argument(help="Folder containing bridge.yaml and a subfolder for each trust.", file_okay=False)
]
Seed = Annotated[int, typer.Option(help="A different seed generates different people.")]


@returns(note="[the report](#the-report)")
def once(
    folder: Folder,
    until_idle: Annotated[
        bool, typer.Option("--until-idle", help="Run until there is no work left. This is always on.")
    ] = True,
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Process everything that is waiting in a folder of trusts, and account for every line.

    Applies new files in order, updates the LMS and writes waiting completions for ESR, whatever the time of day. If a
    run is killed, the folder's database stops too, and the next run finishes the work.
    """
    from esrbridge.once import run_once

    del until_idle
    on_disk_error = None if json_ else partial(_print_text_report, folder=folder)
    report = run_async(run_once(folder, now, Screen(), bars=not json_, on_disk_error=on_disk_error))
    _print_report(report, folder, json_=json_)


@returns(note="[the report](#the-report)")
def status(
    target: TargetArgument,
    trust: Annotated[str, typer.Option("--trust", help="Show only the trust with this VPD.")] = "",
    json_: JsonOption = False,
    now: Now = None,
) -> None:
    """Show the current status and what needs attention, without doing any work.

    For a folder, prints the report of the last `once`, without files that have arrived since. It needs attention
    if no run has finished for 26 hours and a scheduled step has waited that long. For a URL, lists the
    issues of all services; the exit code is 1 if any needs attention or a service does not respond. A URL without
    --trust lists all of the token's trusts, served or not. A token for "*" also gets the installation's own issues.
    Like other commands, it first migrates a folder from an earlier release.
    """
    from esrbridge.targets.address import is_url

    if is_url(target):
        _report_services(target, trust, json_=json_)
    from esrbridge.folder import clock_at
    from esrbridge.reports.report import collect_report
    from esrbridge.tables import with_tables

    folder = Path(target)
    clock = clock_at(now, Path(target))
    _print_report(run_async(with_tables(folder, clock, partial(collect_report, vpd=trust))), folder, json_=json_)


def _report_services(url: str, trust: str, *, json_: bool) -> NoReturn:
    from shared.contracts.administration import console as contract
    from shared.contracts.attention.issues import list_alarms

    destination = create_target(url, trust)
    if trust:
        trusts = {trust: run_async(destination.read(contract.GET_ATTENTION))}
    else:
        trusts = run_async(destination.read(contract.GET_ALL_ATTENTION))
    needs_attention = any(list_alarms(issues) or issues["unread"] for issues in trusts.values())
    report: dict[str, Any] = {"exit": ATTENTION if needs_attention else SUCCESS, "trusts": trusts}
    if json_:
        print_json(report)
    else:
        from esrbridge.reports.text import print_service_report

        print_service_report(report, Screen(), url)
    raise typer.Exit(report["exit"])


def _print_report(report: dict[str, Any], folder: Path, *, json_: bool) -> None:
    """Print a report, and exit with its exit code."""
    if json_:
        print_json(report)
    else:
        _print_text_report(report, folder)
    raise typer.Exit(report["exit"])


def _print_text_report(report: dict[str, Any], folder: Path) -> None:
    from esrbridge.reports.text import print_report

    print_report(report, Screen(), str(folder))


@returns(note="[a result for each file](#what-validate-prints)")
def validate(
    path: Annotated[Path, typer.Argument(help="A file, or a folder of files.", exists=True)],
    profile: Annotated[str, typer.Option(help="Name of a built-in profile, or path to a profile file.")] = "esr-cstf",
    vpd: Annotated[str, typer.Option(help="VPD of the trust that the file must belong to.")] = "",
    encoding: EncodingOption = "windows-1252",
    json_: JsonOption = False,
    max_faults: Annotated[int, typer.Option(min=0, help="Maximum errors per file with --json.")] = DEFAULT_MAX_ERRORS,
    summary: Annotated[
        bool,
        typer.Option("--summary", help="Print only how ESR files differ from the profile. It holds no personal data."),
    ] = False,
) -> None:
    """Check files offline without changing anything. Lists each error with its line, column, code and remedy.

    Needs no bridge.yaml. Checks the name, header, columns and trailer, then every record, even if the whole file would
    be refused. In a folder, it lists what the bridge would skip and continues after an unreadable file. The exit code
    is 0 if all files are valid.

    For ESR files, it also summarises the differences by record type and column, and suggests a profile that accepts
    them. The output of --summary can be shared outside the trust.
    """
    from rich.progress import Progress

    from esrbridge.reports.differences import SummaryReporter
    from esrbridge.validation import JsonReporter, TextReporter, validate_path
    from shared.errors import ConfigurationError
    from shared.lms.files import is_lms_profile

    screen, is_terminal = Screen(stderr=True), sys.stdout.isatty()
    hidden = json_ or not screen.is_terminal
    # Errors are printed while the progress bar is shown. On a shared terminal, the bar is redrawn below each line.
    with Progress(console=screen, transient=True, disable=hidden, redirect_stdout=is_terminal) as bars:
        if summary:
            if is_lms_profile(profile):
                raise ConfigurationError("--summary is for ESR files. Leave it out to check a file from the LMS")
            shareable = SummaryReporter(as_json=json_, many=path.is_dir())
            is_valid = validate_path(path, profile, vpd or None, bars, shareable, encoding)
            shareable.close()
        elif json_:
            as_json = JsonReporter(many=path.is_dir(), max_faults=max_faults)
            is_valid = validate_path(path, profile, vpd or None, bars, as_json, encoding)
            as_json.close()
        else:
            is_valid = validate_path(path, profile, vpd or None, bars, TextReporter(), encoding)
    raise typer.Exit(SUCCESS if is_valid else ATTENTION)


def simulate(
    folder: Folder,
    trusts: Annotated[int, typer.Option(min=1, max=99, help="Number of trusts.")] = 1,
    people: Annotated[int, typer.Option(min=1, help="Number of people per trust.")] = 2000,
    days: Annotated[int, typer.Option(min=0, help="Number of changes files after the full file.")] = 1,
    seed: Seed = 1,
    start: Annotated[datetime, date_option(help="Date of the full file.")] = SIMULATION_START,
) -> None:
    """Generate ESR files and a bridge.yaml for fictional trusts. The same seed produces the same files.

    The trusts are numbered from 901. A few records have deliberate errors. An existing bridge.yaml is kept.
    """
    from esrbridge.simulation import write_simulation

    day = date(start.year, start.month, start.day)
    vpds = write_simulation(folder, trusts=trusts, people=people, days=days, seed=seed, start=day)
    typer.echo(
        f"{folder}: {format_count(len(vpds), 'trust')} ({', '.join(vpds)}), {people} people each; "
        f"next: esrbridge once {folder}"
    )


def demo(
    folder: Folder = Path("demo"),
    people: Annotated[int, typer.Option(min=10, help="Number of people in the trust.")] = 1000,
    seed: Seed = 1,
    next_night: Annotated[bool, typer.Option("--next-night", help="Run one more day and night of this demo.")] = False,
) -> None:
    """Simulate 3 nights for a fictional trust, using a simulated ESR and Totara. Safe to run again.

    The trust has 5 divisions, up to 80 wards and 7 staff groups, and is about 87% compliant. Doctors rotate to it on 3
    March and 1 April 2026 and bring training with them. Give other commands --now 04/03/2026 to see its last day. The
    exit code is 1 if a line is not accounted for.
    """
    from esrbridge.demo.run import run_demo

    raise typer.Exit(run_async(run_demo(folder, people, seed, Screen(), next_night=next_night)))
