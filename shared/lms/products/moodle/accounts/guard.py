"""Concurrency guards for the Moodle driver: per-key locks, and tracking of writes with unknown outcomes."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass

from shared.lms.products.moodle.accounts.rows import Row

Test = Callable[[Row | None], bool]


class KeyLocks:
    """A lock per key, which exists while it is held or awaited.

    Moodle's checks before a creation do not see concurrent creations, and only usernames are unique.
    """

    def __init__(self) -> None:
        self._locks: dict[str, tuple[asyncio.Lock, int]] = {}

    @asynccontextmanager
    async def hold(self, keys: Iterable[str]) -> AsyncIterator[None]:
        """Hold the locks of all keys, acquired in sorted order to avoid deadlocks."""
        async with AsyncExitStack() as held:
            for key in sorted(set(keys)):
                await held.enter_async_context(self._one(key))
            yield

    @asynccontextmanager
    async def _one(self, key: str) -> AsyncIterator[None]:
        lock, users = self._locks.get(key, (asyncio.Lock(), 0))
        self._locks[key] = (lock, users + 1)
        try:
            async with lock:
                yield
        finally:
            lock, users = self._locks.pop(key)
            if users > 1:
                self._locks[key] = (lock, users - 1)


@dataclass(frozen=True, slots=True)
class _Open:
    until: float
    seen: Test


class Unsettled:
    """Write calls whose response was lost. They may still commit, so their accounts are left alone meanwhile."""

    def __init__(self, settling: float, clock: Callable[[], float]) -> None:
        self._settling = settling
        self._clock = clock
        self._open: dict[str, _Open] = {}

    def add(self, idnumber: str, seen: Test) -> None:
        """Record a lost response. ``is_committed`` decides from the current account whether the call committed."""
        self._open[idnumber] = _Open(self._clock() + self._settling, seen)

    def holds(self, idnumber: str, found: Row | None) -> bool:
        """Whether the write is still pending: not yet seen to have committed, and not timed out."""
        one = self._open.get(idnumber)
        if one is None:
            return False
        if one.seen(found) or self._clock() >= one.until:
            del self._open[idnumber]
            return False
        return True
