"""Queries for completions bound for ESR: those awaiting a decision, and what plan mode's stage has sent.

A trust may limit what is sent from before its go-live day: the business day on which it could first send completions.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime
from typing import Any, Final

import msgspec
from sqlalchemy import Row, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.completions import (
    CompletionCase,
    CompletionKey,
    DesiredCompletion,
    EsrChange,
    EsrInterface,
    EsrKnowledge,
    EsrTask,
)
from services.outbound.model.esr_holdings import Amendments, SentCompletion
from services.outbound.model.esr_records import CompletionContent, ItemContext, parse_content
from services.outbound.model.esr_state import CompletionItem
from services.outbound.store.conditions import build_stage_condition, build_version_condition
from services.outbound.store.schema import COMPLETIONS, HAS_TASKS
from services.outbound.store.to_esr import esr_record_store
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.db.bulk import build_unnest, execute_bulk, to_json
from shared.events import LmsCompletion, Person

WITHHELD_CODE: Final = "O106"

IS_OUTDATED_HISTORY: Final = f"""(c.content->>'achieved_on' < :history_before AND (
    EXISTS (SELECT FROM outbound.completions n WHERE (n.vpd, n.person_id) = (c.vpd, c.person_id)
        AND NOT (n.withdrawn OR n.barred) AND n.given_up IS DISTINCT FROM n.revision
        AND (n.code NOT IN ('O110', 'O111') OR n.content->>'achieved_on' = c.content->>'achieved_on')
        AND (n.content->>'competence_id' = c.content->>'competence_id' OR {build_version_condition("n")})
        AND n.content->>'achieved_on' <= :today
        AND (n.content->>'achieved_on', n.key) > (c.content->>'achieved_on', c.key) OFFSET 0)
    OR EXISTS (SELECT FROM outbound.deliveries d WHERE (d.vpd, d.person_id) = (c.vpd, c.person_id) AND d.ended = ''
        AND (d.content->>'competence_name' = c.content->>'competence_name' OR {build_version_condition("d")})
        AND d.content->>'achieved_on' > c.content->>'achieved_on' AND d.content->>'achieved_on' <= :today OFFSET 0)))"""
"""SQL condition: completion ``c`` is from before go-live, and the LMS or ESR has a newer one of its competence.

Any version of the competence counts, or moving the newest completion to a successor would release the one before it.
OFFSET 0 forces a lookup by person, even before the tables have statistics.
"""


async def lock_pending(
    connection: AsyncConnection, trust: TrustConfig, day: date, after: CompletionKey, rows: int
) -> list[CompletionKey]:
    """Lock and return the next completions awaiting a decision, in key order, unless plan mode holds them back.

    A separate statement loads them, so that it sees everything committed before the lock was acquired.
    """
    params = {"vpd": trust.vpd, "day": day, "person_id": after[0], "key": after[1], "rows": rows}
    locked = await connection.execute(_LOCK_PENDING, params | {"is_planning": trust.is_planning})
    return [(row.person_id, row.key) for row in locked]


async def list_undecided(connection: AsyncConnection, vpd: str, after: CompletionKey, rows: int) -> list[CompletionKey]:
    """Return the next completions that are pending or that depend on the trust's policy, without locking them."""
    params = {"vpd": vpd, "person_id": after[0], "key": after[1], "rows": rows}
    return [(row.person_id, row.key) for row in await connection.execute(_UNDECIDED, params)]


async def load_cases(
    connection: AsyncConnection, trust: TrustConfig, day: date, keys: Sequence[CompletionKey], esr: EsrInterface
) -> list[CompletionCase]:
    """Load the given completions, ordered by key."""
    params = {"vpd": trust.vpd, "is_planning": trust.is_planning} | await _build_history_params(connection, trust, day)
    rows = await execute_bulk(connection, _CASES, _KEY, keys, **params)
    if esr.tracks_references:
        return [_row_to_case(row) for row in rows]
    feeds = await esr_record_store.load_feeds(connection, trust.vpd, {row.person_id for row in rows})
    others = await _load_others(connection, trust.vpd, keys)
    cases = []
    for row in rows:
        tasks = msgspec.json.decode(row.tasks, type=tuple[EsrTask, ...])
        amendments = msgspec.json.decode(row.amendments, type=Amendments)
        known = EsrKnowledge(feeds[row.person_id], tuple(others[row.person_id, row.key]), tasks, amendments)
        cases.append(replace(_row_to_case(row), known=known))
    return cases


async def _load_others(
    connection: AsyncConnection, vpd: str, keys: Sequence[CompletionKey]
) -> Mapping[CompletionKey, list[SentCompletion]]:
    others: dict[CompletionKey, list[SentCompletion]] = defaultdict(list)
    for row in await execute_bulk(connection, _OTHERS, _KEY, keys, vpd=vpd):
        items = [row_to_item(item) for item in row.items]
        amendments = msgspec.convert(row.amendments, Amendments)
        others[row.person_id, row.key].append(SentCompletion(items, amendments, bool(row.abandoned)))
    return others


async def requeue_others(connection: AsyncConnection, vpd: str, keys: Sequence[CompletionKey]) -> int:
    """Requeue these people's other completions of the same competences, and return how many were at rest."""
    return len(await execute_bulk(connection, _REQUEUE_OTHERS, _KEY, keys, vpd=vpd))


def _row_to_case(row: Row[Any]) -> CompletionCase:
    return CompletionCase(
        person_id=row.person_id,
        key=row.key,
        revision=row.revision,
        event_data=row.content,
        desired=DesiredCompletion(
            parse_content(row.content),
            is_active=not (row.withdrawn or row.barred or row.is_rolling_back),
            abandoned=row.given_up == row.revision,
            resend_requested=row.asked,
            held_by_esr=row.mirrored,
            awaits_withdrawal=row.after_another,
            newer_removed=row.content.get("newer_removed", 0),
            is_outdated_history=bool(row.is_outdated_history),
        ),
        items=tuple(row_to_item(item) for item in row.items or ()),
        person=msgspec.convert(row.person, Person) if row.person else None,
        barred=row.barred,
        is_approved=row.approved_revision >= row.revision,
        state=row.state,
        code=row.code,
        is_rolling_back=row.is_rolling_back,
        waits_for=row.waits_for,
        hold_state=row.hold_state or "",
        hold_fingerprint=row.hold_fingerprint or "",
        in_history=msgspec.convert(row.in_history, LmsCompletion | None),
    )


def row_to_item(row: Mapping[str, Any]) -> CompletionItem:
    """Convert a row of the ``items`` table, read as JSON."""
    overdue_since = row["overdue_since"]
    return CompletionItem(
        reference=row["reference"],
        change=row["change"],
        content=msgspec.convert(row["content"], CompletionContent),
        state=row["state"],
        replaces=row["replaces"],
        code=row["code"],
        esr_record_id=row["esr_record_id"],
        overdue_since=datetime.fromisoformat(overdue_since).astimezone(LONDON).date() if overdue_since else None,
        written_on=datetime.fromisoformat(row["written_at"]).astimezone(LONDON).date(),
        person_revision=row["person_revision"],
        person=row["person"],
        order=(row["file_number"], row["position"]),
        context=msgspec.convert(row["context"], ItemContext),
    )


async def save_decisions(connection: AsyncConnection, vpd: str, decided: Sequence[EsrChange], now: datetime) -> None:
    """Store completions' new states and next decision dates. The caller must hold their locks."""
    rows = []
    for change in decided:
        case, step = change.case, change.step
        state, waits_for = ("written", "answer") if step.change else (step.state, step.waits_for)
        worklist = (to_json(step.tasks), to_json(step.amendments))
        rows.append((case.person_id, case.key, state, step.code, waits_for, step.fault_column, *worklist, step.look_on))
    await execute_bulk(connection, _SAVE, (*_SAVED_TEXTS, "look_on"), rows, vpd=vpd, now=now)


async def requeue_by_state(connection: AsyncConnection, vpd: str, states: Sequence[str]) -> int:
    """Requeue the completions in these states or on the worklist for the next file, after a change of policy."""
    return (await connection.execute(_REQUEUE, {"vpd": vpd, "state": list(states)})).rowcount


async def record_sent(connection: AsyncConnection, vpd: str, keys: Sequence[CompletionKey]) -> None:
    """Record that ESR did not have these completions before the stage."""
    await execute_bulk(connection, _RECORD, _KEY, keys, vpd=vpd)


async def finish_rollback_of(connection: AsyncConnection, vpd: str, keys: Sequence[CompletionKey]) -> None:
    """Make completions that have left ESR pending again, so that a later approval sends them."""
    await execute_bulk(connection, _FINISH, _KEY, keys, vpd=vpd)


async def start_rollback(connection: AsyncConnection, vpd: str) -> None:
    """Requeue the completions that were sent under the stage, so that the next file withdraws them."""
    await connection.execute(_START, {"vpd": vpd})
    await close_finished_rollback(connection, vpd)


async def close_finished_rollback(connection: AsyncConnection, vpd: str) -> None:
    """Remove the stage if its rollback has nothing left to withdraw."""
    await connection.execute(_CLOSE, {"vpd": vpd})


async def list_by_states(
    connection: AsyncConnection, vpd: str, states: Sequence[str], after: CompletionKey, limit: int
) -> Sequence[Row[Any]]:
    """Return the next completions that are in one of these states."""
    key = (COMPLETIONS.c.person_id, COMPLETIONS.c.key)
    query = select(COMPLETIONS).where(COMPLETIONS.c.vpd == vpd, COMPLETIONS.c.state.in_(states))
    return (await connection.execute(query.where(tuple_(*key) > tuple_(*after)).order_by(*key).limit(limit))).all()


async def fix_go_live_day(connection: AsyncConnection, trust: TrustConfig, today: date) -> None:
    """Store the go-live day once the trust can send completions. The caller must hold the lock on writing files."""
    if not trust.is_planning or await connection.scalar(_IS_APPROVED, {"vpd": trust.vpd}):
        day = await _get_go_live_day(connection, trust.vpd, today)
        await connection.execute(_FIX_GO_LIVE_DAY, {"vpd": trust.vpd, "day": int(day.strftime("%Y%m%d"))})


async def _get_go_live_day(connection: AsyncConnection, vpd: str, today: date) -> date:
    """Return the stored go-live day. Until there is one, return the day of the first completion file, or today."""
    day = await connection.scalar(_GO_LIVE_DAY, {"vpd": vpd})
    return datetime.strptime(day, "%Y%m%d").date() if day else today  # noqa: DTZ007 - only the date is used


async def _build_history_params(connection: AsyncConnection, trust: TrustConfig, today: date) -> dict[str, str]:
    """Return the parameters of ``IS_OUTDATED_HISTORY``."""
    is_limited = trust.completions.history == "newest"
    before = (await _get_go_live_day(connection, trust.vpd, today)).isoformat() if is_limited else ""
    return {"history_before": before, "today": today.isoformat()}


async def requeue_no_longer_outdated(connection: AsyncConnection, trust: TrustConfig, today: date) -> None:
    """Requeue the withheld completions whose newer completion has gone."""
    params = await _build_history_params(connection, trust, today)
    await connection.execute(_REQUEUE_NOT_OUTDATED, {"vpd": trust.vpd} | params)


_KEY: Final = ("person_id", "key")
_KEYS: Final = build_unnest(*_KEY)
IS_ROLLING_BACK: Final = """(CAST(:is_planning AS boolean) AND EXISTS (SELECT FROM outbound.stages s
    WHERE (s.vpd, s.stage, s.state) = (c.vpd, 'completions', 'rolling-back')) AND EXISTS (
    SELECT FROM outbound.earlier_values e WHERE (e.vpd, e.cause, e.person_id, e.kind, e.key) =
        (c.vpd, 'completions', c.person_id, 'completion', c.key)))"""
"""SQL condition: completion ``c`` was sent under the stage, which is being rolled back."""

EMPLOYEE_NUMBER: Final = """(SELECT COALESCE(a.own_person, a.person)->>'employee_number' FROM outbound.accounts a
    WHERE (a.vpd, a.person_id) = (c.vpd, c.person_id))"""
"""SQL: the present employee number of the person of completion ``c``."""

MAY_BE_SENT: Final = f"""(NOT CAST(:is_planning AS boolean)
    OR EXISTS (SELECT FROM outbound.stages WHERE vpd = :vpd AND stage = 'completions'))
AND (NOT CAST(:is_planning AS boolean) OR {IS_ROLLING_BACK} OR EXISTS (
    SELECT FROM (SELECT c.vpd, c.person_id,
        (SELECT p.person FROM outbound.accounts p WHERE (p.vpd, p.person_id) = (c.vpd, c.person_id)) AS person) a
    WHERE {build_stage_condition("completions", "a")}))"""
"""SQL condition: records of completion ``c`` may go into a file. Others stay pending.

The first part is evaluated only once, so a trust without the stage has none of its rows read.
"""

IS_SENDABLE: Final = (
    f"c.file_no <= COALESCE((SELECT g.upto FROM outbound.gates g WHERE g.vpd = c.vpd AND g.stream = 'lms'), 0) "
    f"AND {MAY_BE_SENT}"
)
"""SQL condition: the file that completion ``c`` came in is accounted for, and no plan holds it back."""
_LOCK_PENDING: Final = text(
    "SELECT c.person_id, c.key FROM outbound.completions c WHERE c.vpd = :vpd AND c.look_on <= :day "
    f"AND (c.person_id, c.key) > (:person_id, :key) AND {IS_SENDABLE} "
    "ORDER BY c.person_id, c.key LIMIT :rows FOR UPDATE OF c"
)

_UNDECIDED: Final = text(
    "SELECT person_id, key FROM outbound.completions WHERE vpd = :vpd AND (person_id, key) > (:person_id, :key) "
    "AND (look_on IS NOT NULL OR state IN ('waiting', 'withheld')) ORDER BY person_id, key LIMIT :rows"
)

# OFFSET 0 forces a lookup by key for each row, even before the table has statistics.
_CASES: Final = text(f"""
SELECT c.person_id, c.key, c.revision, c.content, c.withdrawn, c.barred, c.given_up, c.asked, c.state, c.code,
    c.approved_revision, COALESCE(a.own_person, a.person) AS person, c.waits_for,
    CAST(c.tasks AS text), CAST(c.amendments AS text),
    held.state AS hold_state, held.fingerprint AS hold_fingerprint,
    (SELECT own FROM outbound.training_history h, jsonb_array_elements(h.completions) own
        WHERE (h.vpd, h.person_id) = (c.vpd, c.person_id) AND own->>'certification' = c.content->>'certification'
            AND own->>'completed_on' = c.content->>'achieved_on' LIMIT 1) AS in_history,
    {IS_ROLLING_BACK} AS is_rolling_back,
    {IS_OUTDATED_HISTORY} AS is_outdated_history,
    EXISTS (SELECT FROM outbound.mirrors m WHERE (m.vpd, m.person_id, m.competence_id, m.completed_on) =
        (c.vpd, c.person_id, c.content->>'competence_id', c.content->>'achieved_on') AND NOT m.ended) AS mirrored,
    EXISTS (SELECT FROM outbound.completions o CROSS JOIN LATERAL (
        SELECT i.change, i.state FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (o.vpd, o.person_id, o.key)
        ORDER BY i.file_number DESC, i.position DESC LIMIT 1) AS last
        WHERE (o.vpd, o.person_id) = (c.vpd, c.person_id) AND o.key <> c.key AND (o.withdrawn OR o.barred)
        AND o.state IN ('waiting', 'written', 'sent', 'confirmed') AND last.state <> 'rejected'
        AND (last.change, last.state) <> ('withdrawal', 'confirmed')
        AND o.content->>'competence_id' = c.content->>'competence_id'
        AND o.content->>'achieved_on' >= c.content->>'achieved_on') AS after_another,
    (SELECT jsonb_agg(to_jsonb(i) ORDER BY i.file_number, i.position) FROM outbound.items i
        WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)) AS items
FROM {_KEYS} CROSS JOIN LATERAL (SELECT * FROM outbound.completions o
    WHERE (o.vpd, o.person_id, o.key) = (:vpd, t.person_id, t.key) OFFSET 0) c
LEFT JOIN outbound.accounts a ON (a.vpd, a.person_id) = (c.vpd, c.person_id)
LEFT JOIN LATERAL (SELECT state, fingerprint FROM outbound.held_changes h
    WHERE (h.vpd, h.kind, h.key) = (c.vpd, 'esr-completions', c.person_id || '/' || c.key) LIMIT 1) held ON true
ORDER BY c.person_id, c.key
""")

_COMPETENCES: Final = """ARRAY(
    SELECT content->>'competence_id' FROM outbound.completions WHERE (vpd, person_id, key) = (:vpd, t.person_id, t.key)
    UNION ALL
    SELECT content->>'competence_id' FROM outbound.items WHERE (vpd, person_id, key) = (:vpd, t.person_id, t.key))"""
"""SQL: the competence of completion ``t``, and those that it was sent as."""

_OTHERS: Final = text(f"""
SELECT t.person_id, t.key, sent.items, o.amendments, o.given_up = o.revision AS abandoned
FROM {_KEYS} CROSS JOIN LATERAL (
    SELECT DISTINCT i.key FROM outbound.items i WHERE (i.vpd, i.person_id) = (:vpd, t.person_id) AND i.key <> t.key
        AND i.content->>'competence_id' = ANY({_COMPETENCES})) other
CROSS JOIN LATERAL (SELECT * FROM outbound.completions
    WHERE (vpd, person_id, key) = (:vpd, t.person_id, other.key) OFFSET 0) o
CROSS JOIN LATERAL (SELECT jsonb_agg(to_jsonb(i) ORDER BY i.file_number, i.position) AS items FROM outbound.items i
    WHERE (i.vpd, i.person_id, i.key) = (:vpd, t.person_id, other.key)) sent
""")

_REQUEUE_OTHERS: Final = text(f"""
UPDATE outbound.completions SET look_on = '0001-01-01' WHERE vpd = :vpd AND (person_id, key) IN (
    SELECT o.person_id, o.key FROM {_KEYS} CROSS JOIN LATERAL (
        SELECT * FROM outbound.completions WHERE (vpd, person_id) = (:vpd, t.person_id) AND key <> t.key
            AND (look_on IS NULL OR code = 'O107') AND content->>'competence_id' = ANY({_COMPETENCES})
        ORDER BY key FOR UPDATE) o)
RETURNING key
""")

_SAVED_TEXTS: Final = (*_KEY, "state", "code", "waits_for", "fault_column", "tasks", "amendments")
_SAVE: Final = text(f"""
UPDATE outbound.completions c SET state = t.state, code = t.code, waits_for = t.waits_for, look_on = t.look_on,
    fault_column = t.fault_column, asked = false, tasks = CAST(t.tasks AS jsonb),
    amendments = c.amendments || CAST(t.amendments AS jsonb),
    stopped_at = CASE WHEN t.waits_for = 'operator' THEN COALESCE(c.stopped_at, :now) ELSE c.stopped_at END
FROM {build_unnest(*_SAVED_TEXTS, look_on="date")} WHERE (c.vpd, c.person_id, c.key) = (:vpd, t.person_id, t.key)
""")

_REQUEUE: Final = text(
    "UPDATE outbound.completions SET look_on = '0001-01-01' "
    f"WHERE vpd = :vpd AND (state = ANY(CAST(:state AS text[])) OR {HAS_TASKS})"
)

_RECORD: Final = text(
    "INSERT INTO outbound.earlier_values (vpd, cause, person_id, kind, key, value) "
    f"SELECT :vpd, 'completions', t.person_id, 'completion', t.key, '{{}}' FROM {_KEYS} ON CONFLICT DO NOTHING"
)

_FINISH: Final = text(f"""
WITH done AS (DELETE FROM outbound.earlier_values e USING {_KEYS}
    WHERE (e.vpd, e.cause, e.person_id, e.kind, e.key) = (:vpd, 'completions', t.person_id, 'completion', t.key)
    RETURNING e.person_id, e.key)
UPDATE outbound.completions c SET look_on = '0001-01-01' FROM done
WHERE (c.vpd, c.person_id, c.key) = (:vpd, done.person_id, done.key)
""")

_START: Final = text("""
UPDATE outbound.completions SET look_on = '0001-01-01' WHERE (vpd, person_id, key) IN (
    SELECT c.vpd, c.person_id, c.key FROM outbound.completions c
    JOIN outbound.earlier_values e USING (vpd, person_id, key)
    WHERE c.vpd = :vpd AND e.cause = 'completions' ORDER BY 1, 2, 3 FOR UPDATE OF c)
""")

_CLOSE: Final = text(
    "DELETE FROM outbound.stages WHERE vpd = :vpd AND stage = 'completions' AND state = 'rolling-back' "
    "AND NOT EXISTS (SELECT FROM outbound.earlier_values WHERE vpd = :vpd AND cause = 'completions')"
)

_IS_APPROVED: Final = text(
    "SELECT true FROM outbound.stages WHERE vpd = :vpd AND stage = 'completions' AND state = 'approved'"
)

_FIX_GO_LIVE_DAY: Final = text(
    "INSERT INTO outbound.counters (vpd, name, value) VALUES (:vpd, 'go_live', :day) ON CONFLICT DO NOTHING"
)

_GO_LIVE_DAY: Final = text("""
SELECT COALESCE((SELECT CAST(value AS text) FROM outbound.counters WHERE vpd = :vpd AND name = 'go_live'),
    (SELECT to_char(current_run, 'YYYYMMDD') FROM outbound.outfiles WHERE vpd = :vpd ORDER BY number LIMIT 1))
""")

_REQUEUE_NOT_OUTDATED: Final = text(f"""
UPDATE outbound.completions SET look_on = '0001-01-01' WHERE (vpd, person_id, key) IN (
    SELECT c.vpd, c.person_id, c.key FROM outbound.completions c
    WHERE c.vpd = :vpd AND c.code = '{WITHHELD_CODE}' AND c.look_on IS NULL AND NOT {IS_OUTDATED_HISTORY}
    ORDER BY 1, 2, 3 FOR UPDATE OF c)
""")
