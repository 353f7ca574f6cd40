"""Every date option of the command line accepts British dates."""

from collections.abc import Iterator
from datetime import datetime
from typing import Any

import pytest
import typer

from esrbridge.cli import app

DATE_OPTIONS = {"--day", "--since", "--until", "--start", "--now"}


def list_options(command: Any) -> Iterator[Any]:
    yield from command.params
    context = typer.Context(command)
    for name in command.list_commands(context) if hasattr(command, "list_commands") else ():
        yield from list_options(command.get_command(context, name))


def test_every_date_option_reads_the_day_first() -> None:
    options = [option for option in list_options(typer.main.get_command(app)) if DATE_OPTIONS & set(option.opts)]
    assert len(options) > 15
    context = typer.Context(typer.main.get_command(app))
    for option in options:
        for typed in ("01/03/2026", "1 March 2026", "2026-03-01", "2026-03-01T00:00"):
            assert option.process_value(context, typed) == datetime.fromisoformat("2026-03-01"), option.opts
        for typed in ("03/31/2026", "31/02/2026", "31326", "soon"):
            with pytest.raises(typer.BadParameter, match="like 31/03/2026"):
                option.process_value(context, typed)
