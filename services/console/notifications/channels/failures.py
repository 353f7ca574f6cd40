"""Classifies delivery failures as temporary or permanent, without performing I/O."""

from dataclasses import dataclass
from typing import Final, Self

from shared.errors import ConfigurationError
from shared.network.tls import describe_failure

TIMEOUT_SECONDS: Final = 20.0
"""Timeout for a server's response."""

NOT_SENT: Final = "NOT_SENT"
REFUSED: Final = "REFUSED"

_TEMPORARY_CLIENT_ERRORS: Final = frozenset({408, 425, 429})


@dataclass(frozen=True, slots=True)
class DeliveryFailure:
    """A failed delivery.

    The reason never includes server responses or URLs, which may contain addresses or secrets.
    """

    code: str
    reason: str

    @property
    def is_final(self) -> bool:
        """Whether the failure is permanent, so that retrying would not help."""
        return self.code == REFUSED

    @classmethod
    def from_smtp_status(cls, status: int, subject: str) -> Self:
        """Classify an SMTP reply, treating 5xx as permanent."""
        return cls(REFUSED if 500 <= status < 600 else NOT_SENT, f"the mail server returned {status} for {subject}")

    @classmethod
    def from_http_status(cls, status: int, server: str) -> Self:
        """Classify an HTTP status, treating 4xx as permanent except for timeouts and rate limits."""
        is_final = 400 <= status < 500 and status not in _TEMPORARY_CLIENT_ERRORS
        return cls(REFUSED if is_final else NOT_SENT, f"{server} returned {status}")

    @classmethod
    def from_error(cls, error: Exception, server: str) -> "DeliveryFailure":
        """Classify an exception.

        Configuration errors are temporary, so that the message is sent once the settings are fixed.
        """
        if isinstance(error, DeliveryError):
            return error.failure
        if isinstance(error, ConfigurationError):
            return cls(error.code, error.sentence)
        return cls(NOT_SENT, f"{server} cannot be reached ({describe_failure(error)})")


class DeliveryError(Exception):
    """Aborts a delivery for all recipients that do not have a result yet."""

    def __init__(self, failure: DeliveryFailure) -> None:
        super().__init__(failure.reason)
        self.failure = failure
