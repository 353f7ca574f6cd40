"""Loads what a judgement of the outcomes needs, and stores its result."""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import Final

import msgspec
from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.outcomes import RECENT_DAYS, Obstacles, StoredInputs
from services.outbound.rules.outcomes.tally import Judgement
from services.outbound.store.conditions import HAS_WAY_IN
from services.outbound.store.outcomes.news import IS_DUE
from services.outbound.store.schema import CANNOT_SIGN_IN, IS_QUESTION, OUTCOME_CHECKS
from services.outbound.store.states import (
    COMPLETION_STATE,
    COPY_STATE,
    ESR_HAS_TRAINING,
    WAS_REJECTED,
    select_last_item,
)
from shared.contracts.attention.states import CompletionState
from shared.db.bulk import to_json
from shared.events.fates import FateRule

REST_MINUTES: Final = 10
"""The least time between two judgements of a running service."""


async def take_news(connection: AsyncConnection, vpd: str) -> bool:
    """Return whether the outcomes are to be judged again."""
    return bool(await connection.scalar(_TAKE_NEWS, {"vpd": vpd}))


async def begin(connection: AsyncConnection, vpd: str, day: date) -> StoredInputs:
    """Return the inputs. Whatever changes from now on is news."""
    too_old = day - timedelta(days=RECENT_DAYS)
    params = {"vpd": vpd, "day": day, "too_old": too_old.isoformat()}
    inputs = await connection.scalar(_BEGIN, params)
    return msgspec.json.decode(inputs, type=StoredInputs)


async def load_unlinked_passes(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Return the number of passes in each account without a person that has a recent one, by the LMS's user ID."""
    return await connection.scalar(select(OUTCOME_CHECKS.c.unlinked_passes).where(OUTCOME_CHECKS.c.vpd == vpd)) or {}


async def load_obstacles(
    connection: AsyncConnection, vpd: str, people: Sequence[str], day: date
) -> dict[str, Obstacles]:
    """Return what is known to be in these people's way."""
    if not people:
        return {}
    rows = await connection.execute(_OBSTACLES, {"vpd": vpd, "people": people, "day": day})
    return {row.person_id: msgspec.convert(row._asdict(), Obstacles) for row in rows}


async def save(connection: AsyncConnection, vpd: str, judgement: Judgement, now: datetime) -> None:
    """Replace the trust's figures and misses."""
    parts = {name: to_json(value) for name, value in judgement._asdict().items()}
    await connection.execute(_SAVE, {"vpd": vpd, "now": now, **parts})


_TAKE_NEWS: Final = text(
    f"UPDATE outbound.outcome_checks SET has_news = false WHERE vpd = :vpd AND {IS_DUE} RETURNING true"
)

_HAS_ARRIVED: Final = "c.state IN ('confirmed', 'held_by_esr') AND c.code <> 'B209' AND NOT c.barred"
"""SQL condition: a completion is in ESR for certain, so that an old one needs no closer look."""

_KEEPS_BACK: Final = f"""CASE WHEN code = 'O106' THEN '{FateRule.NEWER}' WHEN code = 'O111' THEN '{FateRule.KEPT_BACK}'
    WHEN state = '{CompletionState.EXPIRED}' THEN '{FateRule.EXPIRED}'
    WHEN barred OR code = 'O101' OR state IN ('{CompletionState.ABANDONED}', '{CompletionState.DECLINED}')
        THEN '{FateRule.DECLINED}' END"""
"""SQL: the rule by which a completion is not meant for ESR, if any."""

_IS_FROM_EARLIER_RECORD: Final = """EXISTS (SELECT FROM outbound.accounts a
    WHERE (a.vpd, a.person_id) = (:vpd, progress.person_id) AND progress.achieved_on < CASE
        WHEN a.own_person->>'state' <> 'applicant' THEN a.own_person->>'hire_date'
        WHEN a.own_person IS NOT NULL THEN COALESCE(NULLIF(a.own_person->>'projected_hire_date', ''), '9999') END)"""
"""SQL condition: it predates one of a person's several records, so ESR had it before, or it is judged on the other."""

_WRITTEN_ON: Final = select_last_item("date(i.written_at AT TIME ZONE 'Europe/London')")

_PROGRESS: Final = f"""
WITH located AS MATERIALIZED (
    SELECT person_id, content->>'certification' AS certification, content->>'achieved_on' AS achieved_on, code, barred,
        {COMPLETION_STATE} AS state, {WAS_REJECTED} AS was_rejected,
        CASE WHEN {_HAS_ARRIVED} OR c.barred THEN false ELSE {ESR_HAS_TRAINING} END AS is_shown,
        CASE WHEN c.state = 'written' THEN {_WRITTEN_ON} END AS written_on
    FROM outbound.completions c WHERE vpd = :vpd AND NOT withdrawn AND content->>'certification' IS NOT NULL
        AND (NOT ({_HAS_ARRIVED}) OR content->>'achieved_on' > :too_old)
), progress AS (
    SELECT *, is_shown OR state IN ('{CompletionState.CONFIRMED}', '{CompletionState.HELD_BY_ESR}') AS is_in_esr
    FROM located
)
SELECT *, achieved_on AS day, CASE WHEN is_in_esr AND code NOT IN ('O101', 'O111') THEN NULL
    ELSE COALESCE({_KEEPS_BACK}, CASE WHEN {_IS_FROM_EARLIER_RECORD} THEN '{FateRule.OTHER_RECORD}' END) END AS rule
FROM progress WHERE NOT is_in_esr OR achieved_on > :too_old AND code <> 'O106'"""
"""The completions that ESR lacks or has lately received. One with a ``rule`` is kept back."""

_REPAIRED: Final = """
SELECT person_id, code, COALESCE(change->>'reference', '') AS reference FROM outbound.differences
WHERE vpd = :vpd AND state IN ('queued', 'repaired')
    AND run = (SELECT max(number) FROM outbound.reconciliations WHERE vpd = :vpd AND NOT is_dry_run)"""

_BEGIN: Final = text(f"""
WITH completions AS MATERIALIZED ({_PROGRESS})
INSERT INTO outbound.outcome_checks (vpd, begun_on) VALUES (:vpd, :day)
ON CONFLICT (vpd) DO UPDATE SET begun_on = :day, has_news = false
RETURNING CAST(json_build_object(
    'memory', memory, 'figures', figures, 'assigned', assigned, 'sources', sources,
    'blocked', blocked, 'unlinked_passes', unlinked_passes,
    'has_questions', EXISTS (SELECT FROM outbound.matches WHERE vpd = :vpd AND state = 'asked'),
    'assigned_on', date(assigned_at AT TIME ZONE 'Europe/London'),
    'misses', ARRAY(SELECT to_json(m) FROM outbound.outcome_misses m WHERE m.vpd = :vpd),
    'completions', ARRAY(SELECT to_json(c) FROM completions c WHERE rule IS NULL ORDER BY achieved_on, state, code),
    'repairs', ARRAY(SELECT to_json(r) FROM ({_REPAIRED}) r),
    'kept_back', ARRAY(SELECT to_json(c) FROM completions c WHERE rule IS NOT NULL),
    'for_esr', ARRAY(SELECT DISTINCT COALESCE(content->>'certification', '') FROM outbound.completions WHERE vpd = :vpd)
) AS text)
""")

_OF_PERSON: Final = "(vpd, person_id) = (a.vpd, a.person_id)"

_OBSTACLES: Final = text(f"""
WITH held AS (
    SELECT person_id, jsonb_object_agg(kind, state ORDER BY state DESC) AS kinds FROM outbound.held_changes
    WHERE vpd = :vpd AND state IN ('held', 'rejected') AND person_id = ANY(CAST(:people AS text[])) GROUP BY person_id
)
SELECT a.person_id, a.dirty OR a.kept_open_since IS NOT NULL AS is_pending, a.refused, a.warnings,
    a.jobs_refused <> '' AS has_refused_job, COALESCE(held.kinds, '{{}}') AS holds,
    EXISTS (SELECT FROM outbound.matches WHERE {_OF_PERSON} AND {IS_QUESTION} OFFSET 0) AS has_question,
    ({CANNOT_SIGN_IN} AND NOT {HAS_WAY_IN}) IS TRUE AS awaits_address,
    COALESCE((SELECT jsonb_object_agg(
            COALESCE(content->>'certification', ''), {COPY_STATE} ORDER BY content->>'achieved_on')
        FROM outbound.deliveries d WHERE {_OF_PERSON} AND state IN ('wanted', 'refused')), '{{}}') AS unwritten,
    COALESCE((SELECT jsonb_object_agg(
            CASE change->>'kind' WHEN 'certification' THEN change->>'reference' ELSE change->>'kind' END, state)
        FROM outbound.differences WHERE {_OF_PERSON} AND state IN ('held', 'conflict', 'returned', 'refused')
    ), '{{}}') AS differences
FROM outbound.accounts a LEFT JOIN held USING (person_id)
WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[]))
""")

_SAVE: Final = text(f"""
WITH found AS (
    SELECT * FROM json_populate_recordset(CAST(NULL AS outbound.outcome_misses), CAST(CAST(:misses AS text) AS json))
), ended AS (
    DELETE FROM outbound.outcome_misses
    WHERE vpd = :vpd AND (person_id, outcome, subject) IN (
        SELECT person_id, outcome, subject FROM outbound.outcome_misses WHERE vpd = :vpd
        EXCEPT SELECT person_id, outcome, subject FROM found)
), saved AS (
    INSERT INTO outbound.outcome_misses AS held
        (vpd, person_id, outcome, subject, reason, cause, since, due, is_upcoming, detail)
    SELECT :vpd, person_id, outcome, subject, reason, cause, since, due, is_upcoming, detail FROM found
    ON CONFLICT (vpd, person_id, outcome, subject) DO UPDATE
    SET reason = excluded.reason, cause = excluded.cause, due = excluded.due, is_upcoming = excluded.is_upcoming,
        detail = excluded.detail
    WHERE held IS DISTINCT FROM excluded
)
UPDATE outbound.outcome_checks SET judged_at = :now, figures = CAST(CAST(:figures AS text) AS jsonb),
    memory = CAST(CAST(:memory AS text) AS jsonb), rests_until = clock_timestamp() + interval '{REST_MINUTES} minutes'
WHERE vpd = :vpd
""")
