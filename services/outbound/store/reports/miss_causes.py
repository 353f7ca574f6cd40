"""Gives the list of tasks its consequences: who misses an outcome, and from when."""

from datetime import date, datetime, timedelta
from typing import Any, Final

from sqlalchemy import Row, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.schema import OUTCOME_MISSES
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import MissReason, Outcome
from shared.contracts.attention.tasks import TaskCause

_WEEK: Final = timedelta(days=7)
_RECENT: Final = timedelta(days=30)

_ADVICE: Final = {
    MissReason.NOTHING_ASSIGNED: "Check their job in the LMS, and that an audience or cohort covers it.",
    MissReason.SUSPENDED: "Reactivate the account in the LMS, or set this aside if it was suspended on purpose.",
    MissReason.CANNOT_SIGN_IN: "In the LMS, give the account an address of their own, a login method and a password.",
    MissReason.STILL_OPEN: "Suspend the account in the LMS, or have the leaving date corrected in ESR.",
}


async def find_misses(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
    """Return every miss, with the kind of issue that explains it, if any."""
    query = select(OUTCOME_MISSES).where(OUTCOME_MISSES.c.vpd == trust.vpd).order_by(*OUTCOME_MISSES.primary_key)
    return [_describe(row, now.date()) for row in await connection.execute(query)]


def _describe(row: Row[*tuple[Any, ...]], today: date) -> TaskCause:
    reason = MissReason(row.reason)
    subject = f" ({row.subject})" if row.subject else ""
    miss = TaskCause(
        what=IssueKind.OUTCOME_MISSED,
        code=row.outcome,
        subject=f"{row.person_id} {reason}",
        person_ids=[row.person_id],
        meaning="the bridge knows of no cause",
        advice=_ADVICE.get(reason, ""),
        consequence=reason.phrase + subject,
        explained_by=row.cause,
    )
    if row.outcome == Outcome.LEAVERS_CLOSED:
        miss.consequence = f"has left, and {reason.phrase}"
        miss.due = row.due
    elif row.outcome == Outcome.STARTERS_READY and row.due > today - _RECENT:
        miss.consequence = f"{describe_start(row.due, today)}, and {reason.phrase}"
        miss.due = row.due
    return miss


def describe_start(first_day: date, today: date) -> str:
    """Return words such as ``starts on Wednesday``."""
    if first_day == today:
        return "starts today"
    verb = "starts" if first_day > today else "started"
    if abs(first_day - today) < _WEEK:
        return f"{verb} on {first_day:%A}"
    return f"{verb} on {first_day.day} {first_day:%B}"
