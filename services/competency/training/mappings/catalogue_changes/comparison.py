"""Compares the LMS's catalogue with the mappings and with the last comparison. No I/O."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from services.competency.training.mappings.catalogue_changes.entries import Entries, Observation
from services.competency.training.mappings.catalogue_changes.grouping import group_changes
from services.competency.training.mappings.catalogue_changes.idnumbers import list_other_idnumbers
from services.competency.training.mappings.catalogue_changes.learner_moves import (
    observe_mapped,
)
from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory
from services.competency.training.mappings.catalogue_changes.successors import SuccessorFinder
from services.competency.training.translation.unsettled import UnsettledEntry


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
        self._mapped = observe_mapped(self._catalogue, observed.learners, memory, self._day)
        self._entries = Entries(observed, memory, self._mapped)

    def run(self) -> ComparisonResult:
        unmapped = [entry for entry in self._entries.by_key.values() if not self._is_settled(entry.key)]
        unsettled: list[UnsettledEntry] = []
        if self._mapped and self._catalogue.definitions:  # otherwise the task is to map anything at all
            finder = SuccessorFinder(self._observed, self._memory, self._entries, self._mapped)
            independent = [entry for entry in unmapped if not self._entries.get_former_whole(entry)]
            found = [*finder.find_unmapped(independent), *finder.find_released(unmapped)]
            found += [*finder.find_one_way(found), *self._list_deleted(found)]
            found += [entry for entry in finder.find_returned() if all(entry.key != other.key for other in found)]
            unsettled = group_changes(found, self._entries.earlier)
        has_one_way = any(self._catalogue.is_one_way(key, self._day) for key in self._mapped)
        return ComparisonResult(unsettled, self._build_memory(unsettled), bool(unmapped or unsettled or has_one_way))

    def _is_settled(self, key: str) -> bool:
        catalogue = self._catalogue
        is_mapped = any(row.is_open_on(self._day) or row.settled for row in catalogue.list_rows(key))
        return is_mapped or key in catalogue.mapping_set.not_for_esr or bool(catalogue.find_other_spellings(key))

    def _list_deleted(self, found: Sequence[UnsettledEntry]) -> Iterator[UnsettledEntry]:
        """Those that go on one day with no successor in sight are one change. They may turn out to be a merger."""
        keys = [key for key, course in self._mapped.items() if course.is_deleted]
        followed = {key for entry in found if entry.is_asked for key in entry.predecessors}
        alone = [key for key in keys if key not in followed and key not in self._entries.earlier]
        for key in keys:
            earlier = self._entries.earlier.get(key) or UnsettledEntry(key, "", since=self._day.isoformat())
            change = earlier.change or (alone[0] if key in alone else key)
            entry = UnsettledEntry(key, self._mapped[key].memory.name, is_deleted=True, is_asked=True)
            yield replace(entry, change=change, since=earlier.since)

    def _build_memory(self, unsettled: Sequence[UnsettledEntry]) -> CatalogueMemory:
        memory = self._memory
        mapped = {key: course.memory for key, course in self._mapped.items()}
        changing = {key for entry in unsettled if entry.is_asked for key in (entry.key, *entry.predecessors)}
        mapped |= {key: replace(mapped[key], handed_over_on=self._day) for key in changing & mapped.keys()}
        listed = self._catalogue.listed or {}
        has_changed = listed.keys() != memory.listed or self._entries.first_seen.keys() != memory.first_seen.keys()
        has_changed |= any(course.memory.lost_on == self._day for course in self._mapped.values())
        keys_by_id = {item.id: key for key, item in listed.items() if item.id}
        all_keys = dict(memory.all_keys)
        for lms_id, key in (*memory.keys_by_id.items(), *keys_by_id.items()):
            all_keys[lms_id] = tuple(sorted({*all_keys.get(lms_id, ()), key}))
        return CatalogueMemory(
            began_on=memory.began_on if memory.began_on and not self._observed.is_planning else self._day,
            checked_on=self._day,
            has_listing=bool(listed),
            keys_by_id=keys_by_id,
            all_keys=all_keys,
            first_seen=self._entries.first_seen,
            listed=frozenset(listed),
            mapped=mapped,
            former_idnumbers=list_other_idnumbers(self._catalogue.listed, memory),
            wholes=self._entries.list_wholes(),
            stirred_on=self._day if has_changed else memory.stirred_on,
        )
