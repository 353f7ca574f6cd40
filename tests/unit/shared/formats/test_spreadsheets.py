"""The CSV and XLSX writer."""

import csv
import io
from datetime import date, datetime

import openpyxl
import pytest

from shared.formats import spreadsheets
from shared.formats.spreadsheets import Sheet, write_csv, write_xlsx

FORMULAS = ["=1+1", "+1", "-1", "@SUM(A1)", "\t=1"]


def test_csv_escapes_text_that_starts_like_a_formula_but_not_numbers() -> None:
    (row,) = csv.reader(io.StringIO(write_csv([[*FORMULAS, -1, "a=b"]]).decode("utf-8-sig")))
    assert row == [*(f"'{text}" for text in FORMULAS), "-1", "a=b"]


@pytest.mark.parametrize("max_rows_in_memory", [0, 100])
def test_xlsx_keeps_text_as_text(monkeypatch: pytest.MonkeyPatch, max_rows_in_memory: int) -> None:
    monkeypatch.setattr(spreadsheets, "_MAX_ROWS_IN_MEMORY", max_rows_in_memory)
    texts = [*FORMULAS, "007", "https://a.example", "<r>Ward A & B</r>"]
    content = write_xlsx([Sheet("People", ["text", "day", "count"], [[text, date(2026, 3, 2), 4] for text in texts])])
    rows = list(openpyxl.load_workbook(io.BytesIO(content))["People"].iter_rows(min_row=2))
    assert [(row[0].value, row[0].data_type) for row in rows] == [(text, "s") for text in texts]
    assert [cell.value for cell in rows[0][1:]] == [datetime.fromisoformat("2026-03-02"), 4]
