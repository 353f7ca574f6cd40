"""Stores events as the desired state of completions and ESR's confirmations. All updates commute.

Any change to a completion requeues it for a decision by setting ``look_on`` to the earliest date.
"""

from collections.abc import Sequence
from datetime import datetime
from operator import attrgetter
from typing import Any, Final

from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store import counter_store
from services.outbound.store.counter_store import FILES_READ_COUNTER
from shared import events
from shared.db.bulk import build_unnest, execute_bulk, execute_in_key_order, to_json

COMPLETION_EVENTS: Final = (events.CertificationCompleted, events.CertificationWithdrawn)


async def upsert_completions(
    connection: AsyncConnection, received: Sequence[events.CertificationCompleted | events.CertificationWithdrawn]
) -> None:
    """Store each completion's latest revision, even if it has already been sent."""
    contents: dict[tuple[str, ...], tuple[str, int]] = {}
    rows = {}
    for event in sorted(received, key=attrgetter("revision")):
        key = (event.vpd, event.person_id, event.key)
        is_withdrawn = isinstance(event, events.CertificationWithdrawn)
        if not is_withdrawn:
            contents[key] = to_json(event), event.revision
        file_no = event.cause.file_no if event.cause.stream == "lms" else 0
        is_approved = event.approved and not getattr(event, "doubt", "")
        approved_revision = event.revision if is_approved else -1
        rows[key] = (event.revision, approved_revision, file_no, is_withdrawn, *contents.get(key, ("{}", 0)))
    names = (*_KEY, "revision", "approved_revision", "file_no", "withdrawn", "content", "content_revision")
    await execute_in_key_order(connection, _UPSERT_COMPLETIONS, names, rows)


async def save_confirmations(
    connection: AsyncConnection, received: Sequence[events.CompletionAnswer], now: datetime
) -> None:
    """Store ESR's latest confirmation of each item, even if its delivery is not recorded yet."""
    rows = {}
    for event in sorted(received, key=attrgetter("revision")):
        state = "confirmed" if isinstance(event, events.CompletionConfirmed) else "rejected"
        record_id = getattr(event, "esr_record_id", "")
        rows[event.vpd, event.reference, event.sent_file] = (state, event.code, record_id, event.revision)
    names = (*_ITEM_KEY, "state", "code", "esr_record_id", "revision")
    touched = await execute_in_key_order(connection, _ANSWERS, names, rows)
    await _refresh_states(connection, touched, now)


async def mark_overdue(
    connection: AsyncConnection, received: Sequence[events.ConfirmationOverdue], now: datetime
) -> None:
    """Mark items as overdue. A confirmation that has arrived meanwhile still takes precedence."""
    rows = {(item.vpd, item.reference, item.sent_file): (item.due_at,) for item in received}
    touched = await execute_in_key_order(connection, _OVERDUE, (*_ITEM_KEY, "due_at"), rows)
    await _refresh_states(connection, touched, now)


async def _refresh_states(connection: AsyncConnection, touched: Sequence[Row[Any]], now: datetime) -> None:
    """Set these completions' states from their newest items."""
    keys = sorted({tuple(row) for row in touched})
    await execute_bulk(connection, _LOCK, _KEY, keys)  # the next statement then sees other transactions' changes
    await execute_bulk(connection, _REFRESH_STATE, _KEY, keys, now=now)


async def save_file_confirmations(
    connection: AsyncConnection, received: Sequence[events.CompletionFileAnswered]
) -> None:
    """Store file confirmations. The newest wins, but DUPLICATE never replaces another status."""
    ordered = sorted(received, key=lambda item: (item.status != "DUPLICATE", item.cause.file_no, item.status))
    rows = {(event.vpd, event.sent_file): (event.status, event.code, event.cause.file_no) for event in ordered}
    await execute_in_key_order(connection, _FILES, ("vpd", "name", "status", "code", "file_no"), rows)


async def save_files_read(connection: AsyncConnection, received: Sequence[events.FilesRead]) -> None:
    """Store when ingest last had no unread files for each trust."""
    for event in sorted(received, key=attrgetter("vpd")):
        seconds = int(datetime.fromisoformat(event.at).timestamp())
        await counter_store.set_counter(connection, event.vpd, FILES_READ_COUNTER, seconds, only_up=True)


async def requeue_for_people(connection: AsyncConnection, received: Sequence[events.PersonEvent]) -> None:
    """Requeue completions that may be waiting for a change to their person."""
    people = sorted({(item.vpd, item.person.person_id) for item in received})
    await execute_bulk(connection, _REQUEUE_FOR_PEOPLE, ("vpd", "person_id"), people)


_KEY: Final = ("vpd", "person_id", "key")
_ITEM_KEY: Final = ("vpd", "reference", "sent_file")
_TYPES: Final = {"revision": "bigint", "file_no": "bigint", "content_revision": "bigint", "withdrawn": "boolean"}

_UPSERT_COMPLETIONS: Final = text(f"""
INSERT INTO outbound.completions AS held (vpd, person_id, key, revision, file_no, content, content_revision, withdrawn,
    state, look_on, approved_revision)
SELECT vpd, person_id, key, revision, file_no, CAST(content AS jsonb), content_revision, withdrawn,
    CASE WHEN withdrawn THEN 'withdrawn' ELSE 'waiting' END, '0001-01-01', approved_revision
FROM {build_unnest(*_KEY, "content", approved_revision="bigint", **_TYPES)}
ON CONFLICT (vpd, person_id, key) DO UPDATE SET look_on = excluded.look_on,
    revision = GREATEST(held.revision, excluded.revision),
    approved_revision = CASE WHEN held.revision < excluded.approved_revision THEN excluded.approved_revision
        ELSE held.approved_revision END,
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

# An event without a file name applies to the latest item with its reference.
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
        rows=build_unnest(*_ITEM_KEY, "state", "code", "esr_record_id", revision="bigint"),
        change="state = t.state, code = t.code, esr_record_id = t.esr_record_id, answer_revision = t.revision",
        news="i.answer_revision <= t.revision",
    )
)

_OVERDUE: Final = text(
    _ITEMS.format(
        rows=build_unnest(*_ITEM_KEY, "due_at"),
        change="overdue_since = CAST(t.due_at AS timestamptz)",
        news="i.overdue_since IS NULL",
    )
)


_LOCK: Final = text(f"""
SELECT FROM outbound.completions c JOIN {build_unnest(*_KEY)} USING (vpd, person_id, key)
    ORDER BY c.vpd, c.person_id, c.key FOR UPDATE OF c
""")

_REFRESH_STATE: Final = text(f"""
UPDATE outbound.completions c SET look_on = '0001-01-01', code = n.code,
    stopped_at = CASE n.state WHEN 'confirmed' THEN NULL WHEN 'rejected' THEN COALESCE(c.stopped_at, :now)
        ELSE c.stopped_at END,
    state = CASE WHEN n.state = 'confirmed' AND n.change = 'withdrawal' THEN 'withdrawn'
        WHEN c.state = 'settled' AND n.state <> 'confirmed' THEN c.state
        WHEN n.state IN ('written', 'sent') AND n.overdue_since IS NOT NULL THEN 'overdue' ELSE n.state END
FROM (SELECT DISTINCT ON (i.vpd, i.person_id, i.key) i.* FROM outbound.items i
    JOIN {build_unnest(*_KEY)} USING (vpd, person_id, key)
    ORDER BY i.vpd, i.person_id, i.key, i.file_number DESC, i.position DESC) n
WHERE (c.vpd, c.person_id, c.key) = (n.vpd, n.person_id, n.key)
""")

_FILES: Final = text(f"""
UPDATE outbound.outfiles f SET answer = t.status, answer_code = t.code, answer_no = t.file_no
FROM {build_unnest("vpd", "name", "status", "code", file_no="bigint")}
WHERE (f.vpd, f.name) = (t.vpd, t.name) AND (f.answer = ''
    OR (f.answer <> 'DUPLICATE', f.answer_no, f.answer) < (t.status <> 'DUPLICATE', t.file_no, t.status))
""")

_REQUEUE_FOR_PEOPLE: Final = text(f"""
WITH t AS MATERIALIZED (SELECT c.vpd, c.person_id, c.key FROM outbound.completions c
    JOIN {build_unnest("vpd", "person_id")} USING (vpd, person_id)
    WHERE c.state IN ('waiting', 'withheld', 'rejected', 'unsendable', 'overdue')
    ORDER BY c.vpd, c.person_id, c.key FOR UPDATE OF c)
UPDATE outbound.completions c SET look_on = '0001-01-01' FROM t
WHERE (c.vpd, c.person_id, c.key) = (t.vpd, t.person_id, t.key)
""")
