"""Queries for the people who are waiting to be matched to an account."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.pending import AccountRow
from services.outbound.barriers import ACCOUNT_BARRIER
from shared.events import Person


async def load_unmatched(connection: AsyncConnection, vpd: str, limit: int) -> list[AccountRow]:
    """Return people who have no account and have not been matched, once their file is accounted for."""
    return [_to_account_row(row) for row in await connection.execute(_UNMATCHED, {"vpd": vpd, "limit": limit})]


async def load_everyone(connection: AsyncConnection, vpd: str) -> dict[str, AccountRow]:
    """Return all of a trust's people by ID, without their accounts."""
    return {row.person_id: _to_account_row(row) for row in await connection.execute(_EVERYONE, {"vpd": vpd})}


async def lock_unwritten(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, AccountRow]:
    """Lock and return those of these people whose account has not been written to."""
    rows = await connection.execute(_LOCK_UNWRITTEN, {"vpd": vpd, "people": list(people)})
    return {row.person_id: _to_account_row(row) for row in rows}


async def save_progress(connection: AsyncConnection, vpd: str, matched: Mapping[str, str]) -> None:
    """Set ``matched`` by person ID. Those who wait for an operator have no other work pending."""
    await connection.execute(_SAVE_PROGRESS, {"vpd": vpd, "people": list(matched), "matched": list(matched.values())})


async def requeue_undecided(connection: AsyncConnection, vpd: str) -> None:
    """Queue everyone for whom a rule found no account or raised a question, if they still have no account."""
    await connection.execute(_REQUEUE_UNDECIDED, {"vpd": vpd})


def _to_account_row(row: Row[Any]) -> AccountRow:
    person = msgspec.convert(row.person, Person)
    return AccountRow(row.person_id, row.revision, person, None, row.matched, row.directory_name, row.closes_on)


_SELECT: Final = "SELECT a.person_id, a.revision, a.person, a.matched, a.directory_name, a.closes_on"

_UNMATCHED: Final = text(
    f"{_SELECT} FROM outbound.accounts a WHERE a.vpd = :vpd AND a.dirty AND a.seen IS NULL AND a.matched = '' "
    f"AND {ACCOUNT_BARRIER} ORDER BY a.person_id LIMIT :limit"
)

_EVERYONE: Final = text(f"{_SELECT} FROM outbound.accounts a WHERE a.vpd = :vpd ORDER BY a.person_id")

_LOCK_UNWRITTEN: Final = text(
    f"{_SELECT} FROM outbound.accounts a WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[])) "
    "AND a.seen IS NULL ORDER BY a.person_id FOR UPDATE"
)

_SAVE_PROGRESS: Final = text(
    "UPDATE outbound.accounts a SET matched = t.matched, dirty = t.matched <> 'asked' "
    "FROM unnest(CAST(:people AS text[]), CAST(:matched AS text[])) AS t(person_id, matched) "
    "WHERE a.vpd = :vpd AND a.person_id = t.person_id"
)

_REQUEUE_UNDECIDED: Final = text("""
UPDATE outbound.accounts a SET matched = '', dirty = true
WHERE a.vpd = :vpd AND a.seen IS NULL AND a.not_before IS NULL AND a.matched IN ('', 'new', 'asked') AND NOT EXISTS (
    SELECT FROM outbound.matches m WHERE (m.vpd, m.person_id) = (a.vpd, a.person_id)
        AND (m.state = 'returning'
            OR m.reason IN ('decided', 'undone', 'account-not-found', 'link-refused', 'not-confirmed')))
""")
