"""Which records bring an erased person back, and what is left of the others."""

from dataclasses import replace
from datetime import UTC, date, datetime

import pytest

from services.ingest import erasure_record
from shared.platform.erasure import rules
from shared.platform.erasure.history import Entry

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


NAMES = {"first_name": "Zoë", "last_name": "Quillfeather"}
BORN = NAMES | {"date_of_birth": "1971-05-17"}
IN_ESR = BORN | {"ni_number": "QQ987123C"}


@pytest.mark.parametrize(
    ("known", "given", "expected"),
    [
        (NAMES, {"first_name": "ZOE", "last_name": "quillfeather"}, "returned"),
        (NAMES, BORN, "returned"),
        (NAMES, NAMES | {"first_name": "Zoey"}, "contested"),
        (NAMES, NAMES | {"last_name": "Vantongeren"}, "contested"),
        (BORN, BORN | {"last_name": "Vantongeren"}, "returned"),
        (BORN, BORN | {"first_name": "Zara"}, "contested"),  # a twin
        (BORN, BORN | {"date_of_birth": "2001-05-17"}, "contested"),  # a namesake
        (IN_ESR, IN_ESR | {"first_name": "Zed", "last_name": "Vantongeren"}, "returned"),
        (IN_ESR, IN_ESR | {"first_name": "Zara", "ni_number": "QQ987124C"}, "contested"),
        (NAMES, {}, "contested"),
    ],
)
@pytest.mark.parametrize("kind", ["non_staff.upsert", "person.upsert"])
def test_only_the_same_person_comes_back_under_an_id(kind, known, given, expected):
    tombstone = rules.Tombstone("7", ERASED_ON, 1, rules.describe_identity("7", known))
    assert rules.judge(kind, NEW | EMPLOYEE | given, 2, tombstone, TODAY) == expected


def test_stored_check_digits_keep_their_meaning():
    assert rules.describe_identity("7", BORN) == "7d07 68eb -"
    rare_letters = {"first_name": "Ħanna Þóra", "last_name": "Łoś-Ɔpɔku", "date_of_birth": "1980-01-01"}
    assert rules.describe_identity("7", rare_letters) == "46c4 1f4b -"


def test_an_assignment_waits_for_the_persons_details():
    tombstone, applicant = rules.Tombstone("7", ERASED_ON, 1, rules.describe_identity("7", IN_ESR)), OLD | IN_ESR
    applicant |= {"system_person_type": "EX_EMP_APL"}
    assert rules.judge("assignment.upsert", NEW, 2, tombstone, TODAY) == "announced"
    assert rules.judge("person.upsert", applicant, 3, tombstone, TODAY) == "erased"
    assert rules.judge("person.upsert", applicant, 3, replace(tombstone, is_announced=True), TODAY) == "returned"


@pytest.mark.parametrize(("kind", "expected"), [("non_staff.upsert", "contested"), ("person.upsert", "returned")])
def test_without_check_digits_only_an_esr_id_is_trusted(kind, expected):
    assert rules.judge(kind, NEW | EMPLOYEE | NAMES, 2, rules.Tombstone("7", ERASED_ON, 1), TODAY) == expected


def test_a_record_cut_at_any_byte_is_not_whole_and_keeps_only_true_entries():
    entries = [Entry(digit * 32, ERASED_ON, digit == "b", datetime(2026, 3, 1, tzinfo=UTC)) for digit in "ab"]
    content = erasure_record.render("0123", entries)
    assert erasure_record.parse(content.replace(b"\n", b"\r\n")) == ("0123", entries, True)
    for size in range(len(content) - 1):
        record = erasure_record.parse(content[:size])
        assert (record.is_whole, record.entries) == (False, entries[: len(record.entries)])
