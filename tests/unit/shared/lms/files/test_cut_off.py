"""A file that ends in the middle of a row is reported as cut off, and one that does not fit its profile is not."""

import io
import zipfile

import pytest

from shared.lms.files import check_lms_file, native_profile

HEADER = "reference,user_idnumber,certification_idnumber,completed_at\r\n"
ROWS = "C1,999-1,FIRE,2026-02-11\r\nC2,999-2,FIRE,2026-02-12\r\n"


def list_codes(tmp_path, content):
    path = tmp_path / "export.csv"
    path.write_bytes(content)
    return [fault.code for fault in check_lms_file(path, native_profile()).faults]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
@pytest.mark.parametrize("last", ["C3,999-3,FIRE,2026-02-13", '"C3","999-3","FIRE, advanced","2026-02-13"'])
def test_a_cut_in_the_last_row(tmp_path, last, encoding):
    for size in range(1, len(last)):
        if not last[:size].endswith(('",', "FIRE,")):  # that may be a whole row without a date, which fails alone
            assert list_codes(tmp_path, (HEADER + ROWS + last[:size]).encode(encoding)) == ["L010"], last[:size]


def test_a_cut_in_the_headings(tmp_path):
    for size in range(1, len(HEADER.strip())):
        assert list_codes(tmp_path, HEADER[:size].encode()) == ["L010"], HEADER[:size]


def test_a_cut_in_a_workbook(tmp_path):
    whole = io.BytesIO()
    with zipfile.ZipFile(whole, "w") as archive:
        archive.writestr("xl/workbook.xml", "<workbook/>")
    for size in range(4, len(whole.getvalue())):
        assert list_codes(tmp_path, whole.getvalue()[:size]) == ["L010"]
    assert list_codes(tmp_path, whole.getvalue()) == ["L007"]


@pytest.mark.parametrize(
    ("text", "codes"),
    [
        (HEADER + ROWS.strip(), []),
        (HEADER + ROWS + "C3,999-3,FIRE,3/2/2026", []),
        (HEADER + "C1,999-1,FIRE,2026-02-11 09:00\r\n" * 2 + "C3,999-3,FIRE,2026-02-13", []),
        pytest.param(HEADER + ROWS * 300 + "C3,999-3,FIRE,", [], id="an empty date after many"),
        (HEADER + ROWS + "C3,999-3\r\n", ["L003"]),
        (HEADER + ROWS + "C3,999-3,FIRE,2026-02-13,more", ["L003"]),
        (HEADER + "C1,999-1\r\nC2,999-2", ["L003", "L010"]),
        (HEADER.replace("completed_at", "when") + ROWS.strip(), ["L002"]),
    ],
)
def test_other_endings(tmp_path, text, codes):
    assert list_codes(tmp_path, text.encode()) == codes
