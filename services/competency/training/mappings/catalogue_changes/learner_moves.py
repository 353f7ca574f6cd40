"""Finds the mapped certifications that lose their learners. No I/O."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory, Learners, MappedMemory
from services.competency.training.mappings.catalogue_changes.names import list_subjects
from services.competency.training.translation.catalogue import Catalogue

RECENT: Final = timedelta(days=60)
"""The steps of one change may lie this far apart."""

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
    orphans: frozenset[int]
    is_losing: bool
    is_retired: bool
    has_recovered: bool
    """Whether it is still in use and has all its learners, so that nothing has taken its place after all."""


def observe_mapped(
    catalogue: Catalogue, learners: Mapping[str, Learners], memory: CatalogueMemory, day: date
) -> dict[str, MappedCourse]:
    """Return every certification that the mappings name."""
    keys = sorted({row.certification for row in catalogue.mapping_set.mappings})
    subjects = {key: list_subjects(key, catalogue).keys() for key in keys}
    closed = {key for key in keys if _is_closed(key, catalogue, memory)}
    current = {key: frozenset() if key in closed else learners.get(key, _NOBODY).current for key in keys}
    courses = {}
    for key in keys:
        own = learners.get(key, _NOBODY)
        former = own.current.union(own.dropped) - current[key]
        orphans = frozenset[int]()
        if key in closed and not catalogue.has_successor(key):
            orphans = former  # they may have a parallel course only because the bridge recorded training there
        for subject in subjects[key]:
            orphans |= former.difference(*(current[other] for other in keys if subject in subjects[other]))
        is_retired = key in closed or bool(own.dropped and not own.assigned)
        remembered = _remember(
            key, catalogue, memory, day, len(orphans), is_closed=key in closed, is_retired=is_retired
        )
        is_recent = remembered.lost_on is not None and day - remembered.lost_on <= RECENT
        is_in_use = catalogue.needs_listing(key, day)
        has_lost = is_retired or bool(orphans)
        is_losing = is_in_use and has_lost and is_recent
        has_recovered = is_in_use and not has_lost
        courses[key] = MappedCourse(key, remembered, current[key], orphans, is_losing, is_retired, has_recovered)
    return courses


def _is_closed(key: str, catalogue: Catalogue, memory: CatalogueMemory) -> bool:
    if catalogue.lacks(key):
        return key in memory.listed or memory.mapped.get(key, MappedMemory()).was_listed
    return catalogue.is_hidden(key)


def _remember(
    key: str,
    catalogue: Catalogue,
    memory: CatalogueMemory,
    day: date,
    orphans: int,
    *,
    is_closed: bool,
    is_retired: bool,
) -> MappedMemory:
    listed = (catalogue.listed or {}).get(key)
    earlier = memory.mapped.get(key) or MappedMemory(is_closed=is_closed, orphans=orphans, orphans_before=orphans)
    orphans_before = earlier.orphans_before if memory.checked_on == day else earlier.orphans
    has_lost = orphans - orphans_before >= (1 if is_retired else _MANY) or (is_closed and not earlier.is_closed)
    is_copied = listed is not None and earlier.lms_id not in (0, listed.id)
    is_handed_over = is_copied or (has_lost and catalogue.has_successor(key))
    return MappedMemory(
        handed_over_on=day if is_handed_over else earlier.handed_over_on,
        name=listed.name if listed else earlier.name,
        lms_id=listed.id if listed else earlier.lms_id,
        was_listed=listed is not None or is_closed,
        is_closed=is_closed,
        orphans=orphans,
        orphans_before=orphans_before,
        lost_on=day if has_lost else earlier.lost_on,
    )
