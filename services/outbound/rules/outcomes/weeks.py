"""Keeps each outcome's figures of the last weeks."""

from collections.abc import Iterable, Sequence
from datetime import date, timedelta
from typing import Final

from services.outbound.model.outcomes import Figures, Week

KEPT_WEEKS: Final = 8


def add_week(earlier: Sequence[Week], verified: Iterable[Figures], today: date) -> tuple[Week, ...]:
    """Return the weeks, oldest first, with today's figures in place of any of the same week."""
    latest = [Week(figures.outcome, today, figures.held, figures.missed) for figures in verified]
    by_monday = {(_find_monday(week.day), week.outcome): week for week in (*earlier, *latest)}
    too_old = _find_monday(today) - timedelta(weeks=KEPT_WEEKS)
    return tuple(week for (monday, _), week in sorted(by_monday.items()) if monday > too_old)


def _find_monday(day: date) -> date:
    return day - timedelta(days=day.weekday())
