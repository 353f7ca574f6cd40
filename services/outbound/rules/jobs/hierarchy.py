"""Decides the changes to organisations and positions."""

from collections.abc import Collection, Sequence
from dataclasses import replace

from services.outbound.model.changes import Change
from services.outbound.model.jobs import HierarchyRow
from services.outbound.model.limits import NoLimit
from services.outbound.rules.desired_state import desired_hierarchy_item
from shared.config import TrustConfig
from shared.lms.writer_port import HierarchyItem


def decide_hierarchy(
    trust: TrustConfig, rows: Sequence[HierarchyRow], existing: Collection[str]
) -> list[Change[HierarchyItem]]:
    """Return the changes to items, parents first. A missing parent is left out, and the child is requeued later."""
    if not trust.accounts.hierarchies:
        return []
    desired = [desired_hierarchy_item(trust.vpd, row.event) for row in rows]
    known = {*existing, *(f"{item.kind}/{item.idnumber}" for item in desired if item)}
    changes = []
    for row, item in zip(rows, desired, strict=True):
        if item is None:
            continue
        sendable = item if f"organisation/{item.parent}" in known else replace(item, parent="")
        if sendable != row.seen:
            changes.append(Change("", "put_hierarchy", sendable, NoLimit.HIERARCHY, row.seen, row.event.key))
    return _put_parents_first(changes)


def _put_parents_first(changes: Sequence[Change[HierarchyItem]]) -> list[Change[HierarchyItem]]:
    waiting = {(change.after.kind, change.after.idnumber): change for change in changes}
    ordered: list[Change[HierarchyItem]] = []
    while waiting:
        ready = [key for key, change in waiting.items() if (change.after.kind, change.after.parent) not in waiting]
        # A cycle of parents leaves none ready. Send them all and let the LMS reject it.
        ordered.extend(waiting.pop(key) for key in ready or list(waiting))
    return ordered
