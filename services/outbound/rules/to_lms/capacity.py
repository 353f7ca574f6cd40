"""Decides whether a process has room for another trust's sync pass. No I/O.

Most passes hold one batch and wait for their LMS, so many fit. Matching, plans and reconciliations hold a whole trust.
"""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

MAX_PASSES: Final = 100

MAX_PASSES_PER_SITE: Final = 8
"""Trusts that share a site share its server, and each may read all of its accounts."""

MAX_PEOPLE: Final = 30_000
"""No further trust is loaded whole once this many people are. Each takes about 4 KB."""

FAILING_SHARE: Final = 0.25
"""The share of those limits for sites whose last pass failed, because a hung one keeps its place until a timeout."""


@dataclass(frozen=True, slots=True)
class PassLoad:
    """The resources that one sync pass needs."""

    site: str
    """Empty for an LMS that takes files. Such passes wait for nothing, so they count as one site."""
    people: int = 0
    """The trust's size if the pass may hold all of it in memory."""
    is_failing: bool = False


def has_room(load: PassLoad, running: Collection[PassLoad]) -> bool:
    """Return whether a pass may start beside the running ones."""
    if sum(other.site == load.site for other in running) >= MAX_PASSES_PER_SITE:
        return False
    failing = [other for other in running if other.is_failing]
    if load.is_failing and not _is_within_share(load, failing, FAILING_SHARE):
        return False
    return _is_within_share(load, running, 1.0)


def _is_within_share(load: PassLoad, running: Collection[PassLoad], share: float) -> bool:
    """The new pass's own size is left out, or small trusts could keep a large one waiting for ever."""
    people = sum(min(other.people, MAX_PEOPLE // 2) for other in running)  # one trust never takes all the room
    if load.people and people >= share * MAX_PEOPLE:
        return False
    return len(running) < share * MAX_PASSES
