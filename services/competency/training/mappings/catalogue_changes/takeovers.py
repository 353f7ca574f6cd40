"""Finds the entries that take the learners whom a mapped certification has lost. No I/O."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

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
    is_recent: bool
    is_hidden: bool
    taken_earlier: Sequence[str]

    @property
    def is_starting(self) -> bool:
        """Whether it is new, or was built long ago and has only now been given to people."""
        return self.is_recent or 2 * self.learners.untrained > len(self.learners.assigned)


class Takeovers(NamedTuple):
    """Which mapped certifications each entry has taken over, and those that have closed with none to follow them."""

    taken: dict[str, set[str]]
    without_successor: set[str]


def find_takeovers(candidates: Sequence[Candidate], mapped: Mapping[str, MappedCourse]) -> Takeovers:
    """Let the entries with the most telling names claim each course's lost learners first."""
    taken: dict[str, set[str]] = defaultdict(set)
    for candidate in candidates:
        taken[candidate.key].update(candidate.taken_earlier)
    without_successor = set()
    for course in mapped.values():
        if not course.is_losing:
            continue
        takers = _find_takers(course, candidates)
        for candidate in takers:
            taken[candidate.key].add(course.key)
        has_namesake = any(item.is_whole and item.is_recent and course.key in item.named for item in candidates)
        if course.is_retired and not (takers or has_namesake):
            without_successor.add(course.key)
    return Takeovers(taken, without_successor)


def _find_takers(course: MappedCourse, candidates: Sequence[Candidate]) -> list[Candidate]:
    starting = [item for item in candidates if item.is_starting and not item.is_hidden]
    named = [item for item in starting if course.key in item.named]
    # An entry that is wholly of another subject is no successor, however many of the same people it has.
    unnamed = [item for item in starting if course.key not in item.named and not item.is_whole]
    takers = [item for item in candidates if course.key in item.taken_earlier]
    takers += [item for item in named if item.is_whole and _count_taken(item, course.orphans)]
    takers += [item for item in named if _count_taken(item, _list_left(course, takers))]
    for is_recent in (True, False):
        left = _list_left(course, takers)
        if 4 * len(left) > len(course.orphans) and (is_recent or not takers):
            counts = [(item, _count_taken(item, left)) for item in unnamed if item.is_recent == is_recent]
            takers += [item for item, count in counts if 4 * count >= len(left)]  # fewer may be one ward's own course
    return takers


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
