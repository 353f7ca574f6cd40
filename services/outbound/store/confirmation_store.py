"""Stores events as the desired state of completions and ESR's confirmations. All updates commute.

Any change to a completion requeues it for a decision by setting ``look_on`` to the earliest date.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store import desired_store
from services.outbound.store.counter_store import FILES_READ_COUNTER
from shared import events

COMPLETION_EVENTS: Final = (events.CertificationCompleted, events.CertificationWithdrawn)


async def upsert_completions(
    connection: AsyncConnection, received: Sequence[events.CertificationCompleted | events.CertificationWithdrawn]
) -> None:
    """Store each completion's latest revision, even if it has already been sent."""
    newest: dict[tuple[str, ...], dict[str, Any]] = {}
    for event in sorted(received, key=lambda item: item.revision):
        key = (event.vpd, event.person_id, event.key)
        row = newest.setdefault(key, {"content": "{}", "content_revision": 0})
        row["revision"] = event.revision
        row["file_no"] = event.cause.file_no if event.cause.stream == "lms" else 0
        row["withdrawn"] = isinstance(event, events.CertificationWithdrawn)
        if not row["withdrawn"]:
            row |= {"content": msgspec.json.encode(event).decode(), "content_revision": event.revision}
    await desired_store.upsert(connection, _UPSERT_COMPLETIONS, newest, ("vpd", "person_id", "key"))


async def save_confirmations(connection: AsyncConnection, received: Sequence[events.CompletionAnswer]) -> None:
    """Store ESR's latest confirmation of each item, even if its delivery is not recorded yet."""
    newest: dict[tuple[str, ...], events.CompletionAnswer] = {}
    for event in sorted(received, key=lambda item: item.revision):
        newest[event.vpd, event.reference, event.sent_file] = event
    rows = {
        key: {
            "state": "confirmed" if isinstance(event, events.CompletionConfirmed) else "rejected",
            "code": event.code,
            "esr_record_id": getattr(event, "esr_record_id", ""),
            "revision": event.revision,
        }
        for key, event in newest.items()
    }
    await _update_items(connection, _ANSWERS, rows)


async def mark_overdue(connection: AsyncConnection, received: Sequence[events.ConfirmationOverdue]) -> None:
    """Mark items as overdue. A confirmation that has arrived meanwhile still takes precedence."""
    rows: dict[tuple[str, ...], Mapping[str, Any]] = {
        (item.vpd, item.reference, item.sent_file): {"due_at": item.due_at} for item in received
    }
    await _update_items(connection, _OVERDUE, rows)


async def _update_items(
    connection: AsyncConnection, statement: TextClause, rows: Mapping[tuple[str, ...], Mapping[str, Any]]
) -> None:
    """Update items, then refresh their completions' states from their newest items."""
    if not rows:
        return
    ordered = sorted(rows)
    columns: dict[str, list[Any]] = {
        name: [key[index] for key in ordered] for index, name in enumerate(("vpd", "reference", "sent_file"))
    }
    for name in rows[ordered[0]]:
        columns[name] = [rows[key][name] for key in ordered]
    touched = sorted({tuple(row) for row in await connection.execute(statement, columns)})
    if touched:
        names = ("vpd", "person_id", "key")
        keys = {name: list(column) for name, column in zip(names, zip(*touched, strict=True), strict=True)}
        await connection.execute(_LOCK, keys)  # the next statement then sees other transactions' committed changes
        await connection.execute(_REFRESH_STATE, keys)


async def save_file_confirmations(
    connection: AsyncConnection, received: Sequence[events.CompletionFileAnswered]
) -> None:
    """Store file confirmations. The newest wins, but DUPLICATE never replaces another status."""
    newest: dict[tuple[str, ...], Mapping[str, Any]] = {}
    for event in sorted(received, key=_precedence):
        newest[event.vpd, event.sent_file] = {
            "status": event.status,
            "code": event.code,
            "file_no": event.cause.file_no,
        }
    await desired_store.upsert(connection, _FILES, newest, ("vpd", "name"))


async def save_files_read(connection: AsyncConnection, received: Sequence[events.FilesRead]) -> None:
    """Store when ingest last had no unread files for each trust."""
    for event in sorted(received, key=lambda item: item.vpd):
        seconds = int(datetime.fromisoformat(event.at).timestamp())
        await connection.execute(_RAISE_COUNTER, {"vpd": event.vpd, "name": FILES_READ_COUNTER, "value": seconds})


def _precedence(event: events.CompletionFileAnswered) -> tuple[bool, int, str]:
    return (event.status != "DUPLICATE", event.cause.file_no, event.status)


async def requeue_for_people(connection: AsyncConnection, received: Sequence[events.PersonEvent]) -> None:
    """Requeue completions that may be waiting for a change to their person."""
    rows: dict[tuple[str, ...], Mapping[str, Any]] = {(item.vpd, item.person.person_id): {} for item in received}
    await desired_store.upsert(connection, _REQUEUE_FOR_PEOPLE, rows, ("vpd", "person_id"))


_UPSERT_COMPLETIONS: Final = text("""
INSERT INTO outbound.completions AS held (vpd, person_id, key, revision, file_no, content, content_revision, withdrawn,
    state, look_on)
SELECT vpd, person_id, key, revision, file_no, CAST(content AS jsonb), content_revision, withdrawn,
    CASE WHEN withdrawn THEN 'withdrawn' ELSE 'waiting' END, '0001-01-01'
FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[]), CAST(:revision AS bigint[]),
    CAST(:file_no AS bigint[]), CAST(:content AS text[]), CAST(:content_revision AS bigint[]),
    CAST(:withdrawn AS boolean[]))
    AS t(vpd, person_id, key, revision, file_no, content, content_revision, withdrawn)
ON CONFLICT (vpd, person_id, key) DO UPDATE SET look_on = excluded.look_on,
    revision = GREATEST(held.revision, excluded.revision),
    content_revision = GREATEST(held.content_revision, excluded.content_revision),
    content = CASE WHEN held.content_revision < excluded.content_revision THEN excluded.content ELSE held.content END,
    file_no = CASE WHEN held.revision < excluded.revision THEN excluded.file_no ELSE held.file_no END,
    withdrawn = CASE WHEN held.revision < excluded.revision THEN excluded.withdrawn ELSE held.withdrawn END,
    state = CASE WHEN held.revision < excluded.revision AND held.state IN ('waiting', 'withdrawn', 'unsendable')
        THEN excluded.state ELSE held.state END,
    code = CASE WHEN held.revision < excluded.revision AND held.state IN ('waiting', 'withdrawn', 'unsendable')
        THEN '' ELSE held.code END,
    waits_for = CASE WHEN held.revision < excluded.revision AND held.state = 'unsendable'
        THEN '' ELSE held.waits_for END
WHERE held.revision < excluded.revision OR held.content_revision < excluded.content_revision
""")

# Events from earlier releases have no file name, so they apply to the latest item with their reference.
_ITEMS: Final = """
WITH t AS MATERIALIZED (SELECT i.sent_file AS of_file, i.position, t.* FROM {rows} JOIN outbound.items i
    ON (i.vpd, i.reference) = (t.vpd, t.reference) AND i.sent_file = CASE WHEN t.sent_file <> '' THEN t.sent_file ELSE
        (SELECT n.sent_file FROM outbound.items n WHERE (n.vpd, n.reference) = (t.vpd, t.reference)
            ORDER BY n.file_number DESC LIMIT 1) END
    ORDER BY i.vpd, i.sent_file, i.position FOR UPDATE OF i)
UPDATE outbound.items i SET {change}
FROM t WHERE (i.vpd, i.sent_file, i.position) = (t.vpd, t.of_file, t.position) AND {news}
RETURNING i.vpd, i.person_id, i.key
"""

_ANSWERS: Final = text(
    _ITEMS.format(
        rows="unnest(CAST(:vpd AS text[]), CAST(:reference AS text[]), CAST(:sent_file AS text[]), "
        "CAST(:state AS text[]), CAST(:code AS text[]), CAST(:esr_record_id AS text[]), CAST(:revision AS bigint[])) "
        "AS t(vpd, reference, sent_file, state, code, esr_record_id, revision)",
        change="state = t.state, code = t.code, esr_record_id = t.esr_record_id, answer_revision = t.revision",
        news="i.answer_revision <= t.revision",
    )
)

_OVERDUE: Final = text(
    _ITEMS.format(
        rows="unnest(CAST(:vpd AS text[]), CAST(:reference AS text[]), CAST(:sent_file AS text[]), "
        "CAST(:due_at AS text[])) AS t(vpd, reference, sent_file, due_at)",
        change="overdue_since = CAST(t.due_at AS timestamptz)",
        news="i.overdue_since IS NULL",
    )
)

_RAISE_COUNTER: Final = text("""
INSERT INTO outbound.counters AS held (vpd, name, value) VALUES (:vpd, :name, :value)
ON CONFLICT (vpd, name) DO UPDATE SET value = GREATEST(held.value, excluded.value)
""")

_LOCK: Final = text("""
SELECT FROM outbound.completions c JOIN unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[]))
    AS t(vpd, person_id, key) USING (vpd, person_id, key) ORDER BY c.vpd, c.person_id, c.key FOR UPDATE OF c
""")

_REFRESH_STATE: Final = text("""
UPDATE outbound.completions c SET look_on = '0001-01-01', code = n.code,
    state = CASE WHEN n.state = 'confirmed' AND n.change = 'withdrawal' THEN 'withdrawn'
        WHEN c.state = 'settled' AND n.state <> 'confirmed' THEN c.state
        WHEN n.state IN ('written', 'sent') AND n.overdue_since IS NOT NULL THEN 'overdue' ELSE n.state END
FROM (SELECT DISTINCT ON (i.vpd, i.person_id, i.key) i.* FROM outbound.items i
    JOIN unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[])) AS t(vpd, person_id, key)
    USING (vpd, person_id, key) ORDER BY i.vpd, i.person_id, i.key, i.file_number DESC, i.position DESC) n
WHERE (c.vpd, c.person_id, c.key) = (n.vpd, n.person_id, n.key)
""")

_FILES: Final = text("""
UPDATE outbound.outfiles f SET answer = t.status, answer_code = t.code, answer_no = t.file_no
FROM unnest(CAST(:vpd AS text[]), CAST(:name AS text[]), CAST(:status AS text[]), CAST(:code AS text[]),
    CAST(:file_no AS bigint[])) AS t(vpd, name, status, code, file_no)
WHERE (f.vpd, f.name) = (t.vpd, t.name) AND (f.answer = ''
    OR (f.answer <> 'DUPLICATE', f.answer_no, f.answer) < (t.status <> 'DUPLICATE', t.file_no, t.status))
""")

_REQUEUE_FOR_PEOPLE: Final = text("""
WITH t AS MATERIALIZED (SELECT c.vpd, c.person_id, c.key FROM outbound.completions c
    JOIN unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id) USING (vpd, person_id)
    WHERE c.state IN ('waiting', 'withheld', 'rejected', 'unsendable', 'overdue')
    ORDER BY c.vpd, c.person_id, c.key FOR UPDATE OF c)
UPDATE outbound.completions c SET look_on = '0001-01-01' FROM t
WHERE (c.vpd, c.person_id, c.key) = (t.vpd, t.person_id, t.key)
""")
