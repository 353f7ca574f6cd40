"""Finds the entries that take the learners whom a mapped certification has lost. No I/O."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import combinations
from typing import Final

from services.competency.training.mappings.catalogue_changes.learner_moves import MappedCourse
from services.competency.training.mappings.catalogue_changes.model import Learners

_FEW: Final = 3


@dataclass(frozen=True, slots=True)
class Candidate:
    """An unmapped entry."""

    key: str
    learners: Learners
    named: Sequence[str]
    """The mapped certifications to which its name points."""
    is_whole: bool
    """Whether that explains the whole name."""
    is_generic: bool
    is_recent: bool
    is_hidden: bool
    taken_earlier: Sequence[str]

    @property
    def is_starting(self) -> bool:
        """Whether it is new, or was built long ago and has only now been given to people."""
        return self.is_recent or 2 * self.learners.untrained > len(self.learners.assigned)


@dataclass(slots=True)
class Takeovers:
    """What has become of the learners whom mapped certifications have lost."""

    taken: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """The certifications that each entry has taken over."""
    rivals: set[str] = field(default_factory=set)
    """Entries with silent names that have taken the same people, so that only one of them can be the successor."""
    without_successor: set[str] = field(default_factory=set)
    """The certifications that have closed with nothing to follow them."""


def find_takeovers(candidates: Sequence[Candidate], mapped: Mapping[str, MappedCourse]) -> Takeovers:
    """Let the entries with the most telling names claim each course's lost learners first."""
    found = Takeovers()
    for course in mapped.values():
        earlier = [item for item in candidates if course.key in item.taken_earlier]
        takers = _find_takers(course, candidates, earlier, found) if course.is_losing else earlier
        for candidate in takers:
            found.taken[candidate.key].add(course.key)
    return found


def _find_takers(
    course: MappedCourse, candidates: Sequence[Candidate], earlier: Sequence[Candidate], found: Takeovers
) -> list[Candidate]:
    starting = [item for item in candidates if item.is_starting and not item.is_hidden]
    named = [item for item in starting if course.key in item.named]
    takers = [item for item in earlier if course.key in item.named]
    takers += [item for item in named if item.is_whole and _count_taken(item, course.orphans)]
    takers += [item for item in named if _count_taken(item, _list_left(course, takers))]
    namesakes = [item for item in candidates if item.is_whole and item.is_recent and course.key in item.named]
    if (namesakes and not takers) or (takers and not _has_many_left(course, takers)):
        return takers  # a namesake without learners is about to get them
    takers += earlier
    # An entry that is wholly of another subject is no successor, however many of the same people it has.
    unnamed = [item for item in starting if course.key not in item.named and not item.is_whole]
    generic = [item for item in unnamed if item.is_generic]
    recent = [item for item in unnamed if item.is_recent]
    for group in (generic, recent, unnamed):
        if _has_many_left(course, takers) and not (takers and group is unnamed):
            left = _list_left(course, takers)
            # Fewer than a quarter may be one ward's own course.
            added = [item for item in group if 4 * _count_taken(item, left) >= len(left)]
            found.rivals.update(item.key for pair in combinations(added, 2) if _are_rivals(*pair) for item in pair)
            takers += added
    if course.is_retired and not takers:
        found.without_successor.add(course.key)
    return takers


def _has_many_left(course: MappedCourse, takers: Sequence[Candidate]) -> bool:
    return 4 * len(_list_left(course, takers)) > len(course.orphans)


def _are_rivals(first: Candidate, second: Candidate) -> bool:
    shared = first.learners.current & second.learners.current
    return 2 * len(shared) > min(len(first.learners.assigned), len(second.learners.assigned))


def _list_left(course: MappedCourse, takers: Sequence[Candidate]) -> frozenset[int]:
    return course.orphans.difference(*(item.learners.current for item in takers))


def _count_taken(candidate: Candidate, orphans: frozenset[int]) -> int:
    """Return how many of these people an entry has, if they are at least half of its learners."""
    taken = len(candidate.learners.current & orphans)
    return taken if 2 * taken >= len(candidate.learners.assigned) else 0


def stands_in(learners: Learners, courses: Sequence[MappedCourse], everyone: int) -> bool:
    """Whether most of an entry's learners lack a subject that most employees have. Fire wardens have both."""
    taught = frozenset[int]().union(*(course.learners for course in courses))
    lacking = len(learners.current - taught)
    return 2 * len(taught) >= everyone and lacking >= _FEW and 2 * lacking > len(learners.assigned)
