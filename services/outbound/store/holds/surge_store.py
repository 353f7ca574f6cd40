"""Finds the completions for ESR that need admission, marks them, and counts the earlier ones."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.completions import CompletionHistory, CompletionKey
from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.model.plans import Scope, Stage
from services.outbound.rules.holds.surges import HISTORY_PERIOD, INDUCTION_PERIOD
from services.outbound.store.to_esr.completion_store import IS_SENDABLE
from shared.config import TrustConfig
from shared.db.bulk import build_unnest, execute_bulk

FIRST_LOAD_DAYS: Final = 30
"""How long after go-live the LMS's history may arrive."""


async def list_unadmitted(connection: AsyncConnection, trust: TrustConfig, day: date) -> dict[CompletionKey, bool]:
    """Return the completions that are on hold or due for a decision, and whether each may go into a file yet."""
    params = {"vpd": trust.vpd, "day": day, "is_planning": trust.is_planning}
    return {(row.person_id, row.key): row.is_sendable for row in await connection.execute(_UNADMITTED, params)}


async def requeue_completions(
    connection: AsyncConnection, vpd: str, changes: Sequence[HeldChange], *, is_approved: bool
) -> None:
    """Have the next file decide these completions. An approval does not cover an event that has arrived since."""
    rows = [(change.person_id, change.own_key, change.revision) for change in changes]
    await execute_bulk(connection, _REQUEUE, ("person_id", "key", "revision"), rows, vpd=vpd, is_approved=is_approved)


async def approve_first_load(connection: AsyncConnection, vpd: str, today: date) -> None:
    """Admit the completions from before go-live, up to the day of the first file of a new trust without a plan."""
    await connection.execute(_APPROVE_FIRST_LOAD, {"vpd": vpd, "today": today, "days": FIRST_LOAD_DAYS})


async def approve_stage(
    connection: AsyncConnection, vpd: str, stage: Stage, plan: int, scope: Scope, today: date
) -> None:
    """Admit what an operator has seen in a plan, so that it is no surge."""
    organisations = None if scope is None else sorted(scope)
    params = {"vpd": vpd, "stage": stage, "plan": plan, "organisations": organisations, "today": today}
    if stage == "accounts":
        await connection.execute(_APPROVE_ACCOUNTS, params)
    elif stage == "completions":
        await connection.execute(_APPROVE_COMPLETIONS, params)


async def load_history(connection: AsyncConnection, vpd: str, today: date) -> CompletionHistory:
    """Count the last year's completions by course and day, without inductions and those that are in doubt."""
    first = today - HISTORY_PERIOD
    params = {"vpd": vpd, "today": today, "first": first.isoformat(), "induction": INDUCTION_PERIOD.days}
    by_course: defaultdict[str, dict[date, int]] = defaultdict(dict)
    for row in await connection.execute(_HISTORY, params):
        by_course[row.course][date.fromisoformat(row.day)] = row.number
    trust = (await connection.execute(_TRUST, params)).one()
    return CompletionHistory(by_course, trust.staff, trust.last_sent_on)


_IS_UNADMITTED: Final = "NOT c.withdrawn AND NOT c.barred AND c.approved_revision < c.revision"
_HELD_KEYS: Final = f"""SELECT person_id, substr(key, length(person_id) + 2) AS key FROM outbound.held_changes
    WHERE vpd = :vpd AND kind = '{HoldKind.ESR_COMPLETIONS}'"""
_IS_HELD: Final = f"""EXISTS (SELECT FROM outbound.held_changes h
    WHERE (h.vpd, h.kind, h.key) = (c.vpd, '{HoldKind.ESR_COMPLETIONS}', c.person_id || '/' || c.key))"""

_UNADMITTED: Final = text(f"""
SELECT c.person_id, c.key, true AS is_sendable FROM outbound.completions c
WHERE c.vpd = :vpd AND c.look_on <= :day AND {_IS_UNADMITTED} AND {IS_SENDABLE}
UNION
SELECT c.person_id, c.key, {IS_SENDABLE} FROM ({_HELD_KEYS}) t CROSS JOIN LATERAL (
    SELECT * FROM outbound.completions WHERE (vpd, person_id, key) = (:vpd, t.person_id, t.key) OFFSET 0) c
ORDER BY 1, 2
""")

_REQUEUE: Final = text(f"""
WITH locked AS MATERIALIZED (SELECT t.* FROM (
        SELECT * FROM {build_unnest("person_id", "key", revision="bigint")} ORDER BY 1, 2) t
    CROSS JOIN LATERAL (SELECT FROM outbound.completions
        WHERE (vpd, person_id, key, revision) = (:vpd, t.person_id, t.key, t.revision) FOR UPDATE) c)
UPDATE outbound.completions c SET look_on = '0001-01-01',
    approved_revision = CASE WHEN :is_approved THEN c.revision ELSE c.approved_revision END
FROM locked WHERE (c.vpd, c.person_id, c.key) = (:vpd, locked.person_id, locked.key)
""")

_APPROVE_ALL: Final = f"""
UPDATE outbound.completions SET approved_revision = revision WHERE (vpd, person_id, key) IN (
    SELECT c.vpd, c.person_id, c.key FROM outbound.completions c
    WHERE c.vpd = :vpd AND {_IS_UNADMITTED} AND COALESCE(c.content->>'doubt', '') = '' AND NOT {_IS_HELD}
        AND {{condition}}
    ORDER BY 1, 2, 3 FOR UPDATE OF c)
"""
_LAST_SENT_ON: Final = """(SELECT CAST(current_run AS date) FROM outbound.outfiles
    WHERE vpd = :vpd AND current_run < CAST(:today AS date) ORDER BY number DESC LIMIT 1)"""
_APPROVE_FIRST_LOAD: Final = text(
    _APPROVE_ALL.format(
        condition=f"""{_LAST_SENT_ON} IS NULL AND replace(c.content->>'achieved_on', '-', '') <= (
    SELECT CAST(value AS text) FROM outbound.counters WHERE vpd = :vpd AND name = 'go_live'
        AND to_date(CAST(value AS text), 'YYYYMMDD') + CAST(:days AS integer) >= :today)
    AND NOT EXISTS (SELECT FROM outbound.stages WHERE vpd = :vpd AND stage = 'completions')"""
    )
)
_PLANNED_PEOPLE: Final = """SELECT person_id FROM outbound.plan_items WHERE (vpd, plan, stage) = (:vpd, :plan, :stage)
    AND (organisation_id = ANY(CAST(:organisations AS text[]))) IS NOT FALSE"""
_APPROVE_COMPLETIONS: Final = text(_APPROVE_ALL.format(condition=f"(c.person_id IN ({_PLANNED_PEOPLE})) IS TRUE"))
_APPROVE_ACCOUNTS: Final = text(f"""
UPDATE outbound.accounts SET reviewed_until = CAST(:today AS date) + 1 WHERE vpd = :vpd AND person_id = ANY(ARRAY(
    SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND person_id = ANY(ARRAY({_PLANNED_PEOPLE}))
        AND seen IS NOT NULL ORDER BY 1 FOR UPDATE))
""")

_HISTORY: Final = text(f"""
SELECT c.content->>'certification' AS course, c.content->>'achieved_on' AS day, count(*) AS number
FROM outbound.completions c
WHERE c.vpd = :vpd AND NOT c.withdrawn AND NOT c.barred AND c.content->>'achieved_on' >= :first AND NOT {_IS_HELD}
    AND (c.approved_revision >= c.revision OR c.look_on IS NULL AND c.state <> 'waiting')
    AND (SELECT a.person->>'state' <> 'applicant' AND COALESCE(a.person->>'hire_date', '')
            < to_char(CAST(c.content->>'achieved_on' AS date) - CAST(:induction AS integer), 'YYYY-MM-DD')
        FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (c.vpd, c.person_id))
GROUP BY 1, 2
""")
_TRUST: Final = text(f"""
SELECT count(*) AS staff, {_LAST_SENT_ON} AS last_sent_on
FROM outbound.accounts WHERE vpd = :vpd AND person->>'state' = 'employee'
""")
