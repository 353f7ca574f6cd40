"""Gives each organisation in a staff list an ID, which it keeps from list to list and never passes on. No I/O.

A list knows an organisation only by its path of names. Its people show whether a new path is a move or a namesake.
"""

import hashlib
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import msgspec

UnitPath = tuple[str, ...]
"""The slugs of an organisation's parents from the top down, and then its own."""

Members = Mapping[UnitPath, Sequence[str]]
"""For each organisation in a list, the employee number in each row in it or below it."""

MAX_ID_LENGTH: Final = 30
"""As for ESR's own IDs."""

MAIN_SHARE: Final = 0.75
"""In a trust's first list, a namesake with this share of the rows gets the plain ID. No later list counts rows."""

_DIGEST_LENGTH: Final = 8


class KnownUnit(msgspec.Struct, frozen=True):
    """Where an organisation last was. It has several paths if some of its rows left levels blank."""

    paths: tuple[UnitPath, ...]
    is_listed: bool = True
    """Whether the last list had it."""


UnitRegister = Mapping[str, KnownUnit]
"""Every organisation that a trust's lists have had, by ID."""


def register_units(register: UnitRegister, members: Members, earlier: Members) -> UnitRegister:
    """Return the register after a list. ``earlier`` is the last list, or empty if that cannot be read."""
    ids = _UnitMatcher(register, members, earlier).match() if register else _choose_first_ids(members)
    paths: dict[str, list[UnitPath]] = defaultdict(list)
    for path, key in sorted(ids.items()):
        paths[key].append(path)
    absent = {key: KnownUnit(unit.paths, is_listed=False) for key, unit in register.items()}
    return absent | {key: KnownUnit(tuple(own)) for key, own in paths.items()}


def list_current_ids(register: UnitRegister) -> dict[UnitPath, str]:
    """Return the ID of each path in the last list."""
    return {path: key for key, unit in register.items() if unit.is_listed for path in unit.paths}


def add_digest(slug: str, *context: str) -> str:
    """Return a slug with a suffix that depends on it and on its context."""
    digest = hashlib.sha256("\n".join([slug, *context]).encode()).hexdigest()[:_DIGEST_LENGTH]
    return f"{slug[: MAX_ID_LENGTH - _DIGEST_LENGTH - 1].rstrip('-')}-{digest}".lstrip("-")


def _choose_first_ids(members: Members) -> dict[UnitPath, str]:
    """These depend on the list alone, so a register can start from any list that was applied without one."""
    namesakes = _group_by_name(path for path in members if len(path) > 1)
    ids = {}
    for path in members:
        slug, above = path[-1], path[:-1]
        own_rows = sum(len(members[other]) for other in namesakes[slug] if _differ_by_blanks(path, other))
        all_rows = sum(len(members[other]) for other in namesakes[slug])
        is_main = slug not in above and own_rows >= MAIN_SHARE * all_rows
        ids[path] = slug if is_main else add_digest(slug, *above)
    return ids


@dataclass(slots=True)
class _UnitMatcher:
    register: UnitRegister
    members: Members
    earlier: Members
    _ids: dict[UnitPath, str] = field(default_factory=dict)
    _paths: dict[str, list[UnitPath]] = field(default_factory=lambda: defaultdict(list))
    """The paths in this list that have each ID so far."""
    _staying: set[str] = field(default_factory=set)
    """The people who are in both lists."""

    def match(self) -> dict[UnitPath, str]:
        current = list_current_ids(self.register)
        for path in sorted(self.members.keys() & current.keys()):
            self._give(path, current[path])
        self._staying = _list_people(self.members, self.members) & _list_people(self.earlier, self.earlier)
        keys_by_name = defaultdict(list)
        for key, unit in sorted(self.register.items()):
            keys_by_name[unit.paths[0][-1]].append(key)
        for slug, paths in _group_by_name(self.members.keys() - current.keys()).items():
            listed = [key for key in keys_by_name[slug] if self.register[key].is_listed]
            self._match_moves(paths, listed)
            self._match_returns(paths, keys_by_name[slug])
            self._match_blank_levels(paths, listed)
            self._add_new(paths, is_name_known=bool(keys_by_name[slug]))
        return self._ids

    def _match_moves(self, paths: Sequence[UnitPath], keys: Sequence[str]) -> None:
        """An organisation that has left its place is the namesake that most resembles it."""
        ratings = {(path, key): self._rate_move(path, key) for path in paths for key in keys if not self._paths[key]}
        for (path, key), rating in sorted(ratings.items(), key=lambda item: item[1], reverse=True):
            if not any(rating) or path in self._ids or self._paths[key]:
                continue
            rivals = [other for other in keys if not self._paths[other] and ratings[path, other] == rating]
            if len(rivals) == 1:
                self._give(path, key)

    def _rate_move(self, path: UnitPath, key: str) -> tuple[int, int]:
        """Rate by the people who moved or, if the last list does not show them, by the parents in common."""
        old_paths = self.register[key].paths
        if self.earlier.keys().isdisjoint(old_paths):
            return 0, max(len(set(path) & set(old)) for old in old_paths)
        people = _list_people(self.earlier, old_paths) & self._staying
        moved = len(people.intersection(self.members[path]))
        return moved if 2 * moved >= len(people) else 0, 0

    def _match_returns(self, paths: Sequence[UnitPath], keys: Sequence[str]) -> None:
        for path in paths:
            for key in keys:
                if path not in self._ids and not self._paths[key] and path in self.register[key].paths:
                    self._give(path, key)

    def _match_blank_levels(self, paths: Sequence[UnitPath], keys: Sequence[str]) -> None:
        for path in paths:
            fitting = [key for key in keys if self._is_other_spelling(path, key)]
            if path not in self._ids and len(fitting) == 1:
                self._give(path, fitting[0])

    def _is_other_spelling(self, path: UnitPath, key: str) -> bool:
        """Whether a path only has more or fewer levels than an organisation's, and not another's people."""
        old_paths = self.register[key].paths
        if not any(_is_same_place(path, other) for other in self._paths[key] or old_paths):
            return False
        if self.earlier.keys().isdisjoint(old_paths):
            return True
        people = self._staying.intersection(self.members[path])
        return 2 * len(people & _list_people(self.earlier, old_paths)) >= len(people)

    def _add_new(self, paths: Sequence[UnitPath], *, is_name_known: bool) -> None:
        """Only an organisation that never had a namesake gets the plain ID."""
        new = [path for path in paths if path not in self._ids]
        is_alone = not is_name_known and all(_is_same_place(path, other) for path in new for other in new)
        for path in new:
            slug, context = path[-1], path[:-1]
            key = slug if is_alone else add_digest(slug, *context)
            while key in self.register:  # its first owner has moved away
                key = add_digest(slug, key)
            self._give(path, key)

    def _give(self, path: UnitPath, key: str) -> None:
        self._ids[path] = key
        self._paths[key].append(path)


def _group_by_name(paths: Iterable[UnitPath]) -> dict[str, list[UnitPath]]:
    groups = defaultdict(list)
    for path in sorted(paths):
        groups[path[-1]].append(path)
    return groups


def _list_people(members: Members, paths: Collection[UnitPath]) -> set[str]:
    return {number for path in paths for number in members.get(path, ()) if number}


def _differ_by_blanks(path: UnitPath, other: UnitPath) -> bool:
    parents, other_parents = set(path[:-1]), set(other[:-1])
    return parents <= other_parents or other_parents <= parents


def _is_same_place(path: UnitPath, other: UnitPath) -> bool:
    """An organisation below its namesake is another one."""
    return _differ_by_blanks(path, other) and path.count(path[-1]) == other.count(other[-1])
