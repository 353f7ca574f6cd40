"""Summarises a trust's decisions. It needs none of the rules, which a folder's status would otherwise import."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import DECISIONS
from shared.db.conditions import has_rows

if TYPE_CHECKING:
    from shared.contracts.training.competency import ParkedRecord


async def count_by_verdict(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count a trust's decisions by verdict."""
    number = func.count().label("number")
    query = select(DECISIONS.c.verdict, number).where(DECISIONS.c.vpd == vpd).group_by(DECISIONS.c.verdict)
    return {row.verdict: row.number for row in await connection.execute(query)}


HAS_PARKED: Final = has_rows(DECISIONS.fullname, "verdict LIKE 'parked%'")


async def list_parked(connection: AsyncConnection, vpd: str, limit: int = 1000) -> list[ParkedRecord]:
    """Return the parked records, each with its file, line and missing dependency."""
    from shared.contracts.training.competency import ParkedRecord  # noqa: PLC0415

    query = (
        select(DECISIONS.c.person_id, DECISIONS.c.verdict, DECISIONS.c.need, DECISIONS.c.decision)
        .where(DECISIONS.c.vpd == vpd, DECISIONS.c.verdict.like("parked%"))
        .order_by(DECISIONS.c.person_id, DECISIONS.c.key)
        .limit(limit)
    )
    return [
        ParkedRecord(
            file=row.decision["version"]["file"],
            line=row.decision["version"]["line"],
            reason=row.verdict,
            person_id=row.person_id,
            waits_for=row.need or row.person_id,
        )
        for row in await connection.execute(query)
    ]
