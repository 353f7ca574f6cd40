"""Lists open questions, links and unmatched accounts as JSON. Personal values are masked unless ``reveal``."""

from dataclasses import asdict
from typing import Any, Final

import msgspec
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.matches import StoredMatch
from services.outbound.store import match_store, people_store
from shared.common.json_types import Json
from shared.formats.names import normalise_name
from shared.identity import Evidence
from shared.lms.writer_port import Candidate

_HIDDEN: Final = "***"
_PERSON_FIELDS: Final = (
    "first_name",
    "last_name",
    "birth_date",
    "email",
    "employee_number",
    "preferred_name",
    "previous_last_name",
)


async def list_open_matches(
    connection: AsyncConnection, vpd: str, *, reveal: bool, limit: int | None = None
) -> list[Json]:
    """Return the matches waiting for an operator, each with its candidate accounts and what agrees and differs."""
    questions = await match_store.list_questions(connection, vpd, limit)
    rows = await people_store.load_accounts(connection, vpd, [match.person_id for match in questions])
    people = {row.person_id: msgspec.to_builtins(row.person) for row in rows}
    return [_question_json(match, people.get(match.person_id, {}), reveal=reveal) for match in questions]


async def list_links(connection: AsyncConnection, vpd: str, *, reveal: bool) -> list[Json]:
    """Return the links to accounts that the bridge has not written to yet, by person ID."""
    return [
        {
            "person_id": match.person_id,
            "reason": match.reason,
            "account": _account_json(account, reveal=reveal) | _evidence_json(match.evidence.get(match.lms_id)),
        }
        for match in await people_store.list_unwritten_links(connection, vpd)
        if (account := match.candidate(match.lms_id)) is not None
    ]


async def list_unmatched_accounts(
    connection: AsyncConnection, vpd: str, *, reveal: bool, after: str = "", limit: int | None = None
) -> list[Json]:
    """Return the accounts that match nobody. ``possible_leaver`` is a leaver whose account it may be, or empty."""
    return [
        _account_json(account, reveal=reveal) | {"possible_leaver": person_id}
        for account, person_id in await match_store.load_unmatched_page(connection, vpd, after, limit)
    ]


def _question_json(match: StoredMatch, person: dict[str, Any], *, reveal: bool) -> Json:
    names = (*_PERSON_FIELDS, *(name for name in ("middle_names",) if person.get(name)))
    return {
        "person_id": match.person_id,
        "reason": match.reason,
        "person": _mask({name: person.get(name, "") for name in names}, reveal=reveal),
        "candidates": [
            _account_json(account, reveal=reveal)
            | _evidence_json(match.evidence.get(account.lms_id) or _compare_plainly(person, account))
            for account in match.candidates
        ],
        "excluded": list(match.excluded),
    }


def _compare_plainly(person: dict[str, Any], account: Candidate) -> Evidence:
    """Return the evidence for a question that an earlier release stored without any."""
    names = ("first_name", "last_name", "email")
    return Evidence(
        tuple(
            name
            for name in names
            if normalise_name(person.get(name, "")) == normalise_name(getattr(account, name)) != ""
        )
    )


def _evidence_json(evidence: Evidence | None) -> Json:
    return {name: list(details) for name, details in asdict(evidence or Evidence()).items()}


def _account_json(account: Candidate, *, reveal: bool) -> Json:
    values = {
        "first_name": account.first_name,
        "last_name": account.last_name,
        "email": account.email,
        "username": account.username,
        **({"middle_names": account.middle_names} if account.middle_names else {}),
        **account.fields,
    }
    return {
        "lms_id": account.lms_id,
        "idnumber": account.lms_idnumber,
        "suspended": account.suspended,
        "last_login": account.last_login,
        "learning_records": account.learning_records,
        "account": _mask(values, reveal=reveal),
    }


def _mask(values: dict[str, str], *, reveal: bool) -> dict[str, str]:
    return {name: value if reveal or not value else _HIDDEN for name, value in values.items()}
