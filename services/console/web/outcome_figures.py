"""Lays out an outcome as a figure with its last weeks. No I/O."""

from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final, Literal

from shared.common.counts import format_count
from shared.contracts.attention.outcomes import OutcomeFigures

WEEKS_SHOWN: Final = 8
BAR_HEIGHT: Final = 32


@dataclass(frozen=True, slots=True)
class WeekBar:
    """How many people missed an outcome in a week. ``missed`` is None if it was not verified in that week."""

    monday: date
    missed: int | None
    height: int


@dataclass(frozen=True, slots=True)
class Verdict:
    """An outcome in a few words. Only one that is known for everyone is ``held``."""

    state: Literal["held", "missed", "unknown"]
    words: str


def summarise_outcome(figures: OutcomeFigures) -> Verdict:
    """Return the colour and the headline of an outcome's figure."""
    if not figures.verified:
        return Verdict("unknown", "Not verified")
    if figures.missed:
        return Verdict("missed", format_count(figures.missed, "misses out", "miss out"))
    if figures.unverified:
        return Verdict("unknown", f"{figures.unverified:,} not verified")
    if figures.held:
        return Verdict("held", "Nobody misses out")
    return Verdict("unknown", "Nobody to check")


def list_bars(figures: OutcomeFigures, today: date) -> list[WeekBar]:
    """Return a bar for each of the last weeks, the oldest first. A week that is not known leaves a gap."""
    missed = {_find_monday(week.day): week.missed for week in figures.weeks}
    mondays = [_find_monday(today) - timedelta(weeks=age) for age in reversed(range(WEEKS_SHOWN))]
    highest = max(1, *(missed.get(monday, 0) for monday in mondays))
    bars = []
    for monday in mondays:
        height = round(BAR_HEIGHT * missed.get(monday, 0) / highest)
        bars.append(WeekBar(monday, missed.get(monday), max(height, 2)))
    return bars


def _find_monday(day: date) -> date:
    return day - timedelta(days=day.weekday())
