"""Tracks the current request's ID and caller, for audit rows and for calls to other services."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Final
from uuid import uuid4

REQUEST_HEADER: Final = "Esrbridge-Request"
"""Carries the ID of the originating console request, so that the audit trail can merge both into one entry."""


@dataclass(frozen=True, slots=True)
class RequestContext:
    """The ID and caller of a request.

    All fields are empty in background tasks. Only signed-in users have a display name.
    """

    id: str = ""
    who: str = ""
    display_name: str = ""


_BACKGROUND: Final = RequestContext()
_CURRENT: Final = ContextVar("request", default=_BACKGROUND)


@contextmanager
def use_request(who: str, display_name: str = "", request_id: str = "") -> Iterator[None]:
    """Set the current request for the duration of the block, generating an ID if none is given."""
    reset = _CURRENT.set(RequestContext(request_id or uuid4().hex, who, display_name))
    try:
        yield
    finally:
        _CURRENT.reset(reset)


def get_request() -> RequestContext:
    """Return the current request context."""
    return _CURRENT.get()


def get_display_name(who: str) -> str:
    """Return the display name of ``who`` if they made the current request, otherwise an empty string."""
    request = get_request()
    return request.display_name if request.who == who else ""
