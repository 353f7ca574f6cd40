"""The sandbox ESR in watch mode: it imports feed files and confirms completion files as they arrive."""

import os
import shutil
import signal
import subprocess
import sys
from datetime import date, datetime
from pathlib import Path
from types import SimpleNamespace

import pytest

from sandbox.__main__ import main
from sandbox.esr.format import split_lines, split_record
from sandbox.esr.system import SandboxEsr
from sandbox.esr.watch import import_feed_files, watch_folders
from shared.common.clock import FixedClock

PUBLISHED = Path(__file__).parent / "published"
FULL = "CS_999_CST_CSF_20260302_00000001.DAT"
CHANGES = "CS_999_CST_CSC_20260303_00000002.DAT"
COMPLETIONS = "CS_999_CST_CMP_20260303_00000015.DAT"
CLOCK = FixedClock(datetime(2026, 3, 4, 6, 12))  # noqa: DTZ001 - UK local time


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    trust = tmp_path / "999"
    (trust / "from-esr").mkdir(parents=True)
    (trust / "to-esr").mkdir()
    return trust


def drop(folder: Path, name: str, into: str = "from-esr") -> None:
    shutil.copy(PUBLISHED / name, folder / into / name)


def poll_once(folder: Path) -> list[str]:
    return list(watch_folders(folder.parent / "esr.sqlite", "999", folder, max_polls=1, clock=CLOCK))


def test_people_are_imported_from_dropped_feed_files(folder: Path) -> None:
    drop(folder, CHANGES)
    drop(folder, FULL)
    assert poll_once(folder) == [f"imported {FULL}", f"imported {CHANGES}"]
    state = SandboxEsr(folder.parent / "esr.sqlite", "999").inspect()
    assert state.person("9000002")["employee_number"] == "29900012"
    assert [achievement["competency_element_id"] for achievement in state.achievements("9000001")] == ["12000001"]
    assert poll_once(folder) == []


def test_completions_are_validated_against_imported_files(folder: Path) -> None:
    SandboxEsr(folder.parent / "esr.sqlite", "999").expect_completions_from(15)
    for name in (FULL, CHANGES):
        drop(folder, name)
    drop(folder, COMPLETIONS, "to-esr")
    written = poll_once(folder)[-1]
    assert written == "wrote CS_999_CST_CMC_20260304_00000001.DAT"
    confirmation = split_lines((folder / "from-esr" / written.removeprefix("wrote ")).read_bytes())
    assert [split_record(line)[4] for line in confirmation[2:-1]] == ["SUCCESS", "SUCCESS", "FAIL", "SUCCESS", "FAIL"]
    new_elements = [split_record(line)[9] for line in confirmation[2:4]]
    assert new_elements == ["12000901", "12000902"]  # the full file used 12000900


def test_a_feed_file_that_is_still_being_written_waits(folder: Path) -> None:
    content = (PUBLISHED / FULL).read_bytes()
    (folder / "from-esr" / FULL).write_bytes(content[: content.rindex(b"TRL")])
    assert poll_once(folder) == []
    drop(folder, FULL)
    assert poll_once(folder) == [f"imported {FULL}"]


def test_invalid_record_does_not_stop_the_import(folder: Path) -> None:
    damaged = (PUBLISHED / FULL).read_bytes().replace(b"TRL~19", b"PRD~9000001\r\nPRA~9000002~cut\r\nTRL~21")
    (folder / "from-esr" / FULL).write_bytes(damaged)
    assert poll_once(folder) == [f"imported {FULL}"]
    assert SandboxEsr(folder.parent / "esr.sqlite", "999").inspect().person("9000002")["last_name"] == "Mockford"


def test_esr_with_a_generated_trust_imports_nothing(folder: Path) -> None:
    state = folder.parent / "esr.sqlite"
    SandboxEsr(state, "999").populate(5, date(2026, 3, 2))
    drop(folder, FULL)
    assert import_feed_files(state, "999", folder / "from-esr") == []


def test_files_of_another_trust_are_left_alone(folder: Path) -> None:
    drop(folder, FULL)
    assert list(watch_folders(folder.parent / "esr.sqlite", "901", folder, max_polls=1, clock=CLOCK)) == []


def test_the_command_makes_the_folders_it_watches(tmp_path: Path) -> None:
    state = ["--state", str(tmp_path / "esr.sqlite"), "--vpd", "999"]
    assert main(["esr", "watch", *state, "--folder", str(tmp_path / "999"), "--rounds", "1"]) == 0
    assert sorted(path.name for path in (tmp_path / "999").iterdir()) == ["from-esr", "to-esr"]


def test_watch_runs_until_it_is_stopped(folder: Path) -> None:
    state = ["--state", str(folder.parent / "esr.sqlite"), "--vpd", "999"]
    command = [sys.executable, "-m", "sandbox", "esr", "watch", *state, "--folder", str(folder), "--every", "0.05"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            for name in (FULL, CHANGES):
                drop(folder, name)
                assert process.stdout.readline() == f"imported {name}\n"
            assert process.poll() is None
        finally:
            os.kill(process.pid, signal.SIGTERM)


def test_watch_sleeps_between_polls(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    pauses: list[float] = []
    monkeypatch.setattr("sandbox.esr.watch.time", SimpleNamespace(sleep=pauses.append))
    list(watch_folders(folder.parent / "esr.sqlite", "999", folder, interval_seconds=0.1, max_polls=3, clock=CLOCK))
    assert pauses == [0.1, 0.1]
