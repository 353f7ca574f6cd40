"""Versioned facts: the content of each record, stored so that the order of arrival does not matter.

A fact is stored with its version (file number, line). An older version never overwrites a newer one, and a deletion
leaves a versioned tombstone, so the stored facts are the same after any order and any number of deliveries. State is
derived from facts elsewhere, after they are committed.
"""

import operator
from collections.abc import Sequence
from typing import Any, Final

import msgspec


class Version(msgspec.Struct, frozen=True, gc=False):
    """The file and line that a fact came from, ordered as ESR orders its files."""

    file: str
    file_no: int
    line: int

    @property
    def order(self) -> tuple[int, int]:
        """The sort key."""
        return (self.file_no, self.line)


class Fact(msgspec.Struct, frozen=True, gc=False):
    """The content of one record. ``slice`` is the effective start for date-sliced entities, otherwise empty."""

    vpd: str
    entity: str
    key: str
    slice: str
    owner: str
    version: Version
    data: dict[str, Any]

    @property
    def identity(self) -> tuple[str, str, str, str]:
        """The primary key."""
        return (self.vpd, self.entity, self.key, self.slice)


class Deletion(msgspec.Struct, frozen=True, gc=False):
    """A tombstone that deletes all slices of a key as of this version."""

    vpd: str
    entity: str
    key: str
    version: Version


def newest(facts: Sequence[Fact]) -> Version:
    """Return the newest version among the facts, or version zero if there are none."""
    return max([fact.version for fact in facts], key=_ORDER, default=_VERSION_ZERO)


_ORDER: Final = operator.attrgetter("file_no", "line")
_VERSION_ZERO: Final = Version("", 0, 0)
