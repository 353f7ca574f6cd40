"""Stores ESR's confirmation of each item and summarises it on the completion's decision.

An item is a record in a completion file. If a completion has several, the last one sent determines its status.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared import events
from shared.contracts.completions.confirmation_codes.remedies import get_remedy
from shared.db.bulk import build_unnest, execute_bulk

ConfirmationEvent = events.CompletionAnswer | events.ConfirmationOverdue

LAST_SENT_FIRST: Final = "a.file_number DESC, a.sent_file DESC, a.position DESC"
"""SQL order of a completion's answers ``a``. Files that have no number come first, in the order of their names."""


def filter_confirmations(received: Iterable[events.Event]) -> list[ConfirmationEvent]:
    """Return the events that report an item's status in ESR."""
    return [event for event in received if isinstance(event, events.CompletionAnswer | events.ConfirmationOverdue)]


def list_affected_people(confirmations: Iterable[ConfirmationEvent]) -> set[tuple[str, str]]:
    """Return the trust and person ID of each item that may change a decision.

    ESR may have reported a deletion before it confirmed the withdrawal, and a mapping may have moved before ESR refused
    the content.
    """
    return {
        (event.vpd, event.person_id)
        for event in confirmations
        if event.change == "withdrawal"
        or (isinstance(event, events.CompletionRejected) and get_remedy(event.code) == "content")
    }


async def find_people_with_doubts(
    connection: AsyncConnection, confirmations: Iterable[ConfirmationEvent]
) -> set[tuple[str, str]]:
    """Return the trust and person ID of each item whose completion counts only once ESR has it."""
    keys = sorted({(event.vpd, event.person_id, event.key) for event in confirmations})
    rows = await execute_bulk(connection, _DOUBTED, ("vpd", "person_id", "key"), keys)
    return {(row.vpd, row.person_id) for row in rows}


async def save_confirmations(
    connection: AsyncConnection, confirmations: Sequence[ConfirmationEvent], now: datetime
) -> None:
    """Store confirmations. The highest revision wins in any order of arrival, and any reply replaces overdue."""
    newest: dict[tuple[str, str, int, str], ConfirmationEvent] = {}
    for event in confirmations:
        identity = (event.vpd, event.sent_file, event.position, event.reference)
        if identity not in newest or _revision(newest[identity]) <= _revision(event):
            newest[identity] = event
    if newest:
        columns = _columns([newest[key] for key in sorted(newest)], now)
        changed = {tuple(row) for row in await connection.execute(_UPSERT_CONFIRMATIONS, columns)}
        await execute_bulk(connection, _SUMMARISE, ("vpd", "person_id", "key"), sorted(changed))


def _revision(event: ConfirmationEvent) -> int:
    return event.revision if isinstance(event, events.CompletionAnswer) else 0


def _state(event: ConfirmationEvent) -> str:
    if isinstance(event, events.ConfirmationOverdue):
        return "overdue"
    return "confirmed" if isinstance(event, events.CompletionConfirmed) else "rejected"


def _columns(confirmations: Iterable[ConfirmationEvent], now: datetime) -> dict[str, object]:
    ordered = list(confirmations)
    return {
        "vpd": [event.vpd for event in ordered],
        "person_id": [event.person_id for event in ordered],
        "key": [event.key for event in ordered],
        "sent_file": [event.sent_file for event in ordered],
        "file_number": [event.file_number for event in ordered],
        "position": [event.position for event in ordered],
        "reference": [event.reference for event in ordered],
        "change": [event.change for event in ordered],
        "state": [_state(event) for event in ordered],
        "code": [event.code if isinstance(event, events.CompletionAnswer) else "" for event in ordered],
        **{
            name: [getattr(event, name) if isinstance(event, events.CompletionConfirmed) else "" for event in ordered]
            for name in ("esr_record_id", "competence_id", "achieved_on", "expires_on")
        },
        "revision": [_revision(event) for event in ordered],
        "heard_at": now,
    }


_UPSERT_CONFIRMATIONS: Final = text("""
    INSERT INTO competency.answers AS held (vpd, person_id, key, sent_file, position, reference, change, state, code,
        esr_record_id, competence_id, achieved_on, expires_on, revision, file_number, heard_at)
    SELECT vpd, person_id, key, sent_file, position, reference, change, state, code, esr_record_id, competence_id,
        achieved_on, expires_on, revision, file_number, CAST(:heard_at AS timestamptz)
    FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[]), CAST(:sent_file AS text[]),
        CAST(:position AS int[]), CAST(:reference AS text[]), CAST(:change AS text[]), CAST(:state AS text[]),
        CAST(:code AS text[]), CAST(:esr_record_id AS text[]), CAST(:competence_id AS text[]),
        CAST(:achieved_on AS text[]), CAST(:expires_on AS text[]), CAST(:revision AS bigint[]),
        CAST(:file_number AS int[]))
        AS t(vpd, person_id, key, sent_file, position, reference, change, state, code, esr_record_id, competence_id,
            achieved_on, expires_on, revision, file_number)
    ON CONFLICT (vpd, person_id, key, sent_file, position) DO UPDATE SET state = excluded.state, code = excluded.code,
        esr_record_id = excluded.esr_record_id, competence_id = excluded.competence_id,
        achieved_on = excluded.achieved_on, expires_on = excluded.expires_on, revision = excluded.revision,
        heard_at = excluded.heard_at, file_number = greatest(held.file_number, excluded.file_number)
    WHERE held.revision < excluded.revision OR (held.state = 'overdue' AND excluded.state <> 'overdue')
    RETURNING held.vpd, held.person_id, held.key
""")

_DOUBTED: Final = text(f"""
SELECT t.vpd, t.person_id FROM {build_unnest("vpd", "person_id", "key")} CROSS JOIN LATERAL (
    SELECT decision FROM competency.decisions
    WHERE (vpd, person_id, source, key) = (t.vpd, t.person_id, 'lms', t.key) OFFSET 0) d
WHERE 'true' IN (d.decision -> 'provenance' ->> 'is_doubted', d.decision -> 'provenance' ->> 'is_uncounted')
""")

_SUMMARISE: Final = text(f"""
WITH last AS (
    SELECT DISTINCT ON (a.vpd, a.person_id, a.key) a.* FROM competency.answers a
    JOIN {build_unnest("vpd", "person_id", "key")} USING (vpd, person_id, key)
    ORDER BY a.vpd, a.person_id, a.key, {LAST_SENT_FIRST}
)
UPDATE competency.decisions d SET answer = trim(CASE WHEN last.change IN ('new', 'resend') THEN ''
    ELSE last.change || ' ' END || last.state || ' ' || last.code)
FROM last WHERE (d.vpd, d.person_id, d.source, d.key) = (last.vpd, last.person_id, 'lms', last.key)
""")
