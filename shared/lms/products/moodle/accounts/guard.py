"""Concurrency guards for the Moodle driver: per-key locks, and tracking of writes with unknown outcomes."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass

from shared.lms.products.moodle.accounts.rows import MoodleUser

CommitCheck = Callable[[MoodleUser | None], bool]


class KeyLocks:
    """A lock per key, which exists while it is held or awaited.

    Moodle's duplicate checks miss concurrently created accounts, and only usernames are unique.
    """

    def __init__(self) -> None:
        self._locks: dict[str, tuple[asyncio.Lock, int]] = {}

    @asynccontextmanager
    async def hold(self, keys: Iterable[str]) -> AsyncIterator[None]:
        """Hold the locks of all keys, acquired in sorted order to avoid deadlocks."""
        async with AsyncExitStack() as stack:
            for key in sorted(set(keys)):
                await stack.enter_async_context(self._hold_key(key))
            yield

    @asynccontextmanager
    async def _hold_key(self, key: str) -> AsyncIterator[None]:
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
class _PendingWrite:
    until: float
    is_committed: CommitCheck


class PendingWrites:
    """Write calls whose response was lost. They may still commit, so their accounts are left alone meanwhile."""

    def __init__(self, commit_delay_seconds: float, clock: Callable[[], float]) -> None:
        self._commit_delay_seconds = commit_delay_seconds
        self._clock = clock
        self._pending: dict[str, _PendingWrite] = {}

    def add(self, idnumber: str, is_committed: CommitCheck) -> None:
        """Record a lost response. ``is_committed`` decides from the current account whether the call committed."""
        self._pending[idnumber] = _PendingWrite(self._clock() + self._commit_delay_seconds, is_committed)

    def is_pending(self, idnumber: str, row: MoodleUser | None) -> bool:
        """Whether the write is still pending: not yet seen to have committed, and not timed out."""
        write = self._pending.get(idnumber)
        if write is None:
            return False
        if write.is_committed(row) or self._clock() >= write.until:
            del self._pending[idnumber]
            return False
        return True
