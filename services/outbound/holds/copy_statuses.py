"""Tells ``competency`` which training is held or rejected, so that it counts nowhere."""

from collections.abc import Iterable
from typing import Final

from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.store import copy_status_store
from services.outbound.store.copy_status_store import HOLDS
from services.outbound.store.holds import hold_store
from shared.db.unit_of_work import UnitOfWork

_CURSOR_SEPARATOR: Final = "\x1f"
_SOURCES: Final = {kind: source for source, kind in HOLDS.items()}


async def publish_hold(uow: UnitOfWork, vpd: str, kind: HoldKind, changes: Iterable[HeldChange]) -> None:
    """Publish the status of training that has entered or left a hold, or has been decided there."""
    if kind in _SOURCES:
        keys = {(change.person_id, change.own_key) for change in changes}
        await copy_status_store.publish_changed(uow, vpd, _SOURCES[kind], keys)


async def republish_statuses(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of statuses. The first works them all out, because an import changes rows from outside."""
    if not after:
        for source, kind in HOLDS.items():
            await hold_store.lock_changes(uow.connection, vpd, kind, people=())
            keys = await copy_status_store.list_candidates(uow.connection, vpd, source)
            await copy_status_store.update_statuses(uow.connection, vpd, source, keys)
    cursor = after.split(_CURSOR_SEPARATOR) if after else ["", "", ""]
    rows = await copy_status_store.load_page(uow.connection, vpd, cursor, limit)
    for row in rows:
        copy_status_store.publish_status(uow, row)
    if len(rows) < limit:
        return ""
    last = rows[-1]
    return _CURSOR_SEPARATOR.join((last.person_id, last.source, last.key))
