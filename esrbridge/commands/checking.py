"""CLI commands that validate and show settings."""

from dataclasses import asdict, replace
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    Trust,
    print_json,
    print_lines,
    returns,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, SUCCESS

if TYPE_CHECKING:
    from esrbridge.upgrade.report import TrustPlan


@returns(
    note="`trusts` (VPDs), and `faults` and `warnings`, each with `file`, `line`, `place`, `text` and `remedy`. With "
    "`--upgrade`, also `upgrade`: for each trust and kind of item in its plan, `vpd`, `stage`, `code`, `text`, `count` "
    "and `items`. The code is `no-plan` if none could be made, and `on-hold` for a hold, whose ID is its `text`. "
    "For "
    "trusts with their own ESR profile, also `profiles`, each with `vpd`, `profile`, `limits` and `rehearsal` (`step`, "
    "`status` and `text`). With settings for all trusts, also `all_trusts`: each `key` with the VPDs that it "
    "`reaches`, that have `overridden` it and that it does not suit (`unsuited`). With `--against`, also `changes`, "
    "each with `key`, `before`, `after` and `trusts`"
)
def check(
    path: Annotated[Path, typer.Argument(help="Path to bridge.yaml, or the folder that contains it.", exists=True)],
    secrets: Annotated[
        bool, typer.Option(help="Also check secret files. Turn off in a pipeline that has no secrets.")
    ] = True,
    upgrade: Annotated[
        bool, typer.Option("--upgrade", help="Also show what this release would write to each LMS and send to ESR.")
    ] = False,
    trust: Annotated[str, typer.Option(help="With --upgrade, plan only for the trust with this VPD.")] = "",
    now: Now = None,
    json_: JsonOption = False,
    samples: Annotated[
        Path | None, typer.Option(help="Write the rehearsal's invented ESR files into this folder.", file_okay=False)
    ] = None,
    against: Annotated[
        Path | None, typer.Option(help="Earlier settings, or their folder: show what changes for whom.", exists=True)
    ] = None,
) -> None:
    """Check settings, profiles and secrets without changing anything.

    Lists each error with its file, line and remedy. The exit code is 1 if there are errors. Without --upgrade it
    contacts neither ESR nor an LMS; `esrbridge doctor` tests the connections.

    For each setting for all trusts, it says which trusts it reaches. With --against, it lists each value that differs
    from the earlier settings, with the trusts for which it does.

    For a trust's own ESR profile, it names every missing fact, says which features it cannot offer, and rehearses a
    hire, a completion, a correction, a withdrawal, a rejection and a leaver in memory.

    With --upgrade, it migrates a temporary copy of the folder's database, or of the one at
    ESRBRIDGE_ADMIN_DATABASE_URL, and shows each trust's plan. The database and the LMSs are only read. The exit code is
    also 1 if a trust's plan cannot be made.

    Warnings do not change the exit code. They include two trusts on one LMS site without a shared-site or merger
    agreement, such an agreement between different sites, and an agreement that the other trust does not match.
    """
    from esrbridge.settings.agreements import find_grant_warnings, find_warnings
    from esrbridge.settings.local_competences import find_local_warnings
    from esrbridge.settings.profiles import check_profiles, write_samples
    from esrbridge.settings.reach import describe_changes, list_changes, list_reaches
    from esrbridge.settings.requirements import find_rule_warnings, find_target_warnings
    from esrbridge.settings.validation import validate_settings
    from shared.config.loading import read_settings

    if trust and not upgrade:
        raise typer.BadParameter("it applies only with --upgrade", param_hint="--trust")
    file = _locate(path)
    trusts, errors = validate_settings(file, secrets=secrets)
    reading = read_settings(file)
    warnings = [*find_warnings(reading), *find_rule_warnings(reading), *reading.all_warnings]
    warnings += [*find_target_warnings(reading), *find_local_warnings(reading), *find_grant_warnings(reading)]
    profiles = list(check_profiles(reading, with_built_in=samples is not None))
    reaches = list_reaches(reading)
    changes = list_changes(read_settings(_locate(against)), reading) if against else []
    sample_count = write_samples(profiles, samples) if samples else 0
    for profile in profiles:
        errors += profile.errors
        warnings += profile.warnings
    plans = _plan_upgrade(file, trust, now) if upgrade and not errors else []
    unplanned = sum(bool(plan.problem) for plan in plans)
    if json_:
        report = {"trusts": trusts, "faults": [*map(_to_json, errors)], "warnings": [*map(_to_json, warnings)]}
        report |= {"profiles": [profile.to_json() for profile in profiles]} if profiles else {}
        report |= {"upgrade": [change for plan in plans for change in plan.list_changes()]} if upgrade else {}
        report |= {"all_trusts": [asdict(reach) for reach in reaches]} if reaches else {}
        report |= {"changes": [asdict(change) for change in changes]} if against else {}
        print_json(report)
    else:
        for line in describe_changes(changes) if against else map(str, reaches):
            print_lines([line])
        for plan in plans:
            typer.echo("\n".join(plan.describe()))
        for profile in profiles:
            typer.echo(str(profile))
        if samples:
            typer.echo(f"Wrote {sample_count} sample files to {samples}.")
        for error in errors:
            typer.echo(str(error))
        for warning in warnings:
            typer.echo(str(replace(warning, place=f"warning: {warning.place}")))
        warning_count = f", warnings: {len(warnings)}" if warnings else ""
        unplanned_count = f", without a plan: {unplanned}" if unplanned else ""
        typer.echo(f"trusts: {len(trusts)}, errors: {len(errors)}{warning_count}{unplanned_count}")
    raise typer.Exit(ATTENTION if errors or unplanned else SUCCESS)


@returns(note="a list with each setting's `key`, `value` and `origin`, and the `file` and `line` that give it")
def show_settings(
    path: Annotated[Path, typer.Argument(help="Path to bridge.yaml, or the folder that contains it.", exists=True)],
    trust: Trust = "",
    built_in: Annotated[bool, typer.Option(help="Include the values that no file sets.")] = True,
    json_: JsonOption = False,
) -> None:
    """Show a trust's settings, and whether each comes from the trust, from all_trusts or is built in.

    It reads only the settings files, and no secret. The keys of other LMS products are left out. What was decided
    elsewhere, such as a go-live or applied mappings, is shown in the console.
    """
    from esrbridge.settings.origins import format_table, list_origins

    settings = list_origins(_locate(path), trust, with_built_in=built_in)
    if json_:
        print_json([setting.to_json() for setting in settings])
    else:
        print_lines(format_table(settings))


def _locate(path: Path) -> Path:
    from esrbridge.folder import CONFIG

    return path / CONFIG if path.is_dir() else path


def _plan_upgrade(file: Path, vpd: str, now: datetime | None) -> list["TrustPlan"]:
    from esrbridge.folder import clock_at
    from esrbridge.upgrade.planning import plan_upgrade

    plans: list[TrustPlan] = run_async(plan_upgrade(file, vpd, clock_at(now)))
    return plans


def _to_json(error: Any) -> dict[str, Any]:  # noqa: ANN401 - its class is imported lazily
    return {name: getattr(error, name) for name in ("file", "line", "place", "text", "remedy")}
