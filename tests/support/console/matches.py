"""Sample responses for the console's matches pages."""

from collections.abc import AsyncIterator, Mapping
from typing import Any

import pytest

from tests.service.console.web.rig import ConsoleRig, open_console_rig

PAGE = "/trusts/991/matches"
PERSON = "9000001"
HIDDEN = {"first_name": "***", "last_name": "***", "birth_date": "***", "email": "***", "employee_number": ""}
UNMASKED = {
    "first_name": "Fern", "last_name": "Placeholder", "birth_date": "1990-02-01", "email": "fern@trust.example",
    "employee_number": "",
}  # fmt: skip


def account(lms_id: str, values: dict[str, str]) -> dict[str, Any]:
    evidence = {"agrees": ["first_name"], "similar": [], "differs": ["last_name"]}
    use = {"last_login": "2026-01-05", "learning_records": 12}
    return {"lms_id": lms_id, "idnumber": "", "suspended": False, "account": values} | evidence | use


MASKED = {"first_name": "***", "last_name": "***", "nino": "***"}
FIRST_ACCOUNT = {"first_name": "Fern", "last_name": "Exemplar", "nino": "QQ123456A"}
SECOND_ACCOUNT = {"first_name": "Fern", "last_name": "Different", "nino": "QQ123456B"}
PENDING_MATCH: dict[str, Any] = {
    "person_id": PERSON, "reason": "name-differs", "person": HIDDEN, "excluded": [],
    "candidates": [account("17", MASKED), account("18", MASKED)],
}  # fmt: skip
REVEALED = PENDING_MATCH | {
    "person": UNMASKED,
    "candidates": [account("17", FIRST_ACCOUNT), account("18", SECOND_ACCOUNT)],
}
LINKED: dict[str, Any] = {
    "number": 41, "stands": True, "person_id": "9000002",
    "subject": "9000002", "decision": "link", "who": "sam", "why": "same mail", "at": "2026-03-03T10:00:00+00:00",
    "details": {"lms_id": "4"}, "credential": "sign-in", "self_declared": False,
}  # fmt: skip
RESPONSES: dict[str, Any] = {
    "outbound/matches": [PENDING_MATCH],
    "outbound/matches?reveal=true": [REVEALED],
    "outbound/decisions": [LINKED],
    f"POST outbound/matches/{PERSON}/decision": {"person_id": PERSON},
    "POST outbound/matches/9000002/decision": {"person_id": "9000002"},
}
PERSONAL = {*UNMASKED.values(), *FIRST_ACCOUNT.values(), *SECOND_ACCOUNT.values()} - {""}


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= RESPONSES
        await console.sign_in("learning manager")
        yield console
