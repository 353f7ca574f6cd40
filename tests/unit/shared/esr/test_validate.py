"""Validating a whole file for an operator: every error is reported at any size, without values."""

import tempfile
import tracemalloc
from collections import Counter
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from shared.esr import Fault, Validation, load_profile, validate_file

PROFILE = load_profile("esr-cstf")
GDW = load_profile("esr-go-gdw")
NAME = "CS_999_CST_CSC_20260303_00000002.DAT"
HEADER = f"HDR~{NAME}~20260303 031500~999~20260302 000000~20260303 000000~01"


def write(tmp_path: Path, *records: str, count: int | None = None) -> Path:
    path = tmp_path / NAME
    path.write_text("\r\n".join([HEADER, *records, f"TRL~{len(records) if count is None else count}"]) + "\r\n")
    return path


def validate(path: Path, vpd: str | None = None) -> tuple[Validation, list[Fault]]:
    errors: list[Fault] = []
    result = validate_file(path, PROFILE, on_fault=errors.append, vpd=vpd)
    assert result.fault_counts == Counter(error.code for error in errors)
    return result, errors


def test_a_file_without_faults_is_valid(tmp_path: Path) -> None:
    result, errors = validate(write(tmp_path, "PRD~1", "ASD~2"), vpd="999")
    assert (result.status, result.faulty_records, result.ignored, errors) == ("valid", 0, 0, [])


def test_warnings_are_reported_but_leave_a_file_valid(tmp_path: Path) -> None:
    result, errors = validate(write(tmp_path, "PRD~1", "QQA~2", "LOV~3"))
    assert (result.status, result.faulty_records, result.ignored) == ("valid", 0, 2)
    assert [(error.code, error.line) for error in errors] == [("R105", 3)]


def test_invalid_record_gives_the_file_the_status_faults(tmp_path: Path) -> None:
    result, errors = validate(write(tmp_path, "PRD~1", "PRD~", "ASD~" + "x" * 31))
    assert (result.status, result.faulty_records) == ("faults", 2)
    assert [(error.code, error.line, error.column) for error in errors] == [
        ("R101", 3, "person_id"),
        ("R102", 4, "assignment_id"),
    ]


def test_structural_error_refuses_the_file_but_records_are_still_checked(tmp_path: Path) -> None:
    result, errors = validate(write(tmp_path, "PRD~1", "PRD~", "PRD~1~2", "Fern", "ASD~", count=7))
    assert (result.status, result.faulty_records) == ("refused", 2)
    assert result.records_by_type == {"PRD": 3, "ASD": 1}
    assert [(error.code, error.line) for error in errors] == [
        ("F010", 4),
        ("F010", 5),
        ("F005", 7),
        ("R101", 3),
        ("R101", 6),
    ]


def test_unknown_file_name_is_the_only_error_reported(tmp_path: Path) -> None:
    path = tmp_path / "Fern Sampleton.txt"
    path.write_text("PRD~\n")
    result, errors = validate(path)
    assert (result.status, [error.code for error in errors]) == ("refused", ["F001"])


def test_another_trusts_file_is_refused(tmp_path: Path) -> None:
    assert validate(write(tmp_path, "PRD~1"), vpd="277")[0].fault_counts == {"F004": 1}


@pytest.mark.system
def test_very_many_errors_are_all_reported_in_bounded_memory(tmp_path: Path) -> None:
    path = write(tmp_path, *["PRD~"] * 100_000)
    reported: Counter[int] = Counter()
    tracemalloc.start()
    try:
        result = validate_file(path, PROFILE, on_fault=lambda error: reported.update((error.line % 7,)))
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert result.fault_counts == {"R101": 100_000}
    assert (result.faulty_records, reported.total()) == (100_000, 100_000)
    assert peak < 8_000_000


def test_unused_records_are_checked_and_counted_as_ignored(tmp_path: Path) -> None:
    name = "GO_999_GDW_GOC_20260303_00000002.DAT"
    path = tmp_path / name
    path.write_text("\n".join([HEADER.replace(NAME, name), "ABD~1", "ABD~", "PRD~1", "TRL~3"]))
    errors: list[Fault] = []
    result = validate_file(path, GDW, on_fault=errors.append)
    assert (result.status, result.ignored, result.faulty_records) == ("faults", 1, 1)
    assert [(error.code, error.line, error.column) for error in errors] == [("R101", 3, "absence_attendance_id")]


def test_progress_is_in_bytes_increases_and_reaches_the_total(tmp_path: Path) -> None:
    reported: list[tuple[int, int]] = []
    path = write(tmp_path, *["PRD~1"] * 60_000)
    validate_file(
        path, PROFILE, on_fault=lambda error: None, progress=lambda done, total: reported.append((done, total))
    )
    assert {total for _, total in reported} == {2 * path.stat().st_size}
    done = [done for done, _ in reported]
    assert done == sorted(done)
    assert done[-1] == 2 * path.stat().st_size
    assert len(done) >= 8


def test_a_file_that_changes_between_the_passes_is_no_crash(tmp_path: Path) -> None:
    path = write(tmp_path, *["PRD~1"] * 400_000)

    def break_it(done: int, total: int) -> None:  # well ahead of the current read position
        if done > total / 2:
            with path.open("r+b") as file:
                file.seek(2_500_000)
                file.write(b"~" * 100)

    result = validate_file(path, PROFILE, on_fault=lambda error: None, progress=break_it)
    assert result.status == "valid"


SEEDED = ["Qzxsampleton", "QzxFern", "QQ999999Z", "19120304", "qzx.fern@mail.example", "Qzx Straße 7"]


@settings(max_examples=200)
@given(data=st.data())
def test_no_personal_value_appears_in_any_error(data: st.DataObject) -> None:
    cell = st.sampled_from(SEEDED).flatmap(
        lambda value: st.sampled_from([value, value + "\0", value + "\n", "~" + value, value * 60])
    )
    codes = st.sampled_from(sorted(PROFILE.kinds["CSC"].records))
    records = st.lists(st.tuples(codes, st.lists(st.just("") | cell, max_size=52)), max_size=4)
    lines = ["~".join([code, *cells]) for code, cells in data.draw(records)] + data.draw(st.lists(cell, max_size=2))
    content = "\n".join([data.draw(st.sampled_from([HEADER, HEADER + "~" + SEEDED[0], SEEDED[1]])), *lines, "TRL~2"])
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / NAME
        path.write_bytes(content.encode("iso-8859-1"))
        _, errors = validate(path)
    for error in errors:
        assert not any(value in f"{error.text} {error.column} {error.code}" for value in SEEDED)
