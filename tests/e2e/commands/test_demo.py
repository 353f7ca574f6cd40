"""The demo: what it prints adds up, and a second run finds everything done."""

import json
import re
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

import pytest

from esrbridge.demo_folder import ESR_STATE, LMS_STATE, THIRD_DAY
from esrbridge.folder import clock_at
from sandbox.esr.inspector import EsrInspector
from sandbox.totara.site import SandboxTotara
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database
from tests.support.manual import read_commands

PEOPLE = 100
MORNING = ("--now", "2026-03-04T06:45")


@dataclass(frozen=True)
class DemoOutput:
    """The demo's output and the files it left."""

    printed: str
    rows: dict[str, int]
    """The table's counts by label. Indented rows have keys such as ``people/employee``."""
    files: dict[str, bytes]


def _run_demo(folder: Path) -> DemoOutput:
    result = run_cli("demo", folder, "--people", PEOPLE)
    assert result.stderr == ""
    files = {
        str(path.relative_to(folder)): path.read_bytes()
        for part in ("from-esr", "to-esr")
        for path in sorted(folder.glob(f"*/{part}/*"))
    }
    return DemoOutput(result.stdout, _parse_table(result.stdout), files)


def _parse_table(printed: str) -> dict[str, int]:
    rows: dict[str, int] = {}
    group = ""
    for indent, label, number in re.findall(r"^\u2502 ( *)(\S.*?) *\u2502 *([0-9,]+) \u2502", printed, re.MULTILINE):
        name = label.lower()
        if not indent:
            group = name
        rows[f"{group}/{name}" if indent else name] = int(number.replace(",", ""))
    return rows


def _sum(rows: dict[str, int], group: str, *without: str) -> int:
    parts = {name.partition("/")[2]: number for name, number in rows.items() if name.startswith(f"{group}/")}
    return sum(number for name, number in parts.items() if name not in without)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory):
    folder = tmp_path_factory.mktemp("demo")
    with reuse_database(folder):
        yield folder


@pytest.fixture(scope="module")
def shown(folder: Path) -> tuple[DemoOutput, DemoOutput]:
    """The output of two demo runs in the same folder."""
    return _run_demo(folder), _run_demo(folder)


def _list_tasks(folder: Path, *now: str) -> dict[str, dict]:
    tasks = json.loads(run_cli("tasks", "list", folder, *now, "--json").stdout)["tasks"]
    return {task["code"]: task for task in tasks}


def test_results_begin_with_the_four_outcomes(shown):
    for output in shown:
        lines = output.printed.partition("after 3 nights\n")[2].splitlines()
        for line, words in zip(lines, ("ready", "leaver", "training counts", "has reached ESR"), strict=False):
            assert words in line
        assert len(lines) > 4
        assert [line for line in lines if "not verified" in line] == [lines[2]]
        assert lines[2].endswith("; 1 more not verified")  # the person of the demo's one failed record


def test_demo_counts_add_up(shown: tuple[DemoOutput, DemoOutput]) -> None:
    rows = shown[0].rows

    assert rows["people"] == _sum(rows, "people") >= PEOPLE
    assert rows["accounts"] == _sum(rows, "accounts")
    assert rows["people"] == rows["accounts"]
    assert rows["accounts/permanent"] == rows["people/employee"]
    assert rows["accounts/temporary"] == rows["people/applicant"]
    assert rows["completions sent to esr"] == _sum(rows, "completions sent to esr") > 0


def test_every_line_is_accounted_for(shown: tuple[DemoOutput, DemoOutput]) -> None:
    rows = shown[0].rows

    assert rows["lines received"] == rows["lines received/accounted for"] > PEOPLE
    assert rows["lines received"] == _sum(rows, "lines received", "accounted for")
    data = [
        line
        for name, content in shown[0].files.items()
        if "/from-esr/" in name
        for line in content.splitlines()
        if not line.startswith((b"HDR~", b"TRL~"))
    ]
    assert rows["lines received"] > len(data)  # the rest are Totara's
    assert "MISSING" not in shown[0].printed


def test_completions_are_confirmed_or_rejected_with_a_reason(shown: tuple[DemoOutput, DemoOutput]) -> None:
    rows = shown[0].rows

    assert rows["completions sent to esr/confirmed"] > 0
    assert rows["completions sent to esr/open"] == 0
    refused = re.findall(r"^rejected by ESR: ([0-9]+) with B2[0-9]{2}: \S", shown[0].printed, re.MULTILINE)
    assert sum(map(int, refused)) == rows["completions sent to esr/failed"]
    sent = [name for name in shown[0].files if "/to-esr/" in name]
    lines = [line for name in sent for line in shown[0].files[name].splitlines() if line.startswith(b"TCA~")]
    assert rows["completions sent to esr"] == len(lines)


def test_second_demo_run_prints_the_same_and_writes_nothing_new(shown: tuple[DemoOutput, DemoOutput]) -> None:
    first, second = shown

    assert second.rows == first.rows
    assert second.files == first.files
    assert first.printed.endswith(second.printed)


@pytest.mark.usefixtures("reused_database")
def test_demo_runs_with_another_size_and_seed(tmp_path: Path) -> None:
    result = run_cli("demo", tmp_path, "--people", "30", "--seed", "2")
    assert _parse_table(result.stdout)["people"] >= 30


def test_correction_reaches_the_lms_and_the_removed_record_is_found(shown: tuple[DemoOutput, DemoOutput]) -> None:
    assert "the LMS shows the new date too" in shown[0].printed
    assert "; 0 repaired; 1 needs attention" in shown[0].printed


def test_demo_ends_with_the_starters_figures(shown: tuple[DemoOutput, DemoOutput]) -> None:
    past, coming = shown[0].printed.split("Starters from ")[1:]

    for label in ("Fully trained on day one", "Records transferred", "Hours saved", "Repeated although still valid"):
        assert re.search(rf"{label} +[1-9]", past), label
    assert "forecast" in coming


@pytest.mark.usefixtures("shown")
def test_the_next_night_shows_the_answers_to_the_tasks(folder: Path) -> None:
    tasks, clock = _list_tasks(folder, *MORNING), clock_at(None, folder)
    assert set(tasks) == {"B205", "R103", "copy-removed"}
    assert clock.today() == THIRD_DAY
    assert json.loads(run_cli("status", folder, "--json").stdout)["exit"] == 0, "at the real date its feed is silent"
    totara, esr = SandboxTotara(folder / LMS_STATE), EsrInspector(folder / ESR_STATE)
    certified = {row["id"] for row in totara.completions() if row["completed"]}
    reference = tasks["B205"]["items"][0]["page"].rpartition("/")[2]
    (difference,) = json.loads(run_cli("reconciliation", "list", folder, *MORNING, "--json").stdout)
    run_cli("completions", "resend", folder, "--reference", reference, "--why", "again", *MORNING)
    run_cli("reconciliation", "repair", folder, difference["id"], "--why", "removed by mistake", *MORNING)

    (folder / "999" / "from-esr" / "notes.txt").write_text("a stray file")
    run_cli("once", folder, *MORNING, code=1)
    run_cli("files", "discard", folder, "notes.txt", "--why", "not ESR's", *MORNING)

    command = read_commands("quick-start.md", "### Run the next night").split()
    printed = run_cli("demo", folder, *command[3:]).stdout

    assert command[:3] == ["esrbridge", "demo", "demo"]
    assert "after 4 nights" in printed
    assert clock.today() == THIRD_DAY + timedelta(days=1)  # an open console follows
    later = _list_tasks(folder, "--now", "2026-03-05T06:45")
    assert set(later) == {"B205", "R103"}
    assert later["B205"]["due"] == tasks["B205"]["due"]
    assert [result.code for result in esr.results(reference)] == ["B205", "B205"]
    newly_certified = [row for row in totara.completions() if row["completed"] and row["id"] not in certified]
    assert f"999-{tasks['copy-removed']['person_id']}" in {row["user_idnumber"] for row in newly_certified}
    assert _parse_table(printed)["completions sent to esr/open"] == 0


def test_a_next_night_needs_a_finished_demo(tmp_path: Path) -> None:
    assert "has no finished demo" in run_cli("demo", tmp_path, "--next-night", code=2).stderr


def test_the_demo_leaves_a_folder_with_other_settings_alone(tmp_path: Path) -> None:
    (tmp_path / "bridge.yaml").write_text("trusts: []")
    assert "Give the demo a new folder" in run_cli("demo", tmp_path, code=2).stderr
    assert [path.name for path in tmp_path.iterdir()] == ["bridge.yaml"]
