"""Lazy imports: a process loads only its own command and service, and help loads almost nothing."""

import subprocess
import sys

import pytest
from typer import Typer
from typer.main import get_command

from esrbridge.cli import app

HELD = """
import importlib, sys
from esrbridge.cli import LazyCommands
LazyCommands()["serve"]
importlib.import_module("services.{service}.main")
print(*sorted({{name.split(".")[1] for name in sys.modules if name.startswith("services.")}}))
"""

HELP = """
import sys
from typer.main import get_command
from esrbridge.cli import app
command = get_command(app)
for words in {words}:
    try:
        command([*words, "--help"], prog_name="esrbridge")
    except SystemExit as end:
        assert end.code == 0, words
print("READ", *sorted({{name.split(".")[0] for name in sys.modules}} & {heavy}))
"""

HEAVY = {"services", "sandbox", "fastapi", "starlette", "sqlalchemy", "asyncpg", "alembic", "httpx2"}


def every_command(app: Typer) -> list[list[str]]:
    """Return the argument list of every command and group."""
    found: list[list[str]] = [[]]
    waiting = [([], get_command(app))]
    while waiting:
        words, group = waiting.pop()
        for name in getattr(group, "commands", ()):
            found.append([*words, name])
            waiting.append(([*words, name], group.commands[name]))
    return found


@pytest.mark.parametrize("service", ["confirmations", "people"])
def test_the_process_of_a_service_holds_the_code_of_no_other_service(service: str) -> None:
    command = [sys.executable, "-c", HELD.format(service=service)]
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    assert (done.stdout.split(), done.stderr) == ([service], "")


def test_help_reads_no_service_no_web_framework_and_no_database_library() -> None:
    words = every_command(app)
    assert ["people", "restriction", "apply"] in words
    assert len(words) > 80
    told = subprocess.run(
        [sys.executable, "-c", HELP.format(words=words, heavy=HEAVY)], check=True, capture_output=True, text=True
    )
    assert told.stdout.splitlines()[-1] == "READ"
