"""Whether a trust's LMS may be spoken to just now. No I/O here.

A site that is away is left alone for a while, longer each time it stays away; one that does not let us work, until a
person has had time to mend it. Work waits meanwhile, and nothing is given up for it.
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
    """Closed, or open until a moment, in seconds of whatever clock is used throughout. ``code`` says why it opened."""

    until: float | None = None
    failures: int = 0
    code: str = ""

    def lets_through(self, now: float) -> bool:
        """Whether the site may be tried."""
        return self.until is None or now >= self.until

    def opened(self, now: float, code: str, retry_after_seconds: float | None = None) -> "Circuit":
        """The site was unavailable: wait twice as long as the last time, and at least as long as it asked."""
        wait = compute_backoff(self.failures, FIRST_WAIT, LONGEST_WAIT)
        return Circuit(now + max(wait, retry_after_seconds or 0), self.failures + 1, code)

    def slowed(self, now: float, code: str, retry_after_seconds: float | None = None) -> "Circuit":
        """The site asked for fewer calls, or is not ready for more, which is no failure."""
        return replace(self, until=now + (retry_after_seconds or BUSY_WAIT), code=code)

    def barred(self, now: float, code: str) -> "Circuit":
        """The site does not let us work: look again later."""
        return Circuit(now + MISCONFIGURED_WAIT, self.failures + 1, code)

    def closed(self) -> "Circuit":
        """The site works."""
        return Circuit()
