"""The reasons on the person page that depend on the state of the LMS, of ESR's confirmations or of a plan."""

from datetime import date
from typing import Any

import pytest

from services.console.web.pages.people.login import explain_login
from services.console.web.pages.people.reasons import Evidence, SubjectLine, build_lines
from shared.contracts.reporting.training_record import Deliveries, LearnerAccount, SubjectRow, TrainingRecord
from shared.contracts.staff.people import PersonProfile

EMPLOYEE = PersonProfile.model_construct(state="employee", leaves_on="")
ACCOUNT = dict.fromkeys(LearnerAccount.model_fields, "") | {
    "person_id": "1", "exists": True, "is_suspended": False, "is_temporary": False, "is_waiting": False,
    "needs_match": False, "may_be_duplicate": False, "warnings": [], "differences": [],
}  # fmt: skip


def make_deliveries(account: dict[str, Any] | None = None, **fields: Any) -> Deliveries:
    defaults = {"to_lms": [], "to_esr": [], "closed_stages": [], "lms_error": ""}
    return Deliveries.model_validate(defaults | {"account": ACCOUNT | (account or {})} | fields)


def make_training(source: str, verdict: str, state: str = "counts", **fields: str) -> dict[str, Any]:
    decision = {"person_id": "1", "source": source, "key": "k", "verdict": verdict, "why": "", "conflict": ""}
    training = {"title": "Fire", "achieved_on": "2026-01-05", "expires_on": "2027-01-05", "origin": source}
    return training | {"state": state, "decisions": [decision | {"is_shared": False}]} | fields


def make_status(state: str, code: str = "", **fields: str) -> list[dict[str, str]]:
    return [{"person_id": "1", "key": "k", "state": state, "code": code} | fields]


def build_line(deliveries: Deliveries | None, **fields: Any) -> SubjectLine:
    row = SubjectRow.model_validate(
        {"title": "Fire", "is_required": True, "status": "compliant", "expires_on": "", "is_met_by_duplicate": False}
        | {"competences": ["301"], "certifications": ["FIRE"], "counting": [], "not_counting": []}
        | {"other_levels": [], "missing_parts": []}
        | fields
    )
    record = TrainingRecord(day=date(2026, 3, 3), is_expected=False, rows=[row])
    [line] = build_lines(Evidence(record, deliveries, explain_login(EMPLOYEE, deliveries or make_deliveries(), "x")))
    return line


def list_causes(line: SubjectLine) -> list[str]:
    return [note.cause for note in line.notes]


@pytest.mark.parametrize(
    ("fields", "word", "cause"),
    [
        ({}, "Not yet", "waiting"),
        ({"closed_stages": ["training"]}, "Not yet", "plan"),
        ({"lms_error": "token-invalid"}, "Not yet", "lms_down"),
        ({"account": {"exists": False, "needs_match": True}}, "No", "no_account"),
        ({"to_lms": make_status("delivered", difference="copy-removed")}, "No", "removed_from_lms"),
    ],
)
def test_why_esrs_training_is_not_in_the_lms(fields: dict[str, Any], word: str, cause: str) -> None:
    line = build_line(make_deliveries(**fields), counting=[make_training("esr", "certification")])
    assert (line.in_esr, line.in_lms, list_causes(line)) == ("Yes", word, [cause])


@pytest.mark.parametrize(
    ("fields", "word", "causes"),
    [
        ({}, "Not yet", ["esr_waiting"]),
        ({"closed_stages": ["completions"]}, "Not yet", ["plan"]),
        ({"to_esr": make_status("overdue")}, "Not yet", ["esr_unconfirmed"]),
        ({"to_esr": make_status("rejected", "B202")}, "No", ["esr_rejected"]),
        ({"to_esr": make_status("withheld", "O102")}, "No", ["esr_withheld"]),
        ({"to_esr": make_status("confirmed")}, "Yes", []),
    ],
)
def test_why_a_completion_is_not_in_esr(fields: dict[str, Any], word: str, causes: list[str]) -> None:
    line = build_line(make_deliveries(**fields), counting=[make_training("lms", "to_esr")])
    assert (line.in_esr, line.in_lms, list_causes(line)) == (word, "Yes", causes)


@pytest.mark.parametrize(
    ("fields", "cause"),
    [
        ({"missing_parts": ["Part 2"]}, "part_missing"),
        ({"certifications": []}, "no_mapping"),
        ({"competences": []}, "undefined"),
        ({"not_counting": [make_training("lms", "withdrawn", "removed_in_lms")]}, "removed_in_lms"),
        ({"not_counting": [make_training("esr", "certification", "future", achieved_on="2062-01-05")]}, "future"),
    ],
)
def test_why_a_requirement_is_not_met(fields: dict[str, Any], cause: str) -> None:
    assert list_causes(build_line(make_deliveries(), status="never", **fields)) == [cause]


def test_nothing_is_claimed_about_the_systems_while_outbound_is_down() -> None:
    line = build_line(None, counting=[make_training("esr", "certification")])
    assert (line.in_esr, line.in_lms, line.notes) == ("Not known", "Not known", [])


@pytest.mark.parametrize(
    ("account", "is_possible", "cause"),
    [
        ({"exists": False, "needs_match": True}, False, "match"),
        ({"exists": False, "may_be_duplicate": True}, False, "duplicate"),
        ({"exists": False, "refused": "email-taken"}, False, "refused"),
        ({"is_suspended": True}, False, "suspended"),
        ({"differences": ["account-missing"]}, False, "difference"),
        ({"warnings": ["A104", "A105"]}, False, "no_password"),
        ({"warnings": ["A108"]}, True, "warning"),
        ({"exists": False, "other_trust": "992"}, None, "other_trust"),
    ],
)
def test_whether_a_person_can_log_in(account: dict[str, Any], is_possible: bool | None, cause: str) -> None:
    login = explain_login(EMPLOYEE, make_deliveries(account), "x")
    assert (login.is_possible, login.note and login.note.cause) == (is_possible, cause)
