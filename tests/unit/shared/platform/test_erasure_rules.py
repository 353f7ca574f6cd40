"""Which records bring an erased person back, and what is left of the others."""

from datetime import date

import pytest

from shared.platform.erasure import rules

ERASED_ON, TODAY = date(2026, 3, 1), date(2026, 6, 1)
OLD, NEW = {"effective_start": "2020-01-01", "hire_date": "2020-01-01"}, {"effective_start": "2026-07-01"}
EMPLOYEE = {"system_person_type": "EMP"}


@pytest.mark.parametrize(
    ("kind", "fields", "expected"),
    [
        ("person.upsert", NEW | EMPLOYEE, True),
        ("person.upsert", OLD | EMPLOYEE, True),  # the termination was reversed
        ("person.upsert", OLD | EMPLOYEE | {"actual_termination_date": "2019-01-01"}, True),
        ("person.upsert", OLD | EMPLOYEE | {"actual_termination_date": "2025-01-01"}, False),
        ("person.upsert", OLD | EMPLOYEE | {"effective_end": "2025-01-01"}, False),
        ("person.upsert", NEW | {"system_person_type": "EX_EMP"}, False),
        ("person.upsert", NEW | {"system_person_type": "EX_EMP_APL"}, True),
        ("person.upsert", OLD | {"system_person_type": "APL"}, False),
        ("assignment.upsert", NEW | {"system_assignment_status": "ACCEPTED"}, True),
        ("assignment.upsert", NEW | {"system_assignment_status": "TERM_ASSIGN"}, False),
        ("assignment.upsert", OLD | {"system_assignment_status": "ACTIVE_ASSIGN"}, False),
        ("competency_element.upsert", NEW, False),
        ("non_staff.upsert", {}, True),
        ("non_staff.upsert", {"end": "2026-06-01"}, True),
        ("non_staff.upsert", {"end": "2026-05-31"}, False),
        ("non_staff.upsert", {"end": "31/02/2020"}, False),
        ("non_staff.delete", {}, False),
    ],
)
def test_only_a_current_or_new_engagement_brings_someone_back(kind, fields, expected):
    assert rules.is_returning(kind, fields, ERASED_ON, TODAY) is expected


@pytest.mark.parametrize(
    ("kind", "fields", "expected"),
    [
        ("completion.upsert", {"user_idnumber": "991-7"}, None),
        ("completion.upsert", {"user_idnumber": "992-7"}, {"user_idnumber": "992-7"}),
        ("confirmation.upsert", {"person_id": "7", "load_status": "FAIL"}, {"load_status": "FAIL"}),
    ],
)
def test_screening_drops_only_the_trusts_own_erased_people(kind, fields, expected):
    assert rules.screen("991", kind, fields, {"7"}) == expected
