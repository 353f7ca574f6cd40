"""Stores what ESR's feed has shown of the competences that were sent. All updates commute."""

from collections.abc import Collection, Sequence
from operator import attrgetter
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.esr_holdings import EsrFeed
from services.outbound.store.schema import ESR_RECORDS, HAS_TASKS
from shared import events
from shared.db.bulk import build_bulk_insert, build_unnest, execute_bulk, execute_in_key_order


async def save_shown(connection: AsyncConnection, received: Sequence[events.TrainingHistoryChanged]) -> None:
    """Store the last revision that showed each version of a record, and requeue what may wait for it."""
    rows = {}
    for event in sorted(received, key=attrgetter("revision")):
        for record in (_REVISION_MARK, *(event.esr_records or ())):
            rows[event.vpd, event.person_id, *msgspec.structs.astuple(record)] = (event.revision,)
    await execute_in_key_order(connection, _SAVE, _COLUMNS, rows)
    await execute_bulk(connection, _REQUEUE_PEOPLE, ("vpd", "person_id"), sorted({key[:2] for key in rows}))


async def save_deletions(connection: AsyncConnection, received: Sequence[events.UnseenRecordDeleted]) -> None:
    """Store the deletions of records whose person is unknown, and requeue the trust's worklist."""
    rows = {(event.vpd, "", event.record_id, "", "", ""): (0,) for event in received}
    await execute_in_key_order(connection, _SAVE, _COLUMNS, rows)
    await execute_bulk(connection, _REQUEUE_TRUSTS, ("vpd",), sorted({key[:1] for key in rows}))


async def load_feeds(connection: AsyncConnection, vpd: str, people: Collection[str]) -> dict[str, EsrFeed]:
    """Return what the feed has shown of each of these people."""
    feeds = {}
    for row in await connection.execute(_FEEDS, {"vpd": vpd, "person_id": list(people)}):
        last_shown = {events.EsrRecord(*values): revision for *values, revision in row.records or ()}
        revision = last_shown.pop(_REVISION_MARK, 0)
        feeds[row.person_id] = EsrFeed(revision, last_shown, frozenset(row.deleted))
    return feeds


_REVISION_MARK: Final = events.EsrRecord("", "", "", "")
"""Part of every revision, so that one without any records is known too."""

_COLUMNS: Final = ("vpd", "person_id", "record_id", "competence_id", "achieved_on", "expires_on", "revision")
_SAVE: Final = build_bulk_insert(
    ESR_RECORDS, _COLUMNS, on_conflict="update", update_if="held.revision < excluded.revision"
)

# A row with `look_on` may be getting its first task just now. Locking it waits for that decision.
_REQUEUE: Final = """
UPDATE outbound.completions SET look_on = '0001-01-01' WHERE (vpd, person_id, key) IN (
    SELECT c.vpd, c.person_id, c.key FROM outbound.completions c JOIN {rows}
    WHERE c.look_on IS NOT NULL OR {waits} ORDER BY 1, 2, 3 FOR UPDATE OF c)
"""
_REQUEUE_PEOPLE: Final = text(
    _REQUEUE.format(
        rows=f"{build_unnest('vpd', 'person_id')} USING (vpd, person_id)",
        waits=f"{HAS_TASKS} OR c.code <> ''",
    )
)
_REQUEUE_TRUSTS: Final = text(_REQUEUE.format(rows=f"{build_unnest('vpd')} USING (vpd)", waits=HAS_TASKS))

_FEEDS: Final = text(f"""
SELECT t.person_id,
    (SELECT jsonb_agg(jsonb_build_array(r.record_id, r.competence_id, r.achieved_on, r.expires_on, r.revision))
        FROM outbound.esr_records r WHERE (r.vpd, r.person_id) = (:vpd, t.person_id)) AS records,
    ARRAY(SELECT i.esr_record_id FROM outbound.items i WHERE (i.vpd, i.person_id) = (:vpd, t.person_id) AND EXISTS (
        SELECT FROM outbound.esr_records r WHERE (r.vpd, r.person_id, r.record_id) = (:vpd, '', i.esr_record_id)
        OFFSET 0)) AS deleted
FROM {build_unnest("person_id")}
""")
