"""The credential behind the action in progress, which audits record beside the actor's name.

It is set where a request is authenticated and read where an audit row is written, so no code in between can leave it
out. Background work has none.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final
from urllib.parse import quote

from shared.common.request_context import REQUEST_HEADER, get_request

SIGN_IN: Final = "sign-in"
SHARED_TOKEN: Final = "shared-token"  # noqa: S105 - a label
VIA_CONSOLE: Final = "shared-token-via-console"
"""The shared token, from a caller that says it is the console. The console's own audit has the verified entry."""
FOLDER: Final = "folder"
"""Access to a one-shot folder; the name is the login of the process, which ``LOGNAME`` overrides."""

RELAY_HEADER: Final = "Esrbridge-Via"
WHO_HEADER: Final = "Esrbridge-Who"
"""The caller's name, percent-encoded, for a request that has no ``who`` in its body."""

_SELF_DECLARED: Final = frozenset({SHARED_TOKEN, VIA_CONSOLE, FOLDER})
_CURRENT: Final[ContextVar[str]] = ContextVar("credential", default="")


@contextmanager
def use_credential(credential: str) -> Iterator[None]:
    """Attribute what is done inside the block to a credential."""
    reset = _CURRENT.set(credential)
    try:
        yield
    finally:
        _CURRENT.reset(reset)


def get_credential() -> str:
    """Return the label of the credential in use; empty in background work."""
    return _CURRENT.get()


def get_relay_headers() -> dict[str, str]:
    """Return the headers that pass the request in progress on to another service."""
    credential, request = get_credential(), get_request()
    headers = {
        RELAY_HEADER: "console" if credential and credential not in _SELF_DECLARED else "",
        REQUEST_HEADER: request.id,
        WHO_HEADER: quote(request.who),
    }
    return {name: value for name, value in headers.items() if value}


def describe_credential(credential: str) -> dict[str, str | bool]:
    """Return the JSON keys that go with ``who`` in an audit entry."""
    return {"credential": credential, "self_declared": credential in _SELF_DECLARED}
