"""How files and requests name people by employee number."""

import json

import pytest

from services.ingest.lms.batch import read_batch
from services.ingest.lms.files import LmsFileSource
from services.ingest.source import FileOffset
from shared.lms.files import native_profile

ITEM = {"reference": "C1", "certification_idnumber": "FIRE", "completed_at": "2026-03-02"}


def read_person(tmp_path, columns, neighbours=()):
    path, row = tmp_path / "completions.csv", ITEM | columns
    path.write_text(f"{','.join(row)}\n{','.join(row.values())}\n")
    source = LmsFileSource(native_profile(), "901", neighbours=neighbours)
    (line,) = source.read_records(path, path.name, FileOffset())
    return line.faults[0].code if line.faults else line.fields["user_idnumber"]


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        *((value, "901-employee:71234") for value in ("71234", "00071234", "71234-2", "71234.0", "'00071234")),
        *((value, "L113") for value in ("0", "admin")),
        *((value, "L111") for value in ("71234 71235", "71234.5", "A71234")),
        *((key, key) for key in ("901-9000001", "901-N-V1")),
        ("902-9000001", "L102"),
        ("2.1E+07", "L109"),
    ],
)
def test_column_of_numbers(tmp_path, value, expected):
    assert read_person(tmp_path, {"Employee No.": value}) == expected


@pytest.mark.parametrize(("idnumber", "expected"), [("901-9000001", "901-9000001"), ("71234", "L102"), ("", "L113")])
def test_numbers_are_not_read_beside_id_numbers(tmp_path, idnumber, expected):
    assert read_person(tmp_path, {"user_idnumber": idnumber, "employee_number": "71234"}) == expected


def test_number_on_a_shared_site_fails(tmp_path):
    assert read_person(tmp_path, {"employee_number": "71234"}, neighbours={"902"}) == "L112"


def test_request_names_a_person_in_one_way():
    def post(**person):
        return read_batch("901", json.dumps({"completions": [ITEM | person]}).encode())

    assert b",901-employee:71234," in post(employee_number="071234-2").content
    assert [fault.code for fault in post(employee_number="admin")] == ["L111"]
    assert [fault.code for fault in post(employee_number="71234", person_id="9000001")] == ["L105"]
