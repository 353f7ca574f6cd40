"""Finds the entries that take the learners whom a mapped certification has lost. No I/O."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import combinations

from services.competency.training.mappings.catalogue_changes.learner_moves import FEW, MappedCourse
from services.competency.training.mappings.catalogue_changes.model import Learners


@dataclass(frozen=True, slots=True)
class Candidate:
    """An entry that gets no training from ESR."""

    key: str
    learners: Learners
    named: Sequence[str]
    """The mapped certifications to which its name points."""
    taken_earlier: Sequence[str]
    may_take: bool
    """Whether it is visible and only just in use, and is no edition of a local course."""
    is_whole: bool = False
    """Whether those certifications explain the whole name."""
    is_generic: bool = False
    is_recent: bool = False


@dataclass(slots=True)
class Takeovers:
    """What has become of the learners whom mapped certifications have lost."""

    taken: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """The certifications that each entry has taken over."""
    doubtful: set[str] = field(default_factory=set)
    """Those of these entries that may as well be local courses for the same people."""
    without_successor: set[str] = field(default_factory=set)
    """The certifications that have closed with nothing to follow them."""


def find_takeovers(candidates: Sequence[Candidate], mapped: Mapping[str, MappedCourse]) -> Takeovers:
    """Let the entries with the most telling names claim each course's lost learners first."""
    found = Takeovers()
    for course in mapped.values():
        takers = [item for item in candidates if course.key in item.taken_earlier and not course.has_recovered]
        if course.is_losing:
            takers = _find_takers(course, candidates, takers)
            if course.is_retired and not (takers or _list_namesakes(course, candidates)):
                found.without_successor.add(course.key)
        found.doubtful.update(item.key for item in _list_doubtful(course, takers))
        for candidate in takers:
            found.taken[candidate.key].add(course.key)
    for key, taken in found.taken.items():
        # An entry that waits for its answer may have seemed to take a course for which another was then settled.
        found.taken[key] = {name for name in taken if not mapped[name].is_handed_over} or taken
    return found


def _list_doubtful(course: MappedCourse, takers: Sequence[Candidate]) -> Iterator[Candidate]:
    guesses = {
        item.key: item for item in takers if not (course.key in item.named and (item.is_whole or item.is_recent))
    }
    for pair in combinations(guesses.values(), 2):
        if _are_rivals(*pair):
            yield from pair
    for guess in guesses.values():
        # Local courses are often given to everyone, and successors are rarely built months ahead.
        if course.has_empty_successor or not (guess.is_recent or guess.is_generic):
            yield guess
    yield from (item for item in takers if not item.is_whole and _is_superfluous(item, course, takers))


def _is_superfluous(candidate: Candidate, course: MappedCourse, takers: Sequence[Candidate]) -> bool:
    """Whether it has only a few of the lost learners, and they have another course in place of the lost one."""
    others = [item for item in takers if item.key != candidate.key]
    is_small = 4 * len(candidate.learners.assigned) < len(course.orphans)
    return is_small and bool(others) and not _count_taken(candidate, _list_left(course, others))


def _find_takers(
    course: MappedCourse, candidates: Sequence[Candidate], earlier: Sequence[Candidate]
) -> list[Candidate]:
    named = [item for item in candidates if item.may_take and course.key in item.named]
    whole = [item for item in earlier if course.key in item.named and item.is_whole]
    whole += [item for item in named if item.is_whole and _count_taken(item, course.orphans)]
    served = frozenset[int]().union(*(item.learners.current for item in whole))
    earlier = [item for item in earlier if not _count_taken(item, served)]
    takers = [*whole, *(item for item in earlier if course.key in item.named and item.is_recent)]
    takers += [item for item in named if item.is_recent and _count_taken(item, _list_left(course, takers))]
    if (course.is_fresh_copy or _list_namesakes(course, candidates)) and not takers:
        return []  # it is about to get the learners
    # An entry that is wholly of another subject is no successor, however many of the same people it has.
    unnamed = [item for item in candidates if item.may_take and course.key not in item.named and not item.is_whole]
    generic = [item for item in unnamed if item.is_generic]
    takers += _select_takers(course, generic, takers)
    if takers and not _has_many_left(course, takers):
        return takers
    # A new course whose name says nothing is as likely as an old one whose name says a little.
    recent = _select_takers(course, [*named, *(item for item in unnamed if item.is_recent)], takers)
    return [*takers, *earlier, *recent] or _select_takers(course, unnamed, ())


def _select_takers(course: MappedCourse, group: Sequence[Candidate], known: Sequence[Candidate]) -> list[Candidate]:
    """Return those that have a quarter of the learners who are left. Fewer may be one ward's own course."""
    left = _list_left(course, known)
    return (
        [item for item in group if 4 * _count_taken(item, left) >= len(left)] if _has_many_left(course, known) else []
    )


def _list_namesakes(course: MappedCourse, candidates: Sequence[Candidate]) -> list[Candidate]:
    return [item for item in candidates if item.is_whole and item.is_recent and course.key in item.named]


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
    """Whether most of an entry's learners lack a subject that most employees have. Fire wardens have both.

    Those who have just lost the subject's course lack it only until they get the next.
    """
    taught = frozenset[int]().union(*(course.learners for course in courses))
    lacking = len(learners.current.difference(taught, *(course.displaced for course in courses)))
    return 2 * len(taught) >= everyone and lacking >= FEW and 2 * lacking > len(learners.assigned)
