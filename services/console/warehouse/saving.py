"""Commits a set of tables together with its events, and erases people from both."""

from collections.abc import Sequence
from datetime import datetime
from uuid import uuid4

from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.warehouse import feed_store, store
from services.console.warehouse.drafts import Draft, iter_pages
from services.console.warehouse.events import Event, list_events
from shared.common.clock import Clock
from shared.contracts.warehouse.feed import FeedEventType
from shared.db.locks import lock_for_transaction, make_tables_key
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure import register
from shared.platform.erasure.eraser import DeleteRows
from shared.platform.subject_access import DataSubject
from shared.warehouse.tables import TABLES, TableName


async def save_draft(connection: AsyncConnection, draft: Draft, now: datetime) -> None:
    """Store a finished draft, unless another replica has stored a set since it was begun."""
    vpd = draft.trust.vpd
    await lock_for_transaction(connection, make_tables_key(vpd))
    if (await store.load_newest_sets(connection, [vpd])).get(vpd) != draft.previous:
        return
    changed = set[str]().union(*draft.changes.values())
    changed.difference_update(await register.list_erased(connection, vpd))  # a service may not have erased them yet
    for page in iter_pages(sorted(changed)):
        await _save_people(connection, draft, page, now)
    stored = store.StoredSet(draft.day, uuid4().hex, now, draft.night.file_no, draft.night.doubts)
    await store.save_set(connection, vpd, stored)
    await feed_store.delete_old_events(connection, vpd, store.get_oldest_night(draft.day))


async def _save_people(connection: AsyncConnection, draft: Draft, person_ids: Sequence[str], now: datetime) -> None:
    vpd = draft.trust.vpd
    before: dict[str, dict[TableName, bytes]] = {person_id: {} for person_id in person_ids}
    after: dict[str, dict[TableName, bytes]] = {person_id: {} for person_id in person_ids}
    for name in TABLES:
        stored = await store.load_rows(connection, vpd, name, draft.day, person_ids)
        changes = {key: draft.changes[name][key] for key in person_ids if key in draft.changes[name]}
        await store.save_rows(connection, vpd, name, draft.day, changes, stored)
        for person_id, content in stored.items():
            before[person_id][name] = content
            if person_id not in changes:
                after[person_id][name] = content
        for person_id, rows in changes.items():
            if rows:
                after[person_id][name] = rows.content
    since = draft.previous.day if draft.previous else None
    events = [event for key in person_ids for event in list_events(key, before[key], after[key], draft.day, since)]
    await feed_store.add_events(connection, vpd, events, now)


async def erase_people(clock: Clock, uow: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows) -> None:
    """Delete people's rows and events, and tell the feed's readers to do the same."""
    await lock_for_transaction(uow.connection, make_tables_key(subject.vpd))
    announced = await feed_store.list_announced(uow.connection, subject.vpd, subject.person_ids)
    erasures = [Event(FeedEventType.PERSON_ERASED, person_id, {"person": None, "posts": []}) for person_id in announced]
    await feed_store.add_events(uow.connection, subject.vpd, erasures, clock.now())
    await delete_rows(subject)
