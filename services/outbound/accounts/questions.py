"""Counts the decisions about accounts that wait for an operator."""

from collections.abc import Sequence
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import guard
from services.outbound.accounts.match_schema import IS_QUESTION
from shared.db.conditions import any_of, has_rows

HAS_QUESTIONS: Final = any_of(
    has_rows("outbound.matches", IS_QUESTION), has_rows("outbound.guards", "released_at IS NULL")
)


async def list_trusts_with_questions(connection: AsyncConnection, vpds: Sequence[str]) -> list[str]:
    """Return the trusts that may have a decision waiting."""
    return list(await connection.scalars(_TRUSTS, {"vpd": list(vpds)}))


async def count_pending_decisions(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count the ``matches`` and ``suspensions`` awaiting an operator's decision."""
    matches = int(await connection.scalar(_QUESTIONS, {"vpd": vpd}) or 0)
    return {"matches": matches, "suspensions": await guard.count_held(connection, vpd)}


_QUESTIONS: Final = text(f"SELECT count(*) FROM outbound.matches WHERE vpd = :vpd AND {IS_QUESTION}")  # noqa: S608

_TRUSTS: Final = text(f"""
SELECT vpd FROM outbound.matches WHERE vpd = ANY(CAST(:vpd AS text[])) AND {IS_QUESTION} UNION
SELECT vpd FROM outbound.guards WHERE vpd = ANY(CAST(:vpd AS text[])) AND released_at IS NULL
""")  # noqa: S608 - a constant
