"""CLI command for validating settings."""

from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any

import typer

from esrbridge.commands.options import JsonOption, exit_on_error, print_json, returns
from esrbridge.exit_codes import ATTENTION, SUCCESS


@returns(note="`trusts` (VPDs), and `faults` and `warnings`, each with `file`, `line`, `place`, `text` and `remedy`")
def check(
    path: Annotated[Path, typer.Argument(help="Path to bridge.yaml, or the folder that contains it.", exists=True)],
    secrets: Annotated[
        bool, typer.Option(help="Also check secret files. Turn off in a pipeline that has no secrets.")
    ] = True,
    json_: JsonOption = False,
) -> None:
    """Check settings, profiles and secrets without changing anything.

    Lists each error with its file, line and remedy. The exit code is 1 if there are errors. It connects to nothing;
    `esrbridge doctor` tests the connections.

    Warnings do not change the exit code. They include two trusts on one LMS site without a shared-site or merger
    agreement, such an agreement between different sites, and an agreement that the other trust does not match.
    """
    from esrbridge.folder import CONFIG
    from esrbridge.settings.agreements import find_warnings
    from esrbridge.settings.requirements import find_rule_warnings
    from esrbridge.settings.validation import find_token_warnings, validate_settings
    from shared.config.loading import read_settings

    file = path / CONFIG if path.is_dir() else path
    with exit_on_error():
        trusts, errors = validate_settings(file, secrets=secrets)
        reading = read_settings(file)
        warnings = [*find_warnings(reading), *find_rule_warnings(reading), *find_token_warnings(reading)]
    if json_:
        print_json({"trusts": trusts, "faults": [*map(_to_json, errors)], "warnings": [*map(_to_json, warnings)]})
    else:
        for error in errors:
            typer.echo(str(error))
        for warning in warnings:
            typer.echo(str(replace(warning, place=f"warning: {warning.place}")))
        warning_count = f", warnings: {len(warnings)}" if warnings else ""
        typer.echo(f"trusts: {len(trusts)}, errors: {len(errors)}{warning_count}")
    raise typer.Exit(ATTENTION if errors else SUCCESS)


def _to_json(error: Any) -> dict[str, Any]:  # noqa: ANN401 - its class is imported lazily
    return {name: getattr(error, name) for name in ("file", "line", "place", "text", "remedy")}
