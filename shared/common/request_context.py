"""The request in progress: its ID and who made it. Audit rows and calls to other services take these from here."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Final
from uuid import uuid4

REQUEST_HEADER: Final = "Esrbridge-Request"
"""The ID of the console request that caused a call, by which the audit trail shows the two as one entry."""


@dataclass(frozen=True, slots=True)
class RequestContext:
    """All fields are empty in background work. Only a signed-in user has a display name."""

    id: str = ""
    who: str = ""
    display_name: str = ""


_BACKGROUND: Final = RequestContext()
_CURRENT: Final = ContextVar("request", default=_BACKGROUND)


@contextmanager
def use_request(who: str, display_name: str = "", request_id: str = "") -> Iterator[None]:
    """Attribute what is done inside the block to one request. Without an ID it gets a random one."""
    reset = _CURRENT.set(RequestContext(request_id or uuid4().hex, who, display_name))
    try:
        yield
    finally:
        _CURRENT.reset(reset)


def get_request() -> RequestContext:
    """Return the request in progress."""
    return _CURRENT.get()


def get_display_name(who: str) -> str:
    """Return the display name of ``who`` if that user made the request in progress, or else an empty string."""
    request = get_request()
    return request.display_name if request.who == who else ""
