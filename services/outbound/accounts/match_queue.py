"""Queries for the people who are waiting to be matched to an account."""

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

_REQUEUE_UNDECIDED: Final = text("""
UPDATE outbound.accounts a SET matched = '', dirty = true
WHERE a.vpd = :vpd AND a.seen IS NULL AND a.not_before IS NULL AND a.matched IN ('', 'new', 'asked') AND NOT EXISTS (
    SELECT FROM outbound.matches m WHERE (m.vpd, m.person_id) = (a.vpd, a.person_id)
        AND (m.state = 'returning' OR m.reason IN ('decided', 'undone')))
""")
