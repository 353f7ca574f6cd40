"""Record details in a confirmation: always failures and warnings, and other records only if configured."""

from collections.abc import Mapping

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from services.ingest.to_esr.details import ConfirmationDetail, build_details, record_result, sanitise_text
from shared.accounting import Fate
from shared.esr import RecordCode, load_profile
from shared.esr.faults import Fault
from shared.esr.reader import Record, check_fields
from shared.esr.translation.outgoing import spell_record

PROFILE = load_profile("esr-cstf")
LONG = Fault(RecordCode.R102, 4, "last_name", "last_name is longer than 150")
UNLISTED = Fault(RecordCode.R109, 4, "system_person_type", "system_person_type value is not in the list")


def record(*faults: Fault, line: int = 4, key: str = "12000032") -> Record:
    fields = {"competency_element_id": key, "person_id": "9000099"}
    return Record(line, line - 1, "CMA", "competency_element.upsert", fields, faults, 0, line)


def details_for(
    *records: Record,
    fates: Mapping[int, Fate],
    codes: Mapping[int, str] | None = None,
    detail: ConfirmationDetail = "exceptions_only",
) -> list[dict[str, str]]:
    details = build_details(PROFILE, records, lambda line: fates.get(line, Fate.APPLIED), codes or {}, detail)
    return [spell_record(PROFILE, PROFILE.kinds["CTC"], "confirmation.upsert", facts).columns for _, facts in details]


def test_accepted_record_is_not_listed() -> None:
    assert details_for(record(), fates={}) == []


def test_a_record_whose_person_is_unknown_is_reported_as_in_the_published_sample() -> None:
    assert details_for(record(line=9), fates={9: Fate.PARKED_PERSON_UNKNOWN}) == [
        {
            "record_position": "8",
            "confirmed_record_type": "CMA",
            "echoed_reference": "12000032",
            "load_status": "FAIL",
            "message_type": "ERROR",
            "message_code": "B201",
            "message_text": RecordCode.B201.meaning,
            "person_id": "9000099",
        }
    ]


@pytest.mark.parametrize(
    ("fate", "code"),
    [
        (Fate.PARKED_PERSON_UNKNOWN, "B201"),
        (Fate.PARKED_COMPETENCE_UNKNOWN, "B204"),
        (Fate.PARKED_NOTHING_SENT, "B213"),
    ],
)
def test_every_reason_to_park_has_its_code(fate: Fate, code: str) -> None:
    result = record_result(record(), fate, "")
    assert (result.failed, result.kind, result.code) == (True, "ERROR", code)


def test_record_with_a_format_error_is_reported_with_its_code() -> None:
    result = record_result(record(UNLISTED, LONG), Fate.DEAD_LETTERED, "")
    assert (result.failed, result.code, result.text) == (True, "R102", LONG.text)


def test_dead_lettered_record_is_reported_with_the_service_code() -> None:
    assert record_result(record(), Fate.DEAD_LETTERED, "R902").code == "R902"


@pytest.mark.parametrize("code", ["", "BROKER_DELIVERY_LIMIT", "SOMETHING_NEW"])
def test_a_code_that_esr_could_not_read_is_reported_as_unexpected(code: str) -> None:
    assert record_result(record(), Fate.DEAD_LETTERED, code).code == "UNEXPECTED"


def test_fixed_and_applied_record_is_no_longer_a_failure() -> None:
    assert not record_result(record(LONG), Fate.APPLIED, "R902").failed


def test_warning_is_reported_for_an_accepted_record() -> None:
    (columns,) = details_for(record(UNLISTED), fates={})
    assert (columns["load_status"], columns["message_type"], columns["message_code"]) == ("SUCCESS", "WARNING", "R109")


def test_a_profile_may_ask_for_every_record_or_for_none() -> None:
    records = [record(line=4), record(LONG, line=5)]
    fates = {5: Fate.DEAD_LETTERED}
    assert [detail["load_status"] for detail in details_for(*records, fates=fates, detail="every_record")] == [
        "SUCCESS",
        "FAIL",
    ]
    assert details_for(*records, fates=fates, detail="file_only") == []


def test_a_record_without_its_key_is_echoed_by_its_line() -> None:
    (columns,) = details_for(record(LONG, key=""), fates={4: Fate.DEAD_LETTERED})
    assert columns["echoed_reference"] == "line 4"


@example("k" * 60, Fate.DEAD_LETTERED, "")
@given(st.text(), st.sampled_from(list(Fate)), st.sampled_from(["", "R902", "L101", "UNEXPECTED"]))
def test_details_of_any_record_are_valid_for_the_file(key: str, fate: Fate, code: str) -> None:
    faulty = record(LONG, UNLISTED, key=key)
    for columns in details_for(faulty, fates={4: fate}, codes={4: code}, detail="every_record"):
        assert [fault for fault in check_fields(PROFILE, "CFD", columns) if not fault.warning] == []


@given(st.text())
def test_sanitised_text_has_only_characters_that_a_file_allows(value: str) -> None:
    safe = sanitise_text(PROFILE, value)
    assert not set(safe) & set("~\0\r\n\ufffd")
    assert safe.encode("iso-8859-1").decode("iso-8859-1") == safe
