"""Stops work that has lost its lock or lease from writing.

A process that was frozen resumes in the middle of work that another replica may have taken over. So the holder of a
lock sets a fence for its task, and the code that commits, sends a request or an e-mail, or writes a file calls
``check_fences`` first. Tasks and ``asyncio.to_thread`` inherit the fences of the code that starts them.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from shared.errors import LockLostError

Fence = Callable[[], bool]
"""Returns whether the lock is still held. It does no I/O, and may be called from any thread."""

_FENCES: Final[ContextVar[tuple[Fence, ...]]] = ContextVar("fences", default=())


def add_fence(fence: Fence) -> None:
    """Make the current task's writes depend on a lock."""
    _FENCES.set((*_FENCES.get(), fence))


def remove_fence(fence: Fence) -> None:
    """Remove a fence from the current task. Threads that still run keep it."""
    _FENCES.set(tuple(other for other in _FENCES.get() if other is not fence))


@contextmanager
def fenced_by(fence: Fence) -> Iterator[None]:
    """Make a block's writes depend on a lock."""
    add_fence(fence)
    try:
        yield
    finally:
        remove_fence(fence)


def is_fenced() -> bool:
    """Return whether the current task works under a lock."""
    return bool(_FENCES.get())


def check_fences() -> None:
    """Raise LockLostError if the current task may have lost one of its locks."""
    if not all(is_held() for is_held in _FENCES.get()):
        raise LockLostError("this process lost a lock while it was paused or disconnected, so the work starts again")
