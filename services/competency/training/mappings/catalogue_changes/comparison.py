"""Compares the LMS's catalogue with the mappings and with the last comparison. No I/O."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from functools import cached_property
from typing import Final, NamedTuple

from msgspec.structs import replace

from services.competency.training.mappings.catalogue_changes.grouping import group_changes
from services.competency.training.mappings.catalogue_changes.idnumbers import list_other_idnumbers
from services.competency.training.mappings.catalogue_changes.learner_moves import (
    RECENT,
    MappedCourse,
    observe_mapped,
)
from services.competency.training.mappings.catalogue_changes.model import CatalogueEntry, CatalogueMemory, Learners
from services.competency.training.mappings.catalogue_changes.names import NameReader, NameReading, list_subjects
from services.competency.training.mappings.catalogue_changes.takeovers import Candidate, find_takeovers, stands_in
from services.competency.training.mappings.course_names import Words
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.unsettled import UnsettledEntry, is_entry_key, make_entry_key
from shared.events import UnmappableEntry

_NOBODY: Final = Learners()


@dataclass(frozen=True, slots=True)
class Observation:
    """The LMS today. ``catalogue`` has its certifications, and what the last comparison left unsettled."""

    catalogue: Catalogue
    unmappable: Sequence[UnmappableEntry]
    learners: Mapping[str, Learners]
    day: date
    is_planning: bool = False


class ComparisonResult(NamedTuple):
    """What is to be stored."""

    unsettled: list[UnsettledEntry]
    memory: CatalogueMemory
    has_unmapped: bool


def compare_catalogue(observed: Observation, memory: CatalogueMemory) -> ComparisonResult:
    """Return the entries that need an answer if they affect anyone."""
    return _Comparison(observed, memory).run()


class _Comparison:
    def __init__(self, observed: Observation, memory: CatalogueMemory) -> None:
        self._observed = observed
        self._catalogue = observed.catalogue
        self._day = observed.day
        self._memory = memory
        self._entries = _list_entries(observed)
        self._mapped = observe_mapped(self._catalogue, observed.learners, memory, self._day)
        self._earlier = {entry.key: entry for entry in self._catalogue.unsettled}
        self._first_seen = {key: self._find_first_seen(entry) for key, entry in self._entries.items()}

    def run(self) -> ComparisonResult:
        unmapped = [entry for entry in self._entries.values() if not self._is_settled(entry.key)]
        unsettled: list[UnsettledEntry] = []
        if self._mapped and self._catalogue.definitions:  # otherwise the task is to map anything at all
            found = [*self._judge(unmapped), *self._list_deleted()]
            unsettled = group_changes(found, self._earlier)
        return ComparisonResult(unsettled, self._build_memory(), bool(unmapped or unsettled))

    def _is_settled(self, key: str) -> bool:
        catalogue = self._catalogue
        is_mapped = any(row.is_open_on(self._day) or row.settled for row in catalogue.list_rows(key))
        return is_mapped or key in catalogue.mapping_set.not_for_esr or bool(catalogue.find_other_spellings(key))

    def _find_first_seen(self, entry: CatalogueEntry) -> date | None:
        memory = self._memory
        if memory.began_on is None or self._observed.is_planning or not memory.mapped or entry.key in self._mapped:
            return None
        known_as = self._find_former_key(entry)
        if known_as not in memory.first_seen and self._has_lost_idnumber(entry):
            known_as = memory.keys_by_id[entry.lms_id]
        if known_as in memory.first_seen:
            return memory.first_seen[known_as]
        if not entry.is_listed:
            first_pass = self._get_learners(entry).first_pass
            return None if "" < first_pass < memory.began_on.isoformat() else self._day
        # A plugin that was installed or upgraded lists for the first time what has always been there.
        was_visible = bool(memory.keys_by_id) if entry.unmappable_kind else memory.has_listing
        return self._day if was_visible else None

    def _has_lost_idnumber(self, entry: CatalogueEntry) -> bool:
        """Whether it was listed until now. An old course is not new because its ID number has gone to a copy."""
        if entry.unmappable_kind not in ("certification", "course") or entry.lms_id not in self._memory.keys_by_id:
            return False
        return all(item.id != entry.lms_id for item in (self._catalogue.listed or {}).values())

    def _find_former_key(self, entry: CatalogueEntry) -> str:
        """An entry that is given an ID number is still the same."""
        if entry.key not in self._memory.listed and not entry.unmappable_kind:
            for kind in ("certification", "course"):
                key = make_entry_key(kind, entry.lms_id)
                if key in self._memory.first_seen and key not in self._entries:
                    return key
        return entry.key

    @cached_property
    def _reader(self) -> NameReader:
        names = {key: course.memory.name for key, course in self._mapped.items()}
        return NameReader(self._catalogue, names, self._day)

    def _judge(self, entries: Sequence[CatalogueEntry]) -> Iterator[UnsettledEntry]:
        readings = {entry.key: self._read_name(entry) for entry in entries}
        local = self._find_local_editions(entries, readings)
        candidates = [self._describe_candidate(entry, readings[entry.key], entry.key in local) for entry in entries]
        takeovers = find_takeovers(candidates, self._mapped)
        for entry, candidate in zip(entries, candidates, strict=True):
            reading = readings[entry.key]
            taken = takeovers.taken.get(entry.key, set())
            named = [self._mapped[key] for key in candidate.named]
            is_certain = reading.is_whole or (bool(taken) and entry.key not in takeovers.rivals)
            if named and not (is_certain or entry.is_hidden):
                is_certain = stands_in(candidate.learners, named, self._employees)
            could_succeed = candidate.is_recent and not takeovers.without_successor.isdisjoint(candidate.named)
            if not (is_certain or taken or reading.has_full_name or could_succeed):
                continue
            if entry.key in local and not reading.is_whole:
                continue
            predecessors = [self._mapped[key] for key in sorted(taken.union(candidate.named))]
            # A mapped course whose ID number is cleared has gone from one list and appeared in the other.
            is_unnumbered = any(item.memory.lms_id == entry.lms_id != 0 and self._is_deleted(item) for item in named)
            is_change = bool(taken) or is_unnumbered or self._first_seen[entry.key] is not None
            found = self._describe(entry, predecessors, reading.competences, is_change=is_change)
            if found.competence_ids:
                yield replace(found, is_doubtful=not is_certain, has_taken_over=bool(taken))

    def _read_name(self, entry: CatalogueEntry) -> NameReading:
        return self._reader.read(entry.idnumber, entry.name or self._get_earlier(entry).name)

    def _find_local_editions(self, entries: Sequence[CatalogueEntry], readings: Mapping[str, NameReading]) -> set[str]:
        """Return the entries that are only a later edition of a local course, or of one that is not for ESR."""
        originals = [self._entries[key] for key in self._catalogue.mapping_set.not_for_esr if key in self._entries]
        for entry in entries:
            reading = readings[entry.key]
            is_plain = not (reading.is_whole or reading.has_full_name or self._get_earlier(entry).has_taken_over)
            if is_plain and not self._is_starting(entry):
                originals.append(entry)
        stems = set[Words]().union(*(self._reader.list_stems(entry.idnumber, entry.name) for entry in originals))
        later = {entry.key: entry for entry in entries if self._is_starting(entry)}
        return {key for key, entry in later.items() if stems & self._reader.list_stems(entry.idnumber, entry.name)}

    def _is_recent(self, entry: CatalogueEntry) -> bool:
        first_seen = self._first_seen[entry.key]
        return first_seen is not None and self._day - first_seen <= RECENT

    def _is_starting(self, entry: CatalogueEntry) -> bool:
        """Whether it is new, or was built long ago and has only now been given to people."""
        learners = self._get_learners(entry)
        has_history = "" < learners.first_pass < (self._day - RECENT).isoformat()
        return self._is_recent(entry) or (2 * learners.untrained > len(learners.assigned) and not has_history)

    def _describe_candidate(self, entry: CatalogueEntry, reading: NameReading, is_local: bool) -> Candidate:
        earlier = self._get_earlier(entry)
        has_taken_over = earlier.has_taken_over and not self._observed.is_planning
        return Candidate(
            key=entry.key,
            learners=self._get_learners(entry),
            named=self._find_predecessors(reading) if reading.competences or reading.namesakes else [],
            is_whole=reading.is_whole,
            is_generic=reading.is_generic,
            is_recent=self._is_recent(entry),
            may_take=self._is_starting(entry) and not entry.is_hidden and (reading.is_whole or not is_local),
            taken_earlier=[key for key in earlier.predecessors if has_taken_over and key in self._mapped],
        )

    def _get_earlier(self, entry: CatalogueEntry) -> UnsettledEntry:
        return self._earlier.get(self._find_former_key(entry)) or UnsettledEntry(entry.key, "")

    def _find_predecessors(self, reading: NameReading) -> list[str]:
        keys = set(reading.namesakes)
        subjects = {version_family(definition) for definition in reading.competences}
        for key in reading.namesakes:
            subjects |= list_subjects(key, self._catalogue).keys()
        in_use = [key for key in self._mapped if self._catalogue.needs_listing(key, self._day)]
        related = [key for key in in_use if set() < list_subjects(key, self._catalogue).keys() <= subjects]
        # A course that has replaced the namesake is the one that is replaced now.
        courses = [self._mapped[key] for key in related]
        former = {item.key for item in courses if item.is_retired and self._catalogue.has_successor(item.key)}
        current = [course for course in courses if course.key not in former] or courses
        closing = {course.key for course in current if course.is_losing or self._is_deleted(course)}
        namesakes = {course.key for course in current if course.key in keys}
        return sorted(closing | namesakes or {course.key for course in current} or keys)

    def _describe(
        self,
        entry: CatalogueEntry,
        predecessors: Sequence[MappedCourse],
        competences: Iterable[Definition],
        *,
        is_change: bool,
    ) -> UnsettledEntry:
        subjects = {version_family(definition): definition for definition in competences}
        for course in predecessors:
            own = list_subjects(course.key, self._catalogue)
            subjects |= {subject: own[subject] for subject in own.keys() - self._catalogue.list_split_off(course.key)}
        earlier = self._get_earlier(entry)
        change = "" if self._observed.is_planning or not is_change else earlier.change or entry.key
        is_deleted = not entry.is_listed and (earlier.is_deleted or entry.key in self._memory.listed)
        is_in_use = not entry.is_hidden or bool(self._get_learners(entry).assigned)
        return UnsettledEntry(
            key=entry.key,
            name=entry.name or earlier.name,
            competence_ids=tuple(sorted(definition.competence_id for definition in subjects.values())),
            predecessors=tuple(course.key for course in predecessors if course.key != entry.key),
            retired=tuple(course.key for course in predecessors if course.is_retired and course.key != entry.key),
            change=change,
            unmappable_kind=entry.unmappable_kind,
            is_hidden=entry.is_hidden,
            is_deleted=is_deleted,
            is_asked=bool(change) and is_in_use and not is_deleted,
            since=earlier.since or self._day.isoformat(),
        )

    def _list_deleted(self) -> list[UnsettledEntry]:
        deleted = []
        for key, course in self._mapped.items():
            if self._is_deleted(course):
                earlier = self._earlier.get(key) or UnsettledEntry(key, "", change=key, since=self._day.isoformat())
                entry = UnsettledEntry(key, course.memory.name, is_deleted=True, is_asked=True)
                deleted.append(replace(entry, change=earlier.change or key, since=earlier.since))
        return deleted

    def _is_deleted(self, course: MappedCourse) -> bool:
        is_gone = course.memory.was_listed and self._catalogue.lacks(course.key)
        return is_gone and self._catalogue.needs_listing(course.key, self._day)

    def _get_learners(self, entry: CatalogueEntry) -> Learners:
        return self._observed.learners.get(entry.key, _NOBODY)

    @cached_property
    def _employees(self) -> int:
        return len(set[int]().union(*(learners.assigned for learners in self._observed.learners.values())))

    def _build_memory(self) -> CatalogueMemory:
        memory = self._memory
        listed = self._catalogue.listed or {}
        has_changed = listed.keys() != memory.listed or self._first_seen.keys() != memory.first_seen.keys()
        has_changed |= any(course.memory.lost_on == self._day for course in self._mapped.values())
        return CatalogueMemory(
            began_on=memory.began_on if memory.began_on and not self._observed.is_planning else self._day,
            checked_on=self._day,
            has_listing=bool(listed),
            keys_by_id={item.id: key for key, item in listed.items() if item.id},
            first_seen=self._first_seen,
            listed=frozenset(listed),
            mapped={key: course.memory for key, course in self._mapped.items()},
            former_idnumbers=list_other_idnumbers(self._catalogue.listed, memory),
            stirred_on=self._day if has_changed else memory.stirred_on,
        )


def _list_entries(observed: Observation) -> dict[str, CatalogueEntry]:
    entries = {key: CatalogueEntry(key, idnumber=key, is_listed=False) for key in observed.learners}
    for key, item in (observed.catalogue.listed or {}).items():
        entries[key] = CatalogueEntry(key, item.name, item.renamed_to or key, item.id, is_hidden=item.is_hidden)
    for other in observed.unmappable:
        key = make_entry_key(other.kind, other.id)
        entries[key] = CatalogueEntry(key, other.name, other.idnumber, other.id, other.kind, other.is_hidden)
    # Someone's work in an entry may be reported for a day after it has gone, or has been given an ID number.
    stale = [key for key, entry in entries.items() if not entry.is_listed and is_entry_key(key)]
    return {key: entries[key] for key in sorted(entries.keys() - stale)}
