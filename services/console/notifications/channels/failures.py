"""Classifies delivery failures as temporary or permanent, without performing I/O."""

import re
from dataclasses import dataclass
from typing import Final, Self

from services.console.notifications.failure_codes import ACCESS_REFUSED, LOGIN_REFUSED, NOT_SENT, REFUSED
from shared.errors import ConfigurationError
from shared.network.tls import describe_failure

TIMEOUT_SECONDS: Final = 20.0
"""Timeout for a server's response."""

_HTTP_LOGIN_ERRORS: Final = frozenset({401, 403, 407})
_SMTP_LOGIN_ERRORS: Final = frozenset({530, 534, 535, 538})
_REFUSES_SENDER: Final = re.compile(
    rb"relay(ing)? (access )?(denied|not)|to relay|authenticat|sender address|client host|send ?as", re.IGNORECASE
)
"""Servers often refuse a client only once it names a recipient, and with the status of an unknown mailbox."""
_QUOTED_ADDRESS: Final = re.compile(rb"\S+@\S+")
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
    def from_smtp_session(cls, status: int, subject: str) -> Self:
        """Classify an SMTP reply that came before any recipient was named. It is never permanent."""
        return cls(LOGIN_REFUSED if status >= 500 else NOT_SENT, f"the mail server returned {status} for {subject}")

    @classmethod
    def from_smtp_transfer(cls, status: int, reply: bytes, subject: str) -> Self:
        """Classify an SMTP reply to a recipient or a message. 5xx is permanent, unless it is about the bridge."""
        if status < 500:
            return cls.from_smtp_session(status, subject)
        wording = _QUOTED_ADDRESS.sub(b"", reply)
        if status in _SMTP_LOGIN_ERRORS or _REFUSES_SENDER.search(wording):
            return cls.from_smtp_session(status, "the login or the sender")
        return cls(REFUSED, f"the mail server returned {status} for {subject}")

    @classmethod
    def from_http_status(cls, status: int, server: str) -> Self:
        """Classify an HTTP status, treating 4xx as permanent except for credentials, timeouts and rate limits."""
        if status in _HTTP_LOGIN_ERRORS:
            return cls(ACCESS_REFUSED, f"{server} returned {status}")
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


class LoginError(DeliveryError):
    """The mail account's password, client secret or token was refused."""
