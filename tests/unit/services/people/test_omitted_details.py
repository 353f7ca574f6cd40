"""Which facts end with a detail that a full file omits."""

import pytest

from services.people.derivation.slices import PersonSlice, parse_facts
from shared.facts import Fact, Version
from tests.support.people.facts import person


@pytest.mark.parametrize(
    ("name", "own", "detail", "result"),
    [
        ("office_email", "", "old@trust.example", ""),
        ("contact_email", "own@home.example", "old@home.example", "own@home.example"),
        ("preferred_name", "", "Zo", ""),
        ("applicant_status", "", "OFFERED", ""),
        ("applicant_status", "OFFERED", "NOT_OFFERED", "NOT_OFFERED"),
        ("system_person_type", "EX_EMP", "EMP", "EX_EMP"),
        ("system_person_type", "EMP", "EX_EMP", "EX_EMP"),
        ("actual_termination_date", "", "2026-01-31", "2026-01-31"),
        ("hire_date", "", "2026-06-01", "2026-06-01"),
        ("employee_number", "", "29900001", "29900001"),
    ],
)
def test_omission_never_gives_access_or_changes_who_someone_is(name, own, detail, result):
    data = {"person_id": "1", "details": name, name: detail, "omitted_on": "2026-03-01"}
    omitted = Fact("999", "person_detail", "1", name, "1", Version("A", 1, 2), data)
    (record,) = parse_facts([person(**{name: own}), omitted], "person", PersonSlice)
    assert str(getattr(record, name)) == result
