"""Loads what the answers about some people need."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date, datetime
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.answers import AccountFacts, Delays, LocatedCompletion, LocatedCopy
from services.outbound.model.copies import RESTORE_KEY_PREFIX
from services.outbound.model.drift import DifferenceCode
from services.outbound.model.holds import HoldKind
from services.outbound.model.outcomes import Miss
from services.outbound.store.accounts.people_store import load_accounts
from services.outbound.store.conditions import build_stage_condition
from services.outbound.store.outcomes.judgements import load_obstacles
from services.outbound.store.reconciliation.observed_store import load_observed_accounts
from services.outbound.store.schema import MAY_BE_CASE
from services.outbound.store.states import COMPLETION_STATE, COPY_STATE, select_last_item
from services.outbound.store.to_esr.completion_store import MAY_BE_SENT
from services.outbound.store.to_lms import site_store
from shared.audit.hashes import get_staff_key, hash_person_id
from shared.config import TrustConfig
from shared.contracts.attention.answers import StoppedCompletions
from shared.contracts.attention.outcomes import Outcome
from shared.contracts.attention.states import CompletionState, CopyState
from shared.contracts.lms.plan import STAGE_LABELS

_DECISIONS: Final = {
    CompletionState.ABANDONED: "completions: settle",
    CompletionState.WITHDRAWING: "completions: withdraw",
    CompletionState.WITHDRAWN: "completions: withdraw",
}


async def load_account_facts(
    connection: AsyncConnection, trust: TrustConfig, people: Sequence[str], today: date
) -> list[AccountFacts]:
    """Return the facts of those of these people who are known, in order of ID."""
    rows = await load_accounts(connection, trust.vpd, people)
    observed = await load_observed_accounts(connection, trust.vpd, people)
    obstacles = await load_obstacles(connection, trust.vpd, people, today)
    misses: dict[str, list[Miss]] = defaultdict(list)
    if not trust.is_planning:  # any that are stored are from before it went back to plan mode
        for stored in await connection.execute(_MISSES, {"vpd": trust.vpd, "people": people}):
            misses[stored.person_id].append(msgspec.convert(stored._asdict(), Miss))
    is_current = not trust.is_planning and bool(await connection.scalar(_IS_CURRENT, {"vpd": trust.vpd, "day": today}))
    return [
        AccountFacts(row, observed.get(row.person_id), obstacles[row.person_id], misses[row.person_id], is_current)
        for row in rows
    ]


async def list_starters(connection: AsyncConnection, vpd: str, first: date, last: date) -> list[str]:
    """Return the applicants, those hired in a period, and the records that hold their accounts."""
    return list(await connection.scalars(_STARTERS, {"vpd": vpd, "first": str(first), "last": str(last)}))


async def load_delays(connection: AsyncConnection, trust: TrustConfig, people: Sequence[str]) -> dict[str, Delays]:
    """Return what keeps back all writes for each of some people."""
    error = await site_store.get_error(connection, trust.vpd)
    params = {"vpd": trust.vpd, "people": people, "is_planning": trust.is_planning}
    delays = {}
    for row in (await connection.execute(_OPEN_STAGES, params)).mappings():
        delays[row["person_id"]] = Delays([stage for stage in STAGE_LABELS if not row[stage]], error)
    return delays


async def locate_copies(connection: AsyncConnection, vpd: str, people: Sequence[str], today: date) -> list[LocatedCopy]:
    """Return where these people's training from ESR is."""
    copies = []
    for row in await connection.execute(_COPIES, {"vpd": vpd, "people": people, "day": today}):
        who = ""
        if row.state == CopyState.DECLINED:
            who = await find_rejecter(connection, vpd, HoldKind.LMS_COMPLETIONS, row.person_id, row.key)
        copies.append(msgspec.convert(row._asdict() | {"decided_by": who}, LocatedCopy))
    return copies


async def locate_completions(
    connection: AsyncConnection, trust: TrustConfig, people: Sequence[str], today: date
) -> list[LocatedCompletion]:
    """Return where these people's completions are."""
    vpd = trust.vpd
    params = {"vpd": vpd, "people": people, "day": today, "is_planning": trust.is_planning}
    completions = []
    for row in await connection.execute(_COMPLETIONS, params):
        who = ""
        if row.state == CompletionState.DECLINED:
            who = await find_rejecter(connection, vpd, HoldKind.ESR_COMPLETIONS, row.person_id, row.key)
        elif row.state in _DECISIONS and (row.is_barred or row.is_abandoned):
            values = {"vpd": vpd, "action": _DECISIONS[row.state], "person_id": row.person_id, "key": row.key}
            who = await connection.scalar(_DECIDER, values) or ""
        state = CompletionState.PLANNED if row.state == CompletionState.WAITING and not row.may_be_sent else row.state
        completions.append(msgspec.convert(row._asdict() | {"state": state, "decided_by": who}, LocatedCompletion))
    return completions


async def find_rejecter(connection: AsyncConnection, vpd: str, kind: HoldKind, person_id: str, key: str = "") -> str:
    """Return who rejected a held change. The audit trail names people and not changes, so there may be several."""
    person = hash_person_id(await get_staff_key(connection, vpd), vpd, person_id)
    params = {"vpd": vpd, "kind": kind, "key": f"{person_id}/{key}" if key else person_id, "person": person}
    return " or ".join(await connection.scalars(_REJECTERS, params))


async def load_stopped_completions(connection: AsyncConnection, vpd: str, now: datetime) -> StoppedCompletions:
    """Return the completions that wait for someone."""
    stopped = StoppedCompletions(states={}, rejected={})
    for row in await connection.execute(_STOPPED, {"vpd": vpd, "day": now.date()}):
        stopped.states[row.state] = stopped.states.get(row.state, 0) + len(row.references)
        if row.is_rejected and row.state in (CompletionState.REJECTED, CompletionState.WORKLIST):
            stopped.rejected.setdefault(row.code, []).extend(row.references)
    return stopped


_OF_PEOPLE: Final = "vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
_REFERENCE: Final = f"COALESCE({select_last_item('i.reference')}, '')"

_MISSES: Final = text(f"SELECT * FROM outbound.outcome_misses WHERE {_OF_PEOPLE} ORDER BY outcome, subject")

_IS_CURRENT: Final = text(f"""
SELECT true FROM outbound.outcome_checks, jsonb_to_recordset(figures) AS f(outcome text, unreadable text)
WHERE vpd = :vpd AND date(judged_at AT TIME ZONE 'Europe/London') = :day AND NOT has_news
    AND f.outcome = '{Outcome.STARTERS_READY}' AND COALESCE(f.unreadable, '') = ''
""")

_STARTERS: Final = text("""
SELECT DISTINCT unnest(ARRAY[person_id, COALESCE(person->>'same_as', '')]) FROM outbound.accounts
WHERE vpd = :vpd AND (person->>'state' = 'applicant' OR person->>'hire_date' BETWEEN :first AND :last)
""")

_OPEN_STAGES: Final = text(f"""
SELECT a.person_id, {", ".join(f"{build_stage_condition(stage, 'a')} AS {stage}" for stage in STAGE_LABELS)}
FROM (SELECT CAST(:vpd AS text) AS vpd, t.person_id,
    (SELECT person FROM outbound.accounts WHERE (vpd, person_id) = (:vpd, t.person_id)) AS person
    FROM unnest(CAST(:people AS text[])) AS t(person_id)) a
""")

_TITLE: Final = "concat_ws(', ', NULLIF(content->>'certification', ''), content->>'achieved_on') AS title"

_COPIES: Final = text(f"""
SELECT person_id, key, code, {COPY_STATE} AS state, {_TITLE}, EXISTS (SELECT FROM outbound.deliveries w
    WHERE (w.vpd, w.person_id) = (d.vpd, d.person_id) AND w.written @> jsonb_build_array(jsonb_build_object(
        'certification', d.content->'certification', 'completed_on', d.content->'achieved_on'))) AS is_correction
FROM outbound.deliveries d WHERE {_OF_PEOPLE}
UNION ALL SELECT person_id, concat(CAST(:restore_prefix AS text), key), '', '{CopyState.LOST}', {_TITLE}, false
FROM outbound.completions c WHERE {_OF_PEOPLE} AND EXISTS (SELECT FROM outbound.differences x
    WHERE (x.vpd, x.person_id, x.code) = (c.vpd, c.person_id, '{DifferenceCode.COMPLETION_MISSING}')
    AND (x.change->>'reference', x.change->>'completed_on') = (content->>'certification', content->>'achieved_on')
    AND x.state <> 'repaired')
""").bindparams(restore_prefix=RESTORE_KEY_PREFIX)
"""ESR's training, and the LMS's own that it has lost."""

_IS_LOADED: Final = select_last_item(
    "i.change <> 'withdrawal' AND i.content->'achieved_on' = c.content->'achieved_on'", "i.state = 'confirmed'"
)

_COMPLETIONS: Final = text(f"""
SELECT person_id, key, code, {COMPLETION_STATE} AS state, {_REFERENCE} AS reference, fault_column, look_on, {_TITLE},
    NOT (withdrawn OR barred) AS is_active, barred AS is_barred, (given_up = revision) IS TRUE AS is_abandoned,
    {select_last_item("i.state IN ('sent', 'rejected')")} IS TRUE AS is_unloaded, {MAY_BE_SENT} AS may_be_sent,
    {_IS_LOADED} IS TRUE AS is_correction, approved_revision >= revision AS is_approved
FROM outbound.completions c WHERE {_OF_PEOPLE}
""")

_STOPPED: Final = text(f"""
SELECT {COMPLETION_STATE} AS state, code, c.state = 'rejected' AS is_rejected, array_agg({_REFERENCE}) AS references
FROM outbound.completions c
WHERE vpd = :vpd AND ({MAY_BE_CASE} OR c.state IN ('rejected', 'overdue', 'waiting') OR tasks <> '[]') GROUP BY 1, 2, 3
""")

_DECIDER: Final = text("""
SELECT who FROM settings.audit WHERE (vpd, history, action) = (:vpd, 'decisions', :action)
    AND key = ANY(ARRAY(SELECT reference FROM outbound.items WHERE (vpd, person_id, key) = (:vpd, :person_id, :key))
        || CAST(:person_id AS text))
    AND details->>'key' = :key ORDER BY id DESC LIMIT 1
""")

_REJECTERS: Final = text("""
SELECT DISTINCT who FROM (
    SELECT a.who, a.decided_at, h.since, max(a.decided_at) OVER () AS latest
    FROM settings.audit a JOIN outbound.held_changes h ON (h.vpd, h.kind) = (a.vpd, a.key)
    WHERE (a.vpd, a.history, a.key, a.action, h.key) = (:vpd, 'decisions', :kind, 'approvals: reject', :key)
        AND CAST(CAST(:person AS text) AS uuid) = ANY(a.people)
) rejections WHERE decided_at >= LEAST(since, latest) ORDER BY who
""")
"""A suspension can be rejected before the day on which it is held."""
