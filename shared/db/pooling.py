"""Refuses a connection pooler that does not give each client a PostgreSQL backend of its own (ADR 59).

A session's lock belongs to its backend. It holds only if the client never moves to another backend, and no other client
reaches this one. Both are tested by process ID, because a lock taken through such a pooler might never be released.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final
from weakref import WeakKeyDictionary

import asyncpg

from shared.errors import DatabasePoolingError

PROBLEM: Final = (
    "a session's lock does not hold, because a connection pooler in transaction or statement mode shares PostgreSQL's "
    "sessions between clients"
)
REMEDY: Final = (
    "Set the pooler's pool_mode to session, or give the database URL PostgreSQL's own host and port. "
    "See docs/reference/postgresql.md"
)

ROUNDS: Final = 10
"""An idle pooler fails the first round. One that picks backends at random passes a round at most one time in four."""

WITNESS_WAIT_SECONDS: Final = 0.5
"""A full pool in session mode keeps the second client waiting until another one leaves."""

TIMEOUT_SECONDS: Final = 30.0

Connect = Callable[[], Awaitable[asyncpg.Connection]]


@dataclass(frozen=True, slots=True)
class _PooledSession:
    backend: int
    connect: Connect


_POOLED: Final = WeakKeyDictionary[asyncpg.Connection, _PooledSession]()


async def set_up_session(session: asyncpg.Connection, commands: str, connect: Connect) -> None:
    """Run a new session's commands, and test it if it is behind a pooler. Raises DatabasePoolingError.

    ``connect`` opens another session with the same login. A direct connection needs no further round trip.
    """
    # PostgreSQL announces the backend's ID at login, and a pooler makes one up.
    if await _is_on_backend(session, session.get_server_pid(), after=commands):  # type: ignore[no-untyped-call]
        return
    # A statement's name could be taken on a shared backend.
    statement = await session.prepare("SELECT pg_backend_pid()", name="")  # type: ignore[no-untyped-call]
    _POOLED[session] = _PooledSession(await statement.fetchval(), connect)
    await require_own_backend(session)


def get_pooled_backend(session: asyncpg.Connection) -> int | None:
    """Return the process ID of the backend that a pooler gave a session, or None for a direct connection."""
    pooled = _POOLED.get(session)
    return pooled.backend if pooled else None


async def require_same_backend(session: asyncpg.Connection) -> None:
    """Raise DatabasePoolingError if a session has moved since it was tested, because its pooler's mode was changed."""
    backend = get_pooled_backend(session)
    if backend is not None and not await _is_on_backend(session, backend):
        raise _make_error()


async def require_own_backend(session: asyncpg.Connection) -> None:
    """Raise DatabasePoolingError unless a session keeps its backend, and a second client cannot reach it."""
    pooled = _POOLED.get(session)
    if pooled is None:
        return
    witness = await pooled.connect()  # if this fails the mode is unknown, so the session fails with the same error
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await _take_turns(session, witness, pooled.backend)
    finally:
        witness.terminate()  # type: ignore[no-untyped-call]


async def _take_turns(session: asyncpg.Connection, witness: asyncpg.Connection, backend: int) -> None:
    """A pooler that reuses the last backend gives it to the witness. One that rotates them moves the session."""
    for _ in range(ROUNDS):
        is_shared = asyncio.create_task(_is_on_backend(witness, backend))
        try:
            await asyncio.wait([is_shared], timeout=WITNESS_WAIT_SECONDS)
            await require_same_backend(session)
            await require_same_backend(session)
            # Waiting clients are served in order, so a session that overtakes the witness did not have to queue.
            if not is_shared.done() or is_shared.exception():
                return
            if is_shared.result():
                raise _make_error()
        finally:
            if not is_shared.done():
                witness.terminate()  # type: ignore[no-untyped-call]  # first, or asyncpg would send a cancel request
                is_shared.cancel()
            await asyncio.gather(is_shared, return_exceptions=True)


async def _is_on_backend(session: asyncpg.Connection, backend: int, after: str = "") -> bool:
    """Ask by the number of rows, which needs no prepared statement."""
    status: str = await session.execute(f"{after}; SELECT WHERE pg_backend_pid() = {backend}")
    return status == "SELECT 1"


def _make_error() -> DatabasePoolingError:
    return DatabasePoolingError(f"{PROBLEM}. {REMEDY}")
