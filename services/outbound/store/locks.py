"""Per-trust advisory locks. A replica skips any trust that another has locked."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.db import locks

SYNC_LOCK: Final = "reconcile"
"""The purpose of the lock that a trust's sync pass holds."""


@asynccontextmanager
async def trust_lock(engine: AsyncEngine, purpose: str, vpd: str) -> AsyncIterator[bool]:
    """Try to lock a trust for one purpose, and yield whether that succeeded. The lock ends with its transaction."""
    async with engine.begin() as connection:
        yield await locks.try_lock_for_transaction(connection, locks.make_outbound_key(purpose, vpd))


class TrustLocks:
    """Holds the locks of one purpose for many trusts on a single connection.

    LMS work can take minutes, and a connection for each lock would exhaust the pool.
    """

    def __init__(self, engine: AsyncEngine, purpose: str) -> None:
        self._engine = engine
        self._purpose = purpose
        self._mutex = asyncio.Lock()
        self._session: _LockSession | None = None

    @asynccontextmanager
    async def hold(self, vpd: str) -> AsyncIterator[bool]:
        """Try to lock a trust, and yield whether that succeeded. Two tasks must not request the same trust."""
        key = locks.make_outbound_key(self._purpose, vpd)
        session = await self._acquire(key)
        try:
            yield session is not None
        finally:
            if session is not None:
                await self._release(session, key)

    async def _acquire(self, key: locks.LockKey) -> "_LockSession | None":
        async with self._mutex:
            if self._session is None:
                self._session = await _LockSession.open(self._engine)
            session = self._session
            acquired = await self._call(session, locks.try_lock_for_session, key)
            session.lock_count += acquired
            await self._close_idle(session)
            return session if acquired else None

    async def _release(self, session: "_LockSession", key: locks.LockKey) -> None:
        async with self._mutex:
            if session is self._session:  # otherwise the lock was lost with its connection
                await self._call(session, locks.unlock_for_session, key)
                session.lock_count -= 1
                await self._close_idle(session)

    async def _call(
        self,
        session: "_LockSession",
        function: Callable[[AsyncConnection, locks.LockKey], Awaitable[bool]],
        key: locks.LockKey,
    ) -> bool:
        try:
            return await function(session.connection, key)
        except BaseException:
            self._session = None
            await session.discard()
            raise

    async def _close_idle(self, session: "_LockSession") -> None:
        if not session.lock_count:
            self._session = None
            await session.connection.close()


class _LockSession:
    """A connection that holds locks."""

    def __init__(self, connection: AsyncConnection) -> None:
        self.connection = connection
        self.lock_count = 0

    @classmethod
    async def open(cls, engine: AsyncEngine) -> "_LockSession":
        """Take a connection from the pool, in autocommit mode."""
        connection = await engine.connect()
        return cls(await connection.execution_options(isolation_level="AUTOCOMMIT"))

    async def discard(self) -> None:
        """Release all locks by invalidating the connection, which must not return to the pool holding them."""
        await self.connection.invalidate()
        await self.connection.close()


WRITE_LOCK: Final = "completions"
"""The lock for writing a trust's files and advancing its counters."""
