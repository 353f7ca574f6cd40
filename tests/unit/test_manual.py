"""Every link, page, command and option that the documentation mentions exists, and its settings are valid."""

import os
import re
import shlex
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import typer
import yaml

from esrbridge.cli import app
from shared.config import BridgeConfig, TrustConfig
from shared.config.mappings import MappingSet

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"
FOLDERS = ("bench", "deploy", "docs", "esrbridge", "lms-plugins", "sandbox", "services", "shared", "tests", "tools")
NOT_SOURCE = {"__pycache__", "node_modules", "results", "secrets"}
FENCED_BLOCK = re.compile(r"^ *```.*?^ *```", re.DOTALL | re.MULTILINE)


@cache
def list_files() -> list[Path]:
    """Return the project's source files, without hidden, installed or generated ones."""
    files = list(ROOT.iterdir())
    for top in FOLDERS:
        for folder, subfolders, names in os.walk(ROOT / top):
            subfolders[:] = [name for name in subfolders if name not in NOT_SOURCE and not name.startswith(".")]
            files += [Path(folder, name) for name in names]
    return sorted(path for path in files if path.is_file() and not path.name.startswith("."))


def list_pages() -> list[Path]:
    return [path for path in list_files() if path.suffix == ".md"]


def list_manual_pages() -> list[Path]:
    """Return the manual's pages, without the decisions, which may name what has since been replaced."""
    return [page for page in list_pages() if page.is_relative_to(DOCS) and page.parent.name not in {"adr", "events"}]


def read_prose(page: Path) -> str:
    return FENCED_BLOCK.sub("", page.read_text("utf-8"))


@cache
def list_anchors(page: Path) -> set[str]:
    """Return a page's heading anchors, as GitHub generates them."""
    anchors: set[str] = set()
    for heading in re.findall(r"^#+ (.+)$", read_prose(page), re.MULTILINE):
        anchor = slug = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
        repeats = 0
        while anchor in anchors:
            repeats += 1
            anchor = f"{slug}-{repeats}"
        anchors.add(anchor)
    return anchors


def target_exists(source: Path, link: str, folder: Path) -> bool:
    name, _, anchor = link.partition("#")
    target = (folder / name).resolve() if name else source
    return target.exists() and (not anchor or anchor in list_anchors(target))


def find_commands(text: str) -> Iterator[list[str]]:
    """Yield the arguments of each ``esrbridge`` command in a page's code blocks and inline code."""
    blocks = [block.replace("\\\n", " ") for block in FENCED_BLOCK.findall(text)]
    prose = FENCED_BLOCK.sub("", text)
    lines = [line for block in blocks for line in block.splitlines()]
    lines += re.findall(r"^ {4}(.+)$", prose, re.MULTILINE)
    lines += [" ".join(code.split()) for code in re.findall(r"`([^`]+)`", prose)]
    for line in lines:
        if command := re.match(r"\s*(?:\$ )?(?:\S*bin/)?esrbridge ([^|>;&]+)", line):
            yield shlex.split(command[1].rstrip("' "), comments=True)


def find_unknown_words(arguments: list[str]) -> list[str]:
    """Return the subcommand or the options that the command line does not have."""
    command: Any = typer.main.get_command(app)
    words = list(arguments)
    while words and hasattr(command, "commands") and re.fullmatch(r"[a-z][a-z-]*", words[0]):
        name = words.pop(0)
        if name not in command.commands:
            return [name]
        command = command.commands[name]
    known = {"--help"} | {name for param in command.params for name in (*param.opts, *param.secondary_opts)}
    return [word for word in words if word.startswith("--") and word.partition("=")[0] not in known]


def test_every_relative_link_leads_to_a_file_and_heading() -> None:
    broken = [
        f"{page.relative_to(ROOT)}: {link}"
        for page in list_pages()
        # The generator's templates link to the pages beside their output, which is checked.
        if not page.is_relative_to(ROOT / "tools" / "reference")
        for link in re.findall(r"\]\((?![a-z]+:)([^)\s]+)\)", re.sub(r"`[^`]*`", "", read_prose(page)))
        if not target_exists(page, link, page.parent)
    ]
    assert not broken, "\n".join(broken)


def test_every_page_that_the_source_mentions_exists() -> None:
    mentions = {
        (path, link.decode())
        for path in list_files()
        for link in re.findall(rb"(?<![\w/])docs/[\w/.-]+\.md(?:#[\w-]+)?", path.read_bytes())
        if not path.is_relative_to(ROOT / "tests") or path.suffix == ".yml"
    }
    assert mentions
    broken = [f"{path.relative_to(ROOT)}: {link}" for path, link in mentions if not target_exists(path, link, ROOT)]
    assert not broken, "\n".join(sorted(broken))


@pytest.mark.parametrize("folder", ["", "adr", "connecting", "hosting", "learning", "reference"])
def test_a_folders_index_links_to_every_page(folder) -> None:
    index = (DOCS / folder / "README.md").read_text("utf-8")
    pages = sorted(page.name for page in (DOCS / folder).glob("*.md") if page.name != "README.md")
    assert [name for name in pages if f"]({name})" not in index] == []


def test_every_command_and_option_in_the_manual_exists() -> None:
    commands = [
        (page, arguments)
        for page in [*ROOT.glob("*.md"), *list_manual_pages()]
        if page.name != "cli.md"  # that page is generated from the commands
        for arguments in find_commands(page.read_text("utf-8"))
    ]
    assert commands
    unknown = [
        f"{page.name}: {word} in 'esrbridge {' '.join(arguments)}'"
        for page, arguments in commands
        for word in find_unknown_words(arguments)
    ]
    assert not unknown, "\n".join(unknown)


@pytest.mark.parametrize("page", [str(page.relative_to(DOCS)) for page in list_manual_pages()])
def test_example_settings_are_valid(page: str) -> None:
    """An example's keys show which part of the settings it is. Profiles and other programs' YAML are left out."""
    trust = {"vpd": "999"}
    for block in re.findall(r"^```yaml\n(.*?)^```", (DOCS / page).read_text("utf-8"), re.DOTALL | re.MULTILINE):
        example = yaml.safe_load(block)
        keys = example.keys() if isinstance(example, dict) else set()
        if keys & {"trusts", "console"}:
            BridgeConfig.model_validate({"trusts": [trust]} | example)
        elif "for_esr" in keys:
            MappingSet.model_validate(example)
        elif "rules" in keys:
            TrustConfig.model_validate(trust | {"compliance": example})
        elif keys & {"vpd", "esr", "lms", "people", "accounts", "retention"}:
            TrustConfig.model_validate(trust | example)


@pytest.mark.parametrize(
    ("text", "unknown"),
    [
        ("Run `esrbridge dead\nlist TARGET --json`.", []),
        ("Run `esrbridge dead lost TARGET`.", ["lost"]),
        ("```sh\nesrbridge go-live plan TARGET \\\n  --excel plan.xlsx  # --comment\n```", ["--excel"]),
        ("    .venv/bin/esrbridge state demo", ["state"]),
    ],
)
def test_a_wrong_command_or_option_is_noticed(text: str, unknown: list[str]) -> None:
    assert [find_unknown_words(arguments) for arguments in find_commands(text)] == [unknown]
