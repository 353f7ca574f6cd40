"""The one list of accounts and training that need attention, and an operator's decisions about it.

It joins four sources: differences that a check could not settle, bookings that it found lost, copies that stayed in the
LMS after ESR corrected or removed them, and conflicts that ``competency`` found. Only the first two need a driver that
can read.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date, datetime
from typing import TYPE_CHECKING, Any, Final

from msgspec.structs import replace
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.copies import Delivery
from services.outbound.model.drift import DifferenceCode
from services.outbound.store import decision_store
from services.outbound.store.accounts.handover_store import IS_HANDED_OVER
from services.outbound.store.conditions import (
    IS_ENDED_ECHO,
    IS_LIVE,
    IS_REJECTED_REPAIR,
    NOT_EMPLOYED_CODES,
    UNWANTED_COPIES,
    build_deletion_condition,
)
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.reconciliation import difference_store, run_store
from services.outbound.store.schema import HAS_LOST_BOOKINGS, UNWANTED_IN_LMS
from services.outbound.store.to_lms import delivery_store
from shared.errors import DecisionError
from shared.events import ConflictCode

if TYPE_CHECKING:  # slow to import, and the status of a folder does not need them
    from shared.contracts.lms.reconciliation import DifferenceDecision, DifferenceQuery


EntryRow = Row[*tuple[Any, ...]]

SUBJECT: Final = "differences"
_SETTLED_BY_HAND: Final = (DifferenceCode.ACCOUNT_LEFT_OVER, DifferenceCode.JOB_LEFT_OVER, DifferenceCode.ECHOED_TO_ESR)


async def list_entries(connection: AsyncConnection, vpd: str, day: date, query: DifferenceQuery) -> Sequence[EntryRow]:
    """Return a page of the entries in a view, in order of person and ID."""
    person_id, _, entry_id = query.after.rpartition("/")
    params = {"vpds": [vpd], "day": day, "view": query.view, "code": query.code, "limit": query.limit}
    rows = await connection.execute(_PAGE, params | {"person_id": person_id, "id": entry_id})
    entries = rows.all()
    if not entries:
        _check_code(query.code)
    return entries


async def count_entries(connection: AsyncConnection, vpds: Sequence[str], day: date) -> Sequence[EntryRow]:
    """Count the entries that need attention, as rows of ``vpd``, ``code`` and ``number``."""
    return (await connection.execute(text(COUNT_QUERY), {"vpds": list(vpds), "day": day})).all()


async def decide(
    connection: AsyncConnection, vpd: str, now: datetime, decision: DifferenceDecision
) -> tuple[int, int | None]:
    """Accept or repair one entry, or all with a code. Return their number and any repair run. Raises DecisionError."""
    params = {"vpds": [vpd], "day": now.date(), "id": decision.id, "code": decision.code}
    rows = (await connection.execute(_CHOSEN, params)).all()
    if not rows:
        _check_code(decision.code)
        raise DecisionError("no difference that needs attention has this ID or code. Copy it from the list")
    if decision.id and len(rows) > 1:
        raise DecisionError("several differences have an ID that starts like this. Give more of it")
    if len(rows) != decision.expected:
        raise DecisionError(f"the number of differences is not {decision.expected}. Check them again before you decide")
    if decision.decision == "accept":
        await difference_store.accept(connection, vpd, [(row.person_id, row.id, row.facts) for row in rows])
        run = None
    else:
        run = await _repair(connection, vpd, now, rows)
    details = {"code": rows[0].code, "differences": len(rows), "id": rows[0].id if decision.id else ""}
    subject = rows[0].person_id if decision.id else SUBJECT
    audited = AuditedDecision(
        subject,
        decision.decision,
        decision.who,
        decision.why,
        details,
        action=f"reconciliation: {decision.decision}",
        about=decision.id or decision.code,
        person_ids={row.person_id for row in rows},
    )
    await decision_store.record_decision(connection, vpd, audited, now)
    return len(rows), run


async def prune_acceptances(connection: AsyncConnection, vpd: str, day: date) -> None:
    """Forget acceptances whose entry has gone or changed, so that the same difference is reported if it recurs."""
    await connection.execute(_PRUNE, {"vpd": vpd, "vpds": [vpd], "day": day})


def _check_code(code: str) -> None:
    """Reject a misspelt code, because an empty list would read as all clear."""
    known = sorted({*DifferenceCode, *ConflictCode})
    if code and code not in known:
        raise DecisionError(f"there is no such code. The codes are: {', '.join(known)}")


async def _repair(connection: AsyncConnection, vpd: str, now: datetime, rows: Sequence[EntryRow]) -> int:
    if not all(map(can_repair, rows)):
        raise DecisionError("the bridge cannot repair this difference. Follow its advice, or accept it")
    kept = {(vpd, row.source_person_id, row.key): _withdraw_copies for row in rows if row.source == "delivery"}
    await delivery_store.change_deliveries(connection, kept)
    await difference_store.order_repairs(connection, vpd, [row.id for row in rows])
    return await run_store.request(connection, vpd, now)


def _withdraw_copies(delivery: Delivery) -> Delivery:
    if delivery.state != "withdrawn":  # ESR has sent it again in the meantime
        return delivery
    retired = delivery.retired | delivery.written
    return replace(delivery, state="withdrawing", ended="withdrawn", retired=retired, withdrawals=delivery.written)


def can_repair(row: EntryRow) -> bool:
    """Whether an operator can have the bridge repair an entry."""
    if row.source == "check":
        return row.view != "repairs" and row.code not in _SETTLED_BY_HAND
    return bool(row.code == DifferenceCode.COPY_KEPT)


_OF_TRUSTS: Final = "= ANY(CAST(:vpds AS text[]))"

_FROM_CHECKS: Final = f"""
SELECT vpd, 'check' AS source, id, facts, person_id, code, state, change->>'kind' AS kind,
    change->>'reference' AS reference, change->>'completed_on' AS completed_on,
    change->>'lms_completed_on' AS lms_completed_on, refusal, '' AS message,
    change->>'source_person_id' AS source_person_id, change->>'source_key' AS key
FROM outbound.differences d WHERE vpd {_OF_TRUSTS} AND state NOT IN ('noted', 'ignored') AND NOT {IS_ENDED_ECHO}
"""

_FROM_BOOKINGS: Final = f"""
SELECT vpd, 'booking', left(md5(concat_ws('/', person_id, 'booking', b->>'lms_id')), 16), '', person_id,
    '{DifferenceCode.BOOKING_LOST}', 'conflict', 'booking', concat(b->>'seminar', ' on ' || NULLIF(b->>'day', '')),
    '', '', '', '', '', ''
FROM outbound.observed_accounts, jsonb_array_elements(account->'lost_bookings') b
WHERE vpd {_OF_TRUSTS} AND {HAS_LOST_BOOKINGS}
"""

_FROM_DELIVERIES: Final = f"""
SELECT d.vpd, 'delivery', left(md5(concat_ws('/', d.person_id, d.key, c.certification, c.completed_on)), 16),
    d.state, d.person_id, CASE WHEN d.state = 'withdrawn' THEN '{DifferenceCode.COPY_KEPT}'
        ELSE '{DifferenceCode.COPY_NOT_WITHDRAWN}' END,
    'conflict', CASE WHEN c.certification = '' THEN 'evidence' ELSE 'certification' END, r.reference, c.completed_on,
    '', CASE WHEN d.state = 'withdrawn' THEN '' ELSE d.code END, '', d.person_id, d.key
FROM (SELECT * FROM outbound.deliveries WHERE vpd {_OF_TRUSTS} AND {UNWANTED_IN_LMS}) d
CROSS JOIN LATERAL jsonb_to_recordset({UNWANTED_COPIES}) AS c(certification text, completed_on text)
CROSS JOIN LATERAL (SELECT COALESCE(NULLIF(c.certification, ''), d.key) AS reference) r
WHERE (COALESCE(CAST(NULLIF(d.content->>'expires_on', '') AS date) - CAST(d.content->>'achieved_on' AS date)
        + CAST(NULLIF(c.completed_on, '') AS date) >= :day, true)
    OR EXISTS (SELECT FROM outbound.training_history h, jsonb_array_elements(h.left_over) shown
        WHERE h.vpd = d.vpd AND h.person_id = d.person_id AND shown->>'certification' = c.certification
        AND shown->>'completed_on' = c.completed_on AND CAST(NULLIF(shown->>'expires_on', '') AS date) >= :day))
    AND NOT {IS_HANDED_OVER} AND NOT {build_deletion_condition("c.certification")}
    AND NOT EXISTS (SELECT FROM outbound.deliveries n WHERE n.vpd = d.vpd AND n.person_id = d.person_id
        AND {IS_LIVE.format(row="n")} AND n.kind = 'certification' AND n.content->>'certification' = c.certification
        AND n.content->>'achieved_on' >= c.completed_on)
    AND NOT EXISTS (SELECT FROM outbound.training_history h, jsonb_array_elements(h.completions) own
        WHERE h.vpd = d.vpd AND h.person_id = d.person_id AND own->>'certification' = c.certification
        AND own->>'completed_on' >= c.completed_on)
    AND NOT EXISTS (SELECT FROM outbound.differences g WHERE (g.vpd, g.person_id) = (d.vpd, d.person_id)
        AND g.code = '{DifferenceCode.COPY_GONE}' AND g.change->>'reference' = r.reference
        AND g.change->>'completed_on' = c.completed_on)
"""
"""Copies that stayed, unless they have expired, are outdated or still wanted, or were seen to be gone.

A copy is taken to be valid for as long as the delivery's latest content, or longer if the LMS says so. Totara
calculates its own expiry, so it does not follow one that ESR has shortened.
"""

_IS_REJECTED_FOR_LEAVER: Final = (
    f"w.state = 'rejected' AND w.code IN {NOT_EMPLOYED_CODES} AND NOT (w.withdrawn OR w.barred)"
)

_IS_AHEAD_OF_FEED: Final = """EXISTS (SELECT FROM outbound.outcome_checks k JOIN outbound.items i USING (vpd)
    WHERE (i.vpd, i.person_id, i.key) = (w.vpd, w.person_id, w.key) AND k.sources->>'esr_delay' <> ''
        AND date(i.written_at AT TIME ZONE 'Europe/London') >= CAST(k.sources->>'esr_up_to' AS date))"""
"""SQL condition: ESR's feed has stopped, and so cannot have shown the last change of the completion ``w``."""

_IS_WORKLIST_MATTER: Final = f"""EXISTS (
    SELECT FROM outbound.completions w WHERE (w.vpd, w.person_id) = (h.vpd, h.person_id) AND CASE c->>'code'
        WHEN '{ConflictCode.STILL_IN_ESR}' THEN EXISTS (SELECT FROM jsonb_array_elements(w.tasks) task
            WHERE task->'held'->>'competence_id' = c->>'competence_id'
                AND task->'held'->>'achieved_on' = c->>'achieved_on')
            OR ({_IS_REJECTED_FOR_LEAVER} OR {_IS_AHEAD_OF_FEED}) AND EXISTS (SELECT FROM outbound.items i
                WHERE (i.vpd, i.person_id, i.key, i.state) = (w.vpd, w.person_id, w.key, 'confirmed')
                AND i.content->>'competence_id' = c->>'competence_id' AND i.content->>'achieved_on' = c->>'achieved_on')
        WHEN '{ConflictCode.CHANGED_IN_ESR}' THEN w.key = c->>'key' AND (w.tasks <> '[]'
            OR w.amendments <> '{{}}' AND (w.state <> 'confirmed' OR NOT EXISTS (
                SELECT FROM outbound.esr_records r WHERE (r.vpd, r.person_id, r.competence_id, r.achieved_on) =
                    (w.vpd, w.person_id, c->>'competence_id', c->>'achieved_on')
                AND r.revision > (SELECT max(COALESCE(CAST(i.context->>'feed_revision' AS bigint), 0))
                    FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (w.vpd, w.person_id, w.key))))) END)"""
"""SQL condition: conflict ``c`` only repeats an entry of the worklist or a stopped feed, or an entry was carried out.

A completion that is sent again can have a conflict again once ESR has shown it.
"""

_HAS_KNOWN_CAUSE: Final = f"""(c->>'code' = '{ConflictCode.VALIDITY_DIFFERS}' AND EXISTS (
    SELECT FROM outbound.differences g WHERE (g.vpd, g.person_id) = (h.vpd, h.person_id)
        AND g.change->>'reference' = c->>'certification' AND g.change->>'completed_on' >= c->>'achieved_on'
        AND g.state NOT IN ('noted', 'ignored')))"""
"""SQL condition: conflict ``c`` follows from a difference, such as a purge or a loss, that has its own entry."""

_IS_ASKED_BY_HOLD: Final = f"""(c->>'code' = '{ConflictCode.IMPOSSIBLE_DATE}' AND EXISTS (
    SELECT FROM outbound.completions w WHERE (w.vpd, w.person_id, w.key) = (h.vpd, h.person_id, c->>'key')
        AND NOT w.withdrawn AND strpos(w.content->>'doubt', 'the expiry is') > 0))"""
"""SQL condition: conflict ``c`` is a mistyped expiry, about which the hold of completions for ESR asks."""

_FROM_COMPETENCY: Final = f"""
SELECT h.vpd, 'competency', left(md5(concat_ws('/', h.person_id, c->>'code', c->>'key')), 16), md5(CAST(c AS text)),
    h.person_id, c->>'code', 'conflict', 'certification',
    COALESCE(NULLIF(c->>'certification', ''), c->>'competence_id'), c->>'achieved_on', '', '', c->>'message', '', ''
FROM outbound.training_history h, jsonb_array_elements(h.conflicts) c WHERE h.vpd {_OF_TRUSTS} AND h.conflicts <> '[]'
    AND NOT {_IS_WORKLIST_MATTER} AND NOT {_HAS_KNOWN_CAUSE} AND NOT {_IS_ASKED_BY_HOLD}
"""


_ENTRIES: Final = f"""WITH entries AS (
    SELECT e.*, CASE WHEN {IS_REJECTED_REPAIR.format(row="e")} THEN 'accepted'
        WHEN e.state NOT IN ('conflict', 'returned', 'refused') THEN 'repairs'
        WHEN x.id IS NULL THEN 'attention' ELSE 'accepted' END AS view
    FROM ({_FROM_CHECKS} UNION ALL {_FROM_BOOKINGS}
        UNION ALL {_FROM_DELIVERIES} UNION ALL {_FROM_COMPETENCY}) e
    LEFT JOIN outbound.accepted_differences x ON (x.vpd, x.id, x.facts) = (e.vpd, e.id, e.facts)
)"""

_PAGE: Final = text(f"""{_ENTRIES}
SELECT e.*, (SELECT d.content->>'competence_name' FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id, d.key) = (e.vpd, e.source_person_id, e.key)) AS name
FROM entries e WHERE (view = :view OR state = 'held' AND :view = 'repairs')
    AND :code IN ('', code) AND (person_id, id) > (:person_id, :id)
ORDER BY person_id, id LIMIT :limit
""")

OPEN_ENTRIES: Final = f"""{_ENTRIES}
SELECT * FROM entries WHERE view = 'attention' AND state IN ('conflict', 'returned', 'refused')
"""

COUNT_QUERY: Final = f"SELECT vpd, code, count(*) AS number FROM ({OPEN_ENTRIES}) listed GROUP BY 1, 2 ORDER BY 1, 2"

_CHOSEN: Final = text(f"""{_ENTRIES}
SELECT DISTINCT ON (id) * FROM entries
WHERE :id <> '' AND starts_with(id, :id) AND view <> 'repairs' OR code = :code AND view = 'attention' ORDER BY id
""")

_PRUNE: Final = text(f"""{_ENTRIES}
DELETE FROM outbound.accepted_differences WHERE vpd = :vpd
    AND id NOT IN (SELECT id FROM entries WHERE view = 'accepted')
""")
