"""Finds the people whose accounts or jobs may have updates that need admission."""

from collections.abc import Collection
from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.holds import HoldKind
from services.outbound.store.conditions import ACCOUNT_BARRIER, build_write_condition
from shared.config import TrustConfig


async def list_people(
    connection: AsyncConnection, trust: TrustConfig, kind: HoldKind, held_people: Collection[str], day: date
) -> list[str]:
    """Return those who are pending or on hold. Anyone whose account may not be written yet is left out."""
    params = {"vpd": trust.vpd, "held": sorted(held_people), "day": day, "is_planning": trust.is_planning}
    return list(await connection.scalars(_PEOPLE[kind], params))


_SELECT: Final = f"""
SELECT a.person_id FROM outbound.accounts a
WHERE a.vpd = :vpd AND {ACCOUNT_BARRIER} AND {build_write_condition("accounts", "a")}
    AND (a.person_id = ANY(CAST(:held AS text[]))
        OR {{is_pending}} AND a.seen IS NOT NULL AND (a.reviewed_until >= :day) IS NOT TRUE)
ORDER BY a.person_id
"""
_PEOPLE: Final = {
    HoldKind.ACCOUNT_UPDATES: text(_SELECT.format(is_pending="(a.dirty OR a.look_on <= :day)")),
    HoldKind.JOB_UPDATES: text(_SELECT.format(is_pending="a.jobs_dirty AND a.jobs <> '{}'")),
}
