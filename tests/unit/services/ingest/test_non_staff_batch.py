"""A request by HTTP says as much about a person as a list with the same columns would."""

import json

from services.ingest.non_staff.batch import read_people
from services.ingest.non_staff.files import NonStaffFileSource
from services.ingest.source import FileOffset

STUDENT = {"reference": "S1", "kind": "student", "first_name": "Elowen", "last_name": "Sample", "start": "2026-03-02"}


def post(*people):
    return read_people(json.dumps({"people": people}).encode())


def test_missing_key_is_absent_and_an_empty_value_is_not(tmp_path):
    path = tmp_path / "batch.csv"
    path.write_bytes(post(STUDENT, STUDENT | {"start": "2026-06-01", "end": "", "email": None}).content)
    rows = NonStaffFileSource().read_records(path, path.name, FileOffset(0, 0, 0))
    assert [{"end", "email"} & set(row.fields["absent_columns"].split()) for row in rows] == [{"end", "email"}, set()]


def test_request_that_contradicts_itself_is_refused():
    for other in (STUDENT | {"end": "2026-03-27"}, {"reference": "S1", "action": "remove"}):
        assert [fault.code for fault in post(STUDENT, other)] == ["L106"]
