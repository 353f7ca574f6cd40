"""Calculates the expiry and renewal window under Totara's three recertification methods.

The rules come from Totara Learn's ``get_certiftimebase`` (the same in 12.9 and 17.3) and from observing a 17.3 site.
Its three callers pass different inputs, so an uploaded completion can get a different expiry from one made by the
learner.
"""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import Final

from services.competency.renewal.periods import Period, instant, minus, plus
from shared.clock import LONDON
from shared.errors import ConfigurationError

# More steps than any fixed date needs. Prevents an endless loop on a period that makes no progress.
MOST_STEPS: Final = 10_000


class Method(StrEnum):
    """The date from which the next expiry is counted."""

    COMPLETION = "completion"
    EXPIRY = "expiry"
    FIXED = "fixed"


@dataclass(frozen=True, slots=True)
class Renewal:
    """A certification's renewal settings. ``minimum`` applies only to FIXED; None means the date never advances."""

    method: Method
    active: Period
    window: Period
    minimum: Period | None = None

    @classmethod
    def parse(cls, method: str, active: str, window: str, minimum: str = "") -> "Renewal":
        """Parse a certification's settings as Totara stores them: ``3 year``, ``2 month``.

        Raises ConfigurationError if the active or window period is empty or zero. Totara cannot certify anyone with
        such settings, and an upload that names the certification fails entirely.
        """
        active_period, window_period = Period.parse(active), Period.parse(window)
        if active_period is None or window_period is None:
            raise ConfigurationError("A certification needs an active period and a window period of at least a day.")
        if method not in tuple(Method):
            raise ConfigurationError("A certification renews by completion, expiry or fixed.")
        return cls(Method(method), active_period, window_period, Period.parse(minimum))


@dataclass(frozen=True, slots=True)
class Dates:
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
    def ordered(self) -> bool:
        """Whether completion, window and expiry are in order. If not, the hourly task never advances the record."""
        return self.completed <= self.window_opens <= self.expires


def dates(renewal: Renewal, completed: datetime, expires: datetime | None, due: datetime | None) -> Dates:
    """Return the dates that result from a completion.

    For ``expires`` and ``due``, see ``dates_for_learner``, ``dates_for_upload`` and ``dates_for_history``. Naive
    timestamps are UK time. Raises ConfigurationError if a date is out of range.
    """
    done = instant(completed)
    base, why = _base(renewal, done, instant(expires) if expires else None, instant(due) if due else None)
    ends = plus(base, renewal.active)
    return Dates(done, ends, minus(ends, renewal.window), f"{renewal.active} from {_shown(base)}, {why}")


def by_learner(renewal: Renewal, completed: datetime, expires: datetime | None, due: datetime | None) -> Dates:
    """Return the dates when the learner completes in the LMS (17.3).

    ``expires``: the record's expiry with any extension, None when assigned or expired; ``due``: the programme's due
    date, which after an expiry still is the old one.
    """
    return dates(renewal, completed, expires, due)


def by_upload(renewal: Renewal, completed: datetime, baseline: datetime | None, due: datetime | None) -> Dates:
    """Return the dates when an upload certifies.

    ``baseline``: the record's expiry without any extension, None when assigned or expired; ``due``: the file's own.
    """
    return dates(renewal, completed, baseline, due)


def by_history(renewal: Renewal, completed: datetime, due: datetime | None) -> Dates:
    """Return the dates of an uploaded history row, calculated as if there were no earlier record."""
    return dates(renewal, completed, None, due)


def _shown(base: datetime) -> str:
    """Format a timestamp in UK time, omitting the time at midnight."""
    return f"{base.astimezone(LONDON):%Y-%m-%d %H:%M}".removesuffix(" 00:00")


def _base(
    renewal: Renewal, completed: datetime, expires: datetime | None, due: datetime | None
) -> tuple[datetime, str]:
    if renewal.method is Method.COMPLETION:
        return completed, "the completion"
    if renewal.method is Method.FIXED:
        return _fixed(renewal, completed, expires or due)
    if expires:
        return _expiry(renewal, completed, expires)
    if due and completed <= due:
        return due, "the due date"
    return completed, "the completion, as it came after the due date" if due else "the completion, as no date was set"


def _expiry(renewal: Renewal, completed: datetime, expires: datetime) -> tuple[datetime, str]:
    """Return the base date under the expiry method. The window includes both of its ends."""
    if completed > expires:
        return completed, "the completion, as it came after the expiry"
    if minus(expires, renewal.window) > completed:
        return minus(expires, renewal.active), "so that the expiry stays, as the window was not open yet"
    return expires, "the expiry before, as it was renewed in its window"


def _fixed(renewal: Renewal, completed: datetime, set_before: datetime | None) -> tuple[datetime, str]:
    base = set_before or completed
    if renewal.minimum is None:
        return base, "the fixed date" if set_before else "the completion, as no date was set"
    active, minimum = renewal.active, renewal.minimum
    base = _walk(base, lambda at: minus(at, minimum) >= completed, lambda at: minus(at, active))
    least = plus(completed, minimum)
    base = _walk(base, lambda at: plus(at, active) < least, lambda at: plus(at, active))
    return base, f"the fixed date that leaves at least {minimum}"


def _walk(base: datetime, go_on: Callable[[datetime], bool], step: Callable[[datetime], datetime]) -> datetime:
    """Apply ``step`` while the condition holds. Raises ConfigurationError if that does not end."""
    for _ in range(MOST_STEPS):
        if not go_on(base):
            return base
        base = step(base)
    raise ConfigurationError("No fixed renewal date can be found with these periods.")
