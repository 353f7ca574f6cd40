"""An LMS's exports, with the headings and placeholders of Totara 17 and Moodle 4.5."""

from datetime import date

import pytest

from esrbridge.readiness.full_names import KnownNames, Name, may_be_same_name
from esrbridge.readiness.lms_exports import COMPLETIONS, USERS, ExportReader
from esrbridge.readiness.sheets import LEFT_OUT, MATCH_NOBODY, UNREADABLE
from esrbridge.readiness.spreadsheet import Spreadsheet
from shared.errors import ConfigurationError
from shared.platform.plan_workbook import SpooledSheets

REAL_ADDRESS = "User's Email (ignoring user display setting)"


@pytest.fixture
def sheets():
    with SpooledSheets() as sheets:
        yield sheets


@pytest.fixture
def read(tmp_path, sheets):
    def read(users, completions):
        files = []
        for name, report, text in (("users", USERS, users), ("completions", COMPLETIONS, completions)):
            (tmp_path / name).write_text(text)
            files.append(Spreadsheet(name, tmp_path / name, report))
            if problems := files[-1].choose_columns({}).problems:
                raise files[-1].refuse(" ".join(problems))
        reader = ExportReader(*files, date(2027, 1, 1), sheets)
        copy = reader.read_users()
        reader.read_completions()
        return copy

    return read


@pytest.mark.parametrize("hidden", ["Email is private", "<hidden>", "Mae'r e-bost yn breifat"])
def test_a_hidden_address_is_unknown_and_joins_nobody(read, sheets, hidden):
    copy = read(
        f"User's Fullname,User ID Number,User's Email\nAsh Mock,201,{hidden}\nElm Test,Not set,{hidden}\n",
        "User ID Number,User's Email,Course Name,The completion date\n"
        f"201,{hidden},Fire,12 Oct 2026\n,{hidden},Fire,12 Oct 2026\n",
    )
    assert [(account.idnumber, account.email) for account in copy.accounts.values()] == [("201", ""), ("", "")]
    assert (list(copy.training), copy.unread) == (["2"], set())
    assert [sheets.count_rows(sheet) for sheet in (MATCH_NOBODY, UNREADABLE)] == [1, 0]


def test_totaras_real_addresses_are_preferred(read):
    copy = read(
        f"User's Fullname,User's Email,{REAL_ADDRESS},User Status\n"
        "Ash Mock,Email is private,a@x.example,Tenant suspended\nElm Test,e@x.example,e@x.example,Active\n",
        f"{REAL_ADDRESS},Certification Name,Completion date,Expiration date\na@x.example,Fire,12 Oct 2026,Not set\n",
    )
    assert (copy.accounts["2"].suspended, copy.training) == (True, {"2": {"Fire": ("2026-10-12", "")}})


def test_moodles_rows_for_a_course_without_participants_are_no_faults(read, sheets):
    copy = read(
        "Full name with picture,Username\nAMAsh Mock,am\n",
        "Course ID number with link,Course full name with link,Username,Completed,Time completed\n"
        'F,Fire,,,\nF,Fire,am,Yes,"Monday, 12 October 2026, 2:00 PM"\n',
    )
    assert (copy.full_names, list(copy.training["2"]), sheets.count_rows(UNREADABLE)) == ({"2": "Ash Mock"}, ["F"], 0)
    assert {"email", "idnumber", "suspended"} <= copy.unknown_facts


@pytest.mark.parametrize(
    ("completions", "cause"),
    [
        ("User's Fullname,Course Name,The completion date\nAsh Mock,Fire,1 Oct 2026\n", "name does not identify"),
        ("Course full name with link,Full name with link,Name\nFire,Ash Mock,Manual\n", "'Completion date'"),
        ("User's Email,Course Name,Date completed\nEmail is private,Fire,1 Oct 2026\n", "hides the addresses"),
        ("Email address,Course Name,Date completed\na@x.example,Fire,1 Oct 2026\n", "lacks, hides or leaves empty"),
    ],
)
def test_a_refusal_names_its_cause(read, completions, cause):
    with pytest.raises(ConfigurationError, match=cause) as error:
        read("User's Fullname,Username,User's Email\nAsh Mock,am,Email is private\n", completions)
    assert "assignment number" not in str(error.value)


@pytest.mark.parametrize(
    ("full_name", "first", "last"),
    [
        ("Mary Jo Mock", "Mary Jo", "Mock"),
        ("Mock, Mrs. Mary Jo Ann (Mo)", "Mary Jo", "Mock"),
        ("Mock, Mary Ann", "Mary", "Mock"),
        ("Dr Elm Oak van der Test", "Elm", "van der Test"),
        ("VAN DER TEST Elm", "Elm", "VAN DER TEST"),
        ("Elmo van der Test", "Elmo", "van der Test"),
        ("Mary Jo Married", "Mary Jo", "Married"),
        ("Kit Lee Agency", "Kit", "Agency"),
        ("Guest", "", "Guest"),
    ],
)
def test_a_full_name_is_divided_as_on_the_other_side(full_name, first, last):
    known = KnownNames([Name("Mary", "Mock"), Name("Mary Jo", "Mock"), Name("Elm", "van der Test"), Name("Al", "Test")])
    assert known.divide(full_name) == (first, last)


def test_only_other_words_make_another_name():
    assert may_be_same_name("Mock, Mrs. Mary Jo", "Mary Mock")
    assert not may_be_same_name("Mary Jo Married", "Mary Jo Mock")


@pytest.mark.parametrize(
    ("heading", "is_open", "is_closed"),
    [
        ("Active", "Yes", "No"),
        ("Is Active?", "TRUE", "FALSE"),
        ("Account enabled (Yes/No)", "1", "0"),
        ("Active", "Active", "Inactive"),
        ("Can log in", "Y", "N"),
        ("Not suspended", "Yes", "No"),
        ("Inactive", "No", "Yes"),
        ("Not active", "No", "Yes"),
        ("Account disabled", "0", "1"),
        ("Suspended", "No", "Yes"),
        ("Status", "Active", "Deactivated"),
    ],
)
def test_suspension_is_read_the_way_round_that_the_heading_says(read, heading, is_open, is_closed):
    copy = read(
        f"Login,Surname,Last active,{heading}\na,Mock,,{is_open}\nb,Test,,{is_closed}\nc,Fake,,\n",
        "Login,Course Name,Date completed\na,Fire,1 Oct 2026\n",
    )
    assert [account.suspended for account in copy.accounts.values()] == [False, True, False]


@pytest.mark.parametrize(
    "heading", ["Finished On", "Date finished", "Finish Date", "Completed At", "Date Attended", "Pass date", "Taken on"]
)
def test_other_words_for_the_completion_date_outrank_a_start(read, heading):
    copy = read("Login,Surname\na,Mock\n", f"Login,Course Name,Start Date,{heading}\na,Fire,1 Oct 2026,2 Oct 2026\n")
    assert copy.training == {"2": {"Fire": ("2026-10-02", "")}}


USER = "Login,Surname\na,Mock\n"


@pytest.mark.parametrize(
    ("headings", "cells", "expiry"),
    [
        ("Certification Name,Date due", "12 Oct 2027 at 00:00", "2027-10-12"),
        ("Program Name,Certification due date", "12 Oct 2027", "2027-10-12"),
        (
            "Program Name,Status,Due date",
            "Certified (prior to unassigned from certification),12 Oct 2027",
            "2027-10-12",
        ),
        ("Program Name,Red-amber-green status,Date due", "Window opens 12 Jul 2027,12 Oct 2027", "2027-10-12"),
        ("Program Name,Is certified,Date due", "Yes,12 Oct 2027", "2027-10-12"),
        ("Certification Name,Status,Date due", "Expired,12 Dec 2026", "2026-12-12"),
        ("Certification Name,Date due,Expiration date", "31 Oct 2026,12 Oct 2027", "2027-10-12"),
        ("Course Name,Expires on", "12 Oct 2027", "2027-10-12"),
        ("Course Name,Certificate expiry date", "12 Oct 2027", "2027-10-12"),
        ("Course Name,Valid until", "12 Oct 2027", "2027-10-12"),
        ("Certification Name,Window opens", "12 Jul 2027", ""),
        ("Certification Name,Date due", "1 Oct 2026", ""),
        ("Program Name,Status,Date due", "Complete,31 Dec 2026", ""),
        ("Course Name,Due date", "31 Dec 2026", ""),
    ],
)
def test_a_due_date_is_the_expiry_only_of_a_certification(read, headings, cells, expiry):
    copy = read(USER, f"Login,Date completed,{headings}\na,12 Oct 2026,Fire,{cells}\n")
    assert copy.training == {"2": {"Fire": ("2026-10-12", expiry)}}
    assert any("gives no expiry" in note for note in copy.notes) == (not expiry)


@pytest.mark.parametrize(
    ("text", "has_remedy"),
    [("Login,Fire,Sepsis\na,1 Oct 2026,2 Oct 2026\n", False), ("Login,Course Name,When\na,Fire,\n", True)],
)
def test_a_refusal_offers_a_choice_of_column_only_if_the_layout_can_have_it(tmp_path, text, has_remedy):
    path = tmp_path / "completions.csv"
    path.write_text(text)
    spreadsheet = Spreadsheet("lms-completions", path, COMPLETIONS)
    message = str(spreadsheet.refuse(" ".join(spreadsheet.choose_columns({}).problems)))
    assert ("FACT=HEADING" in message) == has_remedy
    assert has_remedy or '--lms-completions-column "achieved=*"' in message


def test_rows_without_training_are_listed_and_their_deadlines_ignored(read, sheets):
    copy = read(
        "Login,Surname,Deleted\na,Mock,No\nb,Test,Yes\n",
        "Login,Certification Name,Status,Date completed,Date due\n"
        "a,Fire,Not certified,,1 Feb 2027\na,Blood,Not certified,1 Oct 2026,1 Feb 2027\na,Falls,Assigned,,Overdue!\n"
        "a,Sepsis,Certified,,1 Feb 2027\n",
    )
    assert (copy.training, copy.undated) == ({}, {"2": {"Sepsis"}})
    assert [sheets.count_rows(sheet) for sheet in (LEFT_OUT, UNREADABLE)] == [5, 0]
