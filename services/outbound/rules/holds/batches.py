"""Lets ordinary work pass a batch that waits, and still catches an accident that arrives in daily parts.

A batch is what was held on one day. With what went ahead, it lowers the limit for a week, but never below an ordinary
day's work. Parts as small as that are stopped only by a total for four weeks.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import date, timedelta
from math import ceil
from typing import Final, Self

from services.outbound.model.holds import ALL_GROUPS, HeldChange, Limits
from services.outbound.rules.holds.admission import count_by_group

WEEK: Final = timedelta(days=7)
FOUR_WEEKS: Final = 4 * WEEK
ORDINARY_SHARE: Final = 0.25
"""The part of a daily limit that is left whatever the week has brought."""


@dataclass(frozen=True, slots=True)
class Allowance:
    """How many changes of a group need no approval: in a day, in a week, and on any day."""

    daily: int
    weekly: int
    ordinary: int
    four_weekly: int | None = None
    """A total that ends even the ordinary allowance."""

    @classmethod
    def from_limit(cls, limit: int, ordinary_share: float = ORDINARY_SHARE) -> Self:
        """Return the allowance of changes so rare that an ordinary week's fit in one day's limit."""
        return cls(daily=limit, weekly=limit, ordinary=ceil(limit * ordinary_share))


def list_todays(undecided: Iterable[HeldChange], today: date) -> list[HeldChange]:
    """Return the changes that are judged together: the new ones, and those held earlier today."""
    return [change for change in undecided if change.state == "new" or change.held_on in (None, today)]


def count_recently_held(undecided: Iterable[HeldChange], today: date) -> Counter[str]:
    """Count the batches of the week's earlier days. The total leaves out the largest group, as a day's does."""
    held = [change for change in undecided if change.state == "held"]
    counts = count_by_group(change for change in held if change.held_on and today - WEEK < change.held_on < today)
    sizes = [size for group, size in counts.items() if group != ALL_GROUPS]
    counts[ALL_GROUPS] -= max(sizes, default=0)
    return counts


def compute_todays_limits(allowances: Mapping[str, Allowance], admitted: Counter[str], held: Counter[str]) -> Limits:
    """Return each group's limit, given what was admitted and held on earlier days."""
    limits = {}
    for group, allowance in allowances.items():
        left = min(allowance.daily, allowance.weekly - admitted[group]) - held[group]
        limits[group] = max(allowance.ordinary, left)
    return limits


def compute_limits_after(
    allowances: Mapping[str, Allowance], admitted: Mapping[date, Counter[str]], held: Counter[str], today: date
) -> Limits:
    """Return each group's limit, given what was admitted on each day of four weeks and what was held in this one.

    The total for four weeks applies only while the parts keep coming, or it would stop ordinary work long afterwards.
    """
    in_week = _count_earlier(admitted, today, WEEK)
    in_four_weeks = _count_earlier(admitted, today, FOUR_WEEKS)
    limits = dict(compute_todays_limits(allowances, in_week, held))
    for group, allowance in allowances.items():
        is_busy = in_week[group] + held[group] > allowance.ordinary
        if is_busy and allowance.four_weekly is not None:
            left = max(allowance.four_weekly - in_four_weeks[group], 0)
            limits[group] = min(limits[group], left)
    return limits


def _count_earlier(admitted: Mapping[date, Counter[str]], today: date, period: timedelta) -> Counter[str]:
    """Add up what went ahead on the earlier days of a period that ends today."""
    total: Counter[str] = Counter()
    for day, counts in admitted.items():
        if today - period < day < today:
            total.update(counts)
    return total
