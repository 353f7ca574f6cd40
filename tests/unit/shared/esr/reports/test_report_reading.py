"""An untidy report gives the rows of a clean one, or a message that names the cause."""

import io

import openpyxl
import pytest

from shared.esr.reports.cells import CellError, read_cell, split_full_name
from shared.esr.reports.columns import COMPETENCE_REPORT, STAFF_LIST_WITH_PEOPLE
from shared.esr.reports.preview import preview_report
from shared.esr.reports.reading import read_report
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.workbooks import read_sheets
from tests.support.workbooks import MAIN, write_workbook

FACTS = STAFF_LIST_WITH_PEOPLE.facts_by_name | COMPETENCE_REPORT.facts_by_name
CHOICE = {
    "employee_number": "Employee Number",
    "competence": "Competence Name",
    "achieved": "Date Awarded",
    "expires": "Expiry",
}
HEAD = "Ward,Surname,Employee Number,Competence Name,Date Awarded,Expiry\n"
FIRST = "Ash,Møck,020001,Fire,25/03/2026,25/03/2027\nAsh,Møck,020001,Total Nutrition,01/02/2026,\n"
SECOND = "Ash,Møck,20002,Fire,,\nAsh,Møck,20002,Sepsis,03/02/2026,03/02/2027\n"
CLEAN = HEAD + FIRST + SECOND
GROUPED = CLEAN.replace("Ash,Møck,020001,T", ",,,T").replace("Ash,Møck,20002,S", ",,,S")
ROWS = [
    {"employee_number": "020001", "competence": "Fire", "achieved": "2026-03-25", "expires": "2027-03-25"},
    {"employee_number": "020001", "competence": "Total Nutrition", "achieved": "2026-02-01"},
    {"employee_number": "20002", "competence": "Fire"},
    {"employee_number": "20002", "competence": "Sepsis", "achieved": "2026-02-03", "expires": "2027-02-03"},
]
UNTIDY = {
    "clean": CLEAN,
    "no last line break": CLEAN.rstrip(),
    "filters": "Compliance\nRun:,01/04/2026\nVPD,901\nSupervisor,All\n" + CLEAN,
    "filters across": "Organisation,Staff Group,Employee Number\nAll,All,All\n" + CLEAN,
    "totals": HEAD + FIRST + "Ash Total,,2,2,2,1\n,,020001 Total,2,,\n" + SECOND + "Grand Total,All,4,4,3,2\n,4,,,,\n",
    "footers": CLEAN + "4 rows\nConfidential\nFilter:,Ward is Ash\n",
    "pages": "Compliance\n" + HEAD + FIRST + "Page 1 of 2\nCompliance\n" + HEAD + SECOND,
    "wrapped headings": ",,Employee,Competence,Date,\nWard,Surname,Number,Name,Awarded,Expiry\n" + FIRST + SECOND,
    "titles over columns": "Person,,,Learning,,\n" + CLEAN,
    "grouped": GROUPED,
    "outline": GROUPED.replace("Ash,", ",").replace(HEAD, HEAD + "Ash\n"),
    "shortened open end": CLEAN.replace("01/02/2026,", "01-Feb-26,31-Dec-12"),
    "reordered": "".join(",".join(["", *line.split(",")[::-1]]) + "\n" for line in CLEAN.splitlines()),
}


def save_book(*sheets, merged=()):
    book, file = openpyxl.Workbook(), io.BytesIO()
    for text in sheets:
        sheet = book.create_sheet()
        for line in text.splitlines():
            sheet.append(line.split(","))
        for cells in merged:
            sheet.merge_cells(cells)
    book.save(file)
    return file.getvalue()


def read(content, report=COMPETENCE_REPORT, choice=CHOICE):
    return list(read_report(io.BytesIO(content.encode() if isinstance(content, str) else content), report, choice))


def check_same_as_clean(content):
    assert [(row.values, row.faults) for row in read(content)] == [(values, ()) for values in ROWS]
    preview = preview_report(io.BytesIO(content), COMPETENCE_REPORT, {}, {})
    assert (preview.choice, preview.rows, preview.problems) == (CHOICE, ROWS, [])


@pytest.mark.parametrize("name", UNTIDY)
def test_an_untidy_report_gives_the_clean_rows(name):
    text = UNTIDY[name]
    check_same_as_clean(text.encode("cp1252"))
    check_same_as_clean(text.replace(",", "\t").encode("utf-16"))
    check_same_as_clean(save_book("Notes\nAsk HR", "Ward,People\nAsh,2", text))


def test_merged_headings_and_values_are_read():
    head = "Ward,Employee,,Competence Name,Date Awarded,Expiry\n,Surname,Number,,,\n"
    check_same_as_clean(save_book(head + FIRST + SECOND, merged=["A1:A2", "B1:C1", "D1:D2", "C3:C4"]))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (HEAD, "no rows"),
        (HEAD + "Total,0\n", "no rows"),
        (FIRST + SECOND, "no row of headings"),
        (FIRST + CLEAN, "row 1 looks like data"),
        (CLEAN[:-3], "middle of row 5"),
        (CLEAN[:-20], "middle of row 5"),
        (CLEAN + "Rows 1 - 4 of 90\n", "has 90 rows, but it has 4"),
        (CLEAN + "Showing 4 of 90 records\n", "has 90 rows"),
        ("Row count:,5\n" + CLEAN, "has 5 rows"),
        (CLEAN.replace("25/03", "03/25"), "month before the day"),
        (CLEAN + FIRST.replace("25/03", "03/25") * 3, "month before the day"),
        (CLEAN.replace("Expiry", "Valid To").replace("Employee", "Staff"), "'Staff Number'.*'Expiry' is.*'Valid To'"),
        (CLEAN.replace("Surname", "Expiry"), "'Expiry' is missing"),
        (HEAD + "Ash,Mock,2E+07,Fire,,\n" * 5, "shortened by a spreadsheet"),
        ("<html><table>", "web page"),
    ],
)
def test_a_spoilt_file_is_refused_with_its_cause(text, message):
    with pytest.raises(UnreadableFileError, match=message):
        read(text)


@pytest.mark.parametrize(
    "notice",
    [
        "Exported data exceeded the allowed volume. Some data might have been omitted.",
        "Warning:,Exceeded configured maximum number of allowed input records",
        "Results truncated",
        "The row limit of 2 was reached",
        "Only the first 4 rows are shown",
        "Not all rows were exported",
    ],
)
def test_a_report_that_says_that_it_lacks_rows_is_refused(notice):
    below, above = f"{CLEAN}\n{notice}\n", f"{notice}\n{CLEAN}"
    for content in (below, above, HEAD + (FIRST + SECOND) * 260 + notice, save_book(below), save_book(above)):
        with pytest.raises(UnreadableFileError, match="with all its rows"):
            read(content)


def test_a_notice_is_found_on_another_sheet_and_in_a_staff_list():
    with pytest.raises(UnreadableFileError, match="sheet of notes says"):
        read(save_book(CLEAN, "Some data may have been omitted"))
    choice = {"employee_number": "Employee Number", "last_name": "Surname"}
    with pytest.raises(UnreadableFileError, match="row 6 says"):
        read(CLEAN + "Output truncated,,,,,\n", STAFF_LIST_WITH_PEOPLE, choice)


def test_filters_and_competences_that_resemble_a_notice_are_none():
    assert len(read(CLEAN + ",,,Data Truncated,01/01/2026,\nApplied filters: Status is not Incomplete\n")) == 5


def test_the_start_stands_in_for_the_date_achieved_only_beside_an_expiry():
    head = "Employee Number,Competence Name,Date Start,Date Awarded,Expiry\n"
    dates = ("1/1/2026,,1/1/2029", "1/1/2026,,", "soon,2/2/2026,1/1/2029", "1/1/2026,TBC,1/1/2029")
    rows = read(
        head + "".join(f"20001,Fire,{cells}\n" for cells in dates), choice=CHOICE | {"valid_from": "Date Start"}
    )
    assert [row.values.get("achieved") for row in rows] == ["2026-01-01", None, "2026-02-02", None]
    assert [len(row.faults) for row in rows] == [0, 0, 0, 1]


@pytest.mark.parametrize("other", [CLEAN, SECOND, CLEAN.replace("Expiry", "Until")])
def test_rows_on_another_sheet_are_not_dropped(other):
    with pytest.raises(UnreadableFileError, match="on 1 sheet"):
        read(save_book(CLEAN, other))


@pytest.mark.parametrize(
    "text",
    [
        CLEAN + ",,,Blood,01/01/2026,\n" * 3,
        GROUPED + ",Other,,Blood,01/01/2026,\n",
        GROUPED + "Ash,Other, A,20003,Fire,,\n,,,Blood,01/01/2026,\n",
        HEAD + "Ash,Mock,20001,Fire,,\nElm,Test,20002,Fire,,\n" + ",,,Fire,01/01/2026,\n" * 2,
        "Employee Number,Name,Competence Name,Date Awarded,Expiry\n1,A,Fire,,\n,,Sepsis,,\n,B,Fire,01/01/2026,\n",
    ],
)
def test_training_without_a_number_is_not_given_to_the_person_above(text):
    assert [(fault.code, fault.column) for fault in read(text)[-1].faults] == [("R101", "employee_number")]


def test_a_row_whose_values_moved_gives_none_of_them():
    row = read(CLEAN + "Ash,Mock, A,20003,Fire,,\n")[-1]
    assert (row.line, row.values, row.faults[0].code) == (6, {}, "L003")


def test_old_training_does_not_become_permanent():
    ambiguous, real = read(HEAD + "Ash,Mock,20001,Fire,31-Dec-11,31-Dec-12\nAsh,Mock,20001,Fire,1/1/2011,31/12/2012\n")
    assert [fault.column for fault in ambiguous.faults] == ["expires"]
    assert real.values["expires"] == "2012-12-31"


def test_a_grouped_staff_list_fills_wards_and_further_assignments_only():
    text = "Ward,No,Surname,Asg No\nAsh,20001,Mock,20001\n,,,20001-2\n,,Test,\nElm,20003,Null,20003\n"
    choice = {"organisation": "Ward", "employee_number": "No", "last_name": "Surname", "assignment_number": "Asg No"}
    assert [" ".join(row.values.values()) for row in read(text, STAFF_LIST_WITH_PEOPLE, choice)] == [
        "20001 20001 Ash Mock", "20001 20001-2 Ash Mock", "Ash Test", "20003 20003 Elm Null",
    ]  # fmt: skip


def test_a_long_file_is_read_to_its_end_and_previewed_from_its_top():
    text = HEAD + (FIRST + SECOND) * 300
    assert [row.values for row in read(text)] == ROWS * 300
    assert not preview_report(io.BytesIO(f'{text}"cut'.encode()), COMPETENCE_REPORT, {}, {}).problems


def test_the_top_of_a_sheet_keeps_its_merges(tmp_path):
    rows = "<row><c><v>1</v></c></row>" * 40_000
    merges = '<mergeCells><mergeCell ref="A1:A2"/></mergeCells>'
    xml = f'<worksheet xmlns="{MAIN}"><sheetData>{rows}</sheetData>{merges}</worksheet>'
    with write_workbook(tmp_path / "long.xlsx", [xml]).open("rb") as file:
        (sheet,) = read_sheets(file, 10)
    assert sheet.row_count < 20_000
    assert next(sheet.rows(1)).merged == ((0, 1, "1"),)


@pytest.mark.parametrize(
    ("fact", "cells", "value"),
    [
        ("employee_number", ["20001.0", "20,001", "20.001", "20,001.00", "2.0001E+04", "'20001", '="20001"'], "20001"),
        ("assignment_number", ["020001 – 2"], "020001-2"),
        ("manager_employee_number", ["-", "N/A", "0", "Vacant"], ""),
        ("expires", ["No Expiry", "31/12/4712", "31-DEC-4712", "1027428"], ""),
        ("achieved", ["1-Apr-26", "46113", "2026-03-31T23:00:00Z"], "2026-04-01"),
        ("organisation", [" Ward\x00\n1\u202e"], "Ward 1"),
        ("primary", ["Yes", "TRUE"], "Y"),
    ],
)
def test_spellings_of_a_value(fact, cells, value):
    assert {read_cell(FACTS[fact], cell) for cell in cells} == {value}


@pytest.mark.parametrize(
    ("fact", "cell", "reason"),
    [
        ("assignment_number", "Feb-01", "into a date"),
        ("assignment_number", "2001-02-01", "into a date"),
        ("expires", "TBC", "not a date"),
        ("expires", "#N/A", "spreadsheet error"),
        ("achieved", "31/12/4712", "not a date"),
        ("position", "x" * 241, "longer than 240"),
    ],
)
def test_a_damaged_value_is_not_guessed(fact, cell, reason):
    with pytest.raises(CellError, match=reason):
        read_cell(FACTS[fact], cell)


@pytest.mark.parametrize("name", ["Mock, Mrs. Drew Ann", "Mock, Drew", "Dr Drew Ann Mock", "Mock, Prof Dame Drew (Di)"])
def test_a_full_name_is_split(name):
    assert split_full_name(name) == {"last_name": "Mock", "first_name": "Drew"}
