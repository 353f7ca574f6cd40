"""Our workbook reader and openpyxl find the same values in generated workbooks."""

import io
import re
from datetime import date, datetime, time

import openpyxl
import xlsxwriter
from hypothesis import given
from hypothesis import strategies as st
from openpyxl.utils.datetime import MAC_EPOCH

from shared.formats.parsing.workbooks import read_sheets

DAYS = st.dates(date(1904, 1, 2), date(9999, 12, 30))
TIMES = st.times().map(lambda clock: clock.replace(microsecond=0, fold=0))
TEXTS = st.text(st.sampled_from("a Z0.-&<>'\"\n\téŵ中😀"), max_size=12)
VALUES = st.one_of(
    st.tuples(TEXTS | st.booleans(), st.sampled_from(["General", "@", "dd/mm/yyyy", "00000"])),
    st.tuples(st.integers(-(10**14), 10**14), st.sampled_from(["General", "0", "#,##0", '0 "days"', "[Red]0.00"])),
    st.tuples(st.floats(-1e18, 1e18), st.sampled_from(["General", "0.00E+00", "0%"])),
    st.tuples(st.integers(0, 10**7), st.sampled_from(["00", "00000"])),
    st.tuples(DAYS | st.builds(datetime.combine, DAYS, TIMES), st.sampled_from(["mm-dd-yy", "[$-809]d mmm yy h:mm"])),
    st.tuples(TIMES, st.just("h:mm:ss")),
)
SHEETS = st.tuples(
    st.dictionaries(st.tuples(st.integers(1, 9), st.integers(1, 30)), VALUES, max_size=25), st.sets(st.integers(1, 9))
)


def write_with_openpyxl(file, sheets, from_1904):
    book = openpyxl.Workbook()
    book.epoch = MAC_EPOCH if from_1904 else book.epoch
    for number, (cells, hidden_rows) in enumerate(sheets):
        sheet = book.create_sheet()
        sheet.sheet_state = "hidden" if number == 1 else "visible"
        for (row, column), (value, number_format) in cells.items():
            sheet.cell(row, column, value).number_format = number_format
        for row in hidden_rows:
            sheet.row_dimensions[row].hidden = True
    book.save(file)


def write_with_xlsxwriter(file, sheets, from_1904):
    with xlsxwriter.Workbook(file, {"date_1904": from_1904, "in_memory": True}) as book:
        for cells, hidden_rows in sheets:
            sheet = book.add_worksheet()
            for (row, column), (value, number_format) in cells.items():
                sheet.write(row - 1, column - 1, value, book.add_format({"num_format": number_format}))
            for row in hidden_rows:
                sheet.set_row(row - 1, options={"hidden": True})


def show(cell):
    value = cell.value
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, datetime | time):
        return value.isoformat().removesuffix("T00:00:00")
    if isinstance(value, int | float):
        if value != int(value) or abs(value) >= 10**15:
            return str(float(value))
        return str(int(value)).zfill(len(cell.number_format) if re.fullmatch("0+", cell.number_format) else 0)
    return value or ""


@given(
    st.sampled_from([write_with_openpyxl, write_with_xlsxwriter]),
    st.lists(SHEETS, min_size=1, max_size=3),
    st.booleans(),
)
def test_both_readers_find_the_same_cells(write, sheets, from_1904):
    file = io.BytesIO()
    write(file, sheets, from_1904)
    theirs = [
        {
            (cell.row, cell.column): (show(cell), sheet.row_dimensions[cell.row].hidden)
            for row in sheet.iter_rows()
            for cell in row
            if show(cell).strip()
        }
        for sheet in openpyxl.load_workbook(file)
        if sheet.sheet_state == "visible"
    ]
    ours = [
        {
            (row.number, column): (text, row.hidden)
            for row in sheet.rows()
            for column, text in enumerate(row.cells, start=1)
            if text.strip()
        }
        for sheet in read_sheets(file)
    ]
    assert ours == theirs
