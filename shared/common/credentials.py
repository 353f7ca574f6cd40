"""Tracks who is making the current request, and how they were identified.

It is set during authentication and read when an audit entry is written, so intermediate code cannot forget to pass it
on. Background tasks have nobody.
"""

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Final, TypedDict
from urllib.parse import quote, unquote

SIGN_IN: Final = "sign-in"
SHARED_TOKEN: Final = "shared-token"  # noqa: S105 - a label
CONSOLE_TOKEN: Final = "token:"  # noqa: S105 - a label
"""Followed by the token's name, which is also the actor's."""
FOLDER: Final = "folder"
"""Direct access to a one-shot folder. The actor is the process's login name, which ``LOGNAME`` overrides."""

WHO_HEADER: Final = "Esrbridge-Who"
"""Carries the caller's percent-encoded name when the request body has no ``who``."""
RELAY_KEY_HEADER: Final = "Esrbridge-Relay-Key"
"""Proves that a service sent the headers below. The key is in the database, out of reach of the shared token."""
CREDENTIAL_HEADER: Final = "Esrbridge-Credential"
NAME_HEADER: Final = "Esrbridge-Name"
AUDITED_HEADER: Final = "Esrbridge-Audited"
"""Says that the calling service writes the audit entry, because the call is only part of what its user asked for."""

_SELF_DECLARED: Final = frozenset({SHARED_TOKEN, FOLDER})


@dataclass(frozen=True, slots=True)
class Actor:
    """The maker of a request. Only signed-in users have a display name."""

    credential: str = ""
    who: str = ""
    display_name: str = ""

    @property
    def is_verified(self) -> bool:
        """Whether the credential proves the name."""
        return bool(self.credential) and self.credential not in _SELF_DECLARED


_NOBODY: Final = Actor()
_CURRENT: Final = ContextVar("actor", default=_NOBODY)


@contextmanager
def use_actor(actor: Actor) -> Iterator[None]:
    """Set the current actor for the duration of the block."""
    reset = _CURRENT.set(actor)
    try:
        yield
    finally:
        _CURRENT.reset(reset)


def use_credential(credential: str) -> AbstractContextManager[None]:
    """Act as the holder of a credential for the duration of the block."""
    name = credential.removeprefix(CONSOLE_TOKEN) if credential.startswith(CONSOLE_TOKEN) else ""
    return use_actor(Actor(credential, name))


def get_actor() -> Actor:
    """Return the current actor, whose fields are empty in a background task."""
    return _CURRENT.get()


def get_credential() -> str:
    """Return the current credential's label, or an empty string in a background task."""
    return get_actor().credential


def get_token_name() -> str:
    """Return the name of the console token in use, or an empty string for any other credential."""
    return get_actor().who if get_credential().startswith(CONSOLE_TOKEN) else ""


def get_display_name(who: str) -> str:
    """Return the display name of ``who`` if they made the current request, otherwise an empty string."""
    actor = get_actor()
    return actor.display_name if actor.who == who else ""


def list_shared_tokens(value: str) -> list[str]:
    """Split ``ESRBRIDGE_API_TOKEN``, which has two lines during a rotation. Only the first is sent."""
    return [line.strip() for line in value.splitlines() if line.strip()] or [""]


def get_relay_headers(relay_key: str) -> dict[str, str]:
    """Return the headers that pass the current actor on to another service."""
    actor = get_actor()
    values = {CREDENTIAL_HEADER: actor.credential, WHO_HEADER: actor.who, NAME_HEADER: actor.display_name}
    return {RELAY_KEY_HEADER: relay_key} | {name: quote(value, errors="replace") for name, value in values.items()}


def read_relay_headers(headers: Mapping[str, str]) -> Actor:
    """Return the actor that another service has passed on."""
    return Actor(*(unquote(headers.get(name, "")) for name in (CREDENTIAL_HEADER, WHO_HEADER, NAME_HEADER)))


class CredentialFields(TypedDict):
    """How the actor of an audit entry was identified."""

    credential: str
    self_declared: bool


def describe_credential(credential: str) -> CredentialFields:
    """Return the credential fields that accompany ``who`` in an audit entry."""
    return {"credential": credential, "self_declared": credential in _SELF_DECLARED}
