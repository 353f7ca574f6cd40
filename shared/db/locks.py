"""PostgreSQL advisory locks and their keys.

The key of the migration's lock never changes, so that two releases cannot migrate at once.

Work under a lock is fenced: once the lock's session is lost, it can neither commit nor write outside the database.
"""

import asyncio
import hashlib
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from functools import partial
from typing import Final, cast
from weakref import WeakKeyDictionary

import asyncpg
from sqlalchemy import Connection, text
from sqlalchemy.event import listen
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.common.fencing import Fence, add_fence, check_fences, fenced_by, remove_fence
from shared.db.heartbeats import get_heartbeat, is_session_alive
from shared.db.pooling import get_pooled_backend, require_own_backend, require_same_backend
from shared.errors import LockLostError


@dataclass(frozen=True, slots=True)
class NamedKey:
    """A key that PostgreSQL derives by hashing a name."""

    name: str
    seed: int


LockKey = int | NamedKey

MIGRATIONS: Final = 0x6573726272
"""Serialises migrations started from different hosts."""
SETTINGS: Final = 0x7365747469
"""Ensures that a settings change is stored once, even if several processes detect it together."""
NOTICE_PLANNING: Final = 0x6E6F74696365
"""Ensures that only one replica at a time plans notifications."""
NOTICE_CLAIMS: Final = 0x6E6F74696366
"""Ensures that only one replica at a time claims notifications to send."""


def make_admission_key(vpd: str) -> LockKey:
    """Return the key for deciding which of a trust's files are admitted."""
    return NamedKey(f"ingest/{vpd}", 7)


def make_answers_key(vpd: str) -> LockKey:
    """Return the key for writing a trust's confirmations and requests for ESR."""
    return NamedKey(f"ingest/answers/{vpd}", 7)


def make_collection_key(vpd: str, folder: str) -> LockKey:
    """Return the key for collecting files from one of a trust's remote folders."""
    return NamedKey(f"collect/{vpd}/{folder}", 8)


def make_move_key(vpd: str) -> LockKey:
    """Return the key for pausing, handing over or importing a trust."""
    return NamedKey(f"move/{vpd}", 7)


def make_references_key(vpd: str) -> LockKey:
    """Return the key for checking a trust's references to organisations and positions."""
    return NamedKey(f"people/references/{vpd}", 7)


def make_matching_key(vpd: str) -> LockKey:
    """Return the key for matching ESR's answers to a trust's completions."""
    return NamedKey(f"confirmations/matching/{vpd}", 7)


def make_tables_key(vpd: str) -> LockKey:
    """Return the key for changing a trust's tables and feed."""
    return NamedKey(f"console/tables/{vpd}", 7)


def make_night_step_key(service: str, step: str, vpd: str) -> NamedKey:
    """Return the key for running one step of a trust's nightly run."""
    return NamedKey(f"{service}/{step}/{vpd}", 23)


def make_outbound_key(purpose: str, vpd: str) -> LockKey:
    """Return the key for one kind of ``outbound`` task in a trust."""
    return int.from_bytes(hashlib.blake2b(f"{purpose}/{vpd}".encode(), digest_size=8).digest(), signed=True)


class _LockFunction:
    """A PostgreSQL advisory lock function that accepts both named and numeric keys."""

    def __init__(self, name: str, call: str = "{}") -> None:
        self._by_number = text("SELECT " + call.format(f"{name}(:number)"))
        self._by_name = text("SELECT " + call.format(f"{name}(hashtextextended(:name, :seed))"))

    async def call(self, connection: AsyncConnection, key: LockKey) -> bool:
        """Call the function and return its result."""
        statement = self._by_name if isinstance(key, NamedKey) else self._by_number
        return bool(await connection.scalar(statement, describe_lock(connection, key)))


def describe_lock(connection: AsyncConnection, key: LockKey) -> dict[str, object]:
    """Return the parameters of a statement that takes or releases a lock."""
    backend = get_pooled_backend(_get_session(connection))
    if isinstance(key, NamedKey):
        return {"name": key.name, "seed": key.seed, "backend": backend}
    return {"number": key, "backend": backend}


_ON_OWN_BACKEND: Final = "CASE WHEN pg_backend_pid() <> :backend THEN false ELSE {} END"
"""A pooler's mode can change at any moment, and another client's backend would grant that client's locks again."""

TRY_LOCK_SQL: Final = _ON_OWN_BACKEND.format("pg_try_advisory_lock(hashtextextended(:name, :seed))")
UNLOCK_SQL: Final = "pg_advisory_unlock(hashtextextended(:name, :seed))"
"""These lock and unlock a ``NamedKey`` as part of another statement, which saves a round trip.

``describe_lock`` has their parameters.
"""

_LOCK_TRANSACTION: Final = _LockFunction("pg_advisory_xact_lock")
_TRY_TRANSACTION: Final = _LockFunction("pg_try_advisory_xact_lock")
_TRY_SESSION: Final = _LockFunction("pg_try_advisory_lock", _ON_OWN_BACKEND)
_UNLOCK_SESSION: Final = _LockFunction("pg_advisory_unlock")


async def lock_for_transaction(connection: AsyncConnection, key: LockKey) -> None:
    """Wait for a lock and hold it until the transaction ends. Until then it fences the current task."""
    await _LOCK_TRANSACTION.call(connection, key)
    _fence_transaction(connection)


async def try_lock_for_transaction(connection: AsyncConnection, key: LockKey) -> bool:
    """Like ``lock_for_transaction``, but without waiting. Return whether the lock was acquired."""
    acquired = await _TRY_TRANSACTION.call(connection, key)
    if acquired:
        _fence_transaction(connection)
    return acquired


async def try_lock_for_session(connection: AsyncConnection, key: LockKey) -> bool:
    """Try to acquire a lock without waiting. Return whether it was acquired.

    The lock is held until it is released or the connection closes. Fence the work with ``make_session_fence``.
    """
    await _test_session(connection, require_same_backend)
    await _count_session_locks(connection, 1)  # first, so that the lock is never held without a timeout
    acquired = await _TRY_SESSION.call(connection, key)
    if not acquired:
        await _count_session_locks(connection, -1)
    return acquired


async def unlock_for_session(connection: AsyncConnection, key: LockKey) -> bool:
    """Release a lock taken with ``try_lock_for_session``. Return whether this connection held it."""
    was_held = await _UNLOCK_SESSION.call(connection, key)
    if was_held:
        await _count_session_locks(connection, -1)
    return was_held


@asynccontextmanager
async def holding_session_locks(connection: AsyncConnection) -> AsyncIterator[None]:
    """Fence a block whose own statements take and release session locks, with ``TRY_LOCK_SQL`` and ``UNLOCK_SQL``.

    If the block fails, the session is closed, because it must not return to the pool with a lock.
    """
    try:
        await _test_session(connection, require_same_backend)
        await _count_session_locks(connection, 1)
        with fenced_by(make_session_fence(connection)):
            yield
        await _count_session_locks(connection, -1)
    except BaseException:
        await connection.invalidate()
        raise


async def check_session_locks(engine: AsyncEngine) -> None:
    """Test now that a session's lock holds. Raises DatabasePoolingError."""
    async with engine.connect() as connection:
        await _test_session(connection, require_own_backend)


def make_session_fence(connection: AsyncConnection) -> Fence:
    """Return the fence for the locks that a connection holds."""
    return partial(is_session_alive, _get_session(connection))


def enforce_fences(engine: AsyncEngine) -> None:
    """Check the fences before each of an engine's commits, and end a transaction's fence with it."""
    listen(engine.sync_engine, "commit", _check_commit)
    listen(engine.sync_engine, "rollback", _end_fence)


async def _test_session(connection: AsyncConnection, test: Callable[[asyncpg.Connection], Awaitable[None]]) -> None:
    """Close a session that fails a test of its pooler. The test bypasses SQLAlchemy, which would not notice."""
    try:
        await test(_get_session(connection))
    except BaseException:
        await connection.invalidate()
        raise


async def _count_session_locks(connection: AsyncConnection, change: int) -> None:
    """Give a session a timeout for as long as it has locks that no transaction's timeout covers."""
    heartbeat = get_heartbeat(_get_session(connection))
    if heartbeat is None:
        return
    if not heartbeat.session_locks:
        await connection.exec_driver_sql(f"SET idle_session_timeout = {round(heartbeat.timeout_seconds * 1000)}")
    heartbeat.session_locks += change
    if not heartbeat.session_locks:
        await connection.exec_driver_sql("RESET idle_session_timeout")


def _get_session(connection: AsyncConnection) -> asyncpg.Connection:
    return cast("asyncpg.Connection", cast("Connection", connection.sync_connection).connection.driver_connection)


class _TransactionFence:
    """The fence of a transaction's locks. A thread that outlives the transaction gets the last verdict."""

    def __init__(self, is_alive: Fence) -> None:
        self._is_alive = is_alive
        self._owner = asyncio.current_task()
        self._verdict: bool | None = None

    def __call__(self) -> bool:
        return self._is_alive() if self._verdict is None else self._verdict

    def end(self) -> None:
        """Lift the fence. If another task ends the transaction, the owner keeps the fence, so it must pass."""
        remove_fence(self)
        self._verdict = asyncio.current_task() is not self._owner or self._is_alive()


_TRANSACTION_FENCES: Final = WeakKeyDictionary[Connection, _TransactionFence]()


def _fence_transaction(connection: AsyncConnection) -> None:
    owner = cast("Connection", connection.sync_connection)
    if owner not in _TRANSACTION_FENCES:
        fence = _TRANSACTION_FENCES[owner] = _TransactionFence(make_session_fence(connection))
        add_fence(fence)


def _end_fence(connection: Connection) -> None:
    if fence := _TRANSACTION_FENCES.pop(connection, None):
        fence.end()


def _check_commit(connection: Connection) -> None:
    _end_fence(connection)  # the server itself refuses the commit if this transaction's locks are gone
    try:
        check_fences()
    except LockLostError:
        connection.invalidate()  # SQLAlchemy does not roll back after a failure here
        raise
