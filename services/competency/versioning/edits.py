"""Finds the edits between two documents, and makes them in a third. No I/O.

A document is a set of rules, each with a key. An edit conflicts with a document in which its rule has become
something else, as in a three-way merge.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from shared.common.json_types import Json

RuleKey = tuple[str, ...]
"""A key of the document, with dots between sections. For an item of a list, what identifies it follows."""

Rules = dict[RuleKey, Any]
"""The value of a list's rule is all of its items that have the same key."""


@dataclass(frozen=True, slots=True)
class Edit:
    """One rule before and after. It has two keys if it changes what identifies the rule."""

    before: Rules
    after: Rules
    moved_to: tuple[RuleKey, ...] = ()
    """The key that someone else has given to the rule meanwhile."""

    @property
    def keys(self) -> list[RuleKey]:
        """The keys that it touches."""
        return list(dict.fromkeys((*self.before, *self.after, *self.moved_to)))

    def select(self, rules: Rules) -> Rules:
        """Return what some rules have in its place."""
        return {key: rules[key] for key in self.keys if key in rules}

    def is_made(self, rules: Rules) -> bool:
        """Whether some rules have its result already."""
        return self.select(rules) == self.after

    def conflicts_with(self, rules: Rules) -> bool:
        """Whether someone else has made another edit of the same rule."""
        return self.select(rules) not in (self.before, self.after)


@dataclass(frozen=True, slots=True)
class Layout:
    """How one kind of document divides into rules."""

    lists: Mapping[str, Callable[[Any], tuple[str, ...]]]
    """What identifies an item, for each list whose order has no meaning. Any other value is one rule."""
    tidy: Callable[[Json, Iterable[Json]], Json]
    """Returns a merged document as it is stored, given those that it was made from."""
    sections: Collection[str] = ()
    spell_out: Callable[[Json], Json] = dict
    """Returns a document with the rules that it only implies."""

    def split(self, document: Json) -> Rules:
        """Return a document's rules, in order."""
        values: Json = {}
        for name, value in self.spell_out(document).items():
            values |= {f"{name}.{key}": value[key] for key in value} if name in self.sections else {name: value}
        rules: Rules = {}
        for path, value in values.items():
            if path not in self.lists:
                rules[path,] = value
                continue
            for item in value:
                rules.setdefault((path, *self.lists[path](item)), []).append(item)
        return rules

    def list_edits(self, base: Json, edited: Json) -> list[Edit]:
        """Return the edits that turn ``base`` into ``edited``."""
        old, new = self.split(base), self.split(edited)
        edits = [Edit({key: old[key]}, {key: new[key]}) for key in old if key in new and old[key] != new[key]]
        added = [key for key in new if key not in old]
        for key in (key for key in old if key not in new):
            successor = _find_successor(key, added)
            if successor:
                added.remove(successor)
            edits.append(Edit({key: old[key]}, {successor: new[successor]} if successor else {}))
        return edits + [Edit({}, {key: new[key]}) for key in added]

    def follow_edits(self, base: Json, edited: Json, current: Json) -> list[Edit]:
        """Return the edits from ``base`` to ``edited``, each with the key that its rule has in ``current``."""
        own = self.split(edited)
        moved = {key: other.after for other in self.list_edits(base, current) for key in other.before}
        return [
            replace(edit, moved_to=tuple(new for old in edit.before for new in moved.get(old, ()) if new not in own))
            for edit in self.list_edits(base, edited)
        ]

    def make_edits(self, edits: Collection[Edit], document: Json, source: Json) -> Json:
        """Return a document with edits that come from ``source``. They win any conflict."""
        if not edits:
            return document
        rules = self.split(document)
        for edit in edits:
            for key in set(edit.keys) - edit.after.keys():
                rules.pop(key, None)
            rules |= edit.after
        return self.tidy(self._join(rules), (document, source))

    def merge(self, base: Json, edited: Json, current: Json) -> Json:
        """Return ``current`` with the edits from ``base`` to ``edited``. They win any conflict."""
        if base == current:  # this keeps the author's order
            return edited
        return self.make_edits(self.follow_edits(base, edited, current), current, edited)

    def list_conflicts(self, edits: Iterable[Edit], current: Json) -> list[Edit]:
        """Return the edits whose rules have become something else."""
        rules = self.split(current)
        return [edit for edit in edits if edit.conflicts_with(rules)]

    def _join(self, rules: Rules) -> Json:
        document: Json = {}
        for (path, *_), value in rules.items():
            section, _, name = path.rpartition(".")
            holder = document.setdefault(section, {}) if section else document
            holder[name] = [*holder.get(name, ()), *value] if path in self.lists else value
        return document


def _find_successor(removed: RuleKey, added: Iterable[RuleKey]) -> RuleKey | None:
    """Return the added rule that differs from a removed one in only one of the two parts of its key."""
    if len(removed) != 3:
        return None
    path, first, second = removed
    candidates = [key for key in added if key[0] == path and (key[1] == first or key[2] == second)]
    return min(candidates, key=lambda key: key[1] != first, default=None)
