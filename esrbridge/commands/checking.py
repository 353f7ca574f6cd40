"""The command that checks settings before they are used."""

from pathlib import Path
from typing import Annotated, Any

import typer

from esrbridge.commands.options import JsonOption, failing, out
from esrbridge.exit_codes import ATTENTION, FINE


def check(
    path: Annotated[Path, typer.Argument(help="bridge.yaml, or the folder that it stands in.", exists=True)],
    secrets: Annotated[bool, typer.Option(help="Whether to look at secret files too; a pipeline has none.")] = True,
    json_: JsonOption = False,
) -> None:
    """Check settings, profiles and secrets without changing anything.

    Lists each error with its file, line and remedy.
    """
    from esrbridge.folder import CONFIG
    from esrbridge.settings.faults import faults_in

    with failing():
        trusts, faults = faults_in(path / CONFIG if path.is_dir() else path, secrets=secrets)
    if json_:
        out({"trusts": trusts, "faults": [_told(fault) for fault in faults]})
    else:
        for fault in faults:
            typer.echo(str(fault))
        typer.echo(f"trusts: {len(trusts)}, faults: {len(faults)}")
    raise typer.Exit(ATTENTION if faults else FINE)


def _told(fault: Any) -> dict[str, Any]:  # noqa: ANN401 - its class is imported lazily
    return {name: getattr(fault, name) for name in ("file", "line", "place", "text", "remedy")}
