"""The circuit breaker for a trust's LMS. No I/O.

An unavailable site gets exponential backoff. A misconfigured one is paused long enough for someone to fix it. Work
waits meanwhile and nothing is dead-lettered.
"""

from dataclasses import dataclass, replace
from typing import Final

from shared.common.backoff import compute_backoff

INITIAL_BACKOFF_SECONDS: Final = 0.5
MAX_BACKOFF_SECONDS: Final = 300.0
MISCONFIGURED_BACKOFF_SECONDS: Final = 600.0
BUSY_BACKOFF_SECONDS: Final = 60.0
"""Backoff used when there is no ``Retry-After`` header. Sites enforce their rate limits per minute."""


@dataclass(frozen=True, slots=True)
class Circuit:
    """Closed, or open until a time in seconds on the caller's clock. ``code`` is why it opened."""

    until: float | None = None
    failures: int = 0
    code: str = ""

    def allows_calls(self, now: float) -> bool:
        """Return whether calls to the site are currently allowed."""
        return self.until is None or now >= self.until

    def after_failure(self, now: float, code: str, retry_after_seconds: float | None = None) -> "Circuit":
        """Return the state after an outage: double the backoff, and wait at least as long as the site asked."""
        wait = compute_backoff(self.failures, INITIAL_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS)
        return Circuit(now + max(wait, retry_after_seconds or 0), self.failures + 1, code)

    def after_throttling(self, now: float, code: str, retry_after_seconds: float | None = None) -> "Circuit":
        """Return the state after the site was busy or rate-limited, which does not count as a failure."""
        return replace(self, until=now + (retry_after_seconds or BUSY_BACKOFF_SECONDS), code=code)

    def after_misconfiguration(self, now: float, code: str) -> "Circuit":
        """Return the state after a set-up error, with a long fixed backoff."""
        return Circuit(now + MISCONFIGURED_BACKOFF_SECONDS, self.failures + 1, code)

    def after_success(self) -> "Circuit":
        """Return the closed state."""
        return Circuit()
