"""Decides which of ESR's people are in scope for a trust: everyone, or those with certain jobs. No I/O."""

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

import msgspec

from shared.config.people import AssignmentFilter, PeopleSettings
from shared.formats.parsing.unicode import normalise_typography

INCLUDE: Final = "include"
EXCLUDE: Final = "exclude"

_FIELDS_BY_LIST: Final = {
    "payrolls": ("payroll",),
    "positions": ("position_id", "position_name"),
    "organisations": ("organisation_id", "organisation_name"),
    "staff_groups": ("staff_group",),
    "assignment_categories": ("category",),
    "assignment_numbers": ("number",),
}
_DASHES: Final = re.compile("[\u2013\u2014]")


class Post(msgspec.Struct, frozen=True, gc=False):
    """The fields of one assignment that a restriction tests."""

    payroll: str = ""
    position_id: str = ""
    position_name: str = ""
    organisation_id: str = ""
    staff_group: str = ""
    category: str = ""
    number: str = ""
    organisation_name: str = ""

    def list_values(self, list_name: str) -> tuple[str, ...]:
        """Return the normalised values that one of a restriction's lists is compared with."""
        return tuple(normalise(getattr(self, name)) for name in _FIELDS_BY_LIST[list_name])


class Target(NamedTuple):
    """One value of a restriction, as it is written."""

    side: str
    list_name: str
    value: str

    @property
    def key(self) -> str:
        """The name under which its state is stored."""
        return f"{self.side} {self.list_name} {normalise(self.value)}"


class Restriction:
    """A trust's include and exclude lists, prepared for repeated matching."""

    def __init__(self, settings: PeopleSettings) -> None:
        self._include = _SelectionMatcher(settings.include)
        self._exclude = _SelectionMatcher(settings.exclude)
        self.minimises = settings.minimise
        self.targets = [
            Target(side, list_name, value)
            for side in (INCLUDE, EXCLUDE)
            for list_name, values in getattr(settings, side)
            for value in values
        ]

    def admits(self, posts: Iterable[Post]) -> bool:
        """Whether any of these assignments is included and not excluded.

        A person without assignments is in scope unless the trust has an include list. Nor if it minimises, or
        everyone's details would be published before their assignments arrive.
        """
        if not self.targets:
            return True
        posts = list(posts)
        if not posts:
            return self._include.empty and not self.minimises
        return any(
            (self._include.empty or self._include.matches(post)) and not self._exclude.matches(post) for post in posts
        )


class _Nobody(Restriction):
    def admits(self, posts: Iterable[Post]) -> bool:
        del posts
        return False


class _SelectionMatcher:
    """A selection's values, normalised for comparison."""

    def __init__(self, selection: AssignmentFilter) -> None:
        self._lists = {name: frozenset(map(normalise, values)) for name, values in selection if values}
        self.empty = not self._lists

    def matches(self, post: Post) -> bool:
        """Whether the post matches any value in any list."""
        return any(not values.isdisjoint(post.list_values(name)) for name, values in self._lists.items())


def normalise(value: str) -> str:
    """Return a value without what a word processor or a second pair of quotes adds to it."""
    plain = " ".join(_DASHES.sub("-", normalise_typography(value)).casefold().split())
    return plain.strip("\"' ") or plain


EVERYONE: Final = Restriction(PeopleSettings())
NOBODY: Final = _Nobody(PeopleSettings())
