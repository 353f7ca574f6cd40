"""The circuit breaker for a trust's LMS. No I/O.

An unavailable site gets exponential backoff. A misconfigured one is paused long enough for someone to fix it. Work
waits meanwhile and nothing is dead-lettered.
"""

from dataclasses import dataclass, replace
from typing import Final

from shared.backoff import compute_backoff

FIRST_WAIT: Final = 0.5
LONGEST_WAIT: Final = 300.0
MISCONFIGURED_WAIT: Final = 600.0
BUSY_WAIT: Final = 60.0
"""For a site that sends no ``Retry-After``: sites count calls by the minute."""


@dataclass(frozen=True, slots=True)
class Circuit:
    """Closed, or open until a time in seconds on the caller's clock. ``code`` is why it opened."""

    until: float | None = None
    failures: int = 0
    code: str = ""

    def lets_through(self, now: float) -> bool:
        """Whether the site may be tried."""
        return self.until is None or now >= self.until

    def opened(self, now: float, code: str, retry_after_seconds: float | None = None) -> "Circuit":
        """Return the state after an outage: double the backoff, and wait at least as long as the site asked."""
        wait = compute_backoff(self.failures, FIRST_WAIT, LONGEST_WAIT)
        return Circuit(now + max(wait, retry_after_seconds or 0), self.failures + 1, code)

    def slowed(self, now: float, code: str, retry_after_seconds: float | None = None) -> "Circuit":
        """Return the state after the site was busy or rate-limited, which does not count as a failure."""
        return replace(self, until=now + (retry_after_seconds or BUSY_WAIT), code=code)

    def barred(self, now: float, code: str) -> "Circuit":
        """Return the state after a set-up error, with a long fixed backoff."""
        return Circuit(now + MISCONFIGURED_WAIT, self.failures + 1, code)

    def closed(self) -> "Circuit":
        """Return the closed state."""
        return Circuit()
