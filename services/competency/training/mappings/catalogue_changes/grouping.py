"""Joins the entries of one change: a course and its successor, the parts of a split, or a merger. No I/O."""

from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from services.competency.training.translation.unsettled import UnsettledEntry


def group_changes(entries: Sequence[UnsettledEntry], earlier: Mapping[str, UnsettledEntry]) -> list[UnsettledEntry]:
    """Return the entries in order, with one ``change`` for all that share a mapped certification.

    A change keeps the name that it had, so that its task stays the same.
    """
    groups: list[set[str]] = []
    for entry in entries:
        if entry.change:
            members = {entry.key, *entry.predecessors}
            joined = members.union(*(group for group in groups if group & members))
            groups = [*(group for group in groups if not group & members), joined]
    names: dict[str, str] = {}
    for group in groups:
        known = [earlier[key].change for key in group if key in earlier and earlier[key].change]
        name = min(known or [entry.change for entry in entries if entry.key in group and entry.change])
        names |= dict.fromkeys(group, name)
    named = [replace(entry, change=names[entry.key]) if entry.change else entry for entry in entries]
    return sorted(named, key=lambda entry: entry.key)
