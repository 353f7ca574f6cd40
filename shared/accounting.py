"""The outcome (``Fate``) of each line of each file, and the rules for storing outcomes.

A file is complete when every data record has an outcome: ``records = applied + unchanged + superseded + parked +
ignored + dead-lettered``.

Each line has one *owner*, the service that its record type is routed to. The owner writes the outcome in the same
transaction as the effect, with a *revision* that increases when the outcome changes (parked, later applied). Consumers
keep the highest revision per line, so outcomes may arrive late, twice or out of order. Revision 0 is for outcomes
recorded on the owner's behalf (a record refused by ingest, a message that the broker dead-lettered); the owner's own,
revision 1 or more, take precedence.

Outcomes are stored as two bytes a line (outcome, revision) in blocks of ``BLOCK`` lines. The blocks also serve as the
inbox for deduplication: a redelivered record finds that its outcome is final.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import IntEnum
from typing import Final

import msgspec

BLOCK: Final = 512
"""Lines per block. At two bytes a line, a block is 1 KiB: small enough that PostgreSQL never TOASTs it."""

MAX_REVISION: Final = 255

Range = tuple[int, int, int, int]
"""Consecutive lines with one outcome: first line, last line, outcome and revision."""


class Fate(IntEnum):
    """The outcome of one line. The high nibble is the group that is summed, the low nibble the specific rule."""

    PENDING = 0x00
    APPLIED = 0x10
    UNCHANGED = 0x20
    SUPERSEDED = 0x30
    PARKED_PERSON_UNKNOWN = 0x40
    PARKED_COMPETENCE_UNKNOWN = 0x41
    PARKED_NOTHING_SENT = 0x42
    IGNORED_LIST_OF_VALUES = 0x50
    IGNORED_UNKNOWN_TYPE = 0x51
    IGNORED_HELD_BY_ESR = 0x52
    IGNORED_UNMAPPED_CERTIFICATION = 0x53
    IGNORED_NOT_USED = 0x54
    DEAD_LETTERED = 0x60

    @property
    def group(self) -> str:
        """The group that is summed: ``pending``, ``applied`` ... ``dead_lettered``."""
        return GROUPS[self >> 4]

    @property
    def settled(self) -> bool:
        """Whether this outcome is final. Parked and dead-lettered lines may still be applied later."""
        return self >> 4 in (1, 2, 3, 5)

    @property
    def reason(self) -> str:
        """An explanation for operators."""
        return REASONS[self]


GROUPS: Final = ("pending", "applied", "unchanged", "superseded", "parked", "ignored", "dead_lettered")

WORDS: Final = {
    "applied": "applied",
    "unchanged": "no change",
    "superseded": "replaced by newer data",
    "parked": "waiting for another record",
    "ignored": "not used",
    "dead_lettered": "failed",
    "pending": "in progress",
}
"""The name of each group for operators."""

REASONS: Final = {
    Fate.PENDING: "not processed yet",
    Fate.APPLIED: "stored and applied",
    Fate.UNCHANGED: "the same as the data already stored",
    Fate.SUPERSEDED: "a newer record or a deletion was already stored",
    Fate.PARKED_PERSON_UNKNOWN: "waiting for the person to appear in a file as an applicant, employee or leaver",
    Fate.PARKED_COMPETENCE_UNKNOWN: "waiting for the competence definition to arrive in a file",
    Fate.PARKED_NOTHING_SENT: "a confirmation for a record that this bridge has not sent",
    Fate.IGNORED_LIST_OF_VALUES: "the profile ignores this record type",
    Fate.IGNORED_UNKNOWN_TYPE: "the record type is not in the profile (R105)",
    Fate.IGNORED_HELD_BY_ESR: "ESR already has this achievement, so it is not sent back",
    Fate.IGNORED_UNMAPPED_CERTIFICATION: "the certification is not mapped to an ESR competence",
    Fate.IGNORED_NOT_USED: "the bridge does not use it, or not for this record or trust",
    Fate.DEAD_LETTERED: "could not be processed (see the failed record)",
}


class LineFate(msgspec.Struct, frozen=True, gc=False):
    """The outcome of one line, at one revision."""

    line: int
    fate: Fate
    revision: int


_BY_NUMBER: Final = {int(fate): fate for fate in Fate}


@dataclass(slots=True)
class Block:
    """The outcomes of ``BLOCK`` lines of one file: lines ``index * BLOCK + 1`` to ``(index + 1) * BLOCK``."""

    index: int
    cells: bytearray

    @classmethod
    def empty(cls, index: int) -> "Block":
        """Return a block in which every line is pending."""
        return cls(index, bytearray(2 * BLOCK))

    def __contains__(self, fate: Fate) -> bool:
        """Return whether any line has this outcome."""
        return fate in self.cells[::2]

    def get(self, line: int) -> LineFate:
        """Return the stored outcome and revision of ``line``."""
        cell = 2 * (line - 1 - self.index * BLOCK)
        return LineFate(line, _BY_NUMBER[self.cells[cell]], self.cells[cell + 1])

    def fate(self, line: int) -> Fate:
        """Return the outcome of ``line``."""
        return _BY_NUMBER[self.cells[2 * (line - 1 - self.index * BLOCK)]]

    def decide(self, line: int, fate: Fate) -> LineFate:
        """Record the owner's outcome for ``line`` and return the stored result.

        A final outcome never changes, so that a redelivered record cannot undo a later one.
        """
        cell = 2 * (line - 1 - self.index * BLOCK)
        if not (self.cells[cell] or self.cells[cell + 1]):  # the usual case: no outcome yet
            self.cells[cell], self.cells[cell + 1] = fate, 1
            return LineFate(line, fate, 1)
        current = self.get(line)
        if current.fate.settled or (current.fate is fate and current.revision):
            return current
        decided = LineFate(line, fate, min(current.revision + 1, MAX_REVISION))
        self._put(decided)
        return decided

    def adopt(self, said: LineFate) -> LineFate | None:
        """Apply an outcome that the owner published; return the one it replaced, or None if nothing changed."""
        current = self.get(said.line)
        is_stale = said.revision <= current.revision and not (
            said.revision == MAX_REVISION and said.fate is not current.fate
        )
        if is_stale and current.fate is not Fate.PENDING:
            return None
        self._put(said)
        return current

    def adopt_range(self, lines: Range) -> Counter[Fate]:
        """Apply a published range of outcomes in this block; return the counts of the outcomes it replaced."""
        first, last, fate, revision = lines
        begin, end = 2 * (first - 1 - self.index * BLOCK), 2 * (last - self.index * BLOCK)
        if not any(self.cells[begin:end]):  # the usual case: no outcomes yet
            self.cells[begin:end] = bytes((fate, revision)) * (last - first + 1)
            return Counter({Fate.PENDING: last - first + 1})
        replaced = (self.adopt(LineFate(line, _BY_NUMBER[fate], revision)) for line in range(first, last + 1))
        return Counter(current.fate for current in replaced if current is not None)

    def lines(self) -> Iterator[LineFate]:
        """Yield every line that has an outcome."""
        first = self.index * BLOCK + 1
        for offset in range(BLOCK):
            if self.cells[2 * offset]:
                yield self.get(first + offset)

    def _put(self, outcome: LineFate) -> None:
        cell = 2 * (outcome.line - 1 - self.index * BLOCK)
        self.cells[cell] = outcome.fate
        self.cells[cell + 1] = outcome.revision


def block_of(line: int) -> int:
    """Return the index of the block that holds ``line`` (lines count from 1)."""
    return (line - 1) // BLOCK


def by_block(lines: Range) -> Iterator[tuple[int, Range]]:
    """Split a range at block boundaries, and yield each part with its block's index."""
    first, last, fate, revision = lines
    for index in range(block_of(first), block_of(last) + 1):
        yield index, (max(first, index * BLOCK + 1), min(last, (index + 1) * BLOCK), fate, revision)


def to_ranges(fates: Iterable[LineFate]) -> list[Range]:
    """Compress outcomes into ``(first line, last line, outcome, revision)`` ranges."""
    ranges: list[Range] = []
    for outcome in sorted(fates, key=lambda entry: entry.line):
        if ranges and ranges[-1][1:] == (outcome.line - 1, outcome.fate, outcome.revision):
            ranges[-1] = (ranges[-1][0], outcome.line, outcome.fate, outcome.revision)
        else:
            ranges.append((outcome.line, outcome.line, outcome.fate, outcome.revision))
    return ranges


def summary(counts: Counter[Fate]) -> dict[str, int]:
    """Sum outcomes by group. Every group of the accounting identity is present, with zero if it did not occur."""
    sums = dict.fromkeys(GROUPS[1:], 0)
    for fate, number in counts.items():
        if fate is not Fate.PENDING:
            sums[fate.group] += number
    return sums
