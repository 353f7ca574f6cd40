"""PostgreSQL advisory locks and their keys.

Never change a key. During an upgrade the previous release runs alongside this one, and mutual exclusion works only if
both use the same keys. This is also why there are three different ways of deriving keys.
"""

import hashlib
from dataclasses import dataclass
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection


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
    """Return the key for writing a trust's confirmation files."""
    return NamedKey(f"ingest/answers/{vpd}", 7)


def make_collection_key(vpd: str, folder: str) -> LockKey:
    """Return the key for collecting files from one of a trust's remote folders."""
    return NamedKey(f"collect/{vpd}/{folder}", 8)


def make_references_key(vpd: str) -> LockKey:
    """Return the key for checking a trust's references to organisations and positions."""
    return NamedKey(f"people/references/{vpd}", 7)


def make_night_step_key(service: str, step: str, vpd: str) -> LockKey:
    """Return the key for running one step of a trust's nightly run."""
    return NamedKey(f"{service}/{step}/{vpd}", 23)


def make_outbound_key(purpose: str, vpd: str) -> LockKey:
    """Return the key for one kind of ``outbound`` task in a trust."""
    return int.from_bytes(hashlib.blake2b(f"{purpose}/{vpd}".encode(), digest_size=8).digest(), signed=True)


class _LockFunction:
    """A PostgreSQL advisory lock function that accepts both named and numeric keys."""

    def __init__(self, name: str) -> None:
        self._by_number = text(f"SELECT {name}(:number)")
        self._by_name = text(f"SELECT {name}(hashtextextended(:name, :seed))")

    async def call(self, connection: AsyncConnection, key: LockKey) -> bool:
        """Call the function and return its result."""
        if isinstance(key, NamedKey):
            return bool(await connection.scalar(self._by_name, {"name": key.name, "seed": key.seed}))
        return bool(await connection.scalar(self._by_number, {"number": key}))


_LOCK_TRANSACTION: Final = _LockFunction("pg_advisory_xact_lock")
_TRY_TRANSACTION: Final = _LockFunction("pg_try_advisory_xact_lock")
_TRY_SESSION: Final = _LockFunction("pg_try_advisory_lock")
_UNLOCK_SESSION: Final = _LockFunction("pg_advisory_unlock")


async def lock_for_transaction(connection: AsyncConnection, key: LockKey) -> None:
    """Wait for a lock and hold it until the transaction ends."""
    await _LOCK_TRANSACTION.call(connection, key)


async def try_lock_for_transaction(connection: AsyncConnection, key: LockKey) -> bool:
    """Try to acquire a transaction-level lock without waiting. Return whether it was acquired."""
    return await _TRY_TRANSACTION.call(connection, key)


async def try_lock_for_session(connection: AsyncConnection, key: LockKey) -> bool:
    """Try to acquire a lock without waiting. Return whether it was acquired.

    The lock is held until it is released or the connection closes.
    """
    return await _TRY_SESSION.call(connection, key)


async def unlock_for_session(connection: AsyncConnection, key: LockKey) -> bool:
    """Release a lock taken with ``try_lock_for_session``. Return whether this connection held it."""
    return await _UNLOCK_SESSION.call(connection, key)
