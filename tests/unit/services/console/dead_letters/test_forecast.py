"""Forecasts of replaying or discarding a dead letter, and edge cases of the format check behind them."""

from datetime import UTC, datetime, timedelta
from importlib import resources
from pathlib import Path
from typing import Any

import msgspec
import pytest

from services.console.dead_letters.forecast import (
    FORMAT_CODES,
    ExpectedResult,
    LetterFacts,
    forecast_discard,
    forecast_replay,
)
from services.console.dead_letters.validation import (
    RecordFinding,
    RecordValidator,
    list_new_findings,
)
from shared import records
from shared.accounting import Fate
from shared.codes import MessageCode
from shared.lms.files.field_error import MAX_FIELD_LENGTH
from shared.messaging.message import Message
from tests.support.trust_settings import build_bridge_config

NOW = datetime(2026, 3, 9, 11, tzinfo=UTC)
FINDING = RecordFinding("R103", "hire_date", "hire_date is not a valid date")
LETTER: dict[str, Any] = {
    "state": "open", "code": "R103", "queue": "people.records", "edited_since": False, "hold_until": None,
    "fate": Fate.DEAD_LETTERED, "newer": False, "findings": (),
}  # fmt: skip


def letter_facts(**overrides: Any) -> LetterFacts:
    return LetterFacts(**(LETTER | overrides))


@pytest.mark.parametrize(
    ("more", "expected", "because"),
    [
        ({}, "apply", "it failed with R103, but is valid under the current profile"),
        ({"code": "L103"}, "apply", "it failed with L103"),
        ({"findings": (FINDING,)}, "fail_again", "R103: hire_date is not a valid date"),
        ({"findings": (FINDING,), "edited_since": True}, "fail_again", "R103: hire_date is not a valid date"),
        ({"code": "R902"}, "fail_again", "nothing has changed since it failed with R902"),
        ({"code": "B202"}, "fail_again", "nothing has changed since it failed with B202"),
        ({"code": "R902", "edited_since": True}, "apply", "it has been edited and its format is valid"),
        ({"code": "B202", "edited_since": True}, "apply", "it has been edited and its format is valid"),
        ({"code": "UNEXPECTED"}, "unknown", "the cause was not in the record"),
        ({"code": "UNEXPECTED", "edited_since": True}, "apply", "it has been edited"),
        ({"newer": True, "findings": (FINDING,)}, "superseded", "a newer line for the same record has been applied"),
        (
            {"fate": Fate.APPLIED, "newer": True},
            "unchanged",
            "its line now has an outcome: stored and applied",
        ),
        ({"fate": Fate.PARKED_PERSON_UNKNOWN}, "apply", "it failed with R103"),
        ({"queue": "", "fate": Fate.APPLIED}, "left_out", "its source queue is unknown"),
        ({"state": "replayed", "fate": Fate.APPLIED}, "left_out", "it is replayed"),
        ({"hold_until": NOW + timedelta(minutes=1)}, "left_out", "it is on hold until 2026-03-09T11:01+00:00"),
        ({"hold_until": NOW}, "apply", "it failed with R103"),
    ],
)
def test_replay_forecast_follows_from_the_dead_letter_facts(
    more: dict[str, Any], expected: ExpectedResult, because: str
) -> None:
    forecast = forecast_replay(letter_facts(**more), NOW)
    assert forecast.expected == expected
    assert forecast.because.startswith(because)


def test_discard_closes_open_letters_even_on_hold_and_skips_the_rest() -> None:
    assert forecast_discard(letter_facts(hold_until=NOW + timedelta(days=1), queue=""), NOW).expected == "close"
    for state in ("replayed", "resolved", "discarded"):
        forecast = forecast_discard(letter_facts(state=state), NOW)
        assert (forecast.expected, forecast.because) == ("left_out", f"it is {state}")


def test_service_rejections_are_not_format_errors() -> None:
    assert [code for code in FORMAT_CODES if code.startswith(("R9", "B2", "F"))] == []
    assert {"R101", "R108", "L103"} <= FORMAT_CODES


# --- format check edge cases ---

SCHEMAS = RecordValidator(build_bridge_config({"trusts": [{"vpd": "991"}]}))
COMPLETION = {
    "reference": "r",
    "user_idnumber": "991-1",
    "certification_idnumber": "FIRE",
    "completed_at": "2026-03-03T10:00:00+00:00",
}


def message(fields: dict[str, str], type_: str, stream: str) -> Message:
    return Message(
        exchange="bridge.dead", type=type_, message_id="1", vpd="991", body=records.encode(fields), stream=stream
    )


def test_lms_field_length_limit_is_inclusive() -> None:
    fits = COMPLETION | {"method": "x" * MAX_FIELD_LENGTH}
    assert SCHEMAS.check(message(fits, "completion.upsert", "lms")) == ()
    longer = COMPLETION | {"method": "x" * (MAX_FIELD_LENGTH + 1)}
    assert [finding.code for finding in SCHEMAS.check(message(longer, "completion.upsert", "lms"))] == ["L104"]


def test_a_nul_is_found_in_rows_of_the_lms_too() -> None:
    findings = SCHEMAS.check(message(COMPLETION | {"course_idnumber": "a\0b"}, "completion.upsert", "lms"))
    assert [(finding.code, finding.column) for finding in findings] == [("R106", "")]


def test_unknown_value_in_an_open_list_is_not_a_finding() -> None:
    person = {
        "person_id": "1", "effective_start": "2026-03-01", "last_name": "Sample", "first_name": "Fern",
        "system_person_type": "SOMETHING_NEW", "user_person_type": "Employee",
    }  # fmt: skip
    assert SCHEMAS.check(message(person, "person.upsert", "feed")) == ()


def test_completion_from_the_feed_is_checked_against_the_esr_format() -> None:
    by_esr = SCHEMAS.check(message(COMPLETION, "completion.upsert", "feed"))
    assert by_esr
    assert by_esr != SCHEMAS.check(message(COMPLETION, "completion.upsert", "lms"))


def test_same_error_in_another_column_is_a_new_finding() -> None:
    original, moved = RecordFinding("R103", "hire_date", "x"), RecordFinding("R103", "date_of_birth", "x")
    assert list_new_findings((original,), (moved,)) == (moved,)
    assert list_new_findings((original,), (RecordFinding("R103", "hire_date", "said otherwise"),)) == ()


def test_fixed_profile_is_reloaded_after_clearing_the_cache(tmp_path: Path) -> None:
    profile_text = resources.files("shared.esr.profiles").joinpath("esr-cstf.yaml").read_text("utf-8")
    profile_path = tmp_path / "own.yaml"
    profile_path.write_text(profile_text.replace("user_person_type X(80)", "user_person_type X(5)"), "utf-8")
    config = build_bridge_config({"trusts": [{"vpd": "991", "profile": str(profile_path)}]})
    schemas = RecordValidator(config)
    person = {
        "person_id": "1", "effective_start": "2026-03-01", "last_name": "Sample", "first_name": "Fern",
        "system_person_type": "EMP", "user_person_type": "Employee",
    }  # fmt: skip
    letter = message(person, "person.upsert", "feed")
    assert [finding.code for finding in schemas.check(letter)] == ["R102"]
    profile_path.write_text(profile_text, "utf-8")
    schemas = RecordValidator(config)
    assert schemas.check(letter) == ()
    assert [finding.code for finding in schemas.check(msgspec.structs.replace(letter, body=b"{"))] == [MessageCode.R901]
