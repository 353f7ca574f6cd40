"""``esrbridge admin nights`` as users run it on a one-shot folder."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from typer.testing import Result

from tests.e2e import story
from tests.e2e.trusts import (
    FILES_LMS,
    write_settings,
)
from tests.support.cli import run_cli
from tests.support.embedded import copied_bridge, keep_database_running

VPD = "999"
EVENING = "2026-03-03T18:30"


def run(*arguments: str | Path) -> Result:
    return run_cli(*arguments, code=None)


def nights_json(*arguments: str | Path, code: int = 0) -> Any:
    result = run("admin", "nights", *arguments)
    assert result.exit_code == code, result.output
    return json.loads(result.stdout)


@pytest.fixture(scope="module")
def prepared_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder on which the bridge ran in the evening, after the cut-off."""
    folder = tmp_path_factory.mktemp("nights")
    write_settings(folder, {VPD: FILES_LMS | {"completions": {"cut_off": "18:00"}}})
    for name, content in story.files(VPD)[:3]:
        story.put(folder, VPD, name, content)
    with keep_database_running(folder):
        assert run("once", folder, "--now", EVENING, "--json").exit_code in (0, 1)
    return folder


@pytest.fixture
def folder(prepared_folder: Path, tmp_path: Path) -> Iterator[Path]:
    with copied_bridge(prepared_folder, tmp_path / "bridge") as copy:
        yield copy


def test_steps_of_a_day_are_listed_with_their_counts(folder: Path) -> None:
    overview = nights_json("show", folder, "--json", "--now", EVENING)
    assert overview["day"] == "2026-03-03"
    assert overview["late"] == []
    assert {(entry["service"], entry["step"]): entry["state"] for entry in overview["steps"]} == {
        ("ingest", "purge"): "done",
        ("outbound", "purge-sent"): "done",
        ("ingest", "files-due"): "done",
        ("people", "new-day"): "done",
        ("competency", "new-day"): "done",
        ("confirmations", "answers-due"): "done",
        ("outbound", "completion-file"): "done",
        ("outbound", "reconciliation"): "done",
    }
    (files,) = [entry["result"] for entry in overview["steps"] if entry["step"] == "files-due"]
    assert files.keys() == {"expected", "came", "accounted_for"}


def test_the_next_day_is_listed_as_due(folder: Path) -> None:
    overview = nights_json("show", folder, "--day", "2026-03-04", "--json", "--now", EVENING)
    assert {entry["state"] for entry in overview["steps"]} == {"due"}
    (due,) = [entry["due_at"] for entry in overview["steps"] if entry["step"] == "completion-file"]
    assert due == "2026-03-04T18:00:00+00:00"


def test_overdue_steps_show_as_late_and_change_the_exit_code(folder: Path) -> None:
    overview = nights_json("show", folder, "--json", "--now", "2026-03-04T18:31", code=1)
    assert {entry["step"] for entry in overview["late"]} == {
        "purge", "purge-sent", "files-due", "new-day", "answers-due", "completion-file", "reconciliation",
    }  # fmt: skip
    text = run("admin", "nights", "show", folder, "--now", "2026-03-04T18:31").stdout
    assert "Late" in text
    assert "due, late" in text
    report = json.loads(run("status", folder, "--json", "--now", "2026-03-04T18:31").stdout)
    assert len(report["trusts"][VPD]["late_steps"]) == 8
    status_text = run("status", folder, "--now", "2026-03-04T18:31").stdout
    assert "outbound: step completion-file for 2026-03-04 is late (due)" in status_text


def test_manual_rerun_of_a_step_is_shown_with_its_reason(folder: Path) -> None:
    before = sorted((folder / VPD / "to-esr").iterdir())
    (rerun,) = nights_json(
        "run", folder, "completion-file", "--day", "2026-03-03", "--why", "to be sure", "--now", EVENING
    )
    assert (rerun["code"], rerun["result"]) == ("", {"completions": 0})
    overview = nights_json("show", folder, "--json", "--now", EVENING)
    (requests,) = [entry["asked"] for entry in overview["steps"] if entry["step"] == "completion-file"]
    assert [request["why"] for request in requests] == ["to be sure"]
    assert sorted((folder / VPD / "to-esr").iterdir()) == before


def test_rerun_of_files_due_counts_the_current_files(folder: Path) -> None:
    (rerun,) = nights_json("run", folder, "files-due", "--day", "2026-03-03", "--why", "it came late", "--now", EVENING)
    assert rerun["result"] == {"expected": 1, "came": 1, "accounted_for": 1}
    (rerun,) = nights_json(
        "run", folder, "files-due", "--day", "2026-02-27", "--why", "before we began", "--now", EVENING
    )
    assert rerun["result"] == {"expected": 1, "came": 0, "accounted_for": 0}


def test_a_step_of_several_services_is_run_in_each(folder: Path) -> None:
    runs = nights_json("run", folder, "new-day", "--why", "to be sure", "--now", EVENING)
    assert [rerun["steps"][0]["service"] for rerun in runs] == ["people", "competency"]


@pytest.mark.parametrize(
    ("step", "day", "why"),
    [("breakfast", "2026-03-03", "unknown step breakfast"), ("completion-file", "2026-03-05", "is not due yet")],
)
def test_unknown_or_future_step_is_refused_with_a_message(folder: Path, step: str, day: str, why: str) -> None:
    result = run("admin", "nights", "run", folder, step, "--day", day, "--why", "to see", "--now", EVENING)
    assert result.exit_code == 2
    assert why in result.stderr
