"""The date in an export's name."""

from datetime import date

import pytest

from shared.formats.parsing.name_dates import find_name_date

ARRIVED_ON = date(2026, 3, 4)


@pytest.mark.parametrize(
    "spelling",
    [
        "20260302", "2026-03-02", "2026_3_2", "02-03-2026", "2.3.26", "02032026", "020326", "260302", "03-02-2026",
        "2 Mar 2026", "02MAR26", "2nd March 2026", "March 2, 2026", "2026-Mar-02", "2 March", "Mar 2nd",
        "921_20260302_v2", "20260201-20260302", "20260302 for 2026-04-01",
    ],
)  # fmt: skip
def test_usual_spellings(spelling):
    assert str(find_name_date(f"completions_{spelling}.csv", ARRIVED_ON)) == "2026-03-02 00:00:00"


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("x20260302143005.csv", "2026-03-02 14:30:05"),
        ("x 2026-03-02T14-30.csv", "2026-03-02 14:30:00"),
        ("x_02032026_1430.xlsx", "2026-03-02 14:30:00"),
        ("x 2026-03-02 at 14.30.05.csv", "2026-03-02 14:30:05"),
        ("Staff February 2026.xlsx", "2026-02-01 00:00:00"),
        ("staff-2026-02.csv", "2026-02-01 00:00:00"),
        ("staff 30 Dec.csv", "2025-12-30 00:00:00"),
        ("staff.csv", "None"),
        ("export_120325.csv", "None"),
        ("export_00000042.csv", "None"),
        ("students 2025-26.csv", "None"),
        ("summary 2026.csv", "None"),
        ("rotation 2026-09-20.csv", "None"),
        ("completions_20620302.csv", "None"),
    ],
)
def test_times_months_and_names_without_a_date_of_their_own(name, expected):
    assert str(find_name_date(name, ARRIVED_ON)) == expected
