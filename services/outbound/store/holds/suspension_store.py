"""Finds the suspensions that are due, and forecasts the coming ones from the leaving dates already known."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date, timedelta
from itertools import groupby
from math import ceil
from operator import attrgetter
from typing import Any, Final, NamedTuple

from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.holds import ALL_GROUPS, HeldChange, HoldKind, HoldState
from services.outbound.rules.holds.admission import ALL_PERCENT, compute_suspension_limit
from services.outbound.rules.holds.announced_leavers import (
    ANNOUNCED,
    MIN_NOTICE_DAYS,
    UNANNOUNCED,
    compute_leaver_allowances,
)
from services.outbound.rules.holds.batches import compute_limits_after
from services.outbound.store.conditions import ACCOUNT_BARRIER, AWAITS_ADMISSION, build_stage_condition
from services.outbound.store.holds import hold_store
from services.outbound.store.schema import HAS_LEAVING_DATE
from shared.config import TrustConfig
from shared.db.bulk import to_columns

NOTICE_DAYS: Final = 14
"""Operators are notified this long before a day whose suspensions would be held."""


class SuspensionDay(NamedTuple):
    """The number of suspensions on a coming day, and of those without a decision. Neither has the rejected ones."""

    vpd: str
    day: date
    suspensions: int
    unapproved: int
    has_withheld: bool
    has_rejected: bool
    announced: int
    """How many of those without a decision were known in good time."""

    def is_busy(self, limit: int) -> bool:
        """Whether operators should be told of it in advance."""
        return self.has_withheld or self.unapproved > limit

    def count_groups(self) -> Counter[str]:
        """Count those without a decision, by the limit that applies to them."""
        return Counter({ANNOUNCED: self.announced, UNANNOUNCED: self.unapproved - self.announced})


class DayForecast(NamedTuple):
    """How a coming day's suspensions will be judged."""

    counts: SuspensionDay
    accounts: int
    limit: int
    """The ordinary daily limit, before the week lowers it."""
    is_held: bool


async def save_notices(connection: AsyncConnection, trust: TrustConfig, today: date, people: Sequence[str]) -> None:
    """Store these people's leaving dates if they are far enough ahead, and forget those that ESR has changed."""
    params = {"vpd": trust.vpd, "day": today, "people": people}
    await connection.execute(_SAVE_NOTICES, params)


async def list_announced(connection: AsyncConnection, vpd: str, today: date, people: Sequence[str]) -> set[str]:
    """Return those of these people who have left as announced."""
    return set(await connection.scalars(_ANNOUNCED, {"vpd": vpd, "day": today, "people": people}))


async def load_due(connection: AsyncConnection, trust: TrustConfig, day: date) -> list[HeldChange]:
    """Return the suspensions that have not been admitted, and those approved in advance as they stand now."""
    params = {"vpd": trust.vpd, "day": day, "is_planning": trust.is_planning}
    return [_to_change(row, row.proposed) for row in await connection.execute(_DUE, params)]


async def load_unreleased(
    connection: AsyncConnection, trust: TrustConfig, today: date, people: Collection[str]
) -> dict[str, HeldChange]:
    """Return these people's suspensions that are new, held or rejected, by person ID.

    One in its grace period counts as held if it will be held on its day, because the person has left already.
    """
    if not people:
        return {}
    params = {"vpd": trust.vpd, "day": today, "is_planning": trust.is_planning, "people": sorted(people)}
    rows = (await connection.execute(_UNRELEASED, params)).all()
    changes = {row.person_id: _to_change(row, row.proposed) for row in rows if row.proposed != "upcoming"}
    in_grace = [row for row in rows if row.proposed == "upcoming"]
    if in_grace:
        coming = await find_days_to_be_held(connection, [trust], today, trust.accounts.suspend_after_days + 1)
        held_days = {day.day for day in coming}
        changes |= {row.person_id: _to_change(row, "held") for row in in_grace if row.day in held_days}
    return changes


async def list_staying(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> list[str]:
    """Return those of these people who should have an open account."""
    if not people:
        return []
    return list(await connection.scalars(_STAYING, {"vpd": vpd, "people": people}))


async def list_days_with_holds(connection: AsyncConnection, trust: TrustConfig, today: date) -> list[date]:
    """Return the next days that need a decision, and any day with a rejection."""
    days = await find_days_to_be_held(connection, [trust], today)
    days += [day for day in await count_upcoming(connection, [trust], today, date.max) if day.has_rejected]
    return sorted({day.day for day in days})


async def load_upcoming(
    connection: AsyncConnection, trust: TrustConfig, today: date, first: date, last: date
) -> dict[date, list[HeldChange]]:
    """Return the suspensions of some days. Each is ``scheduled``, ``rejected`` or else ``held``."""
    days: dict[date, list[HeldChange]] = {}
    for row in await connection.execute(_PEOPLE, _build_params([trust], today, last) | {"first": first}):
        state: HoldState = row.decision if row.decision in ("scheduled", "rejected") else "held"
        days.setdefault(row.day, []).append(_to_change(row, state))
    return days


async def count_upcoming(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], today: date, last: date
) -> list[SuspensionDay]:
    """Count the suspensions of each day after today, in order of trust and day."""
    params = _build_params(trusts, today, last) | {"first": today + timedelta(days=1)}
    return [SuspensionDay(*row) for row in await connection.execute(_DAYS, params)]


async def count_active(
    connection: AsyncConnection, vpd: str, *, closed_on: date | None = None, limit: int | None = None
) -> int:
    """Count the active accounts, up to ``limit``. Those suspended on ``closed_on`` count too."""
    return int(await connection.scalar(_ACTIVE, {"vpd": vpd, "closed_on": closed_on, "limit": limit}) or 0)


def _to_change(row: Row[Any], state: HoldState) -> HeldChange:
    """``subject`` is the person's state in ESR, and ``after`` ends with the day of the suspension."""
    after = "suspended" if row.day in (None, date.min) else f"suspended from {row.day}"
    return HeldChange(row.person_id, row.person_id, row.fingerprint, row.state, "active", after, state)


def _build_params(trusts: Sequence[TrustConfig], today: date, last: date) -> dict[str, object]:
    grace = [(item.vpd, item.accounts.suspend_after_days) for item in trusts if item.accounts.suspend_on_termination]
    return {"day": today, "last": last, **to_columns(("vpds", "grace"), grace)}


def forecast_days(
    trust: TrustConfig, days: Iterable[SuspensionDay], active: int, admitted: Mapping[date, Counter[str]]
) -> Iterator[DayForecast]:
    """Judge each day in turn, assuming that the earlier suspensions go ahead."""
    earlier = dict(admitted)
    for day in days:
        limit = compute_suspension_limit(trust.accounts, active)
        is_over_limit = day.unapproved > limit
        if trust.accounts.max_suspensions_percent < ALL_PERCENT:
            earlier[day.day] = day.count_groups()
            limits = compute_limits_after(compute_leaver_allowances(limit, active), earlier, Counter(), day.day)
            is_over_limit = any(number > limits[group] for group, number in earlier[day.day].items())
        yield DayForecast(counts=day, accounts=active, limit=limit, is_held=day.has_withheld or is_over_limit)
        active -= day.suspensions


async def find_days_to_be_held(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], today: date, days_ahead: int = NOTICE_DAYS
) -> list[SuspensionDay]:
    """Return the next days on which suspensions will be held."""
    return [day.counts for day in await find_busy_days(connection, trusts, today, days_ahead) if day.is_held]


async def find_busy_days(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], today: date, days_ahead: int = NOTICE_DAYS
) -> list[DayForecast]:
    """Return the next days whose unapproved suspensions are over the daily limit."""
    by_vpd = {trust.vpd: trust for trust in trusts}
    busy = []
    counts = await count_upcoming(connection, trusts, today, today + timedelta(days=days_ahead))
    for vpd, group in groupby(counts, key=attrgetter("vpd")):
        days = list(group)
        trust = by_vpd[vpd]
        policy = trust.accounts
        if any(day.is_busy(policy.max_suspensions_always) for day in days):
            admitted = await hold_store.count_by_day(connection, vpd, HoldKind.SUSPENSIONS, today)
            total = sum(day.suspensions for day in days) + sum(groups[ALL_GROUPS] for groups in admitted.values())
            # This runs at every poll, so accounts are counted only until there are enough to allow them all.
            limit = None
            if policy.max_suspensions_percent:
                limit = ceil((total + 1) * ALL_PERCENT / policy.max_suspensions_percent) + total
            active = await count_active(connection, vpd, limit=limit)
            busy += [day for day in forecast_days(trust, days, active, admitted) if day.counts.is_busy(day.limit)]
    return busy


_LAST_DAY: Final = "COALESCE(a.person->'leaving'->>'last_day', a.person->>'termination_date', '')"
_FINGERPRINT: Final = f"""CASE WHEN a.person->>'same_as' <> '' THEN 'merged'
    WHEN a.person->>'state' NOT IN ('employee', 'non_staff', 'leaver') THEN a.person->>'state'
    WHEN {_LAST_DAY} <> '' THEN {_LAST_DAY}
    WHEN a.person->>'state' <> 'leaver' THEN 'from ' || COALESCE(a.person->'leaving'->>'leaver_from', '')
    WHEN h.fingerprint BETWEEN 'from 1' AND to_char(CAST(:day AS date), '"from" YYYY-MM-DD') THEN h.fingerprint
    ELSE 'leaver' END"""
"""The termination date. Without one, the leaving date is known only as the day on which the person becomes a leaver."""
_STORED: Final = "LEFT JOIN outbound.held_changes h ON (h.vpd, h.kind, h.key) = (a.vpd, 'suspensions', a.person_id)"
_DUE: Final = text(f"""
SELECT a.person_id, a.person->>'state' AS state, a.closes_on AS day, {_FINGERPRINT} AS fingerprint,
    CASE WHEN NOT ({ACCOUNT_BARRIER} AND {build_stage_condition("accounts", "a")}) THEN 'unsettled'
        WHEN {AWAITS_ADMISSION} THEN 'new' ELSE 'upcoming' END AS proposed
FROM outbound.accounts a {_STORED}
WHERE a.vpd = :vpd AND NOT CAST(a.seen->>'suspended' AS boolean) AND a.person_id = ANY(ARRAY(
    SELECT person_id FROM outbound.accounts a WHERE vpd = :vpd AND (dirty OR look_on <= :day) AND {AWAITS_ADMISSION}
    UNION SELECT key FROM outbound.held_changes WHERE vpd = :vpd AND kind = 'suspensions'))
ORDER BY a.person_id
""")
_DECISION: Final = f"CASE WHEN h.fingerprint = {_FINGERPRINT} THEN h.state ELSE '' END"

_UNRELEASED: Final = text(f"""
SELECT * FROM (
    SELECT a.person_id, a.person->>'state' AS state, a.closes_on AS day, {_FINGERPRINT} AS fingerprint, CASE
        WHEN {_DECISION} IN ('held', 'rejected') THEN h.state
        WHEN {AWAITS_ADMISSION} AND h.state IN ('held', 'rejected') THEN 'held'  -- with another date, it waits again
        WHEN {AWAITS_ADMISSION} AND {ACCOUNT_BARRIER} AND {build_stage_condition("accounts", "a")} THEN 'new'
        WHEN {AWAITS_ADMISSION} THEN 'held'
        WHEN a.closes_on > :day AND {_DECISION} <> 'scheduled' THEN 'upcoming' END AS proposed
    FROM outbound.accounts a {_STORED}
    WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[]))
        AND NOT CAST(a.seen->>'suspended' AS boolean) AND NOT a.released AND NOT a.lms_suspends
) leavers WHERE proposed IS NOT NULL
""")

_STAYING: Final = text("""
SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))
    AND person->>'state' IN ('applicant', 'employee', 'non_staff') AND COALESCE(person->>'same_as', '') = ''
""")

_SUSPENSION_DAY: Final = f"""CASE WHEN a.person->>'state' = 'leaver' THEN a.closes_on
    WHEN a.person->>'state' IN ('employee', 'non_staff') THEN GREATEST(
        CAST(NULLIF(a.person->'leaving'->>'leaver_from', '') AS date),
        CAST(NULLIF({_LAST_DAY}, '') AS date) + 1 + t.grace) END"""
"""What ``suspension_date`` will return once the person is a leaver. GREATEST skips nulls."""
_NOTICE: Final = f"""jsonb_build_object('last_day', {_LAST_DAY}, 'leaver_from', GREATEST(
    CAST(NULLIF(a.person->'leaving'->>'leaver_from', '') AS date), CAST(NULLIF({_LAST_DAY}, '') AS date) + 1))"""
_IS_ANNOUNCED: Final = f"""(COALESCE(a.person->>'same_as', '') = '' AND CASE WHEN a.person->>'state' = 'leaver'
    THEN a.notice->>'last_day' = {_LAST_DAY} AND CAST(a.notice->>'leaver_from' AS date) <= :day
    ELSE a.person->>'state' IN ('employee', 'non_staff') AND a.notice = {_NOTICE} END)"""
_SAVE_NOTICES: Final = text(f"""
UPDATE outbound.accounts a SET notice = CASE
    WHEN CAST({_NOTICE}->>'leaver_from' AS date) >= CAST(:day AS date) + {MIN_NOTICE_DAYS} THEN {_NOTICE} END
WHERE a.vpd = :vpd AND a.person_id = ANY(ARRAY(SELECT a.person_id FROM outbound.accounts a
    WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[])) AND {_IS_ANNOUNCED} IS NOT TRUE
    ORDER BY 1 FOR UPDATE))
""")
_ANNOUNCED: Final = text(f"""
SELECT a.person_id FROM outbound.accounts a
WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[])) AND {_IS_ANNOUNCED}
""")

_UPCOMING: Final = f"""
SELECT a.vpd, a.person_id, a.person->>'state' AS state, {_SUSPENSION_DAY} AS day, {_FINGERPRINT} AS fingerprint,
    {_DECISION} AS decision, {_IS_ANNOUNCED} AS is_announced
FROM unnest(CAST(:vpds AS text[]), CAST(:grace AS integer[])) AS t(vpd, grace)
JOIN outbound.accounts a ON a.vpd = t.vpd {_STORED}
WHERE {HAS_LEAVING_DATE} AND NOT a.lms_suspends AND COALESCE(a.person->>'same_as', '') = ''
    AND a.person->'returns_on' IS NULL AND {_SUSPENSION_DAY} BETWEEN :first AND :last
"""
_PEOPLE: Final = text(f"{_UPCOMING} ORDER BY a.person_id")
_DAYS: Final = text(f"""
SELECT vpd, day, count(*) FILTER (WHERE decision <> 'rejected'),
    count(*) FILTER (WHERE decision NOT IN ('scheduled', 'rejected')),
    bool_or(decision = 'withheld'), bool_or(decision = 'rejected'),
    count(*) FILTER (WHERE is_announced AND decision NOT IN ('scheduled', 'rejected'))
FROM ({_UPCOMING}) u GROUP BY 1, 2 ORDER BY 1, 2
""")

_ACTIVE: Final = text("""
SELECT count(*) FROM (SELECT FROM outbound.accounts
    WHERE vpd = :vpd AND (NOT CAST(seen->>'suspended' AS boolean) OR closed_on = :closed_on) LIMIT :limit) active
""")
