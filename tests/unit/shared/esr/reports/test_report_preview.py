"""Columns are suggested from headings and values, and never on a guess."""

import io

import pytest
import typer

from esrbridge.report_columns import describe_preview, parse_column_options
from shared.esr.reports.columns import COMPETENCE_REPORT, STAFF_LIST, STAFF_LIST_WITH_PEOPLE
from shared.esr.reports.preview import preview_report
from shared.formats.parsing.rows import UnreadableFileError

NUMBERS = "20001;20002;20003;20004"
OWN = f"Employee Number;{NUMBERS}"
MANAGERS = "20002;;20002;20002"
SALARY = "31000;32000;33000;34000"
DATES = ";".join(["01/02/2026"] * 4)


def preview(*columns, report=STAFF_LIST, remembered=None, **changes):
    rows = zip(*(column.split(";") for column in columns), strict=True)
    text = "".join(";".join(row) + "\n" for row in rows)
    return preview_report(io.BytesIO(text.encode()), report, remembered or {}, changes)


def test_values_identify_columns_under_unknown_headings():
    result = preview(
        f"A;{MANAGERS}", f"B;{SALARY}", f"C;{NUMBERS}", f"D;{NUMBERS}-2", "E;XR05;Band 5;XN02;",
        "F;Students;Students;Medical and Dental;", "G;Active Assignment;Career Break;;",
    )  # fmt: skip
    assert result.choice == {
        "manager_employee_number": "A", "employee_number": "C", "assignment_number": "D", "pay_scale": "E",
        "staff_group": "F", "status": "G",
    }  # fmt: skip
    assert "31000" not in result.model_dump_json()


def test_levels_are_ordered_by_how_their_values_nest():
    choice = preview(OWN, "Ward;a;b;c;d", "Division;e;e;f;g", "Care Group;h;h;h;i", "Org L1;t;t;t;t").choice
    assert list(choice.values())[1:] == ["Org L1", "Care Group", "Division", "Ward"]
    assert choice["organisation"] == "Ward"


@pytest.mark.parametrize(
    "columns",
    [
        ["Supervisor Name;Mock, Mr. A;Test, Ms B;;", "Supervisor Email;a@x.example;b@x.example;;"],
        ["Supervisor;Mock;Mock;Test;Test", "Email;a@x.example;a@x.example;b@x.example;b@x.example"],
        ["Surname;a;b;c;d", "Surname;e;f;g;h"],
        [f"Pay Scale;{SALARY}"],
        ["Absence Status;S10 Anxiety;;;", "Absence Reason;Maternity;;;", "Status;Married;Single;;"],
        [f"Appraiser Number;{MANAGERS}", "Previous Grade;XR05;XR05;;"],
    ],
)
def test_misleading_columns_are_not_suggested(columns):
    assert list(preview(OWN, *columns, report=STAFF_LIST_WITH_PEOPLE).choice) == ["employee_number"]


def test_a_supervisors_number_is_not_the_persons():
    result = preview(f"Supervisor Employee Number;{NUMBERS}", "Ward;a;b;c;d")
    assert "Choose the column for 'Employee number'" in result.problems[0]


def test_a_title_over_columns_says_whose_they_are():
    choice = preview(
        f"Employee;Number;{NUMBERS}", f"Supervisor;Number;{MANAGERS}", ";Surname;a;b;c;d", report=STAFF_LIST_WITH_PEOPLE
    ).choice
    assert choice == {"employee_number": "Employee Number", "manager_employee_number": "Supervisor Number"}


@pytest.mark.parametrize(
    ("headings", "achieved"),
    [(["Date Start", "Date Last Awarded"], "Date Last Awarded"), (["Date Start"], "Date Start"), (["Expiry"], None)],
)
def test_the_date_achieved(headings, achieved):
    columns = [f"{heading};{DATES}" for heading in headings]
    choice = preview(OWN, "X;NHS|CSTF|Fire|;;;", *columns, report=COMPETENCE_REPORT).choice
    assert (choice["competence"], choice.get("achieved")) == ("X", achieved)


@pytest.mark.parametrize("value", ["All", "Jo Mock"])
def test_a_filter_is_not_joined_to_the_headings(value):
    result = preview("Supervisor;Ward;a;b;c;d", f"{value};Salary;{SALARY}", f";{OWN}")
    assert result.headings == ["Ward", "Salary", "Employee Number"]


def test_repeated_and_blank_headings_can_be_chosen():
    result = preview(f"Employee Number;{MANAGERS}", OWN, ";a;b;c;d", organisation="unnamed 1 after employee number")
    assert result.choice["employee_number"] == "Employee Number (2 of 2)"
    assert result.rows[0] == {"employee_number": "20001", "organisation": "a", "manager_employee_number": "20002"}


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"pay_scale": "Salary"}, "amounts of money"),
        ({"manager_employee_number": "Boss"}, "number is needed"),
        ({"start": "Boss"}, "not dates"),
        ({"ward": "Boss"}, "Its facts are employee_number"),
        ({"position": "Job"}, "Its columns are 'Employee Number', 'Salary', 'Boss'"),
        ({"employee_number": ""}, "Choose the column"),
    ],
)
def test_a_bad_choice_is_a_problem_and_shows_no_values(changes, problem):
    result = preview(OWN, f"Salary;{SALARY}", "Boss;Mock;Mock;Mock;", **changes)
    text = describe_preview(result, STAFF_LIST)
    assert problem in text.partition("Problem: ")[2]
    assert "31000" not in text
    assert "Mock" not in text


def test_a_remembered_choice_is_kept_as_far_as_it_fits():
    columns = (OWN, "X;a;b;c;d", "Ward;e;f;g;h", "Grade;XR05;;;")
    choice = {"employee_number": "Employee Number", "position": "X"}
    assert preview(*columns, remembered=choice).choice == choice
    result = preview(*columns, remembered=choice | {"organisation": "Team"})
    assert result.choice == choice | {"organisation": "Ward"}
    assert "'Team' is missing (it may now be 'Ward')" in result.notes[0]


@pytest.mark.parametrize("number", ["20000", "", "TBC", "Agency"])
def test_a_first_row_of_data_is_not_shown_as_headings(number):
    with pytest.raises(UnreadableFileError, match="no row of headings"):
        preview(f"{number};{NUMBERS}", "Mock;a;b;c;d", "Ward 9;Ward 1;Ward 2;Ward 3;Ward 4")


def test_options_name_a_fact_and_a_heading():
    assert parse_column_options(["Pay-Scale = A=B", "status="]) == {"pay_scale": "A=B", "status": ""}
    for options in (["status"], ["status=A", "status=B"]):
        with pytest.raises(typer.BadParameter):
            parse_column_options(options)


def test_a_common_name_is_suggested_beside_a_column_with_few_managers():
    result = preview(OWN, "Supervisor;Mock;;;", "First Name;Al;Al;Jo;Jo", report=STAFF_LIST_WITH_PEOPLE)
    assert "first_name" in result.choice
