"""Lazy imports: a process loads only its own command and service, and help loads almost nothing."""

import os
import subprocess
import sys

import pytest
from typer import Typer
from typer.main import get_command

from esrbridge.cli import app
from tests.support.cli import run_cli

LOADED_SERVICES_SCRIPT = """
import importlib, sys
from esrbridge.cli import LazyCommands
LazyCommands("admin")["serve"]
importlib.import_module("services.{service}.main")
importlib.import_module("shared.platform.features.declaration").load_service("{service}")
print(*sorted({{name.split(".")[1] for name in sys.modules if name.startswith("services.")}}))
"""

HELP_SCRIPT = """
import sys
from typer.main import get_command
from esrbridge.cli import app
from tests.support.cli import run_cli
command = get_command(app)
for words in {words}:
    try:
        command([*words, "--help"], prog_name="esrbridge")
    except SystemExit as end:
        assert end.code == 0, words
# Commands are also found through the services' lists of features, which are packages, and in features' contracts.
code = [name for name, module in sys.modules.items() if not hasattr(module, "__path__") and name[-9:] != ".contract"]
print("READ", *sorted({{name.split(".")[0] for name in code}} & {heavy}))
"""

HEAVY_MODULES = {"services", "sandbox", "fastapi", "starlette", "sqlalchemy", "asyncpg", "alembic", "httpx2"}


def every_command(app: Typer) -> list[list[str]]:
    """Return the argument list of every command and group."""
    paths: list[list[str]] = [[]]
    pending = [([], get_command(app))]
    while pending:
        words, group = pending.pop()
        for name in getattr(group, "commands", ()):
            paths.append([*words, name])
            pending.append(([*words, name], group.commands[name]))
    return paths


@pytest.mark.parametrize("service", ["confirmations", "people"])
def test_service_process_imports_no_other_service(service: str) -> None:
    command = [sys.executable, "-c", LOADED_SERVICES_SCRIPT.format(service=service)]
    result = subprocess.run(command, check=False, capture_output=True, text=True)
    assert (result.stdout.split(), result.stderr) == ([service], "")


def test_every_help_is_printed_and_imports_no_service_web_or_database_module() -> None:
    words = every_command(app)
    assert ["people", "restriction", "show"] in words
    assert len(words) > 80
    result = subprocess.run(
        [sys.executable, "-c", HELP_SCRIPT.format(words=words, heavy=HEAVY_MODULES)],
        check=True,
        capture_output=True,
        text=True,
        env=os.environ | {"COLUMNS": "200"},
    )
    assert result.stdout.splitlines()[-1] == "READ"
    pages = result.stdout.split("Usage:")[1:]
    for path, page in zip(words, pages, strict=True):
        command = get_command(app)
        for name in path:
            command = command.commands[name]
        first_sentence = (command.help or "").split(".")[0].split("\n")[0]
        assert first_sentence[:60] in page, path


def test_a_bug_in_any_part_of_a_command_is_reported_without_its_text(monkeypatch):
    def fail(*_):
        raise ValueError("QQ123456C")

    monkeypatch.setattr("esrbridge.commands.files.create_target", fail)
    result = run_cli("files", "list", "folder", code=2)
    assert "UNEXPECTED: internal error (ValueError)" in result.stderr
    assert "QQ123456C" not in result.output


def test_a_command_ends_quietly_when_the_reader_of_its_pipe_has_gone():
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "wb") as pipe:
        command = [sys.executable, "-m", "esrbridge.cli", "admin", "schema"]
        result = subprocess.run(command, stdout=pipe, stderr=subprocess.PIPE, check=False)
    assert result.stderr == b""
