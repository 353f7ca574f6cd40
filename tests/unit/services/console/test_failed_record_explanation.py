"""Whose a failed record is, which of its values is wrong, and the advice for each kind of column."""

import pytest

from services.console.dead_letters.explanation import Explanation, explain_record
from services.console.dead_letters.wording import advise_on_column, describe_kind
from shared import records
from shared.esr.profile import load_profile
from shared.lms.files.subjects import SUBJECTS
from shared.messaging.message import Message


def explain(kind: str, code: str, reason: str, **fields: str) -> Explanation:
    message = Message(exchange="", type=kind, message_id="1", vpd="991", body=records.encode(fields))
    return explain_record(message, code, reason, (), is_edited=False)


def test_only_end_dates_are_advised_to_be_left_empty() -> None:
    profile = load_profile("esr-cstf")
    dates = [
        (kind, column.name, "R103")
        for code, kind in profile.routing.items()
        for column in profile.records[code].columns
        if column.type in ("D", "T", "DT")
    ]
    dates += [(f"{subject.record}.upsert", name, "L103") for subject in SUBJECTS.values() for name in subject.times]

    assert {date[1] for date in dates if "empty" in advise_on_column(*date)} == {
        "date_to", "effective_to", "effective_end", "end", "expires_on", "inactive_date", "actual_termination_date",
        "assignment_end_date", "contract_end_date",
    }  # fmt: skip


@pytest.mark.parametrize(
    ("column", "code"),
    [("last_name", "L101"), ("start", "L103"), ("email", "L104"), ("kind", "R104"), ("reference", "R107")],
)
def test_advice_on_the_non_staff_list_names_no_lms_or_profile(column: str, code: str) -> None:
    advice = advise_on_column("non_staff.upsert", column, code)
    assert ("replay" in advice, "LMS" in advice, "profile" in advice) == (True, False, False)


@pytest.mark.parametrize(
    ("kind", "code", "reason", "fields", "column"),
    [
        ("completion", "L110", "expires_on: it is before completed_at", ("completed_at", "expires_on"), "expires_on"),
        ("non_staff", "L110", "Date of birth: the date is not plausible", ("start", "date_of_birth"), "date_of_birth"),
        ("competency_element", "R101", "it must include person_id and date_from", ("person_id",), "date_from"),
    ],
)  # fmt: skip
def test_error_that_only_a_service_finds_is_traced_to_its_column(
    kind: str, code: str, reason: str, fields: tuple[str, ...], column: str
) -> None:
    explanation = explain(f"{kind}.upsert", code, reason, **dict.fromkeys(fields, "x"))
    assert [wrong.column for wrong in explanation.wrong] == [column]


@pytest.mark.parametrize(("idnumber", "person_id"), [("991-7", "7"), ("7", ""), ("992-7", "")])
def test_account_of_another_system_names_nobody(idnumber: str, person_id: str) -> None:
    assert explain("completion.upsert", "L102", "", user_idnumber=idnumber).person_id == person_id


def test_values_that_may_be_in_the_wrong_columns_are_not_shown() -> None:
    explanation = explain("person.upsert", "R111", "hire_date", last_name="QQ000001A", hire_date="19710517")
    assert (explanation.name, [wrong.value for wrong in explanation.wrong]) == ("", [None])


def test_every_record_of_the_profiles_has_a_name() -> None:
    kinds = {kind for name in ("esr-cstf", "esr-go-gdw") for kind in load_profile(name).routing.values() if kind}
    assert [kind for kind in kinds if "internal" in describe_kind(kind)] == []
