"""What is below a table, and tables that do not have a row for each record."""

import csv
import io

import openpyxl
import pytest

from esrbridge.readiness.lms_exports import COMPLETIONS, USERS
from shared.esr.reports.columns import COMPETENCE_REPORT, STAFF_LIST, STAFF_LIST_WITH_PEOPLE
from shared.esr.reports.preview import preview_report
from shared.esr.reports.reading import read_report
from shared.formats.parsing.rows import UnreadableFileError

FIRE = "NHS|CSTF|Fire Safety - 2 Years|"
LONG = "NHS|CSTF|Preventing Radicalisation (Version 2) - Awareness of Prevent (Level 3) - 3 Years|"
TABLES = {
    "live staff list": (STAFF_LIST, "Ward,Employee Number,Position,Staff Group\nAsh,20001,Nurse,\nElm,20002,Cook,\n"),
    "staff": (STAFF_LIST_WITH_PEOPLE, "Surname,Employee Number,Ward\nMock,20001,Ash\nTest,20002,Elm\n"),
    "competences": (COMPETENCE_REPORT, "Employee Number,Competence,Date Awarded\n20001,Fire,1/2/2026\n20002,Fire,\n"),
    "users": (USERS, "Username,First name,Surname,Status\nam,Ash,Mock,Active\net,Elm,Test,Active\n"),
    "completions": (COMPLETIONS, "Username,Course Name,Date completed\nam,Fire,1 Oct 2026\net,Fire,2 Oct 2026\n"),
}
FOOTERS = [
    "Applied filters:\nWard is Ash, Elm, Oak, Yew or Fir\nStatus is not Leaver\nVPD = 901\n",
    '"Applied filters:\nWard is Ash\nStatus is not Leaver"\n',
    "Filters\nWard,Ash\nVPD:,901\nAll\n",
    ",Status is equal to / is in Active\nand,Employee Number is not equal to 20008,20009\nand\n,Ward is like A%\n",
    "Ward is Ash, Elm, Oak, Yew\nand,Role contains Nurse\n",
    "Applied filters: none",
    "No filters applied\n",
    "Total,2\nRun on,05/01/2027,by,AMOCK\nPage 1 of 1\n",
    ",Time run: 05/01/2027 09:00\n,,Page 1\n",
    "Run date,05/01/2027\nVPD:,901\n",
    "Applied filters:\n" + "Ward is not Ash\n" * 60,
]


def save_book(text):
    book, file = openpyxl.Workbook(), io.BytesIO()
    for cells in csv.reader(io.StringIO(text)):
        book.active.append(cells)
    book.save(file)
    return file.getvalue()


def preview(report, content, **changes):
    return preview_report(io.BytesIO(content), report, {}, changes)


def read(report, content, skipped=None, **changes):
    shown = preview(report, content, **changes)
    assert shown.problems == []
    return list(read_report(io.BytesIO(content), report, shown.choice, None if skipped is None else skipped.append))


both_formats = pytest.mark.parametrize("save", [str.encode, save_book], ids=["csv", "workbook"])


@both_formats
@pytest.mark.parametrize("name", TABLES)
def test_what_is_below_a_table_is_skipped_and_named(name, save):
    report, table = TABLES[name]
    clean = read(report, table.encode())
    for footer in FOOTERS:
        for gap in ("", "\n"):
            skipped = []
            assert read(report, save(table + gap + footer), skipped) == clean, footer
            assert len(skipped) == len(list(csv.reader(io.StringIO(footer)))), footer


@both_formats
@pytest.mark.parametrize("footer", ["", FOOTERS[0], FOOTERS[7]])
@pytest.mark.parametrize(
    ("name", "damaged"),
    [
        ("staff", "Sample"),
        ("staff", "Sample,,Ward 7: this is Oak"),
        ("competences", ",Fire,1/2/2026"),
        ("competences", "20003,Fire,1/2/"),
        ("completions", "osample,Fire,1 Oc"),
        ("completions", "osample"),
    ],
)
def test_a_damaged_last_row_is_not_taken_for_a_footer(name, damaged, footer, save):
    report, table = TABLES[name]
    last = read(report, save(f"{table}{damaged}\n{footer}"))[-1]
    assert last.line == 4
    assert last.faults or "achieved" not in last.values


@pytest.mark.parametrize("above", ["", "Applied filters:\nWard is Ash\n"])
@pytest.mark.parametrize(
    "course",
    [
        "Filters",
        "Criteria: fit testing",
        "What dementia is like",
        "Page turning",
        "When the dose is greater than expected",
        "Total - knee care",
        "Run at your own pace",
    ],
)
def test_a_course_that_reads_like_a_filter_or_total_is_data(course, above):
    text = f"Course Name,Username,Date completed\nFire,am,1 Oct 2026\n{above}{course},et,2 Oct 2026\n"
    assert read(COMPLETIONS, text.encode())[-1].values["course"] == course


@pytest.mark.parametrize("above", ["", FOOTERS[0], FOOTERS[2]])
@pytest.mark.parametrize("user", ["os,Oak,Sample,", "os,,Sample,", "os,Oak,Total,Active", "criteria,,Sample,"])
def test_a_user_without_a_number_is_data_wherever_the_row_stands(user, above):
    report, table = TABLES["users"]
    assert len(read(report, f"{table}{above}{user}\n".encode())) == 3


PEOPLE = "20001,Mock,25/03/2026,25/03/2028,,\n20002,Test,Not required,,01/02/2026,01/02/2029\n"


@both_formats
@pytest.mark.parametrize(
    "head",
    [
        f"Employee Number,Name,{FIRE} Date Last Awarded,{FIRE} Expiry Date,{LONG} (Date Awarded),{LONG} - Expiry",
        f"Employee Number,Name,Achieved: {FIRE},Expiry: {FIRE},Achieved: {LONG},Expiry: {LONG}",
        f"Matrix\n,,{FIRE},,{LONG},\nEmployee Number,Name,Date Awarded,Expiry,Date Awarded,Expiry",
    ],
    ids=["suffixes", "prefixes", "two rows"],
)
def test_competences_across_the_top_are_read_if_their_dates_are_labelled(head, save):
    assert [(*row.values.values(), *row.faults) for row in read(COMPETENCE_REPORT, save(f"{head}\n{PEOPLE}"))] == [
        ("20001", "2026-03-25", "2028-03-25", FIRE),
        ("20002", "2026-02-01", "2029-02-01", LONG),
    ]


def test_a_subject_without_an_expiry_column_has_an_unknown_expiry():
    text = "Username,Last access,Fire completed,Fire expiry,Sepsis completed\nam,1/1/2026,2/2/2026,,3/3/2026\n"
    assert [row.unknown_facts for row in read(COMPLETIONS, text.encode())] == [set(), {"expires"}]
    assert preview(COMPLETIONS, text.encode()).headings == ["Username", "Last access"]


@both_formats
@pytest.mark.parametrize(
    ("report", "head"),
    [(COMPETENCE_REPORT, f"Employee Number,{FIRE},{LONG}"), (COMPLETIONS, "Username,Fire Safety,Emergency planning")],
)
def test_unlabelled_dates_are_read_only_when_the_user_says_what_they_are(report, head, save):
    rows = "20001,25/03/2026,\n20002,01/02/2026,02/02/2026\n"
    (problem,) = preview(report, save(f"{head}\n{rows}")).problems
    assert f"has {report.subject}s across the top" in problem
    assert "Export a report with a row for each" in problem
    for chosen in (
        read(report, save(f"{head}\n{rows}"), achieved="*"),
        read(report, save(f"Date achieved\n{head}\n{rows}")),
    ):
        assert [row.values["achieved"] for row in chosen] == ["2026-03-25", "2026-02-01", "2026-02-02"]


@pytest.mark.parametrize(
    ("report", "text", "layout"),
    [
        (COMPETENCE_REPORT, f"Employee Number,Name,{FIRE}\n20001,Mock,GREEN\n", "not give the dates of the training"),
        (COMPETENCE_REPORT, "Employee Number,Fire Expiry,Sepsis Expiry\n20001,1/1/2028,\n", "competences across"),
        (COMPLETIONS, "Username,Fire,Sepsis\nam,Complete,Not started\n", "courses across"),
        (
            COMPLETIONS,
            (
                "Email address,Quiz,Quiz - Completion date,Film,Film - Completion date,Course complete\n"
                "a@x.example,Completed,1/1/2026,Completed,1/1/2026,1/1/2026\n"
            ),
            "one course's activities",
        ),
        (COMPETENCE_REPORT, f"Competence,20001,20002\n{FIRE},1/1/2026,\n", "people across"),
        (STAFF_LIST, "Employee Number,20001,20002\nWard,Ash,Elm\n", "people across"),
        (USERS, "Username,am,et\nSurname,Mock,Test\n", "people across"),
        (COMPETENCE_REPORT, "Ward,Competence Name,Headcount,Compliance %\nAsh,Fire,20,80%\n", "a summary"),
        (COMPETENCE_REPORT, f"Competency Name,Date Last Awarded,Expiry Date\n{FIRE},1/1/2026,\n", "one learner's"),
        (COMPLETIONS, "Username,Certification Name,Date due\nam,Fire,1/1/2028\n", "not when it was done"),
        (COMPLETIONS, TABLES["users"][1], "a list of people"),
    ],
)
def test_a_refusal_names_the_layout_and_what_to_export(report, text, layout):
    try:
        message = " ".join(preview(report, text.encode()).problems)
    except UnreadableFileError as error:
        message = error.sentence
    assert layout in message
    assert report.export_advice in message
    assert "across" not in message or "Choose the column" not in message
