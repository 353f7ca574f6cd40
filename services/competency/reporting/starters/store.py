"""Queries for the people who may start in a period, and for their training."""

from collections.abc import Sequence
from datetime import date
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.training.translation.decision import Decision


async def list_candidates(connection: AsyncConnection, vpd: str, first: date, last: date) -> set[str]:
    """Return the person IDs of applicants, and of those who start in the period."""
    return set(await connection.scalars(_CANDIDATES, {"vpd": vpd, "first": first, "last": last}))


async def load_decisions(
    connection: AsyncConnection, vpd: str, person_ids: Sequence[str], *, with_removed: bool = False
) -> dict[str, list[Decision]]:
    """Return the decisions of those of these people who have any."""
    rows = await connection.execute(_DECISIONS, {"vpd": vpd, "people": person_ids, "with_removed": with_removed})
    return {person_id: _DECODER.decode(encoded) for person_id, encoded in rows.all()}


_CANDIDATES: Final = text("""
SELECT person_id FROM competency.staff WHERE vpd = :vpd AND (state = 'applicant' OR starts_on BETWEEN :first AND :last)
""")

# One value for each person, because a year's starters have tens of thousands of decisions.
_DECISIONS: Final = text("""
SELECT person_id, '[' || string_agg(CAST(decision AS text), ',') || ']' FROM competency.decisions
WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND (:with_removed OR verdict <> 'removed')
GROUP BY person_id
""")

_DECODER: Final = msgspec.json.Decoder(list[Decision])
