"""CLI command for validating settings."""

from pathlib import Path
from typing import Annotated, Any

import typer

from esrbridge.commands.options import JsonOption, exit_on_error, print_json
from esrbridge.exit_codes import ATTENTION, SUCCESS


def check(
    path: Annotated[Path, typer.Argument(help="Path to bridge.yaml, or the folder that contains it.", exists=True)],
    secrets: Annotated[
        bool, typer.Option(help="Also check secret files. Turn off in a pipeline that has no secrets.")
    ] = True,
    json_: JsonOption = False,
) -> None:
    """Check settings, profiles and secrets without changing anything.

    Lists each error with its file, line and remedy.
    """
    from esrbridge.folder import CONFIG
    from esrbridge.settings.validation import validate_settings

    with exit_on_error():
        trusts, errors = validate_settings(path / CONFIG if path.is_dir() else path, secrets=secrets)
    if json_:
        print_json({"trusts": trusts, "faults": [_to_json(error) for error in errors]})
    else:
        for error in errors:
            typer.echo(str(error))
        typer.echo(f"trusts: {len(trusts)}, errors: {len(errors)}")
    raise typer.Exit(ATTENTION if errors else SUCCESS)


def _to_json(error: Any) -> dict[str, Any]:  # noqa: ANN401 - its class is imported lazily
    return {name: getattr(error, name) for name in ("file", "line", "place", "text", "remedy")}
