"""A row without a number has a code of its own, and a trust can have such rows ignored. A mistyped one still fails."""

import pytest

from shared.lms.files import load_lms_profile, read_completions


def read_fates(tmp_path, setting, heading, value):
    (tmp_path / "own.yaml").write_text(f"extends: esrbridge-completions\n{setting}")
    path = tmp_path / "export.csv"
    path.write_text(f"reference,{heading},certification_idnumber,completed_at\nC1,{value},FIRE,2026-02-11\n")
    (row,) = read_completions(path, load_lms_profile(tmp_path / "own.yaml"), "999")
    return "ignored" if row.ignored else [fault.code for fault in row.faults]


@pytest.mark.parametrize("heading", ["employee_number", "user_idnumber"])
@pytest.mark.parametrize("value", ["", " ", "Student", "n/a", "-", "0", "0000"])
@pytest.mark.parametrize(
    ("setting", "fate"),
    [
        ("", ["L113"]),
        ("ignore_rows_without: completed_at", ["L113"]),
        ("ignore_rows_without: user_idnumber", "ignored"),
        ("ignore_rows_without: [completed_at, user_idnumber]", "ignored"),
    ],
)
def test_a_row_without_a_number(tmp_path, setting, fate, heading, value):
    assert read_fates(tmp_path, setting, heading, value) == fate


@pytest.mark.parametrize(("value", "codes"), [("2OOO301", ["L111"]), ("#N/A", ["L109", "L111"]), ("2000301", [])])
def test_what_may_be_a_number_is_never_ignored(tmp_path, value, codes):
    assert read_fates(tmp_path, "ignore_rows_without: user_idnumber", "employee_number", value) == codes
