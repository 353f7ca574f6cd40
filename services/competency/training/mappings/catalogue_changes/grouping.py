"""Joins the entries of one change: a course and its successor, the parts of a split, or a merger. No I/O."""

from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from services.competency.training.translation.unsettled import UnsettledEntry


def group_changes(entries: Sequence[UnsettledEntry], earlier: Mapping[str, UnsettledEntry]) -> list[UnsettledEntry]:
    """Return the entries in order, with one ``change`` for all that share a mapped certification.

    A change keeps the name that it had, so that its task stays the same, even if it is about another entry now.
    """
    groups: list[set[str]] = []
    for entry in entries:
        if entry.change:
            members = {entry.key, *entry.predecessors}
            joined = members.union(*(group for group in groups if group & members))
            groups = [*(group for group in groups if not group & members), joined]
    known = {entry.change for entry in earlier.values()}
    names: dict[str, str] = {}
    for group in groups:
        own = {entry.change for entry in entries if entry.key in group and entry.change}
        related = {entry.change for entry in earlier.values() if entry.is_asked and group & set(entry.predecessors)}
        names |= dict.fromkeys(group, min(own & known or related or own))
    named = [replace(entry, change=names[entry.key]) if entry.change else entry for entry in entries]
    return sorted(named, key=lambda entry: entry.key)
