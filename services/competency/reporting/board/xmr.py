"""The limits and special-cause signals of an XmR chart, by the rules of NHS England's Making Data Count. No I/O.

The results equal those of NHSRplotthedots 0.2.2 (see docs/reference/board-pack.md), including which rule names a point
that meets several. They differ only for figures that barely vary, where its limits have little or no width.
"""

from collections.abc import Sequence
from itertools import pairwise
from statistics import mean
from typing import Final, Literal, NamedTuple

LIMIT_FACTOR: Final = 2.66
SCREENING_FACTOR: Final = 3.267
RUN_LENGTH: Final = 7
MIN_FIRM_POINTS: Final = 13
"""Limits from fewer points are provisional."""

Rule = Literal["outside_limits", "trend", "two_of_three", "shift"]


class Signal(NamedTuple):
    """Why a point shows a special cause, and in which direction."""

    rule: Rule
    is_up: bool


class Process(NamedTuple):
    """Points that share their limits. There are none for a single point, or for points that are all equal."""

    mean: float
    lower: float | None
    upper: float | None
    signals: list[Signal | None]


def analyse_process(values: Sequence[float]) -> Process:
    """Return the limits of one or more values, and each value's signal."""
    centre = mean(values)  # exact, so that a point on the centre line is on neither side of it
    ranges = [abs(second - first) for first, second in pairwise(values)]
    if not any(ranges):
        return Process(centre, None, None, [None] * len(values))
    largest = SCREENING_FACTOR * mean(ranges)
    screened = [item for item in ranges if item < largest]
    # Rounding hides smaller changes, and narrower limits would make a signal of every step in the last digit.
    typical = max(mean(screened if any(screened) else ranges), _find_precision(values) / 2)
    lower, upper = centre - LIMIT_FACTOR * typical, centre + LIMIT_FACTOR * typical
    outer_third = 2 * (LIMIT_FACTOR / 3) * typical
    is_near = [
        lower <= value <= upper and not centre - outer_third <= value <= centre + outer_third for value in values
    ]

    sides = [_sign(value - centre) for value in values]
    steps = [_sign(second - first) for first, second in pairwise(values)]
    trending = _list_points(_find_runs(steps, RUN_LENGTH - 1), RUN_LENGTH)
    shifted = _list_points(_find_runs(sides, RUN_LENGTH), RUN_LENGTH)
    triples = [start for start in _find_runs(sides, 3) if sum(is_near[start : start + 3]) >= 2]
    clustered = {index for index in _list_points(triples, 3) if is_near[index]}

    def find_signal(index: int) -> Signal | None:
        if not lower <= values[index] <= upper:
            return Signal("outside_limits", sides[index] > 0)
        if index in trending:  # where two trends meet, the point belongs to what follows
            return Signal("trend", steps[index if index + 1 in trending else index - 1] > 0)
        if index in clustered:
            return Signal("two_of_three", sides[index] > 0)
        if index in shifted:
            return Signal("shift", sides[index] > 0)
        return None

    return Process(centre, lower, upper, [find_signal(index) for index in range(len(values))])


def _find_precision(values: Sequence[float]) -> float:
    """Return the step to which the values were rounded."""
    for digits in (0, 1):
        if all(value == round(value, digits) for value in values):
            return 0.1**digits
    return 0.01


def _find_runs(signs: Sequence[int], length: int) -> list[int]:
    """Return each index from which ``length`` signs are all positive or all negative."""
    return [start for start in range(len(signs) - length + 1) if abs(sum(signs[start : start + length])) == length]


def _sign(value: float) -> int:
    return (value > 0) - (value < 0)


def _list_points(starts: Sequence[int], length: int) -> set[int]:
    """Return the indexes in the runs that begin at ``starts``."""
    indexes: set[int] = set()
    for start in starts:
        indexes.update(range(start, start + length))
    return indexes
