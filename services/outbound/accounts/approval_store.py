"""Suspensions that an operator approved in advance. An approval is for one person and one leaving date."""

from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.barriers import ACCOUNT_BARRIER

LAST_DAY: Final = "COALESCE({row}.person->'leaving'->>'last_day', {row}.person->>'termination_date', '')"
"""SQL expression: the termination date that the person has or will have as a leaver, or empty."""

_IS_FOR_LEAVING_DATE: Final = f"""(p.last_day = {LAST_DAY} AND COALESCE({{row}}.person->>'same_as', '') = ''
    AND CASE WHEN {{row}}.person->>'state' NOT IN ('employee', 'non_staff', 'leaver') THEN false
        WHEN p.last_day <> '' THEN true
        WHEN {{row}}.person->>'state' = 'leaver' THEN p.day <= :day
        ELSE COALESCE({{row}}.person->'leaving'->>'leaver_from' = to_char(p.day, 'YYYY-MM-DD'), false) END)"""
"""Without a termination date, the leaving date is known only as the day on which the person becomes a leaver."""

IS_APPROVED: Final = (
    "COALESCE((SELECT true FROM outbound.suspension_approvals p "
    f"WHERE (p.vpd, p.person_id) = ({{row}}.vpd, {{row}}.person_id) AND {_IS_FOR_LEAVING_DATE}), false)"
)
"""SQL condition: the account's suspension is approved for the leaving date that the person has on ``:day``."""


async def delete_lapsed(connection: AsyncConnection, vpd: str, day: date) -> None:
    """Delete approvals that were used on an earlier day, or whose leaving date ESR has moved or removed.

    Otherwise they would apply again if the date came back. A date counts as changed only once its file is complete,
    because a person's slices arrive one by one.
    """
    await connection.execute(_DELETE_LAPSED, {"vpd": vpd, "day": day})


_DELETE_LAPSED: Final = text(f"""
DELETE FROM outbound.suspension_approvals p WHERE p.vpd = :vpd AND (
    SELECT {ACCOUNT_BARRIER} AND NOT {_IS_FOR_LEAVING_DATE.format(row="a")}
        OR a.closed_on < :day AND CAST(a.seen->>'suspended' AS boolean)
    FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (p.vpd, p.person_id))
""")
