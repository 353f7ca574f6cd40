"""Tables that could be misread silently: each is read correctly, or an error or warning names the cause."""

import json
from dataclasses import replace
from datetime import date

import pytest

from services.ingest.lms.batch import read_batch
from services.ingest.non_staff.batch import read_people
from shared.lms.files import load_lms_profile, native_profile, non_staff_profile, read_completions, validate_lms_file

PEOPLE = "reference,kind,first_name,last_name,start"
FERN = "V-1,volunteer,Fern,Sampleton,02/01/2026"
COMPLETIONS = "reference,user_idnumber,certification_idnumber,completed_at"
REPORT = "User ID Number,Certification ID Number,Completion Date,Expiry Date"


@pytest.fixture
def check(tmp_path):
    """Return a function that gives a table's status, its errors and the fields of its rows."""

    def check_table(content, profile=None):
        path, profile = tmp_path / "table.csv", profile or non_staff_profile()
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        result = validate_lms_file(path, profile)
        rows = [] if result.status == "refused" else [row.fields for row in read_completions(path, profile)]
        return result.status, result.faults, rows

    return check_table


def list_locations(errors):
    return [(error.code, error.line, error.column) for error in errors]


# Columns


@pytest.mark.parametrize("heading", ["Last day", "End date", "LEAVING DATE"])
def test_the_last_day_is_read_under_its_usual_headings(check, heading):
    status, errors, rows = check(f"{PEOPLE},{heading}\n{FERN},01/02/2026\n")
    assert (status, errors, rows[0]["end"]) == ("valid", (), "2026-02-01")


def test_our_own_heading_wins_over_another_name_for_it(check):
    _, errors, rows = check(f"{PEOPLE},Last day,end\n{FERN},01/02/2026,01/03/2026\n")
    assert (rows[0]["end"], [error.code for error in errors]) == ("2026-03-01", ["L301"])


def test_a_heading_like_a_missing_one_is_reported_as_that_one(check):
    status, errors, _ = check(f"{PEOPLE},Placement end date\n{FERN},01/02/2026\n")
    assert (status, "may be a misspelling of 'end'" in errors[0].text) == ("refused", True)


def test_ignored_columns_are_named(check):
    status, errors, _ = check(f"{PEOPLE},Review date,,,end\n{FERN},01/02/2026,,01/03/2026,\n")
    assert (status, list_locations(errors)) == ("valid", [("L301", 1, None)])
    assert errors[0].text == "these columns are ignored: F ('Review date'), H (no heading)"


def test_ignored_columns_of_a_report_are_named(check):
    report = load_lms_profile("totara-certification-report")
    _, errors, _ = check(f"{REPORT},Window\n999-1,FIRE,1 Mar 2026,1 Mar 2028,1 Jan 2028\n", report)
    assert [error.text for error in errors] == ["these columns are ignored: E ('Window')"]


def test_a_completions_file_needs_no_optional_column(check):
    status, errors, rows = check(f"{COMPLETIONS}\nC1,999-1,FIRE,01/03/2026\n", native_profile())
    assert (status, errors, rows[0]["completed_at"]) == ("valid", (), "2026-03-01T00:00:00")
    _, _, rows = check(f"{COMPLETIONS},Expiry date\nC1,999-1,FIRE,01/03/2026,01/03/2028\n", native_profile())
    assert rows[0]["expires_on"] == "2028-03-01"


@pytest.mark.parametrize(
    ("heading", "value", "status"),
    [
        ("Status", "Failed", "refused"),
        ("Final result", "Referred", "refused"),
        ("Passed?", "No", "refused"),
        ("Deleted", "1", "refused"),
        ("Notes", "In progress", "refused"),
        ("", "Did not attend", "refused"),
        ("Renewal due", "01/03/2028", "refused"),
        ("Grade", "Fail (45%)", "refused"),
        ("Notes", "Failed - resit booked", "refused"),
        ("DNA", "Yes", "refused"),
        ("Result", "Pass mark not reached", "refused"),
        ("Refresher due", "May-27", "refused"),
        ("Site", "Failsworth", "valid"),
        ("Deleted", "No", "valid"),
        ("Employment status", "Active", "valid"),
        ("Enrolled", "01/02/2026", "valid"),
    ],
)
def test_completions_wait_while_an_ignored_column_may_change_their_meaning(check, heading, value, status):
    content = f"{COMPLETIONS},{heading}\nC1,999-1,FIRE,01/03/2026,\nC2,999-2,FIRE,2026-03-01T10:00:00Z,{value}\n"
    result, errors, _ = check(content, native_profile())
    assert (result, "column E" in errors[0].text) == (status, status == "refused")
    assert check(content, replace(native_profile(), further_columns="ignore"))[0] == "valid"


@pytest.mark.parametrize(
    ("heading", "values", "status"),
    [
        ("Attended", ("Y", ""), "refused"),
        ("Next due", ("TBC", "01/03/2027", "n/a"), "refused"),
        ("Result", ("Completed (passed)", "Pass (2nd attempt)", "Distinction", "Present"), "valid"),
    ],
)
def test_a_column_is_judged_by_all_its_rows(check, heading, values, status):
    rows = "".join(f"C{number},999-1,FIRE,01/03/2026,{value}\n" for number, value in enumerate(values))
    assert check(f"{COMPLETIONS},{heading}\n{rows}", native_profile())[0] == status


def test_a_profile_excuses_only_the_columns_that_it_names(check, tmp_path):
    path = tmp_path / "ours.yaml"
    path.write_text("extends: esrbridge-completions\nfile: {ignored_columns: [room STATUS, Course name]}\n")
    content = f"{COMPLETIONS},Room status,Course name,Result\nC1,999-1,FIRE,01/03/2026,Booked,Fire,"
    assert [check(content + result, load_lms_profile(str(path)))[0] for result in ("Pass", "Fail")] == [
        "valid",
        "refused",
    ]


def test_a_withdrawn_completion_may_say_that_it_was_failed(check):
    content = f"{COMPLETIONS},withdrawn,Status\nC1,999-1,FIRE,01/03/2026,Yes,Failed\n"
    assert check(content, native_profile())[0] == "valid"


@pytest.mark.parametrize(
    ("headings", "values", "status"),
    [
        ("Placement finishes", "30/01/2026", "refused"),
        ("Status", "Left", "refused"),
        ("Placement finishes,end", "30/01/2026,", "refused"),
        ("Active?", "N", "refused"),
        ("Leaver", "Yes", "refused"),
        ("Notes", "Left in June", "refused"),
        ("Dominant hand,Induction,Leaver", "Left,Finished,No", "valid"),
        ("Status,end", "Left,30/01/2026", "valid"),
        ("DBS checked", "01/12/2025", "valid"),
        ("Extension", "51234", "valid"),
    ],
)
def test_a_list_waits_while_an_ignored_column_may_end_a_placement(check, headings, values, status):
    assert check(f"{PEOPLE},{headings}\n{FERN},{values}\n")[0] == status


# Rows above the headings


@pytest.mark.parametrize("below", ["", f"{FERN}\n"])
def test_a_person_above_the_headings_is_not_taken_for_a_title(check, below):
    status, errors, _ = check(f"Volunteers\nA-2,bank,,Mockford,03/11/2025\n{PEOPLE}\n{below}")
    assert (status, list_locations(errors), "Mockford" in errors[0].text) == ("refused", [("L002", 2, None)], False)


def test_an_incomplete_person_above_the_headings_is_known_by_their_address(check):
    assert check(f"V-9,Vol,Cy,Stray,tbc,cy@m.example\n{PEOPLE},email\n{FERN},\n")[0] == "refused"


@pytest.mark.parametrize(
    "title",
    ["Trust,999,,,", "Period,01/01/2026,to,31/03/2026,", "Trust:,999,Run:,Weekly,03/03/2026", "Person,,Name,,Dates"],
)
def test_a_title_of_several_cells_is_still_skipped(check, title):
    assert check(f"{title}\n{PEOPLE}\n{FERN}\n")[:2] == ("valid", ())


# Dates


@pytest.mark.parametrize(("end", "errors"), [("01/03/2208", ["L110"]), ("01/03/2126", []), ("31/12/9999", [])])
def test_an_end_more_than_a_lifetime_away_is_a_row_error_unless_it_means_never(check, end, errors):
    completions = check(f"{COMPLETIONS},expires_on\nC1,999-1,FIRE,01/03/2026,{end}\n", native_profile())
    people = check(f"{PEOPLE},end\n{FERN},{end}\n")
    assert [[error.code for error in result[1]] for result in (completions, people)] == [errors, errors]


@pytest.mark.parametrize("dates", [("03-02-2026", "03-25-2026"), ("3.2.26", "3.25.26"), ("3/2/26", "\u00a03/25/26")])
def test_a_table_with_the_month_first_is_refused_whatever_separates_the_numbers(check, dates):
    people = "".join(f"V-{number},bank,Fern,Sampleton,{day}\n" for number, day in enumerate(dates))
    status, errors, _ = check(f"{PEOPLE}\n{people}")
    assert (status, list_locations(errors)) == ("refused", [("L009", 3, "start")])
    report = "".join(f"999-{number},FIRE,{day},\n" for number, day in enumerate(dates))
    assert check(f"{REPORT}\n{report}", load_lms_profile("totara-certification-report"))[1][0].code == "L009"


def test_a_request_with_the_month_first_is_refused_for_that():
    person = {"kind": "bank", "first_name": "Fern", "last_name": "Sampleton"}
    completion = {"person_id": "1", "certification_idnumber": "FIRE"}
    days = {"A": "03-02-2026", "B": "03-25-2026"}
    people = [person | {"reference": reference, "start": day} for reference, day in days.items()]
    completions = [completion | {"reference": reference, "completed_at": day} for reference, day in days.items()]
    for errors in (
        read_people(json.dumps({"people": people}).encode()),
        read_batch("999", json.dumps({"completions": completions}).encode()),
    ):
        assert (1, "L009") in [(error.index, error.code) for error in errors]


@pytest.mark.parametrize(
    ("completed", "expires", "column"),
    [
        ("01/01/1970", "", "completed_at"),
        ("01/03/2962", "", "completed_at"),
        ("01/03/2026", "01/01/1970", "expires_on"),
    ],
)
def test_impossible_date_is_a_row_error(check, completed, expires, column):
    _, errors, _ = check(f"{COMPLETIONS},expires_on\nC1,999-1,FIRE,{completed},{expires}\n", native_profile())
    assert list_locations(errors) == [("L110", 2, column)]
    _, errors, _ = check(
        f"{REPORT}\n999-1,FIRE,{completed},{expires}\n", load_lms_profile("totara-certification-report")
    )
    assert list_locations(errors) == [("L110", 2, column)]


def test_a_completion_with_an_impossible_date_can_be_withdrawn(check):
    assert check(f"{COMPLETIONS},withdrawn\nC1,999-1,FIRE,01/01/1970,yes\n", native_profile())[:2] == ("valid", ())


# Code pages

NAMES = [("Siân", "Zoë"), ("Sinéad", "Müller"), ("Émile", "Lefèvre"), ("Seán", "Muñoz"), ("Bjørn", "Åberg")]


@pytest.mark.parametrize("names", NAMES)
@pytest.mark.parametrize(("encoding", "line_end"), [("macintosh", "\r"), ("cp850", "\r\n"), ("windows-1252", "\r\n")])
def test_each_of_excels_csv_formats_is_read_once_it_is_named(check, names, encoding, line_end):
    text = f"{PEOPLE}{line_end}V-1,bank,{','.join(names)},02/01/2026{line_end}"
    profile = non_staff_profile().with_encoding(encoding)
    status, errors, rows = check(text.encode(encoding), profile)
    assert (status, rows[0]["first_name"], rows[0]["last_name"]) == ("valid", *names)
    assert [error.code for error in errors] == ([] if encoding == "windows-1252" else ["L302"])
    assert check(text.encode(), profile) == ("valid", (), rows)


@pytest.mark.parametrize("names", NAMES)
@pytest.mark.parametrize("encoding", ["macintosh", "cp850"])
def test_another_of_excels_formats_does_not_pass_unnoticed(check, names, encoding):
    _, errors, _ = check(f"{PEOPLE}\r\nV-1,bank,{','.join(names)},02/01/2026\r\n".encode(encoding))
    assert {error.code for error in errors} in ({"L001"}, {"L303"})


@pytest.mark.parametrize(
    "text", ["Face\u2013to\u2013face", "Nurse\u2019s aide", "\u2018Bank\u2019 \u00a35", "Level 1 \u2013 2"]
)
def test_punctuation_of_windows_is_not_taken_for_another_code_page(check, text):
    _, errors, rows = check(f"{PEOPLE},position_name\r\n{FERN},{text}\r\n".encode("cp1252"))
    assert (errors, rows[0]["position_name"]) == ((), text.replace("\u2019", "'").replace("\u2018", "'"))


@pytest.mark.parametrize("name", ["Micha\u00b3".encode("cp1252"), "Si\u00c3\u00a2n".encode(), b"Gl?n"])
def test_a_name_that_an_encoding_has_garbled_gets_a_warning(check, name):
    status, errors, _ = check(f"{PEOPLE}\n{FERN}\n".encode().replace(b"Fern", name))
    assert (status, ("L303", 2, "first_name") in list_locations(errors)) == ("valid", True)


# Anything else


def test_person_without_a_first_name_is_accepted_with_a_warning(check):
    status, errors, _ = check(f"{PEOPLE}\nV-1,bank,,Sampleton,02/01/2026\n")
    assert (status, list_locations(errors)) == ("valid", [("R114", 2, "first_name")])


def test_unexpected_exception_affects_only_its_row(check, monkeypatch):
    def fail_on_rowan(text):
        if text == "Rowan":
            raise OverflowError(text)
        return text

    monkeypatch.setattr("shared.lms.files.non_staff.normalise_typography", fail_on_rowan)
    _, errors, rows = check(f"{PEOPLE}\nV-2,bank,Rowan,Mockford,02/01/2026\n{FERN}\n")
    assert (list_locations(errors), "Rowan" in errors[0].text, len(rows)) == ([("UNEXPECTED", 2, None)], False, 2)


def test_ids_of_esr_that_a_program_wrote_as_decimals_are_whole_numbers(check):
    assert check(f"{PEOPLE},organisation_id\n{FERN},500001.0\n")[2][0]["organisation_id"] == "500001"
    _, _, rows = check(f"{COMPLETIONS}\nC1,9000001.0,FIRE,01/03/2026\n", replace(native_profile(), person="person_id"))
    assert rows[0]["user_idnumber"] == "9000001"


def test_a_request_with_a_completion_in_the_future_is_refused():
    completion = {"reference": "A", "person_id": "1", "certification_idnumber": "FIRE", "completed_at": "05/03/2026"}
    body = json.dumps({"completions": [completion]}).encode()
    assert [(error.code, error.field) for error in read_batch("999", body, date(2026, 3, 3))] == [
        ("L110", "completed_at")
    ]
    assert read_batch("999", body, date(2026, 3, 4)).records == 1


# Control characters


@pytest.mark.parametrize("control", ["\x1b[2J", "\x07", "\x7f", "\x9b", "\u202e"])
def test_a_control_character_fails_its_row(check, control):
    _, errors, _ = check(f"{PEOPLE}\nV-1,bank,Fern,Sample{control}ton,02/01/2026\n")
    assert list_locations(errors) == [("R106", 2, "last_name")]
    _, errors, _ = check(f"{COMPLETIONS}\nC1,999-1,FI{control}RE,2026-01-02\n", native_profile())
    assert list_locations(errors) == [("R106", 2, "certification_idnumber")]
