"""``esrbridge go-live readiness`` on untidy spreadsheets that are laid out unlike the samples."""

import json
import shutil

import openpyxl
import pytest

from shared.config.mappings import mappings_from_yaml
from tests.support.cli import run_cli

NOW = {"ESRBRIDGE_NOW": "2026-03-02T06:00"}
FIRE = "NHS|CSTF|Fire Safety - 2 Years|"
ADULTS = "NHS|CSTF|Safeguarding Adults - Level 3 - 3 Years|"

FILES = {
    "staff": """Staff in post

Assignment No,Surname,Forename,DOB,Salary,Dept,Assignment Status,Hire Date,Gone
00012301,Mockford,Łucja,04/03/1980,51234.56,=Ward~7,Active Assignment,01/01/2015,
00012301-2,Mockford,Łucja,04/03/1980,51234.56,Bank,Active Assignment,01/01/2015,
12302,St Sampleton,Ash,05-Jun-1975,51234.56,Theatres,Maternity,01/01/2015,
12303,Draftwick,Ivy,1990-01-20,51234.56,Theatres,Active Assignment,01/01/2015,
12304,Draftwick,Ivy,1990-01-20,51234.56,Theatres,Active Assignment,01/01/2015,
12305,Fableby,Wren,31/02/1970,51234.56,Theatres,Active Assignment,01/01/2015,31/01/2026
12306,Trialton,Elm,17/07/1966,51234.56,Theatres,Active Assignment,01/01/2015,
12307,Storyham,Lark,18/08/1999,51234.56,Theatres,Active Assignment,01/06/2026,
12308,Placeley,Basil,19/09/1961,51234.56,Theatres,Terminate Assignment,01/01/2015,
,Modelby,Fern,20/09/1961,51234.56,Theatres,Active Assignment,01/01/2015,
Total,,,,512345.60,,,,
""",
    "competences": f"""Competency Name;Emp No;Date Last Awarded;Expiry Date
{FIRE};12301;15-Jan-2020;no expiry
{FIRE};12301;15-Jan-2020;no expiry
{ADULTS};12301;15-Jan-2026;15/01/2029
{FIRE};0012302;;01/01/2028
{FIRE};12303;15/01/2020;15/01/2022
{FIRE};12304;15/01/2062;
{FIRE};12306;15/01/2026;15/01/2028
{FIRE};12307;15/01/2026;15/01/2028
{FIRE};99999;15/01/2026;15/01/2028
""",
    "lms-users": """Username,User ID Number,User's Fullname,User Status
lm,12301,Łucja Mockford,Suspended
as,00012302,Ash St Sampleton,Active
wf,12305,Wren Fableby,Active
et,12306,Elm Trialton,Active
et2,12306,Elm Trialton,Active
ls,12307,Lark Storyham,Suspended
bp,12308,Basil Placeley,Active
open,777,Olive Protoby,Active
closed,778,Tansy Speciton,Suspended
""",
    "lms-completions": """Username,Course ID number,Course full name,Time completed,Result
AS,F,Fire safety,"Tuesday, 20 January 2026, 2:15 PM",Passed
lm,F,Fire safety,21 Jan 2026 at 14:15,Failed
ls,F,Fire safety,15/01/2026,Passed
open,SA,Safeguarding adults,15/01/2026,Passed
ghost,F,Fire safety,15/01/2026,Passed
""",
}


def run_report(base, *options, code=0):
    files = [f"--{option}={base / option}.csv" for option in FILES]
    return run_cli("go-live", "readiness", base / "report", *files, *options, code=code, env=NOW)


def read_sheets(base):
    return {sheet.title: list(sheet.values)[1:] for sheet in openpyxl.load_workbook(base / "report/readiness.xlsx")}


def write_files(base):
    for option, text in FILES.items():
        (base / f"{option}.csv").write_text(text, "utf-8")


@pytest.fixture(scope="module")
def base(tmp_path_factory):
    return tmp_path_factory.mktemp("readiness")


@pytest.fixture(scope="module", autouse=True)
def first(base):
    write_files(base)
    return run_report(base, "--json", "--staff-column=leaving_date=Gone")


@pytest.mark.parametrize(
    ("figure", "sheet", "expected"),
    [
        ("duplicate_records", "Duplicate records", ["12303"]),
        ("matched_accounts", "Matched accounts", ["00012301", "12302", "12305", "12307", "12308"]),
        ("several_accounts", "Several accounts", ["12306"]),
        ("people_not_compared", "Training not compared", ["12306", "12304"]),
        ("people_without_account", "People without an account", ["12303"]),
        ("open_accounts_not_on_list", "Open accounts not on the list", ["777"]),
        ("open_accounts_of_leavers", "Open accounts of leavers", ["12305", "12308"]),
        ("suspended_accounts_of_staff", "Suspended accounts of staff", ["00012301"]),
        ("undated_training", "Training without a date", ["12302"]),
        ("mappings", "Mappings", [FIRE]),
        ("competences_to_map", "Competences to map", [ADULTS]),
        ("training_only_in_esr", "Training only in ESR", ["00012301"]),
        ("other_training_in_esr", "Other training in ESR", ["00012301", "12303"]),
        ("training_only_in_lms", "Training only in the LMS", ["12302"]),
        ("hours_saved", "Hours saved", ["00012301"]),
        ("unreadable_rows", "Rows that could not be read", ["staff.csv", "staff.csv", "competences.csv"]),
        ("rows_matching_nobody", "Rows that match nobody", ["competences.csv", "lms-completions.csv"]),
    ],
)
def test_each_figure_has_its_rows(base, first, figure, sheet, expected):
    sheets = read_sheets(base)
    assert [row[0] for row in sheets[sheet]] == expected
    assert json.loads(first.stdout)["figures"][figure] == len(expected)
    assert (len(expected), sheet) in [row[1:] for row in sheets["Summary"]]


def test_only_a_change_that_the_files_show_is_listed(base):
    assert "Changed values" not in read_sheets(base)


def test_the_first_report_shows_its_progress_and_says_that_it_is_provisional(first):
    assert "Step 6 of 6" in first.stderr
    assert "The training figures are provisional" in first.stdout


def test_only_the_workbook_keeps_personal_data(base):
    files = [path for path in (base / "report").rglob("*") if path.is_file()]
    assert not any(b"Mockford" in path.read_bytes() for path in files if path.suffix != ".xlsx")
    sheets = read_sheets(base)
    assert sheets["People"][0] == ("00012301", "Łucja Mockford", "=Ward~7")
    assert not any(text in str(sheets) for text in ("51234", "1980", "Maternity"))


def test_a_repeat_remembers_the_columns_and_nothing_else(base, tmp_path):
    shutil.copytree(base, tmp_path, dirs_exist_ok=True)
    (tmp_path / "staff.csv").write_text(FILES["staff"].replace("12304,Draftwick", "12309,Sketchby"), "utf-8")
    (tmp_path / "report/mappings.yaml").write_text(f"mappings: [{{competence: '{ADULTS}', certification: SA}}]")
    (tmp_path / "report/readiness.yaml").write_text("compliance: {duration_minutes: {safeguarding_adults: 150}}")
    (tmp_path / "report/state/readiness/000").mkdir(parents=True)  # as a killed run leaves it
    page = run_report(tmp_path).stdout
    for line in ("8  People on", "0  Possible duplicate", "2  Open accounts of leavers", "2.5  Hours", "your own"):
        assert line in page
    assert [row[3] for row in read_sheets(tmp_path)["Training only in ESR"]] == ["SA"]
    assert len(page.splitlines()) < 60


def test_mappings_are_exported_by_name(base):
    [row] = mappings_from_yaml(run_cli("mappings", "export", base / "report").stdout).mappings
    assert (row.competence, row.competence_id, row.certification) == (FIRE, "", "F")


@pytest.mark.parametrize(
    "command",
    [
        "once",
        "console",
        "go-live plan",
        "go-live apply --stage accounts --why x",
        "go-live start --why x",
        "init --sample",
    ],
)
def test_the_folder_cannot_go_live(base, command):
    assert "run 'esrbridge init' with a new folder" in run_cli(*command.split(), base / "report", code=2).stderr


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"notes.txt": "mine"}, "holds something else"),
        ({"bridge.yaml": "trusts: []", "readiness.yaml": ""}, "holds something else"),
        ({"readiness.yaml": "mode: live"}, "cannot go live"),
        ({"mappings.yaml": "mappings: [{competence_id: '1', certification: F}]"}, "has no IDs"),
    ],
)
def test_a_refused_folder_is_left_alone(tmp_path, files, message):
    write_files(tmp_path)
    (tmp_path / "report").mkdir()
    for name, text in files.items():
        (tmp_path / "report" / name).write_text(text)
    assert message in run_report(tmp_path, code=2).stderr
    assert {path.name: path.read_text() for path in (tmp_path / "report").iterdir()} == files


def test_a_wrong_file_keeps_the_last_report(base, tmp_path):
    shutil.copytree(base, tmp_path, dirs_exist_ok=True)
    (tmp_path / "competences.csv").write_text(FILES["competences"].replace(";123", ";456"))
    assert "a number from the staff list" in run_report(tmp_path, code=2).stderr
    assert read_sheets(tmp_path) == read_sheets(base)


def test_a_new_column_is_found_and_a_renamed_correction_is_named(base, tmp_path):
    shutil.copytree(base, tmp_path, dirs_exist_ok=True)
    staff = "Assignment No,Surname,Forename,DOB,Dept,Assignment Status,Hire Date,Gone,NI Number\n"
    staff += "12302,Sampleton,Ash,05-Jun-1975,Theatres,Maternity,01/01/2015,,QQ123456A\n"
    (tmp_path / "staff.csv").write_text(staff)
    assert "ni_number" in json.loads(run_report(tmp_path, "--preview", "--json").stdout)["columns"]["staff"]
    (tmp_path / "staff.csv").write_text(staff.replace("Gone", "Went"))
    assert "no column 'Gone'" in run_report(tmp_path, code=2).stderr
