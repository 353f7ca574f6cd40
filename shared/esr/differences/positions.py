"""Guesses where a record has one block of added or missing columns."""

from collections.abc import Sequence
from dataclasses import dataclass

from shared.esr.differences.shapes import ColumnSample
from shared.esr.specification.layout import Column


@dataclass(frozen=True, slots=True)
class Placement:
    """The indexes at which the block may start. ``candidates`` are contradicted equally little, likeliest first.

    ``misfits`` is the number of columns whose values contradict even these.
    """

    candidates: tuple[int, ...]
    misfits: int


def place_block(columns: Sequence[Column], samples: Sequence[ColumnSample]) -> Placement:
    """Compare the profile's columns with the sampled ones, for every position of the block.

    Only contradictions rule a position out. Weaker evidence orders the rest, so that the range to check stays honest.
    """
    surplus = len(samples) - len(columns)
    added, removed = max(0, surplus), max(0, -surplus)
    # Columns before the block line up with the start of the row, and those after it with the end.
    before = list(zip(columns, samples, strict=False))
    after = list(zip(columns[removed:], samples[added:], strict=True))

    def total_by_position(head: list[bool], tail: list[bool]) -> dict[int, int]:
        return {position: sum(head[:position]) + sum(tail[position:]) for position in range(1, len(after) + 1)}

    misfits = total_by_position(
        *([sample.contradicts(column) for column, sample in pairs] for pairs in (before, after))
    )
    matches = total_by_position(*([sample.confirms(column) for column, sample in pairs] for pairs in (before, after)))

    def rank(position: int) -> tuple[int, bool, int, int]:
        # Layouts usually change at the end. Elsewhere, dropping a doubtful value is safer than storing it wrongly.
        dropped = sum(sample.filled for sample in samples[position : position + added])
        return matches[position], position == len(after), dropped, position

    fewest = min(misfits.values())
    best = (position for position, count in misfits.items() if count == fewest)
    return Placement(tuple(sorted(best, key=rank, reverse=True)), fewest)
