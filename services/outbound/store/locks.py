"""Per-trust advisory locks. A replica skips any trust that another has locked."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.common.fencing import fenced_by
from shared.db import locks

SYNC_LOCK: Final = "reconcile"
"""The purpose of the lock that a trust's sync pass holds."""
WRITE_LOCK: Final = "completions"
"""The lock for writing a trust's files and advancing its counters."""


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
        self._connection: AsyncConnection | None = None
        self._lock_count = 0

    @asynccontextmanager
    async def hold(self, vpd: str) -> AsyncIterator[bool]:
        """Try to lock a trust, and yield whether that succeeded. Two tasks must not request the same trust."""
        key = locks.make_outbound_key(self._purpose, vpd)
        async with self._mutex:
            if self._connection is None:
                opened = await self._engine.connect()
                self._connection = await opened.execution_options(isolation_level="AUTOCOMMIT")
                self._lock_count = 0
            connection = self._connection
            async with self._keep_while_locked(connection):
                acquired = await locks.try_lock_for_session(connection, key)
                self._lock_count += acquired
                fence = locks.make_session_fence(connection)
        if not acquired:
            yield False
            return
        try:
            with fenced_by(fence):
                yield True
        finally:
            await self._release(connection, key)

    async def _release(self, connection: AsyncConnection, key: locks.LockKey) -> None:
        async with self._mutex:
            if connection is self._connection:  # otherwise the lock was lost with its connection
                async with self._keep_while_locked(connection):
                    await locks.unlock_for_session(connection, key)
                    self._lock_count -= 1

    @asynccontextmanager
    async def _keep_while_locked(self, connection: AsyncConnection) -> AsyncIterator[None]:
        """Close the connection once it holds no lock. After a failure it must not return to the pool with any."""
        try:
            yield
        except BaseException:
            self._connection = None
            await connection.invalidate()
            await connection.close()
            raise
        if not self._lock_count:
            self._connection = None
            await connection.close()
