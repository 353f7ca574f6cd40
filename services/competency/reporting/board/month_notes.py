"""Says what a reader of a chart needs to know about its stored months. No I/O."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from typing import NamedTuple

from services.competency.reporting.board.series import Month
from services.competency.reporting.requirement_changes.findings import MIN_JUMP_PEOPLE, MIN_TOTAL_SHARE
from shared.common.counts import format_count
from shared.contracts.reporting.board import OVERALL
from shared.formats.cstf import format_competence_name


class MonthFacts(NamedTuple):
    """What is kept of a stored month besides its chart figures."""

    day: date
    is_incomplete: bool
    is_assumed: bool
    titles: Mapping[str, str]


def describe_months(months: Sequence[MonthFacts], day: date) -> Iterator[str]:
    """Yield the notes for the chart of a report on ``day``, whose own month has its caveats."""
    lacking = [f"{month.day:%B %Y}" for month in months if month.is_incomplete and month.day != day]
    if lacking:
        yield f"Closed with some data missing or in doubt, as its own pack says: {', '.join(lacking)}."
    assumed = [month.day for month in months if month.is_assumed]
    if assumed:
        count = format_count(len(assumed), "month")
        yield f"The requirements were assumed in {count}, of which the last is {assumed[-1]:%B %Y}."


def describe_change(before: Month, after: Month, titles: Mapping[str, str]) -> Iterator[str]:
    """Yield how the denominator has moved, because that alone can explain a rise or a fall."""
    if OVERALL not in before.figures or OVERALL not in after.figures:
        return
    old = before.figures[OVERALL].required or 0
    new = after.figures[OVERALL].required or 0
    if abs(new - old) >= max(MIN_JUMP_PEOPLE, MIN_TOTAL_SHARE * old):
        yield f"The number of requirements has gone from {old:,} in {before.day:%B} to {new:,}."
    gone = before.figures.keys() - after.figures.keys()
    names = sorted(format_competence_name(titles.get(key, key)) for key in gone if not _is_level_of(key, gone))
    if names:
        yield f"Counted in {before.day:%B}, but for nobody now: {'; '.join(names)}."


def _is_level_of(key: str, subjects: set[str]) -> bool:
    subject, _, level = key.partition(":")
    return bool(level) and subject in subjects
