"""``esrbridge files validate`` reports every error and skipped file, bounds its lists and prints no personal data."""

import json
import os
from pathlib import Path
from typing import Any

import pytest
from rich.progress import Progress
from typer.testing import Result

from esrbridge.validation import TextReporter, validate_path
from tests.support.cli import run_cli

NAME = "CS_999_CST_CSC_20260303_00000002.DAT"
HEADER = f"HDR~{NAME}~20260303 031500~999~20260302 000000~20260303 000000~01"
SEEDED = ["Qzxsampleton", "QQ999999Z", "19120304", "qzx.fern@mail.example"]


def write_file(folder: Path, *records: str, name: str = NAME, count: int | None = None) -> Path:
    path = folder / name
    trailer = f"TRL~{len(records) if count is None else count}"
    path.write_text("\r\n".join([HEADER.replace(NAME, name), *records, trailer, ""]), encoding="iso-8859-1")
    return path


def run(*arguments: object, code: int) -> Result:
    return run_cli("files", "validate", *arguments, code=code)


def run_json(*arguments: object, code: int) -> Any:
    return json.loads(run(*arguments, "--json", code=code).stdout)


def test_text_output_prints_every_error(tmp_path: Path) -> None:
    lines = run(write_file(tmp_path, *["PRD~"] * 12_000), code=1).stdout.splitlines()
    errors = [line for line in lines if line.startswith("  line ")]
    assert len(errors) == 12_000
    assert errors[-1] == (
        "  line 12001, person_id: R101: person_id is mandatory."
        " Fill in the value in the source system, or edit the record and replay it."
    )
    assert lines[0] == NAME
    assert lines[-1] == f"{NAME}: faults, 12,000 records (PRD: 12,000)"


def test_json_output_limits_errors_and_counts_the_rest(tmp_path: Path) -> None:
    path = write_file(tmp_path, *["PRD~"] * 10_005)
    result = run_json(path, code=1)
    assert (len(result["faults"]), result["faults_not_listed"]) == (10_000, 5)
    assert result["faults_by_code"] == {"R101": 10_005}
    result = run_json(path, "--max-faults", 3, code=1)
    assert ([error["line"] for error in result["faults"]], result["faults_not_listed"]) == ([2, 3, 4], 10_002)
    assert run_json(path, "--max-faults", 0, code=1)["faults"] == []


def test_valid_file_exits_zero_with_no_errors(tmp_path: Path) -> None:
    result = run_json(write_file(tmp_path, "PRD~1"), code=0)
    assert (result["status"], result["faults"], result["faults_not_listed"], result["records"]) == ("valid", [], 0, 1)


def test_refused_file_also_lists_its_record_errors(tmp_path: Path) -> None:
    result = run_json(write_file(tmp_path, "PRD~", "PRD~1~2", count=9), code=1)
    assert result["status"] == "refused"
    assert [(error["code"], error["line"]) for error in result["faults"]] == [("F010", 3), ("F005", 4), ("R101", 2)]


def test_every_skipped_folder_entry_is_reported(tmp_path: Path) -> None:
    write_file(tmp_path, "PRD~1")
    write_file(tmp_path, "PRD~1", name="CS_999_CST_CSC_20260304_00000003.DAT.part")
    write_file(tmp_path, "PRD~1", name=".hidden.DAT")
    write_file(tmp_path, "PRD~1", name="Thumbs.db")
    (tmp_path / "older").mkdir()
    os.mkfifo(tmp_path / "pipe.DAT")
    (tmp_path / "notes.txt").write_text("Qzx")
    (tmp_path / "unreadable.DAT").symlink_to("/proc/self/mem")
    results = {result["file"]: result for result in run_json(tmp_path, code=1)}
    assert {name: result["status"] for name, result in results.items()} == {
        NAME: "valid",
        "CS_999_CST_CSC_20260304_00000003.DAT.part": "passed over",
        ".hidden.DAT": "passed over",
        "Thumbs.db": "passed over",
        "older": "passed over",
        "pipe.DAT": "passed over",
        "notes.txt": "refused",
        "unreadable.DAT": "unreadable",
    }
    assert results["older"]["reason"] == "this is a folder. Pass its path to check the files in it"
    assert results["pipe.DAT"]["reason"] == "not a file"
    text = run(tmp_path, code=1).stdout
    assert "older: passed over, this is a folder" in text
    assert "unreadable.DAT: unreadable, Input/output error" in text
    assert f"{NAME}: valid, 1 record " in text
    assert "more error" not in text


def test_skipped_entries_do_not_fail_a_folder(tmp_path: Path) -> None:
    write_file(tmp_path, "PRD~1")
    (tmp_path / "older").mkdir()
    assert len(run_json(tmp_path, code=0)) == 2


def test_folder_without_files_or_a_pipe_is_a_usage_error(tmp_path: Path) -> None:
    (tmp_path / "older").mkdir()
    os.mkfifo(tmp_path / "pipe.DAT")
    assert "contains no files" in run(tmp_path, code=2).stderr
    assert "is not a file" in run(tmp_path / "pipe.DAT", code=2).stderr


def test_completion_files_of_an_lms_are_checked_by_their_profile(tmp_path: Path) -> None:
    path = tmp_path / "completions.csv"
    path.write_text("reference,user_idnumber\n1,999-Qzx\n")
    result = run_json(path, "--profile", "esrbridge-completions", code=1)
    assert result["status"] == "refused"
    assert result["faults"][0]["code"].startswith("L")


@pytest.mark.parametrize("as_json", [True, False])
def test_personal_values_never_appear(tmp_path: Path, as_json: bool) -> None:
    lines = []
    for value in SEEDED:
        broken = (value, value + "\0", value[:4] + "\n" + value[4:], value * 60, value + "~" + value)
        lines += [f"PRA~{variant}~{variant}" + f"~{variant}" * 41 for variant in broken] + [
            value,
            f"ASD~{value}~{value}",
        ]
    write_file(tmp_path, *lines)
    write_file(tmp_path, *lines, name="GO_999_GDW_GOC_20260303_00000002.DAT")
    for profile in ("esr-cstf", "esr-go-gdw"):
        arguments = [tmp_path, "--profile", profile, *(["--json"] if as_json else [])]
        output = run(*arguments, code=1).output
        assert output.count("R1") > 20
        assert [value for value in ("Qzx", "qzx", "QQ999", "9Z", "1912", "1904") if value in output] == []


class RecordingProgress(Progress):
    """A progress bar that records its updates."""

    def __init__(self) -> None:
        super().__init__(disable=True)
        self.updates: list[tuple[int, int]] = []

    def update(self, *arguments: Any, **values: Any) -> None:
        self.updates.append((values["completed"], values["total"]))
        super().update(*arguments, **values)


def test_progress_bar_completes_and_is_removed(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = write_file(tmp_path, *["PRD~1"] * 60_000)
    bars = RecordingProgress()
    assert validate_path(path, "esr-cstf", None, bars, TextReporter())
    done, totals = zip(*bars.updates, strict=True)
    assert done[-1] == totals[-1] == 2 * path.stat().st_size
    assert list(done) == sorted(done)
    assert len(bars.tasks) == 0
    assert NAME in capsys.readouterr().out


def test_an_error_and_its_advice_are_separated_by_one_full_stop(tmp_path: Path) -> None:
    (tmp_path / "list.csv").write_text("a,b\n")
    assert "<seq>.DAT. Ask the sender" in run(tmp_path, code=1).stdout
