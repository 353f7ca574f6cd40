"""Reading a trust's spreadsheet of earlier monthly figures."""

import io
from datetime import date

import pytest
from openpyxl import Workbook

from shared.contracts.reporting.board import ImportedMonth, ImportProblems, refuse_import
from shared.contracts.reporting.compliance import Heading
from shared.errors import DecisionError
from shared.formats.spreadsheets import write_xlsx
from shared.sheets.figure_reader import read_rows
from shared.sheets.figures_sheet import build_sheet


def read(content):
    rows = read_rows(content.encode() if isinstance(content, str) else content)
    if isinstance(rows[-1], ImportProblems):
        raise refuse_import(rows[-1].problems)
    return [(f"{row.month:%Y-%m}", row.percents, row.requirements_changed) for row in rows]


@pytest.mark.parametrize(
    "month", ["March 2025", "Mar-25", "mar 25", "Mar. '25", "03/2025", "2025-03", "31/03/2025", "2025-03-01", "45747"]
)
def test_a_month_can_be_written_in_many_ways(month):
    assert read(f"Month,Overall,Target %,Notes\n{month},87.5,85,Busy\n") == [("2025-03", {"Overall": 87.5}, False)]


@pytest.mark.parametrize(
    ("cells", "percents"),
    [
        (("87,5", "90 %", "0"), [87.5, 90, 0]),
        (("0.875", "1", "0"), [87.5, 100, 0]),
        (("0.5%", "87", "100"), [0.5, 87, 100]),
        (("n/a", "-", "88"), [88]),
    ],
)
def test_percentages_and_fractions(cells, percents):
    rows = read("Month;Overall\n" + "".join(f"2025-0{index};{cell}\n" for index, cell in enumerate(cells, start=1)))
    assert [row[1]["Overall"] for row in rows] == percents


def test_a_workbook_with_a_title_and_cells_formatted_as_percentages():
    book, content = Workbook(), io.BytesIO()
    for row in (["Board figures"], [], ["Month", "Overall", "Fire safety", "Requirements changed"]):
        book.active.append(row)
    book.active.append([date(2025, 3, 1), 0.873, 91, "Yes"])
    book.active.append([date(2025, 4, 1)])
    book.active["B4"].number_format = "0.0%"
    book.save(content)
    assert read(content.getvalue()) == [("2025-03", {"Overall": 87.3, "Fire safety": 91}, True)]


@pytest.mark.parametrize(
    ("content", "words"),
    [
        ("Month,Overall\nMar 25,87\nSpring,88\n", "row 3: 'Month' must be a month"),
        ("Month,Overall\nMar 1925,87\n", "row 2: 'Month' must be a month from 2000 on"),
        ("Month,Overall\nMar 25,870\nApr 25,-1\n", "row 2: 'Overall' must be a percentage.*; row 3: "),
        ("Month,Overall\nMar 25,87\nApr 25,0.88\nMay 25,89\n", "imported: row 3: 'Overall' mixes fractions"),
        ("Month,Overall\nMar 25,87,5\n", "row 2: it has 3 cells"),
        ("Month,Overall,Overall\nMar 25,87,88\n", "column C: it needs a heading of its own"),
        ("Month,Overall,\nMar 25,87,88\n", "column C: it needs a heading of its own"),
        ("Month,Overall,Requirements changed\nMar 25,87,perhaps\n", "must be 'yes' or empty"),
        ("Month,Overall,Requirements changed\nMar 25,,yes\n", "row 2: it has no figures"),
        ("Month,Subject,Percent\nMar 25,Fire safety,87\n", "column B: 'Subject' has no percentage"),
        ("Month,Overall\nMar 25,\n", "the file has no figures"),
        ("Feb 25,86\nMonth,Overall\nMar 25,87\n", "row 1: it looks like data"),
        ("Subject,Mar-25,Apirl-25\nOverall,87,88\n", "column C: 'Month' must be a month"),
        ("Subject,Mar-25\nOverall,87\nFire safety,#REF!\n", "column B: 'Fire safety' must be a percentage"),
        ("Board of May 2026\nMonth,Overall\nDec,87\n", "row 3: the year of 'Dec' is not clear"),
        ("2025\nMonth,Overall\nDec,87\nJan,88\n", "row 4: the year of 'Jan' is not clear"),
        ("When,Overall\nMar 25,87\n", "required headings .'Month'"),
    ],
)
def test_a_bad_file_is_refused_with_its_rows(content, words):
    with pytest.raises(DecisionError, match=words):
        read(content)


def test_a_download_reads_back_as_it_was():
    months = [
        ImportedMonth(day=date(2025, 3, 31), source="s", requirements_changed=True, percents={"": 87.25, "new": 0.5}),
        ImportedMonth(day=date(2025, 4, 30), source="s", requirements_changed=False, percents={"new": 1.0}),
    ]
    content = write_xlsx([build_sheet(months, [Heading(key="new", name="=New")])])
    assert [row.source for row in read_rows(content)] == ["s", "s"]
    assert read(content) == [
        ("2025-03", {"Overall": 87.25, "=New": 0.5}, True),
        ("2025-04", {"=New": 1.0}, False),
    ]


@pytest.mark.parametrize(
    "content",
    [
        "Month,Overall\nDec 24,87\nJan 25,88\nAverage,87.5\n\nSource: ESR, 3 February 2025\n* provisional\n",
        "Month,Overall\nDec 24,87\nJan 25*,88%*\nFeb 25,#DIV/0!\nSource:,ESR BI\n",
        ",Overall\nDec 24,87\nJan 25,88\n",
        "Year,Month,Overall\n2024/25,December,87\n,January,88\n",
        "Training 2024/25\nMonth,Overall\nDec,87\nJan,88\n",
        "2024\nMonth,Overall\nDec,87\n2025\nMonth,Overall\nJan,88\n",
        "Date:,03/02/2025\n,Dec-24,Jan-25\nOverall,87%,88%\nTarget,85%,85%\nSource:,ESR BI\n",
        "Ref,KPI,Target,Dec-24,Q3,Jan-25,Change,Trend\n,Core skills\nW1,Overall,90%,87%,86%,88% \u2191,1%,up\n",
        "2024-25,Dec,Jan,Feb,YTD\nRequired,45010,45123\nOverall,0.87,0.88,,0.875\n",
    ],
)
def test_tables_as_boards_lay_them_out(content):
    assert read(content) == [("2024-12", {"Overall": 87}, False), ("2025-01", {"Overall": 88}, False)]


def test_a_level_can_have_a_column_of_its_own():
    assert read("Subject,Level,Jan-25\nResuscitation,2,70\n")[0][1] == {"Resuscitation level 2": 70}


def build_book(sheets):
    book, content = Workbook(), io.BytesIO()
    book.active.append(["Prepared for the people committee"])
    for name, rows in sheets.items():
        sheet = book.create_sheet(name)
        for row in [["Mandatory training"], *rows]:
            sheet.append(row)
        sheet.merge_cells("A1:C1")
    book.save(content)
    return content.getvalue()


def test_a_workbook_has_a_sheet_for_each_year_and_they_may_overlap():
    sheets = {
        "2023-24": [["Month", "Overall"], ["Feb", 80], ["Mar", 81]],
        "This year": [["Subject", date(2024, 3, 1), date(2024, 4, 1)], ["Overall", 0.81, 0.82]],
    }
    months = {month: percents["Overall"] for month, percents, _ in read(build_book(sheets))}
    assert months == {"2024-02": 80, "2024-03": 81, "2024-04": 82}
    with pytest.raises(DecisionError, match="sheet 'Old', row 3: it looks like data"):
        read(build_book(sheets | {"Old": [["Mnth", "Overall"], ["Jan 22", 70]]}))
