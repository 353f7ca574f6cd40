"""Finds the entries that teach one of ESR's subjects without a mapping for it, by names and learners. No I/O."""

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property

from msgspec.structs import replace

from services.competency.training.mappings.catalogue_changes.entries import Entries, Observation
from services.competency.training.mappings.catalogue_changes.learner_moves import MappedCourse
from services.competency.training.mappings.catalogue_changes.lookalikes import Original, OriginalFinder
from services.competency.training.mappings.catalogue_changes.model import CatalogueEntry, CatalogueMemory
from services.competency.training.mappings.catalogue_changes.names import NameReader, NameReading, list_subjects
from services.competency.training.mappings.catalogue_changes.predecessors import (
    NamedCourses,
    PredecessorFinder,
    Subject,
)
from services.competency.training.mappings.catalogue_changes.takeovers import (
    Candidate,
    Takeovers,
    find_takeovers,
    stands_in,
)
from services.competency.training.translation.catalogue import Definition
from services.competency.training.translation.course_names import Words
from services.competency.training.translation.unsettled import UnsettledEntry


class SuccessorFinder:
    """Judges today's entries against the mapped certifications."""

    def __init__(
        self, observed: Observation, memory: CatalogueMemory, entries: Entries, mapped: Mapping[str, MappedCourse]
    ) -> None:
        self._observed = observed
        self._catalogue = observed.catalogue
        self._day = observed.day
        self._memory = memory
        self._entries = entries
        self._mapped = mapped
        self._finder = PredecessorFinder(self._catalogue, mapped, self._day)

    @cached_property
    def _reader(self) -> NameReader:
        names = {key: course.memory.name for key, course in self._mapped.items()}
        return NameReader(self._catalogue, names, self._day)

    def find_unmapped(self, entries: Sequence[CatalogueEntry]) -> Iterator[UnsettledEntry]:
        """Yield those of these entries that seem to teach what ESR records."""
        readings = {entry.key: self._read_name(entry) for entry in entries}
        local = self._find_local_editions(entries, readings)
        names = {key: self._finder.find_named(reading) for key, reading in readings.items()}
        parts = [names[item.key] for item in entries if names[item.key].is_part and self._entries.is_launching(item)]
        candidates = []
        for entry in entries:
            keys = names[entry.key].keys
            if names[entry.key].is_part:  # until each subject has a part, the learners need another course too
                keys = [key for key in keys if not self._finder.list_remaining(key, parts)]
            candidates.append(self._describe_candidate(entry, readings[entry.key], keys, entry.key in local))
        takeovers = find_takeovers(candidates, self._mapped)
        established = [entry for entry in entries if self._is_established_local(entry, readings[entry.key])]
        in_use = [entry for entry in established if not entry.is_hidden]
        originals = OriginalFinder(self._catalogue, self._entries, self._mapped, in_use)
        for entry in entries:
            reading = readings[entry.key]
            if reading.is_whole or entry.key not in local:
                found = list(self._judge(entry, reading, names[entry.key], takeovers, parts))
                yield from found or self._judge_lookalike(entry, originals)

    def find_released(self, entries: Sequence[CatalogueEntry]) -> Iterator[UnsettledEntry]:
        """Yield the courses that were all of a mapped certification. They replace nothing, but can still be passed."""
        for entry in entries:
            whole = self._entries.get_former_whole(entry)
            if whole and not whole.has_other_parts and (subjects := list_subjects(whole.key, self._catalogue)):
                found = self._describe(entry, (), subjects, is_change=True)
                yield replace(found, change=found.change and whole.key, former_whole=whole.key, is_asked=False)

    def _judge_lookalike(self, entry: CatalogueEntry, originals: OriginalFinder) -> Iterator[UnsettledEntry]:
        earlier, original = self._entries.get_earlier(entry), originals.find(entry)
        if earlier.is_lookalike and earlier.predecessors[0] in self._mapped and not self._observed.is_planning:
            original = Original(earlier.predecessors[0], has_same_content=not earlier.is_doubtful)
        if original and (subjects := list_subjects(original.key, self._catalogue)):
            is_change = self._entries.first_seen[entry.key] is not None
            found = self._describe(entry, [self._mapped[original.key]], subjects, is_change=is_change)
            yield replace(found, is_doubtful=not original.has_same_content, is_lookalike=True)

    def _judge(
        self,
        entry: CatalogueEntry,
        reading: NameReading,
        name: NamedCourses,
        takeovers: Takeovers,
        parts: Sequence[NamedCourses],
    ) -> Iterator[UnsettledEntry]:
        taken = takeovers.taken.get(entry.key, set())
        named = [self._mapped[key] for key in name.keys]
        is_certain = reading.is_whole or (bool(taken) and entry.key not in takeovers.doubtful)
        if named and not (is_certain or entry.is_hidden):
            is_certain = stands_in(self._entries.get_learners(entry), self._list_related(named), self._employees)
        could_succeed = self._entries.is_recent(entry) and not takeovers.without_successor.isdisjoint(name.keys)
        if not (is_certain or taken or reading.has_full_name or could_succeed):
            return
        predecessors = [self._mapped[key] for key in sorted(taken.union(name.keys))]
        # A mapped course whose ID number is cleared has gone from one list and appeared in the other.
        is_unnumbered = any(item.memory.lms_id == entry.lms_id != 0 and item.is_deleted for item in named)
        is_change = bool(taken) or is_unnumbered or self._entries.first_seen[entry.key] is not None
        subjects = dict(name.subjects)
        for course in () if reading.is_whole else predecessors:
            remaining = self._finder.list_remaining(course.key, parts) if course.is_retired else {}
            subjects |= remaining or list_subjects(course.key, self._catalogue)
        if subjects:
            found = self._describe(entry, predecessors, subjects, is_change=is_change)
            yield replace(found, is_doubtful=not is_certain, has_taken_over=bool(taken))

    def find_one_way(self, found: Sequence[UnsettledEntry]) -> Iterator[UnsettledEntry]:
        """Yield the courses that an answer left without ESR's training, if the course that took it has no successor."""
        followed = {key for entry in found if entry.is_asked for key in entry.predecessors}
        courses = {key: course for key, course in self._mapped.items() if key not in followed}
        candidates = []
        for key, course in self._mapped.items():
            if course.learners and key in self._entries.by_key and self._catalogue.is_one_way(key, self._day):
                entry = self._entries.by_key[key]
                taken_earlier = self._entries.get_earlier(entry).predecessors
                named = self._finder.list_rivals(key)
                candidates.append(
                    Candidate(key, self._entries.get_learners(entry), named, taken_earlier, may_take=True)
                )
        for key, taken in find_takeovers(candidates, courses).taken.items():
            predecessors = [courses[name] for name in sorted(taken) if name in self._finder.list_rivals(key)]
            if predecessors:
                subjects = list_subjects(key, self._catalogue)
                described = self._describe(self._entries.by_key[key], predecessors, subjects, is_change=True)
                yield replace(described, has_taken_over=True, is_one_way=True)

    def find_returned(self) -> Iterator[UnsettledEntry]:
        """Yield the courses that were wound down and are in use again, while no other takes ESR's training."""
        for key, course in self._mapped.items():
            was_two_way = any(row.to_lms for row in self._catalogue.list_rows(key))
            is_back = bool(course.learners) and was_two_way and self._catalogue.is_one_way(key, self._day)
            if is_back and key in self._entries.by_key and not set(self._finder.list_rivals(key)) - {key}:
                subjects = list_subjects(key, self._catalogue)
                yield replace(self._describe(self._entries.by_key[key], (), subjects, is_change=True), is_one_way=True)

    def _find_mapped_key(self, entry: CatalogueEntry) -> str:
        """The name must fit too, because in Totara a course may have the ID of a deleted certification."""
        for key, course in self._mapped.items():
            is_same = course.memory.name == entry.name or self._entries.get_earlier(entry).mapped_as == key
            if is_same and course.memory.lms_id == entry.lms_id != 0 and self._catalogue.lacks(key):
                return key
        return ""

    def _list_related(self, named: Sequence[MappedCourse]) -> list[MappedCourse]:
        """Return these courses, and the closed ones of their subjects."""
        subjects = [subject for course in named for subject in list_subjects(course.key, self._catalogue)]
        return [*named, *(self._mapped[key] for key in self._finder.list_retired(subjects))]

    def _read_name(self, entry: CatalogueEntry) -> NameReading:
        return self._reader.read(entry.idnumber, entry.name or self._entries.get_earlier(entry).name)

    def _is_established_local(self, entry: CatalogueEntry, reading: NameReading) -> bool:
        earlier = self._entries.get_earlier(entry)
        is_plain = not (reading.is_whole or reading.has_full_name or earlier.has_taken_over or earlier.is_lookalike)
        return is_plain and not self._entries.is_starting(entry)

    def _find_local_editions(self, entries: Sequence[CatalogueEntry], readings: Mapping[str, NameReading]) -> set[str]:
        """Return the entries that are only a later edition of a local course, or of one that is not for ESR."""
        originals = [
            self._entries.by_key[key] for key in self._catalogue.mapping_set.not_for_esr if key in self._entries.by_key
        ]
        originals += [entry for entry in entries if self._is_established_local(entry, readings[entry.key])]
        stems = set[Words]().union(*(self._reader.list_stems(entry.idnumber, entry.name) for entry in originals))
        later = {entry.key: entry for entry in entries if self._entries.is_starting(entry)}
        return {key for key, entry in later.items() if stems & self._reader.list_stems(entry.idnumber, entry.name)}

    def _describe_candidate(
        self, entry: CatalogueEntry, reading: NameReading, named: Sequence[str], is_local: bool
    ) -> Candidate:
        earlier = self._entries.get_earlier(entry)
        has_taken_over = earlier.has_taken_over and not self._observed.is_planning
        return Candidate(
            key=entry.key,
            learners=self._entries.get_learners(entry),
            named=named,
            taken_earlier=[key for key in earlier.predecessors if has_taken_over and key in self._mapped],
            may_take=self._entries.is_launching(entry) and (reading.is_whole or not is_local),
            is_whole=reading.is_whole,
            is_generic=reading.is_generic,
            is_recent=self._entries.is_recent(entry),
        )

    def _describe(
        self,
        entry: CatalogueEntry,
        predecessors: Sequence[MappedCourse],
        subjects: Mapping[Subject, Definition],
        *,
        is_change: bool,
    ) -> UnsettledEntry:
        earlier = self._entries.get_earlier(entry)
        change = "" if self._observed.is_planning or not is_change else earlier.change or entry.key
        is_deleted = not entry.is_listed and (earlier.is_deleted or entry.key in self._memory.listed)
        is_in_use = not entry.is_hidden or bool(self._entries.get_learners(entry).assigned)
        return UnsettledEntry(
            key=entry.key,
            name=entry.name or earlier.name,
            competence_ids=tuple(sorted(definition.competence_id for definition in subjects.values())),
            predecessors=tuple(course.key for course in predecessors if course.key != entry.key),
            retired=tuple(key for key in self._finder.list_retired(subjects) if key != entry.key),
            change=change,
            unmappable_kind=entry.unmappable_kind,
            needs_certification=entry.needs_certification,
            has_passed_on_idnumber=self._entries.has_passed_on_idnumber(entry),
            mapped_as=self._find_mapped_key(entry),
            is_hidden=entry.is_hidden,
            is_deleted=is_deleted,
            is_asked=bool(change) and is_in_use and not is_deleted,
            since=earlier.since or self._day.isoformat(),
        )

    @cached_property
    def _employees(self) -> int:
        return len(set[int]().union(*(learners.assigned for learners in self._observed.learners.values())))
