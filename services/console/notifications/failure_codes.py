"""The codes of failed deliveries."""

from typing import Final

from shared.errors import ConfigurationError

NOT_SENT: Final = "NOT_SENT"
REFUSED: Final = "REFUSED"
LOGIN_REFUSED: Final = "LOGIN_REFUSED"
"""The mail account, which all trusts share."""
ACCESS_REFUSED: Final = "ACCESS_REFUSED"
"""One webhook's or chat channel's own secret."""

ACCESS_CODES: Final = frozenset({LOGIN_REFUSED, ACCESS_REFUSED, ConfigurationError.code})
"""The bridge may not send at all. Nothing is wrong with the message, which waits until someone restores its access."""
