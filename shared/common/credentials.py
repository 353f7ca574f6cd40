"""Tracks the credential used for the current action, which audit entries record with the actor's name.

The credential is set during authentication and read when an audit row is written, so intermediate code cannot forget to
pass it on. Background tasks have no credential.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final, TypedDict
from urllib.parse import quote

from shared.common.request_context import REQUEST_HEADER, get_request

SIGN_IN: Final = "sign-in"
SHARED_TOKEN: Final = "shared-token"  # noqa: S105 - a label
VIA_CONSOLE: Final = "shared-token-via-console"
"""The shared token, used by a caller claiming to be the console. The console's audit holds the verified entry."""
CONSOLE_TOKEN: Final = "token:"  # noqa: S105 - a label
"""Followed by the token's name, which is also the actor's."""
FOLDER: Final = "folder"
"""Direct access to a one-shot folder. The actor is the process's login name, which ``LOGNAME`` overrides."""

RELAY_HEADER: Final = "Esrbridge-Via"
RELAY_KEY_HEADER: Final = "Esrbridge-Relay-Key"
"""Proves that the console verified the caller. The key is in the database, out of reach of the shared token."""
WHO_HEADER: Final = "Esrbridge-Who"
"""Carries the caller's percent-encoded name when the request body has no ``who``."""

_SELF_DECLARED: Final = frozenset({SHARED_TOKEN, VIA_CONSOLE, FOLDER})
_CURRENT: Final[ContextVar[str]] = ContextVar("credential", default="")


@contextmanager
def use_credential(credential: str) -> Iterator[None]:
    """Set the current credential for the duration of the block."""
    reset = _CURRENT.set(credential)
    try:
        yield
    finally:
        _CURRENT.reset(reset)


def get_credential() -> str:
    """Return the current credential's label, or an empty string in a background task."""
    return _CURRENT.get()


def get_token_name() -> str:
    """Return the name of the console token in use, or an empty string for any other credential."""
    credential = get_credential()
    return credential.removeprefix(CONSOLE_TOKEN) if credential.startswith(CONSOLE_TOKEN) else ""


def list_shared_tokens(value: str) -> list[str]:
    """Split ``ESRBRIDGE_API_TOKEN``, which has two lines during a rotation. Only the first is sent."""
    return [line.strip() for line in value.splitlines() if line.strip()] or [""]


def get_relay_headers(relay_key: str) -> dict[str, str]:
    """Return the headers that propagate the current request's context to another service."""
    credential, request = get_credential(), get_request()
    is_verified = credential and credential not in _SELF_DECLARED
    headers = {
        RELAY_HEADER: "console" if is_verified else "",
        RELAY_KEY_HEADER: relay_key if is_verified else "",
        REQUEST_HEADER: request.id,
        WHO_HEADER: quote(request.who),
    }
    return {name: value for name, value in headers.items() if value}


class CredentialFields(TypedDict):
    """How the actor of an audit entry was identified."""

    credential: str
    self_declared: bool


def describe_credential(credential: str) -> CredentialFields:
    """Return the credential fields that accompany ``who`` in an audit entry."""
    return {"credential": credential, "self_declared": credential in _SELF_DECLARED}
