"""Tells a handler of the console's API what the token of the current request may see."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from shared.contracts.rights import Right

RightCheck = Callable[[str, Right], bool]

_CHECK: Final[ContextVar[RightCheck | None]] = ContextVar("token_rights", default=None)


@contextmanager
def use_rights(check: RightCheck | None) -> Iterator[None]:
    """Set the rights of the request's console token. None stands for the shared token."""
    reset = _CHECK.set(check)
    try:
        yield
    finally:
        _CHECK.reset(reset)


def caller_may(vpd: str, right: Right) -> bool:
    """Whether the caller has a right in a whole trust. The shared token and a folder's commands always have."""
    check = _CHECK.get()
    return check is None or check(vpd, right)
