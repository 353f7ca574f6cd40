"""Forecasts each day's suspensions from the leaving dates already known, and approves them in advance."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import date, datetime, timedelta
from math import ceil
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.approval_store import IS_APPROVED, LAST_DAY
from services.outbound.accounts.guard import SUBJECT, SuspensionCounts, daily_limit, should_hold
from services.outbound.decision_log import AuditedDecision, record_decision
from services.outbound.schema import HAS_LEAVING_DATE
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.issues import Issue, IssueKind
from shared.db.unit_of_work import UnitOfWork
from shared.errors import DecisionError

if TYPE_CHECKING:  # slow to import, and the status of a folder does not need them
    from shared.contracts.suspensions import AdvanceApproval, ApprovalRevocation, UpcomingQuery

NOTICE_DAYS: Final = 14
"""Operators are notified this long before a day whose suspensions would be held."""


async def list_days(connection: AsyncConnection, trust: TrustConfig, today: date, query: UpcomingQuery) -> list[Json]:
    """Return the days after ``today`` that have suspensions, each with the guard's limit and the first people."""
    params = _build_params([trust], today) | {"until": query.day or today + timedelta(days=query.days)}
    days = (await connection.execute(_DAYS, params)).all()
    if not days:
        return []
    active = await connection.scalar(_ACTIVE, {"vpd": trust.vpd, "limit": None})
    people: defaultdict[date, list[Json]] = defaultdict(list)
    page = {"first": query.day or today, "after": query.after, "limit": query.limit}
    for row in await connection.execute(_PEOPLE, params | page):
        people[row.day].append(
            {"person_id": row.person_id, "state": row.state, "last_day": row.last_day, "approved": row.is_approved}
        )
    return [
        {
            "day": row.day.isoformat(),
            "suspensions": row.suspensions,
            "approved": row.suspensions - row.unapproved,
            "unapproved": row.unapproved,
            "accounts": counts.open,
            "allowed": daily_limit(counts, trust.accounts),
            "held": should_hold(counts, trust.accounts),
            "people": people[row.day],
        }
        for row, counts in _forecast_counts(days, active)
        if query.day in (None, row.day)
    ]


async def find_days_to_be_held(connection: AsyncConnection, trusts: Sequence[TrustConfig], today: date) -> list[Issue]:
    """Return an issue for each of the next days whose suspensions would be held. Its code is the day."""
    days_by_trust: defaultdict[str, list[Row[Any]]] = defaultdict(list)
    params = _build_params(trusts, today) | {"until": today + timedelta(days=NOTICE_DAYS)}
    for row in await connection.execute(_DAYS, params):
        days_by_trust[row.vpd].append(row)
    issues = []
    for trust in trusts:
        days, policy = days_by_trust[trust.vpd], trust.accounts
        most = max((row.unapproved for row in days), default=0)
        if most <= policy.max_suspensions_always:
            continue
        # This runs at every poll, so accounts are counted only until there are enough to allow the busiest day.
        enough = ceil((most + 1) * 100 / policy.max_suspensions_percent) if policy.max_suspensions_percent else 0
        limit = enough + sum(row.suspensions for row in days)
        active = await connection.scalar(_ACTIVE, {"vpd": trust.vpd, "limit": limit})
        issues += [
            Issue(trust.vpd, IssueKind.UPCOMING_SUSPENSIONS, row.unapproved, row.day.isoformat())
            for row, counts in _forecast_counts(days, active)
            if should_hold(counts, policy)
        ]
    return issues


async def approve(uow: UnitOfWork, trust: TrustConfig, today: date, request: AdvanceApproval) -> int:
    """Approve a day's unapproved suspensions. Raises DecisionError, rolling back, if their number is not expected."""
    day = request.day
    if day <= today:
        raise DecisionError(
            "only a day after today can be approved in advance. Approve suspensions that are already on hold with "
            "'esrbridge accounts release'"
        )
    approved = (await uow.connection.execute(_APPROVE, _build_params([trust], today) | {"chosen": day})).rowcount
    if not approved:
        raise DecisionError(
            f"no suspensions on {day} need approval. Use the day of the suspension, as 'esrbridge accounts upcoming' "
            "shows it, not the last day at work"
        )
    if approved != request.expected:
        raise DecisionError(
            f"the number of unapproved suspensions on {day} is not {request.expected}. Check them again before you "
            "decide"
        )
    await _record(uow, trust.vpd, "approve", request, approved)
    return approved


async def revoke(uow: UnitOfWork, trust: TrustConfig, today: date, request: ApprovalRevocation) -> int:
    """Take back the approvals of a day's suspensions that are still to come. Raises DecisionError if there are none."""
    params = {"vpd": trust.vpd, "day": today, "chosen": request.day, "grace": trust.accounts.suspend_after_days}
    revoked = (await uow.connection.execute(_REVOKE, params)).rowcount
    if not revoked:
        raise DecisionError(f"no approved suspensions are waiting for {request.day}. Check the day")
    await _record(uow, trust.vpd, "revoke", request, revoked)
    return revoked


async def _record(
    uow: UnitOfWork, vpd: str, decision: str, request: AdvanceApproval | ApprovalRevocation, number: int
) -> None:
    details = {"suspensions": number, "day": request.day.isoformat()}
    now = datetime.fromtimestamp(uow.timestamp).astimezone()
    await record_decision(
        uow.connection, vpd, AuditedDecision(SUBJECT, decision, request.who, request.why, details), now
    )


def _forecast_counts(days: Sequence[Row[Any]], active: int) -> Iterator[tuple[Row[Any], SuspensionCounts]]:
    """Yield the guard's counts for each day, assuming that the earlier days' suspensions go ahead."""
    for row in days:
        yield row, SuspensionCounts(waiting=row.unapproved, today=0, open=active)
        active -= row.suspensions


def _build_params(trusts: Sequence[TrustConfig], today: date) -> dict[str, object]:
    suspending = [trust for trust in trusts if trust.accounts.suspend_on_termination]
    return {
        "vpds": [trust.vpd for trust in suspending],
        "grace": [trust.accounts.suspend_after_days for trust in suspending],
        "day": today,
    }


_AFTER_GRACE: Final = "CAST(NULLIF({last_day}, '') AS date) + 1 + {grace}"

_SUSPENSION_DAY: Final = f"""CASE WHEN a.person->>'state' = 'leaver' THEN a.closes_on
    WHEN a.person->>'state' IN ('employee', 'non_staff') THEN GREATEST(
        CAST(NULLIF(a.person->'leaving'->>'leaver_from', '') AS date),
        {_AFTER_GRACE.format(last_day=LAST_DAY.format(row="a"), grace="t.grace")}) END"""
"""What ``desired_state.suspension_date`` will return once the person is a leaver. GREATEST skips nulls."""

_UPCOMING: Final = f"""(
SELECT a.vpd, a.person_id, a.person->>'state' AS state, {LAST_DAY.format(row="a")} AS last_day,
    {_SUSPENSION_DAY} AS day, {IS_APPROVED.format(row="a")} AS is_approved
FROM unnest(CAST(:vpds AS text[]), CAST(:grace AS integer[])) AS t(vpd, grace)
JOIN outbound.accounts a ON a.vpd = t.vpd
WHERE {HAS_LEAVING_DATE} AND NOT a.lms_suspends AND COALESCE(a.person->>'same_as', '') = ''
    AND {_SUSPENSION_DAY} > :day) upcoming"""

_DAYS: Final = text(
    "SELECT vpd, day, count(*) AS suspensions, count(*) FILTER (WHERE NOT is_approved) AS unapproved "
    f"FROM {_UPCOMING} WHERE day <= :until GROUP BY vpd, day ORDER BY vpd, day"
)

_PEOPLE: Final = text(
    f"SELECT * FROM (SELECT *, row_number() OVER (PARTITION BY day ORDER BY person_id) AS position FROM {_UPCOMING} "
    "WHERE day BETWEEN :first AND :until AND person_id > :after) numbered WHERE position <= :limit ORDER BY person_id"
)

_ACTIVE: Final = text(
    "SELECT count(*) FROM (SELECT FROM outbound.accounts "
    "WHERE vpd = :vpd AND NOT CAST(seen->>'suspended' AS boolean) LIMIT :limit) active"
)

_APPROVE: Final = text(
    "INSERT INTO outbound.suspension_approvals AS held (vpd, person_id, last_day, day) "
    f"SELECT vpd, person_id, last_day, day FROM {_UPCOMING} WHERE day = :chosen AND NOT is_approved ORDER BY person_id "
    "ON CONFLICT (vpd, person_id) DO UPDATE SET last_day = excluded.last_day, day = excluded.day "
    "WHERE (held.last_day, held.day) <> (excluded.last_day, excluded.day)"
)
"""The last condition makes the second of two simultaneous approvals count nobody."""

_REVOKE: Final = text(f"""
DELETE FROM outbound.suspension_approvals approval
USING outbound.accounts a, (SELECT CAST(:grace AS integer) AS grace) t
WHERE approval.vpd = :vpd AND (a.vpd, a.person_id) = (approval.vpd, approval.person_id)
    AND NOT CAST(a.seen->>'suspended' AS boolean) AND {IS_APPROVED.format(row="a")}
    AND CASE WHEN approval.last_day = '' THEN approval.day ELSE {_SUSPENSION_DAY} END = :chosen
""")
"""The day is worked out again, because the trust's grace period may have changed since the approval."""
