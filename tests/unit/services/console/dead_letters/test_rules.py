"""Dead-letter rules that need no database: stages, halting, approval, hashes and format checks."""

import secrets

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.console.codes import code_advice, code_meaning
from services.console.dead_letters.validation import (
    RecordFinding,
    RecordValidator,
    list_new_findings,
)
from services.console.domain import (
    BulkOperation,
    DeadLetter,
    DeadLetterError,
    check_approve,
    check_resume,
    check_reverse,
    check_start,
    check_undo,
    is_same_person,
    needs_approval,
    next_stage,
    should_halt,
)
from services.console.search_hashes import compute_search_hashes
from shared import events, records
from shared.audit.hashes import hash_person_id
from shared.common.person_numbers import Number, NumberKind, hash_number
from shared.messaging.message import Message
from tests.support.trust_settings import build_bridge_config

CONFIG = build_bridge_config({"trusts": [{"vpd": "991"}]})
SCHEMAS = RecordValidator(CONFIG)
VALID_PERSON = {
    "person_id": "1",
    "effective_start": "2026-03-01",
    "last_name": "Sample",
    "first_name": "Fern",
    "system_person_type": "EMP",
    "user_person_type": "Employee",
}


def message(fields: dict[str, str], type_: str = "person.upsert", stream: str = "feed") -> Message:
    return Message(
        exchange="bridge.dead", type=type_, message_id="1", vpd="991", body=records.encode(fields), stream=stream
    )


# --- stages and halting -----------------------------------------------------------------------------------------


@given(total=st.integers(1, 2_000_000), canary=st.integers(1, 100))
def test_run_stages_grow_to_the_total_in_few_steps(total: int, canary: int) -> None:
    stage, end, ends = "canary", min(canary, total), []
    while end < total:
        before = end
        stage, end = next_stage(stage, end, end, total, canary)
        assert before < end <= total
        ends.append(end)
        assert len(ends) < 20
    assert end == total


def test_a_canary_of_five_ramps_to_fifteen_forty_five_and_so_on() -> None:
    assert next_stage("canary", 5, 5, 10_000, 5) == ("ramp", 15)
    assert next_stage("ramp", 15, 15, 10_000, 5) == ("ramp", 45)
    assert next_stage("ramp", 900, 900, 10_000, 5) == ("rest", 10_000)
    assert next_stage("canary", 5, 5, 12, 5) == ("rest", 12)


@pytest.mark.parametrize(
    ("failed", "told", "waiting", "forgiven", "halts"),
    [
        (0, 5, 0, 0, False),
        (1, 1, 4, 0, False),  # the first failure of a canary does not halt the run by itself
        (1, 5, 0, 0, True),
        (1, 10, 90, 0, False),  # exactly what is allowed
        (2, 10, 90, 0, True),
        (5, 5, 0, 5, False),  # forgiven
        (6, 8, 0, 5, True),
        (1, 1, 0, 0, True),  # all that was sent
    ],
)
def test_a_run_halts_when_more_fail_than_is_allowed(
    failed: int, told: int, waiting: int, forgiven: int, halts: bool
) -> None:
    result = should_halt(failed=failed, finished=told, waiting=waiting, forgiven=forgiven, allowed_percent=10, canary=5)
    assert result is halts


# --- second-person approval ---


@given(st.text(max_size=20))
def test_person_comparison_ignores_case_and_whitespace(name: str) -> None:
    assert is_same_person(name, f"  {name} ")
    assert is_same_person("Ann Other", " ann   OTHER")
    assert not is_same_person(f"a{name}", f"b{name}")


def test_allowed_actions_depend_on_the_operation_state() -> None:
    proposed = BulkOperation(1, "discard", "proposed", "ann", 50)
    with pytest.raises(DeadLetterError, match="A second person must approve"):
        check_start(proposed)
    with pytest.raises(DeadLetterError, match="Someone else must approve"):
        check_approve(proposed, "ANN")
    check_approve(proposed, "bob")
    for state in ("planned", "running", "done", "stopped"):
        with pytest.raises(DeadLetterError, match="can only be resumed"):
            check_resume(BulkOperation(1, "replay", state, "ann", 5))
    with pytest.raises(DeadLetterError, match="cannot be undone"):
        check_reverse(BulkOperation(1, "replay", "done", "ann", 5))
    with pytest.raises(DeadLetterError, match="Only discarded dead letters"):
        check_undo(DeadLetter("a", "resolved", 0))


def test_approval_thresholds_differ_between_replays_and_discards() -> None:
    limits = {"replays_alone": 500, "discards_alone": 10}
    assert [needs_approval("replay", number, **limits) for number in (500, 501)] == [False, True]
    assert [needs_approval("discard", number, **limits) for number in (10, 11)] == [False, True]


# --- hashes -----------------------------------------------------------------------------------------------------


@given(st.text(min_size=1, max_size=30))
def test_staff_number_hash_ignores_whitespace_and_depends_on_the_key(number: str) -> None:
    key = secrets.token_bytes(32)
    digest = hash_person_id(key, "991", number)
    assert digest == hash_person_id(key, "991", f" {number} ")
    assert digest != hash_person_id(secrets.token_bytes(32), "991", number)
    assert len(digest) == 32


def test_staff_numbers_are_found_in_records_and_within_events() -> None:
    key = secrets.token_bytes(32)
    hashes = compute_search_hashes(
        key, message({**VALID_PERSON, "employee_number": "E1"}), ("person_id", "effective_start")
    )
    assert set(hashes.staff) == {
        hash_person_id(key, "991", "1"),
        hash_number(key, "991", Number(NumberKind.EMPLOYEE, "E1")),
    }
    assert hash_person_id(key, "991", "E1") not in hashes.staff
    nested = msgspec.structs.replace(message({}), body=msgspec.json.encode({"person": {"person_id": "7"}, "more": [1]}))
    assert compute_search_hashes(key, nested).staff == (hash_person_id(key, "991", "7"),)
    assert compute_search_hashes(key, msgspec.structs.replace(nested, body=b"\xff")).staff == ()


def test_a_completion_of_an_account_is_found_by_the_person_id_alone() -> None:
    key = secrets.token_bytes(32)
    hashes = compute_search_hashes(
        key, message({"user_idnumber": "991-77", "reference": "r"}, "completion.upsert", "lms")
    )
    assert hashes.staff == (hash_person_id(key, "991", "77"),)


def test_two_letters_about_the_same_record_have_the_same_subject() -> None:
    key, key_fields = secrets.token_bytes(32), ("person_id", "effective_start")
    subject = compute_search_hashes(key, message(VALID_PERSON), key_fields).subject
    assert subject
    assert subject == compute_search_hashes(key, message({**VALID_PERSON, "last_name": "Other"}), key_fields).subject
    assert (
        subject
        != compute_search_hashes(key, message({**VALID_PERSON, "effective_start": "2026-04-01"}), key_fields).subject
    )


# --- format checks ---


def test_valid_record_has_no_findings() -> None:
    assert SCHEMAS.check(message(VALID_PERSON)) == ()


@pytest.mark.parametrize(
    ("changes", "code", "column"),
    [
        ({"effective_start": "31 February"}, "R103", "effective_start"),
        ({"last_name": "x" * 151}, "R102", "last_name"),
        ({"no_such_column": "x"}, "R108", "no_such_column"),
        ({"last_name": " "}, "R101", "last_name"),
        ({"last_name": "a\0b"}, "R106", ""),
    ],
)
def test_esr_record_errors_are_found_with_the_trust_profile(changes: dict[str, str], code: str, column: str) -> None:
    assert [(finding.code, finding.column) for finding in SCHEMAS.check(message(VALID_PERSON | changes))] == [
        (code, column)
    ]


COMPLETION = {
    "reference": "r",
    "user_idnumber": "991-1",
    "certification_idnumber": "FIRE",
    "completed_at": "2026-03-03T10:00:00+00:00",
}


@pytest.mark.parametrize(
    ("changes", "codes"),
    [
        ({}, []),
        ({"completed_at": "yesterday"}, ["L103"]),
        ({"reference": ""}, ["L101"]),
        ({"odd": "x"}, ["R108"]),
        ({"method": "x" * 256}, ["L104"]),
    ],
)
def test_lms_row_errors_are_found(changes: dict[str, str], codes: list[str]) -> None:
    findings = SCHEMAS.check(message(COMPLETION | changes, "completion.upsert", "lms"))
    assert [finding.code for finding in findings] == codes


def test_events_and_unknown_messages_are_checked_by_type() -> None:
    silent = events.FeedSilent(vpd="991", cause=events.Cause("feed", "f", 1), status="silent", days=3)
    event = msgspec.structs.replace(message({}), type="ingest.FeedSilent", body=events.encode(silent))
    assert SCHEMAS.check(event) == ()
    assert [finding.code for finding in SCHEMAS.check(msgspec.structs.replace(event, body=b"{}"))] == ["R901"]
    assert [finding.code for finding in SCHEMAS.check(message(VALID_PERSON, "odd.upsert"))] == ["R903"]
    assert [finding.code for finding in SCHEMAS.check(msgspec.structs.replace(message({}), body=b"[1]"))] == ["R901"]
    assert (
        SCHEMAS.check(msgspec.structs.replace(message(VALID_PERSON | {"odd": "x"}), vpd="992")) == ()
    )  # no profile known


def test_only_findings_introduced_by_an_edit_count_as_new() -> None:
    old, new = RecordFinding("R101", "last_name", "x"), RecordFinding("R103", "hire_date", "x")
    assert list_new_findings((old,), (old, new)) == (new,)
    assert list_new_findings((old, new), ()) == ()


def test_known_codes_have_explanations_and_unknown_ones_do_not() -> None:
    assert code_meaning("R103")
    assert code_advice("BROKER_DELIVERY_LIMIT")
    assert (code_meaning("X"), code_advice("X")) == ("", "")


@pytest.mark.parametrize(
    ("kind", "stream", "column", "typed", "stored"),
    [
        ("person.upsert", "feed", "hire_date", "31/03/2026", "2026-03-31"),
        ("person.upsert", "feed", "hire_date", "1 March 2026", "2026-03-01"),
        ("person.upsert", "feed", "date_of_birth", "2/1/55", "1955-01-02"),
        ("person.upsert", "feed", "hire_date", "03/31/2026", "03/31/2026"),
        ("person.upsert", "feed", "hire_date", "31326", "31326"),
        ("person.upsert", "feed", "hire_date", "", ""),
        ("person.upsert", "feed", "employee_number", "20260331", "20260331"),
        ("completion.upsert", "lms", "completed_at", "31/03/2026 14:30", "2026-03-31T14:30:00"),
        ("completion.upsert", "lms", "completed_at", "2026-03-31T14:30:00.5+01:00", "2026-03-31T14:30:00.5+01:00"),
        ("completion.upsert", "lms", "completed_at", "2026-03-31", "2026-03-31T00:00:00"),
        ("completion.upsert", "lms", "completed_at", "2026-03-31 14:30", "2026-03-31T14:30:00"),
        ("completion.upsert", "lms", "expires_on", "31 Mar 2027", "2027-03-31"),
    ],
)
def test_edit_accepts_british_dates_in_date_columns_only(
    kind: str, stream: str, column: str, typed: str, stored: str
) -> None:
    message = Message(exchange="", type=kind, message_id="1", vpd="991", body=b"{}", stream=stream)
    assert SCHEMAS.normalise_dates(message, {column: typed}) == {column: stored}
