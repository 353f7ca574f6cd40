"""Who worked for the trust on a past day, also when ESR no longer sends that day's records."""

from datetime import date

import pytest

from services.people.derivation.hierarchy import NO_ORG_UNITS
from services.people.derivation.result import DEFAULT_RULES
from services.people.projection import Projection
from shared.facts import Fact, Version

DAY, TODAY = date(2026, 3, 31), date(2026, 4, 10)


def person(start="2020-01-06", hired="2020-01-06", left=""):
    columns = {
        "first_name": "An",
        "last_name": "Invented",
        "hire_date": hired,
        "system_person_type": "EX_EMP" if left else "EMP",
    }
    return "person", start, columns | ({"actual_termination_date": left} if left else {})


def post(ward, start="2020-01-06", **columns):
    status = {"assignment_id": "9", "assignment_type": "E", "system_assignment_status": "ACTIVE_ASSIGN"}
    return "assignment", start, status | {"user_assignment_status": "Active", "organisation_id": ward} | columns


@pytest.mark.parametrize(
    ("records", "expected"),
    [
        ([person(), post("A"), post("B", "2026-04-01")], ("A", False)),
        ([person(), post("A"), person("2026-04-01", left="2026-03-31")], ("A", False)),
        ([person(), post("A"), person("2026-03-31", left="2026-03-30")], None),
        ([person("2026-04-01", "2026-04-01"), post("A", "2026-04-01")], None),
        ([person(), post("A", effective_end="2026-03-01"), post("B", "2026-04-01")], ("", False)),
        # A later full file, or a correction, has replaced the records of the day.
        ([person(), post("B", "2026-04-01")], ("B", True)),
        ([person("2026-04-05"), post("B", "2026-04-01")], ("B", True)),
        ([person("2026-04-01", left="2026-03-31")], ("", True)),
        ([person(left="2026-03-31"), post("A")], ("A", True)),
        ([person("2026-04-01", left="2026-03-30")], None),
    ],
)
def test_the_ward_on_the_day_and_whether_it_is_an_estimate(records, expected):
    facts = [
        Fact("991", entity, "1", start, "1", Version("F", 1, 1), {"person_id": "1", "effective_start": start} | data)
        for entity, start, data in records
    ]
    found = Projection({"1": facts}, NO_ORG_UNITS, DEFAULT_RULES).find_working("1", DAY, TODAY)
    assert (found and (found[0].organisation_id, found[1])) == expected
    assert found is None or found[0].state == "employee"
