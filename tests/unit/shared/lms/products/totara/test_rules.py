"""Validating values that Totara can store, and interpreting its responses."""

from dataclasses import replace
from typing import Any
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.errors import LmsUnavailableError
from shared.lms.products.totara.graphql.accounts import failure_result
from shared.lms.products.totara.responses import format_selection, has_missing_fields, read_reply
from shared.lms.products.totara.rules import (
    is_iso_date,
    normalise_account,
    normalise_item,
    normalise_job,
    validate_account,
    validate_field,
    validate_item,
    validate_job,
    validate_text,
)
from shared.lms.products.totara.users import parse_field_value
from shared.lms.writer_port import Account, HierarchyItem, JobAssignment, OperationResult, ProfileField

ZOE = Account("999-1", "zoe", "Zoë", "O'Placeholder", "zoe@trust.example", "PERM")
JOB = JobAssignment("J1", "999-1", "Nurse")


def error(text: str, **overrides: Any) -> dict[str, Any]:
    entry = {"message": "Internal server error", "debugMessage": text, "extensions": {"category": "internal"}}
    return {"errors": [entry | overrides], "error": "Internal server error"}


def test_plain_account_is_valid() -> None:
    assert validate_account(ZOE) == ""
    assert validate_account(replace(ZOE, username="a.b-c_d@trust.example", first_name="Đorđević 李")) == ""


@pytest.mark.parametrize("username", ["Zoe", "zo e", "zoë", "zoe!", "zoe+1"])
def test_usernames_allow_only_lower_case_digits_and_four_symbols(username: str) -> None:
    assert validate_account(replace(ZOE, username=username)) == "username-invalid"


@pytest.mark.parametrize(
    "email", ["zoe", "zoe@trust", "zoe@@t.example", "z oe@t.example", "@t.example", "zoe@t..example"]
)
def test_invalid_email_is_refused(email: str) -> None:
    assert validate_account(replace(ZOE, email=email)) == "email-invalid"


@pytest.mark.parametrize(
    ("part", "limit"),
    [
        ("idnumber", 255),
        ("username", 100),
        ("first_name", 100),
        ("last_name", 100),
        ("middle_names", 255),
        ("auth", 20),
    ],
)
def test_a_value_may_be_as_long_as_its_column_and_no_longer(part: str, limit: int) -> None:
    for length, code in ((limit, ""), (limit + 1, "value-too-long")):
        values: dict[str, Any] = {part: "a" * length}
        assert validate_account(replace(ZOE, **values)) == code


@pytest.mark.parametrize(
    ("values", "code"),
    [
        ({"idnumber": ""}, "idnumber-invalid"), ({"first_name": ""}, "name-blank"),
        ({"last_name": "<b>"}, "name-invalid"),
        ({"email": ""}, "email-invalid"), ({"auth": "O A"}, "auth-invalid"), ({"username": ""}, "username-invalid"),
        ({"fields": (ProfileField("a", "1"), ProfileField("a", "2"))}, "field-twice"),
        ({"fields": (ProfileField("a", "<1"),)}, "value-invalid"),
    ],
)  # fmt: skip
def test_each_account_error_has_its_code(values: dict[str, Any], code: str) -> None:
    assert validate_account(replace(ZOE, **values)) == code


def test_texts_are_trimmed_and_unicode_normalised() -> None:
    untidy = replace(ZOE, first_name=" Zoe\u0308 ", fields=(ProfileField("a", " 1 "),))
    assert normalise_account(untidy) == replace(ZOE, fields=(ProfileField("a", "1"),))
    assert normalise_job(replace(JOB, full_name=" Nurse ")) == JOB
    assert normalise_item(HierarchyItem("position", "P", " Nurse ")) == HierarchyItem("position", "P", "Nurse")


@pytest.mark.parametrize("value", ["a\nb", "a\x00b", "<b>", " a", "a ", "a\x7f"])
def test_characters_that_totara_would_strip_are_refused(value: str) -> None:
    assert validate_text(value, 100, required=True) == "characters"


def test_empty_text_is_an_error_only_if_required() -> None:
    assert validate_text("", 100, required=True) == "missing"
    assert validate_text("", 100, required=False) == ""
    assert validate_text("  ", 100, required=False) == "missing"


@given(st.text(max_size=300), st.integers(1, 255))
def test_valid_text_is_non_empty_clean_and_within_the_limit(value: str, limit: int) -> None:
    if validate_text(value, limit, required=True) == "":
        assert 0 < len(value) <= limit
        assert value == value.strip()
        assert not set("<>\n\t\r\x00") & set(value)


@given(st.dates())
def test_every_calendar_date_is_an_iso_date(day: Any) -> None:
    assert is_iso_date(day.isoformat())


@pytest.mark.parametrize("text", ["1990-02-30", "1990-2-1", "01/02/1990", "19900201", "1990-02-01T00:00", ""])
def test_other_texts_are_not_iso_dates(text: str) -> None:
    assert not is_iso_date(text)


def test_fields_are_validated_by_kind_and_may_be_empty() -> None:
    assert validate_field(ProfileField("volunteer", "2", "checkbox")) == "checkbox-invalid"
    assert validate_field(ProfileField("dob", "1990-02-30", "date")) == "date-invalid"
    assert validate_field(ProfileField("dob", "", "date")) == ""
    assert validate_field(ProfileField("kind", "1990-02-30", "menu")) == ""


def test_jobs_and_hierarchy_items_are_validated() -> None:
    assert validate_job(JOB) == ""
    assert validate_job(replace(JOB, start="2026-02-02", end="2026-02-01")) == "dates-reversed"
    assert validate_job(replace(JOB, end="2026-02-31")) == "date-invalid"
    assert validate_job(replace(JOB, manager="999-1", manager_job="J1")) == "own-manager"
    assert validate_job(replace(JOB, manager="999-2")) == "manager-job-missing"
    assert validate_item(HierarchyItem("organisation", "", "Ward")) == "item-missing"
    assert validate_item(HierarchyItem("organisation", "W", "")) == "name-blank"
    assert validate_item(HierarchyItem("organisation", "W", "Ward", "W")) == "own-parent"


TEXTS = [
    ("Username already exists: gq1", "username-taken"),
    ("Idnumber already exists: G-gq1", "idnumber-taken"),
    ("Email address already exists: a@t.example", "email-taken"),
    ("The authentication plugin dose not support password creation.", "auth-not-by-api"),
    ("The authentication plugin does not support password creation.", "auth-not-by-api"),
    ("Custom field errors: \nesrnumber: This value has already been used.\n", "field-taken"),
    ("Field ffff should be less than 100 characters", "value-too-long"),
    ("Tried to create job assignment idnumber which is not unique for this user", "job-taken"),
    ("An unknown text", "refused"),
]


@pytest.mark.parametrize(("text", "code"), TEXTS)
def test_texts_of_refusals_become_codes(text: str, code: str) -> None:
    assert failure_result(read_reply(error(text))) == OperationResult("rejected", code)


@pytest.mark.parametrize(
    "text",
    [
        "Error writing to database",
        "Error reading from database",
        "Lock timeout",
        "Missing, expired or invalid access token. x",
    ],
)
def test_inconclusive_errors_give_an_unknown_outcome(text: str) -> None:
    assert failure_result(read_reply(error(text))).status == "unknown"


def test_values_in_an_error_text_cannot_spoof_another_error() -> None:
    text = "Email address already exists: username already exists: @t.example"
    assert read_reply(error(text)).code == "email-taken"
    assert (
        read_reply(error("Field Error writing to database should be less than 100 characters")).code == "value-too-long"
    )


def test_error_without_detail_is_unknown_and_schema_error_is_a_rejection() -> None:
    silent = {"errors": [{"message": "Internal server error", "extensions": {"category": "internal"}}]}
    assert failure_result(read_reply(silent)) == OperationResult("unknown", "untold")
    schema = {"errors": [{"message": "Variable canary", "extensions": {"category": "graphql"}}]}
    assert failure_result(read_reply(schema)) == OperationResult("rejected", "schema-differs")


def test_other_releases_put_the_detail_elsewhere() -> None:
    entry = {"message": "x", "extensions": {"category": "internal", "debugMessage": "Username already exists: a"}}
    assert read_reply({"errors": [entry]}).code == "username-taken"


def test_null_data_is_unknown_and_an_unexpected_shape_is_unavailable() -> None:
    assert failure_result(read_reply({"data": None})).status == "unknown"
    assert read_reply({"data": {"a": 1}}).data == {"a": 1}
    unexpected: list[Any] = [None, "canary", [], {"errors": "canary"}, {"errors": ["canary"]}]
    for body in unexpected:
        with pytest.raises(LmsUnavailableError) as refused:
            read_reply(body)
        assert "canary" not in str(refused.value)


def test_missing_requested_fields_are_detected_at_any_depth() -> None:
    selection: dict[str, Any] = {"items": {"id": {}, "custom_fields": {"data": {}}}, "total": {}}
    assert format_selection(selection) == "items { id custom_fields { data } } total"
    assert not has_missing_fields({"items": [{"id": 1, "custom_fields": None}], "total": 1}, selection)
    assert not has_missing_fields({"items": [], "total": 0}, selection)
    assert has_missing_fields({"items": []}, selection)
    assert has_missing_fields({"items": [{"id": 1}], "total": 1}, selection)
    assert has_missing_fields({"items": [{"id": 1, "custom_fields": [{}]}], "total": 1}, selection)


def test_date_fields_use_utc_and_datetime_fields_the_site_zone() -> None:
    zone = ZoneInfo("Pacific/Auckland")
    assert parse_field_value("633873600", "date", zone) == "1990-02-01"  # noon UTC
    assert parse_field_value("633873600", "datetime", zone) == "1990-02-02"
    assert parse_field_value("0", "date", zone) == "0"
    assert parse_field_value("12345678", "text", zone) == "12345678"
