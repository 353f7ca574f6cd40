"""Finds the mapped certifications to which an entry's name points, and the subjects that it takes from them. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date

from services.competency.training.mappings.catalogue_changes.learner_moves import MappedCourse
from services.competency.training.mappings.catalogue_changes.names import NameReading, list_subjects
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from shared.config.mappings import MappingRow

Subject = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class NamedCourses:
    """The mapped certifications to which a name points."""

    keys: Sequence[str] = ()
    subjects: Mapping[Subject, Definition] = field(default_factory=dict)
    """What the name suggests."""
    is_part: bool = False
    """Whether the name has only some of their subjects."""


class PredecessorFinder:
    """Relates names to the mapped certifications as they are today."""

    def __init__(self, catalogue: Catalogue, mapped: Mapping[str, MappedCourse], day: date) -> None:
        self._catalogue = catalogue
        self._mapped = mapped
        self._subjects = {key: list_subjects(key, catalogue) for key in mapped}
        self._in_use = [
            course for key, course in mapped.items() if catalogue.needs_listing(key, day) or course.has_orphans
        ]

    def find_named(self, reading: NameReading) -> NamedCourses:
        """Return what an entry with this name would replace."""
        subjects = {version_family(definition): definition for definition in reading.competences}
        for key in reading.namesakes:
            subjects |= self._subjects[key]
        if not subjects:
            return NamedCourses(reading.namesakes)
        related = [course for course in self._in_use if set() < self._subjects[course.key].keys() <= subjects.keys()]
        # A course that has replaced the namesake is the one that is replaced now.
        current = [course for course in related if not self._is_former(course)]
        if reading.is_whole and not current and (wider := self._list_wider(subjects)):
            return NamedCourses(wider, subjects, is_part=True)
        keys: set[str] = set()
        for subject in subjects:
            courses = [course for course in current or related if subject in self._subjects[course.key]]
            likely = [item for item in courses if item.is_losing or item.is_deleted or item.key in reading.namesakes]
            keys.update(course.key for course in likely or courses)
        return NamedCourses(sorted(keys or reading.namesakes), subjects)

    def list_rivals(self, key: str) -> list[str]:
        """Return the courses that take ESR's training in the subjects of one that only sends its passes."""
        subjects = self._subjects[key].keys()
        return [course.key for course in self._in_use if not subjects.isdisjoint(self._subjects[course.key])]

    def list_retired(self, subjects: Iterable[Subject]) -> list[str]:
        """Return the courses in these subjects that nobody can take."""
        wanted = set(subjects)
        return [
            key for key, course in self._mapped.items() if course.is_retired and wanted & self._subjects[key].keys()
        ]

    def list_remaining(self, key: str, parts: Iterable[NamedCourses]) -> dict[Subject, Definition]:
        """Return a course's subjects, without those that other courses are taking from it, settled or by name."""
        subjects = self._subjects[key]
        taken = self._catalogue.list_split_off(key).union(*(named.subjects for named in parts if key in named.keys))
        return {subject: definition for subject, definition in subjects.items() if subject not in taken}

    def _is_former(self, course: MappedCourse) -> bool:
        rows = self._catalogue.mapping_set.mappings
        return course.is_retired and not course.has_orphans and was_replaced(course.key, rows, self._catalogue)

    def _list_wider(self, subjects: Iterable[Subject]) -> list[str]:
        wanted = set(subjects)
        courses = [course for course in self._in_use if wanted < self._subjects[course.key].keys()]
        return [course.key for course in courses if not self._is_former(course)]


def was_replaced(key: str, rows: Iterable[MappingRow], catalogue: Catalogue) -> bool:
    """Whether these mappings give each of a course's subjects a successor, whatever has become of that since."""
    definitions = [catalogue.definition_for(row) for row in rows if key in row.replaces]
    return list_subjects(key, catalogue).keys() <= set(map(version_family, filter(None, definitions)))
