"""Tells a handler of the console's API what the token of the current request may see."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from services.console.web.access.rights import grants_right
from shared.config.console import TokenGrant
from shared.contracts.rights import Right

_GRANTS: Final[ContextVar[Sequence[TokenGrant] | None]] = ContextVar("token_grants", default=None)


@contextmanager
def use_grants(grants: Sequence[TokenGrant] | None) -> Iterator[None]:
    """Set the grants of the request's console token. None stands for the shared token."""
    reset = _GRANTS.set(grants)
    try:
        yield
    finally:
        _GRANTS.reset(reset)


def caller_may(vpd: str, right: Right) -> bool:
    """Whether the caller has a right in a whole trust. The shared token and a folder's commands always have."""
    grants = _GRANTS.get()
    return grants is None or grants_right(grants, vpd, right)
