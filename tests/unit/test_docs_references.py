"""The tests and commands that the documentation mentions exist."""

import re
from pathlib import Path

import pytest
import typer

from esrbridge.cli import app

ROOT = Path(__file__).parents[2]
TESTS = {path.relative_to(ROOT).as_posix(): path.read_text("utf-8") for path in (ROOT / "tests").rglob("test_*.py")}
NAMES = {name for text in TESTS.values() for name in re.findall(r"^(?:async )?def (test_\w+)", text, re.MULTILINE)}
PAGES = ("tests.md", "dead-letters.md")


@pytest.mark.parametrize("page", PAGES)
def test_every_test_named_in_the_docs_exists(page: str) -> None:
    content = (ROOT / "docs" / page).read_text("utf-8")
    missing = [
        name
        for name, rest in re.findall(r"`(test_\w+?)(_?\.\.\.)?`", content)
        if not any(existing.startswith(name) if rest else existing == name for existing in NAMES)
    ]
    assert missing == []


@pytest.mark.parametrize("page", PAGES)
def test_every_test_file_named_in_the_docs_exists(page: str) -> None:
    content = (ROOT / "docs" / page).read_text("utf-8")
    assert [path for path in re.findall(r"`(tests/[\w/]+\.py)`", content) if not (ROOT / path).exists()] == []


@pytest.mark.parametrize("page", ["operating.md", "dead-letters.md"])
def test_every_command_in_the_operator_docs_exists(page: str) -> None:
    content = (ROOT / "docs" / page).read_text("utf-8")
    mentioned = set(re.findall(r"esrbridge (accounts|completions|dead|files|people|nights) ([a-z]+)\b", content))
    root = typer.main.get_command(app)
    known = {
        (group, name)
        for group, commands in getattr(root, "commands", {}).items()
        for name in getattr(commands, "commands", {})
    }
    assert mentioned
    assert sorted(mentioned - known) == []
