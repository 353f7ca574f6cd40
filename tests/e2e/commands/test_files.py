"""``esrbridge files`` as users run it on a one-shot folder, and against a running service."""

import json
from collections.abc import Iterator
from datetime import date
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.e2e import feed, story
from tests.support.cli import run_cli
from tests.support.embedded import copied_bridge, keep_database_running

VPD = "999"
NOW = ("--now", "2026-03-05T18:30")
HELD = feed.name(VPD, date(2026, 3, 5), 4)


def run(*arguments: str | Path, code: int = 0, token: str = "") -> str:
    done = run_cli(*arguments, code=code, env={"ESRBRIDGE_API_TOKEN": token})
    return done.stdout if code < 2 else done.stderr


@pytest.fixture(scope="module")
def prepared_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder in which a full file was applied and one changes file waits for those before it."""
    folder = tmp_path_factory.mktemp("files")
    config = {"trusts": [story.trust(VPD, {"driver": "files"})]}
    (folder / "bridge.yaml").write_text(yaml.safe_dump(config), "utf-8")
    story.put(folder, VPD, story.FULL, story.sample(VPD, story.FULL))
    story.put(folder, VPD, HELD, feed.feed(VPD, date(2026, 3, 5), 4, feed.staff([7001, 7002])))
    with keep_database_running(folder):
        run("once", folder, *NOW, "--json", code=1)
    return folder


@pytest.fixture
def folder(prepared_folder: Path, tmp_path: Path) -> Iterator[Path]:
    with copied_bridge(prepared_folder, tmp_path / "bridge") as copy:
        yield copy


def told(*arguments: str | Path) -> Any:
    return json.loads(run("files", *arguments))


def test_a_list_tells_every_file_with_its_account_or_why_it_waits(folder: Path) -> None:
    text = run("files", "list", folder)
    assert f"{story.FULL.format(vpd=VPD)}  complete  19 records  " in text
    assert f"{HELD}  held  4 records  F006: " in text
    files = told("list", folder, "--json")
    assert sorted(file["status"] for file in files) == ["complete", "held"]
    assert [file["name"] for file in told("list", folder, "--status", "held", "--json")] == [HELD]

    first = run("files", "list", folder, "--limit", "1")
    assert files[0]["name"] in first
    after = "~".join(files[0][name] for name in ("received_at", "name", "sha256"))
    assert f"--after '{after}'" in first
    assert [one["name"] for one in told("list", folder, "--after", after, "--json")] == [files[1]["name"]]
    assert "--after" in run("files", "list", folder, "--after", "yesterday", code=2)


def test_a_line_is_looked_up_by_file_and_number(folder: Path) -> None:
    found = told("line", folder, story.FULL.format(vpd=VPD), "2")
    assert (found["line"], found["fate"]) == (2, "applied")
    assert "the line does not exist" in run("files", "line", folder, story.FULL.format(vpd=VPD), "999", code=2)


def test_a_held_file_says_what_can_be_done_and_is_applied_when_released(folder: Path) -> None:
    (before,) = told("show", folder, HELD)
    assert (before["status"], before["offers"], before["confirmations"]) == (
        "held",
        ["release", "discard", "request"],
        [],
    )

    asked = told("request", folder, "--why", "two days are missing", *NOW)
    assert asked["as_at"] == "2026-03-06T00:00:00"
    assert told("requests", folder) == [
        {
            "file": asked["file"],
            "as_at": asked["as_at"],
            "who": told("requests", folder)[0]["who"],
            "credential": "folder",
            "self_declared": True,
            "why": "two days are missing",
            "delivered": True,
        }
    ]
    assert (folder / VPD / "to-esr" / asked["file"]).is_file()

    (after,) = told("release", folder, HELD, "--why", "ESR cannot make them again", *NOW)
    assert (after["status"], after["adds_up"], after["released"], after["offers"]) == ("complete", True, True, [])
    assert [one["status"] for one in after["confirmations"]] == ["SUCCESS"]
    assert f"cannot discard file {HELD} because it is complete" in run(
        "files", "discard", folder, HELD, "--why", "no", code=2
    )


def test_alarms_and_absentees_are_listed(folder: Path) -> None:
    assert told("absent", folder) == []
    assert told("alarms", folder) == []


def test_a_file_or_trust_nobody_knows_is_refused_in_a_sentence(folder: Path) -> None:
    assert "no file with this name" in run("files", "show", folder, "OTHER.DAT", code=2)
    assert "trust 998 not found in bridge.yaml. Configured trusts: 999" in run(
        "files", "list", folder, "--trust", "998", code=2
    )


def test_without_a_trust_a_running_service_is_not_asked() -> None:
    assert "--trust" in run("files", "list", "http://127.0.0.1:1", code=2)


def test_a_service_that_does_not_answer_is_told_in_a_sentence() -> None:
    assert "did not respond" in run("files", "list", "http://127.0.0.1:1", "--trust", VPD, code=2, token="any")
    assert "ESRBRIDGE_API_TOKEN" in run("files", "list", "http://127.0.0.1:1", "--trust", VPD, code=2)
