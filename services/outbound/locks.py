"""Per-trust advisory locks. A replica skips any trust that another has locked."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.db import locks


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
        self._turn = asyncio.Lock()
        self._session: _Session | None = None

    @asynccontextmanager
    async def hold(self, vpd: str) -> AsyncIterator[bool]:
        """Try to lock a trust, and yield whether that succeeded. Two tasks must not request the same trust."""
        key = locks.make_outbound_key(self._purpose, vpd)
        session = await self._take(key)
        try:
            yield session is not None
        finally:
            if session is not None:
                await self._give_back(session, key)

    async def _take(self, key: locks.LockKey) -> "_Session | None":
        async with self._turn:
            if self._session is None:
                self._session = await _Session.open(self._engine)
            session = self._session
            free = await self._ask(session, locks.try_lock_for_session, key)
            session.held += free
            await self._close_idle(session)
            return session if free else None

    async def _give_back(self, session: "_Session", key: locks.LockKey) -> None:
        async with self._turn:
            if session is self._session:  # else the connection was lost, and the lock with it
                await self._ask(session, locks.unlock_for_session, key)
                session.held -= 1
                await self._close_idle(session)

    async def _ask(
        self,
        session: "_Session",
        function: Callable[[AsyncConnection, locks.LockKey], Awaitable[bool]],
        key: locks.LockKey,
    ) -> bool:
        try:
            return await function(session.connection, key)
        except BaseException:
            self._session = None
            await session.end()
            raise

    async def _close_idle(self, session: "_Session") -> None:
        if not session.held:
            self._session = None
            await session.connection.close()


class _Session:
    """A connection that holds locks."""

    def __init__(self, connection: AsyncConnection) -> None:
        self.connection = connection
        self.held = 0

    @classmethod
    async def open(cls, engine: AsyncEngine) -> "_Session":
        """Take a connection from the pool, in autocommit mode."""
        connection = await engine.connect()
        return cls(await connection.execution_options(isolation_level="AUTOCOMMIT"))

    async def end(self) -> None:
        """Release all locks by invalidating the connection, which must not return to the pool holding them."""
        await self.connection.invalidate()
        await self.connection.close()
