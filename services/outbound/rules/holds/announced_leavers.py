"""Leavers whose date was known in good time have a higher limit, because anyone could have objected."""

from dataclasses import replace
from typing import Final

from services.outbound.rules.holds.batches import Allowance

MIN_NOTICE_DAYS: Final = 5
"""A week, less a weekend without a file."""
ANNOUNCED: Final = "announced"
UNANNOUNCED: Final = "unannounced"
_CEILING_FACTOR: Final = 8
_MAX_SHARE: Final = 0.2
_LIMITS_IN_FOUR_WEEKS: Final = 2
"""By default 4 % of the accounts, which is about four months' leavers."""


def compute_ceiling(limit: int, accounts: int) -> int:
    """Return how many announced leavers may go without approval, where ``limit`` others may."""
    ceiling = min(limit * _CEILING_FACTOR, int(accounts * _MAX_SHARE))
    return max(limit, ceiling)


def compute_leaver_allowances(limit: int, accounts: int) -> dict[str, Allowance]:
    """Return the allowance of each group, so that neither holds the other back."""
    ceiling = compute_ceiling(limit, accounts)
    unannounced = replace(Allowance.from_limit(limit), four_weekly=limit * _LIMITS_IN_FOUR_WEEKS)
    month_end = min(limit, 2 * unannounced.ordinary)
    announced = Allowance(daily=ceiling, weekly=ceiling, ordinary=month_end)
    return {ANNOUNCED: announced, UNANNOUNCED: unannounced}
