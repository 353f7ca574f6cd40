"""Decides which of ESR's people are in scope for a trust: everyone, or those with certain jobs. No I/O."""

from collections.abc import Iterable
from typing import Final

import msgspec

from shared.config.people import AssignmentFilter, PeopleSettings


class Post(msgspec.Struct, frozen=True, gc=False):
    """The fields of one assignment that a restriction tests."""

    payroll: str = ""
    position_id: str = ""
    position_name: str = ""
    organisation_id: str = ""
    staff_group: str = ""
    category: str = ""
    number: str = ""


class Restriction:
    """A trust's include and exclude lists, prepared for repeated matching."""

    def __init__(self, settings: PeopleSettings) -> None:
        self._include = _SelectionMatcher(settings.include)
        self._exclude = _SelectionMatcher(settings.exclude)
        self._everyone = self._include.empty and self._exclude.empty
        self.minimises = settings.minimise

    def admits(self, posts: Iterable[Post]) -> bool:
        """Whether any of these assignments is included and not excluded.

        A person without assignments is in scope unless the trust has an include list. Nor if it minimises, or
        everyone's details would be published before their assignments arrive.
        """
        if self._everyone:
            return True
        posts = list(posts)
        if not posts:
            return self._include.empty and not self.minimises
        return any(
            (self._include.empty or self._include.matches(post)) and not self._exclude.matches(post) for post in posts
        )


class _SelectionMatcher:
    """A selection's values, normalised for comparison."""

    def __init__(self, selection: AssignmentFilter) -> None:
        self._payrolls = _normalise_all(selection.payrolls)
        self._positions = _normalise_all(selection.positions)
        self._organisations = _normalise_all(selection.organisations)
        self._staff_groups = _normalise_all(selection.staff_groups)
        self._categories = _normalise_all(selection.assignment_categories)
        self._numbers = _normalise_all(selection.assignment_numbers)
        self.empty = selection == AssignmentFilter()

    def matches(self, post: Post) -> bool:
        """Whether the post matches any value in any list."""
        return not self.empty and (
            _normalise(post.payroll) in self._payrolls
            or _normalise(post.position_id) in self._positions
            or _normalise(post.position_name) in self._positions
            or _normalise(post.organisation_id) in self._organisations
            or _normalise(post.staff_group) in self._staff_groups
            or _normalise(post.category) in self._categories
            or _normalise(post.number) in self._numbers
        )


def _normalise(value: str) -> str:
    return value.strip().casefold()


def _normalise_all(values: Iterable[str]) -> frozenset[str]:
    return frozenset(_normalise(value) for value in values)


EVERYONE: Final = Restriction(PeopleSettings())
