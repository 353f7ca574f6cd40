"""What the LMS has today, and since when. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

from services.competency.training.mappings.catalogue_changes.learner_moves import RECENT
from services.competency.training.mappings.catalogue_changes.model import (
    CatalogueEntry,
    CatalogueMemory,
    Learners,
    Whole,
)
from services.competency.training.translation.catalogue import Catalogue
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


class Entries:
    """Today's entries, beside the last comparison."""

    def __init__(self, observed: Observation, memory: CatalogueMemory, mapped: Collection[str]) -> None:
        self._observed = observed
        self._catalogue = observed.catalogue
        self._day = observed.day
        self._memory = memory
        self._mapped = mapped
        self.by_key = _list_entries(observed)
        self.earlier = {entry.key: entry for entry in self._catalogue.unsettled}
        self.first_seen = {key: self._find_first_seen(entry) for key, entry in self.by_key.items()}

    def get_earlier(self, entry: CatalogueEntry) -> UnsettledEntry:
        """Return what the last comparison found, or an empty entry."""
        return self.earlier.get(self._find_former_key(entry)) or UnsettledEntry(entry.key, "")

    def get_learners(self, entry: CatalogueEntry) -> Learners:
        """Return its employees."""
        return self._observed.learners.get(entry.key, _NOBODY)

    def is_recent(self, entry: CatalogueEntry) -> bool:
        """Whether it has appeared lately."""
        first_seen = self.first_seen[entry.key]
        return first_seen is not None and self._day - first_seen <= RECENT

    def is_starting(self, entry: CatalogueEntry) -> bool:
        """Whether it is new, or was built long ago and has only now been given to people."""
        learners = self.get_learners(entry)
        has_history = "" < learners.first_pass < (self._day - RECENT).isoformat()
        return self.is_recent(entry) or (2 * learners.untrained > len(learners.assigned) and not has_history)

    def is_launching(self, entry: CatalogueEntry) -> bool:
        """Whether it is starting, and visible."""
        return self.is_starting(entry) and not entry.is_hidden

    def has_passed_on_idnumber(self, entry: CatalogueEntry) -> bool:
        """Whether it has no ID number, because a copy has taken that and so its mappings."""
        is_taken = self._has_lost_idnumber(entry) and not self._catalogue.lacks(self._memory.keys_by_id[entry.lms_id])
        return is_taken or (bool(entry.unmappable_kind) and self.get_earlier(entry).has_passed_on_idnumber)

    def get_former_whole(self, entry: CatalogueEntry) -> Whole | None:
        """Return the mapped certification that a course has been taken out of, or has outlasted."""
        whole = self._memory.wholes.get(entry.lms_id) if entry.unmappable_kind == "course" else None
        return whole if whole and whole.key in self._mapped else None

    def list_wholes(self) -> dict[int, Whole]:
        """Return what the next comparison is to remember of the mapped certifications' courses."""
        wholes = {entry.lms_id: whole for entry in self.by_key.values() if (whole := self.get_former_whole(entry))}
        for key, item in (self._catalogue.listed or {}).items():
            if key in self._mapped:
                wholes |= dict.fromkeys(item.parts, Whole(key, has_other_parts=len(item.parts) > 1))
        return wholes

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
            first_pass = self.get_learners(entry).first_pass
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
                if key in self._memory.first_seen and key not in self.by_key:
                    return key
        return entry.key


def _list_entries(observed: Observation) -> dict[str, CatalogueEntry]:
    entries = {key: CatalogueEntry(key, idnumber=key, is_listed=False) for key in observed.learners}
    for key, item in (observed.catalogue.listed or {}).items():
        terms = (item.renewal, item.active_period, item.window_period) if item.renewal else ()
        entries[key] = CatalogueEntry(
            key, item.name, item.renamed_to or key, item.id, is_hidden=item.is_hidden, content=item.content, terms=terms
        )
    for other in observed.unmappable:
        key = make_entry_key(other.kind, other.id)
        entries[key] = CatalogueEntry(
            key,
            other.name,
            other.idnumber,
            other.id,
            other.kind,
            other.is_hidden,
            content=other.content,
            needs_certification=other.needs_certification,
        )
    # Someone's work in an entry may be reported for a day after it has gone, or has been given an ID number.
    stale = [key for key, entry in entries.items() if not entry.is_listed and is_entry_key(key)]
    return {key: entries[key] for key in sorted(entries.keys() - stale)}
