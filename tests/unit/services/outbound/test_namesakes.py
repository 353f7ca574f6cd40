"""Only a dormant account that shares nothing but names is ignored, and only for a starter."""

from dataclasses import replace
from datetime import date

import pytest

from services.outbound.matching.matcher import Claimant, match_people
from services.outbound.matching.namesakes import has_only_dormant_namesakes
from shared.events import Person
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import Candidate

STUDENT = Candidate("7", "s7", "s7", "Fern", "Sampleton", "s7@university.example", last_login="2026-02-01")


@pytest.mark.parametrize(
    ("hired", "account", "is_passed_over"),
    [
        ("2026-03-02", {"suspended": True}, True),
        ("2026-03-02", {"last_login": "2025-06-01"}, True),
        ("2026-03-02", {}, False),
        ("2026-03-02", {"last_login": ""}, False),
        ("2026-03-02", {"suspended": True, "email": "fs@trust.example"}, False),
        ("2020-03-02", {"suspended": True}, False),
    ],
)
def test_which_question_is_passed_over(hired, account, is_passed_over):
    person = Person(
        "1", "employee", first_name="Fern", last_name="Sampleton", email="fs@trust.example", hire_date=hired
    )
    accounts = [replace(STUDENT, **account)]
    match = match_people([Claimant("999-1", person)], accounts, LinkSettings(by="auto"), {})["999-1"]
    assert match.verdict == "ask"
    assert has_only_dormant_namesakes(person, match, accounts, date(2026, 3, 3)) == is_passed_over
