"""Finds the mapped certifications that lose their learners. No I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

from msgspec.structs import replace

from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory, Learners, MappedMemory
from services.competency.training.mappings.catalogue_changes.names import list_subjects
from services.competency.training.translation.catalogue import Catalogue

RECENT: Final = timedelta(days=60)
"""The steps of one change may lie this far apart."""

_ASSIGNING_TIME: Final = timedelta(days=2)
"""The LMS's cron may give a course its learners a night after it took them from another."""

FEW: Final = 3
"""Fewer people than this show nothing about a course."""

_MANY: Final = 5
"""Fewer people than this may lose a course on one day because they changed jobs."""

_NOBODY: Final = Learners()


@dataclass(frozen=True, slots=True)
class MappedCourse:
    """A mapped certification as it is today."""

    key: str
    memory: MappedMemory
    learners: frozenset[int]
    """Empty if it is hidden or deleted."""
    displaced: frozenset[int]
    """Those who had it, if it has lately lost many."""
    orphans: frozenset[int]
    is_losing: bool
    is_retired: bool
    is_deleted: bool
    """Whether it has gone, although the mappings rely on it."""
    is_handed_over: bool
    """Whether it has settled successors, and they have all its learners."""
    has_empty_successor: bool
    """Whether a settled successor has yet to be given to anyone."""
    is_fresh_copy: bool
    """Whether a copy has taken its ID number so lately that the LMS may not have given it its learners yet."""
    has_recovered: bool
    """Whether it is still in use and has all its learners, so that nothing has taken its place after all."""

    @property
    def has_orphans(self) -> bool:
        """Whether it has lately left several people with no course."""
        return self.is_losing and len(self.orphans) >= FEW


def observe_mapped(
    catalogue: Catalogue, learners: Mapping[str, Learners], memory: CatalogueMemory, day: date
) -> dict[str, MappedCourse]:
    """Return every certification that the mappings name."""
    observer = _Observer(catalogue, learners, memory, day)
    return {key: observer.observe(key) for key in observer.keys}


class _Observer:
    def __init__(
        self, catalogue: Catalogue, learners: Mapping[str, Learners], memory: CatalogueMemory, day: date
    ) -> None:
        self._catalogue = catalogue
        self._memory = memory
        self._day = day
        self.keys = sorted({row.certification for row in catalogue.mapping_set.mappings})
        self._learners = {key: learners.get(key, _NOBODY) for key in self.keys}
        self._subjects = {key: list_subjects(key, catalogue).keys() for key in self.keys}
        self._lineages = {key: catalogue.list_lineage([key]) for key in self.keys}
        self._closed = set(filter(self._is_closed, self.keys))
        self._two_way = [key for key in self.keys if not catalogue.is_one_way(key, day)]
        self._current = {
            key: _NOBODY.current if key in self._closed else own.current for key, own in self._learners.items()
        }
        self._ever = {key: own.current.union(own.dropped) for key, own in self._learners.items()}

    def observe(self, key: str) -> MappedCourse:
        own = self._learners[key]
        former = self._ever[key] - self._current[key]
        successors = [other for other in self.keys if other != key and key in self._lineages[other]]
        orphans = self._list_orphans(key, former, successors)
        is_retired = key in self._closed or bool(own.dropped and not own.assigned)
        remembered = self._remember(key, len(orphans), is_retired=is_retired)
        is_successor_empty = any(not (self._ever[other] or other in self._closed) for other in successors)
        if is_retired and successors and former and not orphans:
            remembered = replace(remembered, lost_on=None)
        since_loss = self._day - (remembered.lost_on or date.min)
        is_in_use = self._catalogue.needs_listing(key, self._day)
        has_lost = is_retired or bool(orphans)
        # A course that has ended, or has been replaced for some of its learners, may still get a successor.
        needs_successor = has_lost if is_in_use else len(orphans) >= FEW
        awaits_successor = is_successor_empty and (since_loss < _ASSIGNING_TIME or not is_in_use)
        return MappedCourse(
            key=key,
            memory=remembered,
            learners=self._current[key],
            displaced=former if since_loss <= RECENT else frozenset(),
            orphans=orphans,
            is_losing=needs_successor and since_loss <= RECENT and not awaits_successor,
            is_retired=is_retired,
            is_deleted=is_in_use and remembered.was_listed and self._catalogue.lacks(key),
            is_handed_over=self._catalogue.has_successor(key) and not orphans,
            has_empty_successor=is_successor_empty,
            is_fresh_copy=self._day - (remembered.copied_on or date.min) < _ASSIGNING_TIME,
            has_recovered=is_in_use and not has_lost,
        )

    def _list_orphans(self, key: str, former: frozenset[int], successors: Sequence[str]) -> frozenset[int]:
        if key in self._closed and not successors:
            return former  # they may have a parallel course only because the bridge recorded training there
        # Those who have moved to its successor are that course's loss when it closes in turn.
        taught = {other: self._current[other] for other in self._two_way}
        taught |= {other: self._ever[other] for other in successors}
        orphans = frozenset[int]()
        for subject in self._subjects[key]:
            orphans |= former.difference(*(taught[other] for other in taught if subject in self._subjects[other]))
        return orphans

    def _is_closed(self, key: str) -> bool:
        if self._catalogue.lacks(key):
            return key in self._memory.listed or self._memory.mapped.get(key, MappedMemory()).was_listed
        return self._catalogue.is_hidden(key)

    def _remember(self, key: str, orphans: int, *, is_retired: bool) -> MappedMemory:
        listed = (self._catalogue.listed or {}).get(key)
        is_closed = key in self._closed
        first = MappedMemory(is_closed=is_closed, is_retired=is_retired, orphans=orphans, orphans_before=orphans)
        earlier = self._memory.mapped.get(key) or first
        orphans_before = earlier.orphans_before if self._memory.checked_on == self._day else earlier.orphans
        has_more_orphans = orphans - orphans_before >= (1 if is_retired else _MANY) and not earlier.is_retired
        has_lost = has_more_orphans or (is_closed and not earlier.is_closed)
        is_copied = listed is not None and earlier.lms_id not in (0, listed.id)
        is_handed_over = is_copied or (has_lost and self._catalogue.has_successor(key))
        return MappedMemory(
            handed_over_on=self._day if is_handed_over else earlier.handed_over_on,
            copied_on=self._day if is_copied else earlier.copied_on,
            name=listed.name if listed else earlier.name,
            lms_id=listed.id if listed else earlier.lms_id,
            was_listed=listed is not None or is_closed,
            is_closed=is_closed,
            is_retired=is_retired,
            orphans=orphans,
            orphans_before=orphans_before,
            lost_on=self._day if has_lost else earlier.lost_on,
        )
