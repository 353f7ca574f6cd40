"""Spaces out the attempts with a password that the mail server has refused. No I/O here."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final

from services.console.notifications.channels.failures import DeliveryFailure
from shared.common.backoff import compute_backoff
from shared.common.clock import Clock

FIRST_SECONDS: Final = 300
MAX_SECONDS: Final = 3600


@dataclass(frozen=True, slots=True)
class _Refusal:
    secret: str = field(repr=False)
    failure: DeliveryFailure
    retries: int
    retry_at: datetime


class LoginBackoff:
    """One backoff for all channels. They share the mail account, and their own retries together would lock it."""

    def __init__(self, clock: Clock, first_seconds: float = FIRST_SECONDS, max_seconds: float = MAX_SECONDS) -> None:
        self._clock = clock
        self._first_seconds = first_seconds
        self._max_seconds = max_seconds
        self._refusal: _Refusal | None = None

    def get_refusal(self, secret: str) -> DeliveryFailure | None:
        """Return the last failure if it is too soon to try this secret again. A new one may be tried at once."""
        refusal = self._refusal
        if refusal and refusal.secret == secret and self._clock.now() < refusal.retry_at:
            return refusal.failure
        return None

    def record_refusal(self, secret: str, failure: DeliveryFailure) -> None:
        """Start the backoff, or double it."""
        if self.get_refusal(secret):  # another connection was refused at the same time
            return
        retries = self._refusal.retries + 1 if self._refusal and self._refusal.secret == secret else 0
        delay = timedelta(seconds=compute_backoff(retries, self._first_seconds, self._max_seconds))
        self._refusal = _Refusal(secret, failure, retries, self._clock.now() + delay)

    def reset(self) -> None:
        """Allow the next attempt."""
        self._refusal = None
