"""Calculates the expiry and renewal window under Totara's three recertification methods.

The rules come from Totara Learn's ``get_certiftimebase`` (the same in 12.9 and 17.3) and from observing a 17.3 site.
Its three callers pass different inputs, so an uploaded completion can get a different expiry from one made by the
learner.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from functools import lru_cache
from typing import Final

from services.competency.training.renewal.periods import Period, add_period, subtract_period, to_utc
from shared.common.clock import LONDON
from shared.errors import ConfigurationError

# More steps than any fixed date needs. Prevents an endless loop on a period that makes no progress.
MAX_STEPS: Final = 10_000


class RenewalMethod(StrEnum):
    """The date from which the next expiry is counted."""

    COMPLETION = "completion"
    EXPIRY = "expiry"
    FIXED = "fixed"


@dataclass(frozen=True, slots=True)
class RenewalRules:
    """A certification's renewal settings. ``minimum`` applies only to FIXED; None means the date never advances."""

    method: RenewalMethod
    active: Period
    window: Period
    minimum: Period | None = None
    counts_early_renewals: bool = False
    """Whether completions are recorded by a plugin that counts those from before the window under EXPIRY."""

    @classmethod
    @lru_cache(maxsize=256)
    def parse(cls, method: str, active: str, window: str, minimum: str = "") -> "RenewalRules":
        """Parse a certification's settings as Totara stores them: ``3 year``, ``2 month``.

        Raises ConfigurationError if the active or window period is empty or zero. Totara cannot certify anyone with
        such settings, and an upload that names the certification fails entirely.
        """
        active_period, window_period = Period.parse(active), Period.parse(window)
        if active_period is None or window_period is None:
            raise ConfigurationError("A certification's active period and window period must each be at least 1 day.")
        if method not in tuple(RenewalMethod):
            raise ConfigurationError("A certification's renewal method must be completion, expiry or fixed.")
        return cls(RenewalMethod(method), active_period, window_period, Period.parse(minimum))


@dataclass(frozen=True, slots=True)
class CertificationDates:
    """The UTC timestamps that Totara stores for a completion, with the reason."""

    completed: datetime
    expires: datetime
    window_opens: datetime
    reason: str

    @property
    def baseline(self) -> datetime:
        """The expiry before any extension."""
        return self.expires

    @property
    def is_ordered(self) -> bool:
        """Whether completion, window and expiry are in order. If not, the hourly task never advances the record."""
        return self.completed <= self.window_opens <= self.expires


def calculate_dates(
    renewal: RenewalRules, completed: datetime, expires: datetime | None, due: datetime | None
) -> CertificationDates:
    """Return the dates that result from a completion.

    For ``expires`` and ``due``, see ``dates_for_learner``, ``dates_for_upload`` and ``dates_for_history``. Naive
    timestamps are UK time. Raises ConfigurationError if a date is out of range.
    """
    expires_utc = to_utc(expires) if expires else None
    due_utc = to_utc(due) if due else None
    return _calculate_from_utc(renewal, to_utc(completed), expires_utc, due_utc)


@lru_cache(maxsize=4096)
def _calculate_from_utc(
    renewal: RenewalRules, completed: datetime, expires: datetime | None, due: datetime | None
) -> CertificationDates:
    """Calculate the dates once for all who trained on a day. As keys, local times would confuse a repeated hour."""
    base, why = _base_date(renewal, completed, expires, due)
    expiry = add_period(base, renewal.active)
    return CertificationDates(
        completed,
        expiry,
        subtract_period(expiry, renewal.window),
        f"{renewal.active} from {_format_uk_time(base)}, {why}",
    )


def dates_for_learner(
    renewal: RenewalRules, completed: datetime, expires: datetime | None, due: datetime | None
) -> CertificationDates:
    """Calculate the dates when a learner completes the certification in Totara 17.3.

    ``expires`` is the record's expiry including any extension, or None if it is assigned or expired. ``due`` is the
    programme's due date, which keeps its old value after expiry.
    """
    return calculate_dates(renewal, completed, expires, due)


def dates_for_upload(
    renewal: RenewalRules, completed: datetime, baseline: datetime | None, due: datetime | None
) -> CertificationDates:
    """Calculate the dates when an upload certifies a learner.

    ``baseline`` is the record's expiry excluding any extension, or None if it is assigned or expired. ``due`` is the
    due date in the file.
    """
    last_expiry = baseline or due
    if renewal.counts_early_renewals and renewal.method is RenewalMethod.EXPIRY and last_expiry:
        from_expiry = calculate_dates(renewal, completed, last_expiry, None)
        from_completion = calculate_dates(replace(renewal, method=RenewalMethod.COMPLETION), completed, None, None)
        return from_completion if from_completion.expires > from_expiry.expires else from_expiry
    return calculate_dates(renewal, completed, baseline, due)


def dates_for_history(renewal: RenewalRules, completed: datetime, due: datetime | None) -> CertificationDates:
    """Return the dates of an uploaded history row, calculated as if there were no earlier record."""
    return calculate_dates(renewal, completed, None, due)


def _format_uk_time(base: datetime) -> str:
    """Format a timestamp in UK time, omitting the time at midnight."""
    return f"{base.astimezone(LONDON):%Y-%m-%d %H:%M}".removesuffix(" 00:00")


def _base_date(
    renewal: RenewalRules, completed: datetime, expires: datetime | None, due: datetime | None
) -> tuple[datetime, str]:
    if renewal.method is RenewalMethod.COMPLETION:
        return completed, "the completion date"
    if renewal.method is RenewalMethod.FIXED:
        return _base_from_fixed_date(renewal, completed, expires or due)
    if expires:
        return _base_from_expiry(renewal, completed, expires)
    if due is None:
        return completed, "the completion date, because no date was set"
    if completed <= due:
        return due, "the due date"
    return completed, "the completion date, because it was after the due date"


def _base_from_expiry(renewal: RenewalRules, completed: datetime, expires: datetime) -> tuple[datetime, str]:
    """Return the base date under the expiry method. The window includes both of its ends."""
    if completed > expires:
        return completed, "the completion date, because it was after the expiry"
    if subtract_period(expires, renewal.window) > completed:
        previous_base = subtract_period(expires, renewal.active)
        return previous_base, "which keeps the same expiry, because the window was not open yet"
    return expires, "the previous expiry date, because it was renewed during its window"


def _base_from_fixed_date(
    renewal: RenewalRules, completed: datetime, fixed_date: datetime | None
) -> tuple[datetime, str]:
    base = fixed_date or completed
    if renewal.minimum is None:
        return base, "the fixed date" if fixed_date else "the completion date, because no date was set"
    active, minimum = renewal.active, renewal.minimum
    base = _step_while(
        base, lambda at: subtract_period(at, minimum) >= completed, lambda at: subtract_period(at, active)
    )
    earliest_expiry = add_period(completed, minimum)
    base = _step_while(base, lambda at: add_period(at, active) < earliest_expiry, lambda at: add_period(at, active))
    return base, f"the fixed date that leaves at least {minimum}"


def _step_while(
    base: datetime, condition: Callable[[datetime], bool], step: Callable[[datetime], datetime]
) -> datetime:
    """Apply ``step`` while the condition holds. Raises ConfigurationError if that does not end."""
    for _ in range(MAX_STEPS):
        if not condition(base):
            return base
        base = step(base)
    raise ConfigurationError("A fixed renewal date cannot be calculated from these periods.")
