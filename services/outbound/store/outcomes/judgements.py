"""Loads what a judgement of the outcomes needs, and stores its result."""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.outcomes import RECENT_DAYS, Obstacles, StoredInputs
from services.outbound.rules.outcomes.tally import Judgement
from services.outbound.store.conditions import HAS_WAY_IN, IS_ON_ANOTHER_RECORD
from services.outbound.store.outcomes.news import IS_DUE
from services.outbound.store.schema import CANNOT_SIGN_IN, COMPLETION_CASES, HAS_TASKS, IS_QUESTION, REFUSED_LEARNING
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
    params = {"vpd": vpd, "day": day, "today": day.isoformat(), "too_old": too_old.isoformat()}
    inputs = await connection.scalar(_BEGIN, params)
    return msgspec.json.decode(inputs, type=StoredInputs)


async def load_obstacles(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, Obstacles]:
    """Return what is known to be in these people's way."""
    if not people:
        return {}
    rows = await connection.execute(_OBSTACLES, {"vpd": vpd, "people": people})
    return {row.person_id: msgspec.convert(row._asdict(), Obstacles) for row in rows}


async def save(connection: AsyncConnection, vpd: str, judgement: Judgement, now: datetime) -> None:
    """Replace the trust's figures and misses."""
    parts = {name: to_json(value) for name, value in judgement._asdict().items()}
    await connection.execute(_SAVE, {"vpd": vpd, "now": now, **parts})


_TAKE_NEWS: Final = text(
    f"UPDATE outbound.outcome_checks SET has_news = false WHERE vpd = :vpd AND {IS_DUE} RETURNING true"
)

_IS_CONFIRMED: Final = "(state IN ('confirmed', 'held_by_esr') OR state = 'rejected' AND code IN ('B208', 'B209'))"

_IS_MEANT_FOR_ESR: Final = (
    "NOT withdrawn AND NOT barred AND state NOT IN ('settled', 'withdrawn') "
    "AND code NOT IN ('O101', 'O106', 'O110', 'O111')"
)
"""SQL condition: it is not of non-staff, outdated history, rejected by an operator or kept back as no training."""

_IS_FROM_EARLIER_RECORD: Final = """EXISTS (SELECT FROM outbound.accounts a
    WHERE (a.vpd, a.person_id) = (:vpd, progress.person_id) AND progress.achieved_on < CASE
        WHEN a.own_person->>'state' <> 'applicant' THEN a.own_person->>'hire_date'
        WHEN a.own_person IS NOT NULL THEN COALESCE(NULLIF(a.own_person->>'projected_hire_date', ''), '9999') END)"""
"""SQL condition: it predates one of a person's several records, so ESR had it before, or it is judged on the other."""

_IS_SUPERSEDED_IN_ESR: Final = """(EXISTS (SELECT FROM outbound.mirrors m
    WHERE (m.vpd, m.person_id, m.competence_id) = (c.vpd, c.person_id, c.content->>'competence_id')
        AND m.completed_on >= c.content->>'achieved_on' AND NOT m.ended
) OR EXISTS (SELECT FROM outbound.completions n
    WHERE (n.vpd, n.person_id) = (c.vpd, c.person_id) AND n.state = 'confirmed' AND NOT n.withdrawn
        AND n.code <> 'B209' AND n.content->>'competence_id' = c.content->>'competence_id'
        AND n.content->>'achieved_on' >= c.content->>'achieved_on'))"""
"""SQL condition: ESR has shown or confirmed the same or newer training than the completion ``c``."""

_ESR_RECORDS: Final = """SELECT FROM outbound.deliveries d WHERE (d.vpd, d.person_id) = (c.vpd, c.person_id)
    AND d.content->>'competence_name' = c.content->>'competence_name' AND d.ended IN ('', 'superseded')"""

_HAS_NEWER_FROM_ESR: Final = f"""EXISTS ({_ESR_RECORDS}
    AND d.content->>'achieved_on' > c.content->>'achieved_on' AND d.content->>'achieved_on' <= :today)"""

_IS_OUTRANKED: Final = f"""(code = 'B209' AND EXISTS ({_ESR_RECORDS} AND d.content->>'achieved_on' > :today)
    AND NOT EXISTS ({_ESR_RECORDS} AND d.content->>'achieved_on' BETWEEN c.content->>'achieved_on' AND :today))"""
"""SQL condition: the only newer record for which ESR declined the completion ``c`` is dated in the future."""

_WAS_REJECTED: Final = """CASE WHEN state IN ('written', 'sent') THEN (
    SELECT (i.state = 'rejected' AND i.code <> 'B213' OR i.code = 'B209')
        AND i.content->>'achieved_on' = c.content->>'achieved_on'
    FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)
    ORDER BY i.file_number DESC, i.position DESC OFFSET 1 LIMIT 1) END IS TRUE"""
"""B213 only says that a correction found nothing to replace. B209 declined it for a record that has since gone."""

_COMPLETIONS: Final = f"""
SELECT * FROM (
    SELECT person_id, content->>'certification' AS certification, content->>'achieved_on' AS achieved_on, state, code,
        waits_for, {HAS_TASKS} AS is_on_worklist, {_IS_OUTRANKED} AS is_outranked,
        {COMPLETION_CASES} AS is_case, {_WAS_REJECTED} AS was_rejected,
        {_IS_CONFIRMED} AND NOT {_IS_OUTRANKED} OR {_IS_SUPERSEDED_IN_ESR} OR {_HAS_NEWER_FROM_ESR}
            OR (state = 'rejected' AND {IS_ON_ANOTHER_RECORD}) AS is_in_esr,
        CASE WHEN state = 'written' THEN (SELECT date(max(i.written_at) AT TIME ZONE 'Europe/London')
            FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)) END AS written_on
    FROM outbound.completions c WHERE vpd = :vpd AND {_IS_MEANT_FOR_ESR} AND content->>'certification' IS NOT NULL
        AND (NOT {_IS_CONFIRMED} OR content->>'achieved_on' > :too_old OR {_IS_OUTRANKED}) OFFSET 0
) progress WHERE CASE WHEN is_in_esr THEN achieved_on > :too_old ELSE NOT {_IS_FROM_EARLIER_RECORD} END
ORDER BY achieved_on, state, code"""

_KEPT_BACK: Final = f"""
SELECT person_id, certification, achieved_on AS day, rule FROM (
    SELECT person_id, content->>'certification' AS certification, content->>'achieved_on' AS achieved_on, CASE
        WHEN code = 'O106' THEN '{FateRule.NEWER}' WHEN code = 'O111' THEN '{FateRule.KEPT_BACK}'
        WHEN {_IS_MEANT_FOR_ESR} THEN '{FateRule.OTHER_RECORD}' ELSE '{FateRule.DECLINED}' END AS rule
    FROM outbound.completions c WHERE vpd = :vpd AND NOT withdrawn AND content->>'certification' IS NOT NULL
        AND (NOT {_IS_CONFIRMED} OR barred) AND NOT (code = 'O106' AND {_IS_SUPERSEDED_IN_ESR})
) progress WHERE rule <> '{FateRule.OTHER_RECORD}' OR {_IS_FROM_EARLIER_RECORD}"""
"""The completions that ESR lacks, and that ``_COMPLETIONS`` leaves out."""

_REPAIRED: Final = """
SELECT person_id, code, COALESCE(change->>'reference', '') AS reference FROM outbound.differences
WHERE vpd = :vpd AND state IN ('queued', 'repaired')
    AND run = (SELECT max(number) FROM outbound.reconciliations WHERE vpd = :vpd AND NOT is_dry_run)"""

_BEGIN: Final = text(f"""
INSERT INTO outbound.outcome_checks (vpd, begun_on) VALUES (:vpd, :day)
ON CONFLICT (vpd) DO UPDATE SET begun_on = :day, has_news = false
RETURNING CAST(json_build_object(
    'memory', memory, 'figures', figures, 'assigned', assigned, 'sources', sources,
    'has_questions', EXISTS (SELECT FROM outbound.matches WHERE vpd = :vpd AND state = 'asked'),
    'assigned_on', date(assigned_at AT TIME ZONE 'Europe/London'),
    'misses', ARRAY(SELECT to_json(m) FROM outbound.outcome_misses m WHERE m.vpd = :vpd),
    'completions', ARRAY(SELECT to_json(c) FROM ({_COMPLETIONS}) c),
    'repairs', ARRAY(SELECT to_json(r) FROM ({_REPAIRED}) r),
    'kept_back', ARRAY(SELECT to_json(k) FROM ({_KEPT_BACK}) k),
    'for_esr', ARRAY(SELECT DISTINCT COALESCE(content->>'certification', '') FROM outbound.completions WHERE vpd = :vpd)
) AS text)
""")

_OF_PERSON: Final = "(vpd, person_id) = (a.vpd, a.person_id)"
_CERTIFICATIONS: Final = f"SELECT COALESCE(content->>'certification', '') FROM outbound.deliveries WHERE {_OF_PERSON}"

_OBSTACLES: Final = text(f"""
WITH held AS (
    SELECT person_id, array_agg(DISTINCT kind) AS kinds FROM outbound.held_changes
    WHERE vpd = :vpd AND state IN ('held', 'rejected') GROUP BY person_id
)
SELECT a.person_id, a.dirty OR a.kept_open_since IS NOT NULL AS is_pending, a.refused,
    a.jobs_refused <> '' AS has_refused_job, COALESCE(held.kinds, '{{}}') AS holds,
    EXISTS (SELECT FROM outbound.matches WHERE {_OF_PERSON} AND {IS_QUESTION} OFFSET 0) AS has_question,
    ({CANNOT_SIGN_IN} AND NOT {HAS_WAY_IN}) IS TRUE AS awaits_address,
    ARRAY({_CERTIFICATIONS} AND {REFUSED_LEARNING}) AS refused_training,
    ARRAY({_CERTIFICATIONS} AND state = 'wanted') AS pending_training,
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
