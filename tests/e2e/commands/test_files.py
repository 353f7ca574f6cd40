"""``esrbridge files`` as users run it on a one-shot folder, and against a running service."""

import json
from collections.abc import Iterator
from datetime import date
from pathlib import Path
from typing import Any

import pytest

from tests.e2e import feed, story
from tests.e2e.trusts import (
    FILES_LMS,
    write_settings,
)
from tests.support.e2e.commands import run
from tests.support.embedded import copied_bridge, keep_database_running

VPD = "999"
NOW = ("--now", "2026-03-05T18:30")
HELD = feed.name(VPD, date(2026, 3, 5), 4)


@pytest.fixture(scope="module")
def prepared_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder in which a full file was applied and one changes file waits for those before it."""
    folder = tmp_path_factory.mktemp("files")
    write_settings(folder, {VPD: FILES_LMS})
    story.put(folder, VPD, story.FULL, story.sample(VPD, story.FULL))
    story.put(folder, VPD, HELD, feed.feed(VPD, date(2026, 3, 5), 4, feed.staff([7001, 7002])))
    with keep_database_running(folder):
        run("once", folder, *NOW, "--json", code=1)
    return folder


@pytest.fixture
def folder(prepared_folder: Path, tmp_path: Path) -> Iterator[Path]:
    with copied_bridge(prepared_folder, tmp_path / "bridge") as copy:
        yield copy


def files_json(*arguments: str | Path) -> Any:
    return json.loads(run("files", *arguments))


def test_list_shows_each_file_with_its_outcomes_or_hold_reason(folder: Path) -> None:
    text = run("files", "list", folder)
    assert f"{story.FULL.format(vpd=VPD)}  complete  19 records  " in text
    assert f"{HELD}  held  4 records  F006: " in text
    files = files_json("list", folder, "--json")
    assert sorted(file["status"] for file in files) == ["complete", "held"]
    assert [file["name"] for file in files_json("list", folder, "--status", "held", "--json")] == [HELD]

    first = run("files", "list", folder, "--limit", "1")
    assert files[0]["name"] in first
    after = "~".join(files[0][name] for name in ("received_at", "name", "sha256"))
    assert f"--after '{after}'" in first
    assert [file["name"] for file in files_json("list", folder, "--after", after, "--json")] == [files[1]["name"]]
    assert "--after" in run("files", "list", folder, "--after", "yesterday", code=2)


def test_a_line_is_looked_up_by_file_and_number(folder: Path) -> None:
    outcome = files_json("line", folder, story.FULL.format(vpd=VPD), "2")
    assert (outcome["line"], outcome["fate"]) == (2, "applied")
    assert "the line does not exist" in run("files", "line", folder, story.FULL.format(vpd=VPD), "999", code=2)


def test_held_file_lists_its_actions_and_is_applied_when_released(folder: Path) -> None:
    (before,) = files_json("show", folder, HELD)
    assert (before["status"], before["offers"], before["confirmations"]) == (
        "held",
        ["release", "discard", "request"],
        [],
    )

    request = files_json("request", folder, "--why", "two days are missing", *NOW)
    assert request["as_at"] == "2026-03-06T00:00:00"
    assert files_json("requests", folder) == [
        {
            "file": request["file"],
            "as_at": request["as_at"],
            "who": files_json("requests", folder)[0]["who"],
            "credential": "folder",
            "self_declared": True,
            "why": "two days are missing",
            "delivered": True,
        }
    ]
    assert (folder / VPD / "to-esr" / request["file"]).is_file()

    checksum = json.loads(run("approvals", "show", folder, f"file-{HELD}", "--json", *NOW))["checksum"]
    run("approvals", "approve", folder, f"file-{HELD}", "--checksum", checksum, "--why", "ESR cannot remake them", *NOW)
    (after,) = files_json("show", folder, HELD)
    assert (after["status"], after["adds_up"], after["released"], after["offers"]) == ("complete", True, True, [])
    assert [confirmation["status"] for confirmation in after["confirmations"]] == ["SUCCESS"]
    assert f"cannot discard file {HELD} because it is complete" in run(
        "files", "discard", folder, HELD, "--why", "no", code=2
    )


def test_alarms_and_absentees_are_listed(folder: Path) -> None:
    assert files_json("absent", folder) == []
    assert files_json("alarms", folder) == []


def test_unknown_file_or_trust_is_refused_with_a_message(folder: Path) -> None:
    assert "no file with this name" in run("files", "show", folder, "OTHER.DAT", code=2)
    assert "trust 998 not found in bridge.yaml. Configured trusts: 999" in run(
        "files", "list", folder, "--trust", "998", code=2
    )


def test_service_url_requires_the_trust_option() -> None:
    assert "--trust" in run("files", "list", "http://127.0.0.1:1", code=2)


def test_unreachable_service_is_reported_with_a_message() -> None:
    assert "did not respond" in run("files", "list", "http://127.0.0.1:1", "--trust", VPD, code=2, token="any")
    assert "ESRBRIDGE_API_TOKEN" in run("files", "list", "http://127.0.0.1:1", "--trust", VPD, code=2)
