"""What a comparison of the catalogue reads, and what it leaves for the next."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from functools import cached_property

import msgspec


@dataclass(frozen=True)
class Learners:
    """The employees of one entry. Each is a number that stands for them in this comparison only."""

    assigned: Sequence[int] = ()
    dropped: Sequence[int] = ()
    """Those who had it, and no longer do."""
    untrained: int = 0
    """How many of the assigned have never passed it."""
    first_pass: str = ""
    """The ISO day of the earliest pass that anyone has."""

    @cached_property
    def current(self) -> frozenset[int]:
        """The assigned, as a set."""
        return frozenset(self.assigned)


@dataclass(frozen=True, slots=True)
class CatalogueEntry:
    """Something that the LMS teaches, or of which it has reported a pass."""

    key: str
    name: str = ""
    idnumber: str = ""
    lms_id: int = 0
    unmappable_kind: str = ""
    is_hidden: bool = False
    is_listed: bool = True
    content: str = ""
    """A digest of its activities, if the LMS gives one."""
    terms: tuple[str, ...] = ()
    """How it is renewed, if it is: the method, the active period and the window."""
    needs_certification: bool = False


class MappedMemory(msgspec.Struct, frozen=True, omit_defaults=True):
    """What is remembered of a mapped certification."""

    name: str = ""
    lms_id: int = 0
    was_listed: bool = False
    is_closed: bool = False
    """Whether it is hidden or deleted."""
    is_retired: bool = False
    """Whether it is closed or has lost all its learners."""
    orphans: int = 0
    """Its former learners who have nothing else for one of its subjects."""
    orphans_before: int = 0
    """Their number on the last earlier day."""
    lost_on: date | None = None
    """When it was last closed, or lost many learners."""
    handed_over_on: date | None = None
    """When it was last in an open change, a copy took its ID number, or it lost its learners to a settled successor."""
    copied_on: date | None = None
    """When a copy last took its ID number."""


class Whole(msgspec.Struct, frozen=True):
    """The mapped certification of which a course is, or last was, a part."""

    key: str
    has_other_parts: bool


class CatalogueMemory(msgspec.Struct, frozen=True, omit_defaults=True):
    """What the last comparison found."""

    began_on: date | None = None
    checked_on: date | None = None
    has_listing: bool = False
    keys_by_id: dict[int, str] = {}
    """Empty if the LMS gives no IDs, and so lists nothing that cannot be mapped."""
    all_keys: dict[int, tuple[str, ...]] = {}
    """Every key that each ID has had. An entry loses its key to a copy that takes its ID number."""
    first_seen: dict[str, date | None] = {}
    """When each entry appeared. None if it was there from the start, or has been mapped."""
    listed: frozenset[str] = frozenset()
    mapped: dict[str, MappedMemory] = {}
    former_idnumbers: dict[str, str] = {}
    """The certification that each edited ID number stood for."""
    wholes: dict[int, Whole] = {}
    """By the course's ID."""
    stirred_on: date | None = None
    """When the catalogue last changed."""
