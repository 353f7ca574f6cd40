"""Why a recipient did not get a message, and whether a retry can help. No I/O here."""

from dataclasses import dataclass
from typing import Final, Self

from shared.errors import ConfigurationError
from shared.network.tls import describe_failure

TIMEOUT_SECONDS: Final = 20.0
"""How long a server may take to respond."""

NOT_SENT: Final = "NOT_SENT"
REFUSED: Final = "REFUSED"

_TEMPORARY_CLIENT_ERRORS: Final = frozenset({408, 425, 429})


@dataclass(frozen=True, slots=True)
class DeliveryFailure:
    """A failed delivery. The reason never quotes a server's text or a URL, which may hold addresses and secrets."""

    code: str
    reason: str

    @property
    def is_final(self) -> bool:
        """Whether the same message would be refused again."""
        return self.code == REFUSED

    @classmethod
    def from_smtp_status(cls, status: int, subject: str) -> Self:
        """Classify an SMTP reply: 5xx is permanent."""
        return cls(REFUSED if 500 <= status < 600 else NOT_SENT, f"the mail server returned {status} for {subject}")

    @classmethod
    def from_http_status(cls, status: int, server: str) -> Self:
        """Classify an HTTP response: 4xx is permanent, except for timeouts and rate limits."""
        is_final = 400 <= status < 500 and status not in _TEMPORARY_CLIENT_ERRORS
        return cls(REFUSED if is_final else NOT_SENT, f"{server} returned {status}")

    @classmethod
    def from_error(cls, error: Exception, server: str) -> "DeliveryFailure":
        """Classify an exception. Wrong settings are retried, so that the message leaves once they are corrected."""
        if isinstance(error, DeliveryError):
            return error.failure
        if isinstance(error, ConfigurationError):
            return cls(error.code, error.sentence)
        return cls(NOT_SENT, f"{server} cannot be reached ({describe_failure(error)})")


class DeliveryError(Exception):
    """Ends a delivery for all recipients that have no result yet."""

    def __init__(self, failure: DeliveryFailure) -> None:
        super().__init__(failure.reason)
        self.failure = failure
