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
from services.outbound.rules.admission import count_by_group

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
        return cls(limit, limit, ceil(limit * ordinary_share))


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


def count_earlier(admitted: Mapping[date, Counter[str]], today: date, period: timedelta) -> Counter[str]:
    """Add up what went ahead on the earlier days of a period that ends today."""
    total: Counter[str] = Counter()
    for day, counts in admitted.items():
        if today - period < day < today:
            total.update(counts)
    return total


def cap_limits(limits: Limits, allowances: Mapping[str, Allowance], admitted: Counter[str]) -> Limits:
    """Lower each limit to what is left of its total for four weeks."""
    capped = dict(limits)
    for group, allowance in allowances.items():
        if allowance.four_weekly is not None:
            left = max(allowance.four_weekly - admitted[group], 0)
            capped[group] = min(limits[group], left)
    return capped
