"""A workbook's cells are read as Excel shows them, however the XML is written, within the limits."""

import subprocess
import sys
import zipfile
from datetime import date, datetime

import openpyxl
import pytest
import xlsxwriter

from shared.formats.parsing import workbooks
from shared.lms.files import non_staff_profile, read_completions, validate_lms_file
from tests.support.workbooks import MAIN, write_large_list, write_workbook

HEADINGS = ("reference", "kind", "first_name", "last_name", "start", "end")
FERN = ("V-1", "volunteer", "Fern", "Sampleton", date(2026, 3, 2))
ROWAN = ("V-2", "student", "Rowan", "Mockford", date(2026, 3, 2))


def save(folder, *rows, merged=(), epoch=None):
    book = openpyxl.Workbook()
    if epoch:
        book.epoch = epoch
    for row in rows:
        book.active.append(row)
    for cells in merged:
        book.active.merge_cells(cells)
    book.save(folder / "list.xlsx")
    return folder / "list.xlsx"


def read_ends(path):
    return [row.fields.get("end") for row in read_completions(path, non_staff_profile())]


def list_errors(path):
    return [(error.code, error.line, error.column) for error in validate_lms_file(path, non_staff_profile()).faults]


def build_row(*texts, prefix=""):
    cells = (
        f'<{prefix}c t="inlineStr"><{prefix}is><{prefix}t>{text}</{prefix}t></{prefix}is></{prefix}c>' for text in texts
    )
    return f"<{prefix}row>{''.join(cells)}</{prefix}row>"


@pytest.mark.parametrize(
    ("serial", "day"),
    [(2958465.999999965, "9999-12-31"), (46112.999999965, "2026-03-31"), (46112.99999999999, "2026-04-01")],
)
def test_the_last_moment_of_a_day_stays_on_that_day(tmp_path, serial, day):
    with xlsxwriter.Workbook(tmp_path / "list.xlsx", {"default_date_format": "dd/mm/yyyy"}) as book:
        sheet = book.add_worksheet()
        sheet.write_row(0, 0, HEADINGS)
        sheet.write_row(1, 0, FERN)
        sheet.write_number(1, 5, serial, book.add_format({"num_format": 22}))
    assert read_ends(tmp_path / "list.xlsx") == [day]


def test_dates_of_a_workbook_that_counts_from_1904_are_read(tmp_path):
    path = save(tmp_path, HEADINGS, (*FERN, date(2026, 3, 31)), epoch=datetime(1904, 1, 1))  # noqa: DTZ001
    assert read_ends(path) == ["2026-03-31"]


@pytest.mark.parametrize(
    ("number_format", "text"),
    [('0 "days"', "47"), ("[Red]0", "47"), ("0\\h", "47"), ("0.00E+00", "47"), ("[$-809]d mmm yy", "1900-02-16")],
)
def test_only_a_date_format_makes_a_number_a_date(tmp_path, number_format, text):
    with xlsxwriter.Workbook(tmp_path / "list.xlsx") as book:
        sheet = book.add_worksheet()
        sheet.write_row(0, 0, HEADINGS)
        sheet.write_number(1, 0, 47, book.add_format({"num_format": number_format}))
    assert [row.fields["reference"] for row in read_completions(tmp_path / "list.xlsx", non_staff_profile())] == [text]


def test_a_bare_day_number_in_a_workbook_that_counts_from_1904_is_refused(tmp_path):
    assert read_ends(save(tmp_path, HEADINGS, (*FERN, 46112))) == ["2026-03-31"]
    path = save(tmp_path, HEADINGS, (44650, *ROWAN[1:]), (*FERN, 44650), epoch=datetime(1904, 1, 1))  # noqa: DTZ001
    assert list_errors(path) == [("L007", 3, None)]


@pytest.mark.parametrize(
    ("number", "number_format", "text"),
    [
        (42, "00000", "00042"),
        (123456, "00000", "123456"),
        (42, '"V-"0000', "V-0042"),
        (1042, "000\\-00;@", "010-42"),
        (42, "#,#00", "42"),
        (42, "00.00", "42"),
    ],
)
def test_a_reference_has_the_zeros_that_its_cell_shows(tmp_path, number, number_format, text):
    with xlsxwriter.Workbook(tmp_path / "list.xlsx") as book:
        sheet = book.add_worksheet()
        sheet.write_row(0, 0, HEADINGS)
        sheet.write_number(1, 0, number, book.add_format({"num_format": number_format}))
    assert [row.fields["reference"] for row in read_completions(tmp_path / "list.xlsx", non_staff_profile())] == [text]


def test_hidden_rows_and_columns_are_read_with_a_warning(tmp_path):
    book = openpyxl.load_workbook(save(tmp_path, HEADINGS, FERN, (*ROWAN, date(2026, 4, 1))))
    book.active.row_dimensions[3].hidden = book.active.column_dimensions["F"].hidden = True
    book.save(path := tmp_path / "list.xlsx")
    result = validate_lms_file(path, non_staff_profile())
    assert (result.status, read_ends(path)) == ("valid", [None, "2026-04-01"])
    assert [error.text for error in result.faults] == [
        "hidden rows are read too: 1, starting at row 3",
        "hidden columns are read too: F ('end')",
    ]


def test_parts_in_any_folder_and_references_in_small_letters_are_read(tmp_path):
    usual = save(tmp_path, HEADINGS, (*FERN, date(2026, 4, 1)), ROWAN, merged=["F2:F3"])
    with zipfile.ZipFile(usual) as source, zipfile.ZipFile(tmp_path / "other.xlsx", "w") as target:
        for name in source.namelist():
            content = source.read(name).replace(b"xl/", b"my%20data/").replace(b'"F', b'"f').replace(b":F", b":f")
            target.writestr(name.replace("xl/", "my data/"), content)
    assert read_ends(tmp_path / "other.xlsx") == ["2026-04-01", "2026-04-01"]


@pytest.mark.parametrize("value", ["#N/A", "#REF!", "#DIV/0!", "=VLOOKUP(A2,H:I,2)"])
def test_error_value_or_formula_without_a_result_is_a_row_error(tmp_path, value):
    assert list_errors(save(tmp_path, HEADINGS, (*FERN, value), ROWAN))[0] == ("L109", 2, "end")


def test_cell_merged_over_rows_applies_to_each_of_them(tmp_path):
    path = save(tmp_path, HEADINGS, (*FERN, date(2026, 4, 1)), ROWAN, (), ("V-3", *ROWAN[1:]), merged=["F2:F4"])
    assert read_ends(path) == ["2026-04-01", "2026-04-01", None]
    first, *others = read_completions(path, non_staff_profile())
    resumed = read_completions(path, non_staff_profile(), offset=first.offset, line=first.last_line, position=1)
    assert list(resumed) == others


def test_cell_merged_over_two_columns_is_a_row_error(tmp_path):
    assert list_errors(save(tmp_path, HEADINGS, FERN, ROWAN, merged=["E2:F2"]))[0] == ("L109", 2, "end")


def test_merged_titles_headings_and_totals_are_not_data(tmp_path):
    rows = [("Volunteers",), HEADINGS, (), FERN, ("Total: 1",)]
    path = save(tmp_path, *rows, merged=["A1:F1", *(f"{column}2:{column}3" for column in "ABCDEF"), "A5:F5"])
    assert (read_ends(path), list_errors(path)) == ([None], [])


@pytest.mark.parametrize(
    "far_cell",
    [
        '<x:row r="1048576"><x:c r="Z1048576"><x:v>1</x:v></x:c></x:row>',
        "<x:row r='1048577'><x:c t='n'\n r='A1048577'><x:v>1</x:v></x:c></x:row>",
        '<x:row r="1048577"><x:c><x:v>1</x:v></x:c></x:row>',
        '<x:row r="1000"><x:c r="XFD1000"><x:v>1</x:v></x:c></x:row>',
    ],
)
def test_the_limits_hold_however_the_sheet_is_written(tmp_path, far_cell):
    pieces = [f'<x:worksheet xmlns:x="{MAIN}"><x:sheetData>', build_row(*HEADINGS, prefix="x:"), far_cell]
    path = write_workbook(tmp_path / "list.xlsx", [*pieces, "</x:sheetData></x:worksheet>"], sheet_part="data.xml")
    assert [code for code, _, _ in list_errors(path)] == ["L008"]


def test_rich_text_is_joined_and_phonetic_hints_are_left_out(tmp_path):
    name = '<c t="inlineStr"><is><r><t>Fe</t></r><r><t>r_x006E_</t></r><rPh><t>hint</t></rPh></is></c>'
    rows = build_row(*HEADINGS) + build_row("V-1", "bank", "NAME", "Sampleton", "2026-03-02")
    rows = rows.replace('<c t="inlineStr"><is><t>NAME</t></is></c>', name)
    path = write_workbook(
        tmp_path / "list.xlsx", [f'<worksheet xmlns="{MAIN}"><sheetData>{rows}</sheetData></worksheet>']
    )
    assert [row.fields["first_name"] for row in read_completions(path, non_staff_profile())] == ["Fern"]


@pytest.mark.parametrize(
    "sheet",
    [
        "<worksheet><sheetData><row>",
        '<worksheet><sheetData><row><c t="s"><v>7</v></c></row></sheetData></worksheet>',
        '<worksheet><sheetData><row><c r="?"><v>7</v></c></row></sheetData></worksheet>',
        '<!DOCTYPE worksheet [<!ENTITY a "b">]><worksheet/>',
    ],
    ids=["cut short", "unknown string", "no cell name", "entities"],
)
def test_a_damaged_sheet_is_refused(tmp_path, sheet):
    assert [code for code, _, _ in list_errors(write_workbook(tmp_path / "list.xlsx", [sheet]))] == ["L007"]


def wrap_row(content):
    return f"<worksheet><sheetData><row>{content}</row></sheetData></worksheet>"


def describe_refusal(path):
    [fault] = validate_lms_file(path, non_staff_profile()).faults
    return f"{fault.code}: {fault.text}"


BEYOND_LIMITS = {
    "524,288 characters in a cell": wrap_row("<c><is>" + f"<t>{'x' * 1000}</t>" * 600 + "</is></c>"),
    "524,288 characters in a row": wrap_row(f"<c><v>{'x' * 30_000}</v></c>" * 20),
    "1,048,576 rows or 16,384 columns in a sheet": wrap_row("<c><v>1</v></c>" * 16_385),
    "12,000,000 cells in a sheet": wrap_row("").replace("<row>", '<row r="1000"><c r="XFD1000"><v>1</v></c>'),
    "65,536 characters of different XML names": wrap_row("".join(f'<c {"a" * 99}{n}=""/>' for n in range(700))),
    "64 levels of nested XML": "<a>" * 1000 + "</a>" * 1000,
    "4 MiB in one XML tag or text": wrap_row(" " * 5_000_000),
}


@pytest.mark.parametrize("limit", BEYOND_LIMITS)
def test_a_sheet_beyond_a_limit_is_refused_with_that_limit(tmp_path, limit):
    path = write_workbook(tmp_path / "list.xlsx", [BEYOND_LIMITS[limit]])
    assert describe_refusal(path).startswith(f"L008: the workbook has more than {limit}")


@pytest.mark.parametrize(
    ("name", "limit"),
    [
        ("MAX_FILE_BYTES", "0 MiB"),
        ("MAX_UNPACKED_BYTES", "0 MiB when it is unpacked"),
        ("MAX_TEXT_BYTES", "0 MiB of text"),
        ("MAX_PART_LIST_BYTES", "0 MiB in its list of parts"),
    ],
)
def test_a_workbook_beyond_a_limit_is_refused_with_that_limit(tmp_path, monkeypatch, name, limit):
    """The one text counts for each of its cells."""
    rows = ['<row><c t="s"><v>0</v></c></row>'] * 50
    path = write_workbook(
        tmp_path / "list.xlsx", ["<worksheet><sheetData>", *rows, "</sheetData></worksheet>"], ["x" * 9]
    )
    monkeypatch.setattr(workbooks, name, 200)
    assert describe_refusal(path).startswith(f"L008: the workbook has more than {limit}")


def test_a_row_of_thirty_columns_may_be_the_300_000th(tmp_path):
    last_row = build_row("V-1", "bank", "Fern", "Sampleton", "2026-03-02").replace("<row>", '<row r="300001">')
    rows = build_row(*HEADINGS, *(f"Other {number}" for number in range(24))) + last_row
    path = write_workbook(tmp_path / "list.xlsx", [f"<worksheet><sheetData>{rows}</sheetData></worksheet>"])
    assert [row.line for row in read_completions(path, non_staff_profile())] == [300_001]


MEASURE = """
import sys
from pathlib import Path
from shared.lms.files import check_lms_file, non_staff_profile

def read_peak_kib():
    return int(Path("/proc/self/status").read_text().partition("VmHWM:")[2].split()[0])

profile, before = non_staff_profile(), read_peak_kib()
print(check_lms_file(Path(sys.argv[1]), profile).data_records, (read_peak_kib() - before) // 1024)
"""


@pytest.mark.parametrize("shared_strings", [False, True])
def test_a_workbook_of_24_000_rows_takes_under_20_mib(tmp_path, shared_strings):
    path = write_large_list(tmp_path / "list.xlsx", 24_000, shared_strings=shared_strings)
    output = subprocess.run([sys.executable, "-c", MEASURE, path], capture_output=True, text=True, check=True).stdout
    rows, growth_mib = map(int, output.split())
    assert rows == 24_000
    assert growth_mib < 20
