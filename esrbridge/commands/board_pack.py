"""``esrbridge reports compliance --pack``: the monthly pack as a workbook, a page or JSON."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import typer

from esrbridge.commands.options import print_json, run_async, save_file
from shared.contracts.reporting.board import GET_PACK, BoardPack
from shared.errors import ConfigurationError
from shared.formats.spreadsheets import write_xlsx
from shared.sheets import pack_sheets

if TYPE_CHECKING:
    from esrbridge.targets.target import Target

_FORMATS: Final = {".xlsx": "xlsx", ".html": "html", ".htm": "html", ".json": "json"}


def write_pack(target: "Target", filters: Mapping[str, Any], form: str, output: Path | None) -> None:
    """Write the pack in the format of the file's name, or without a file print it as JSON."""
    chosen = _FORMATS.get(output.suffix.lower()) if output else "json" if form == "json" else None
    if chosen is None or form not in ("text", chosen):
        raise ConfigurationError(
            "--pack needs --output with a name that ends in .xlsx or .html, or else --json. "
            "For a PDF, print the HTML file from a browser"
        )
    pack = run_async(target.run_reads(lambda session: session.call(GET_PACK, **filters)))
    if pack.covers and not pack.headcount.total:
        if pack.gap_note:
            raise ConfigurationError(f"nobody matches --organisation and --staff-group. {pack.gap_note}")
        raise ConfigurationError(
            "nobody matches --organisation and --staff-group. To list their values, use --by organisation "
            "--format csv or --by staff-group"
        )
    if output is None:
        print_json(pack.to_json())
        return
    save_file(output, _render(pack, chosen))
    typer.echo(f"{output}: {pack_sheets.name_owner(pack)}, {pack_sheets.name_period(pack)}")
    for warning in filter(None, (pack.requirements.warning, pack.gap_note)):
        typer.echo(warning, err=True)


def _render(pack: BoardPack, form: str) -> bytes:
    if form == "html":
        from services.console.web.pages.compliance.pack_layout import render_file

        return render_file(pack)
    return (
        write_xlsx(pack_sheets.build_sheets(pack)) if form == "xlsx" else json.dumps(pack.to_json(), indent=2).encode()
    )
