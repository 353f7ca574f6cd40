"""The locks that let only one process at a time work on a trust."""

import asyncio
from collections.abc import AsyncIterator, Mapping

import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.embedded import as_role
from services.outbound.store.locks import TrustLocks, trust_lock
from shared.db.engine import make_engine

Engines = tuple[AsyncEngine, AsyncEngine]


@pytest.fixture
async def engines(database: str, passwords: Mapping[str, str]) -> AsyncIterator[Engines]:
    """Engines for two separate processes."""
    url = as_role(database, "outbound", passwords["outbound"])
    pair = make_engine(url, name="tests", pool=2), make_engine(url, name="tests", pool=2)
    yield pair
    for engine in pair:
        await engine.dispose()


async def test_locks_share_one_connection_and_are_released_separately(engines: Engines) -> None:
    ours, theirs = (TrustLocks(engine, "work") for engine in engines)
    async with ours.hold("901") as first, ours.hold("902") as second:
        async with ours.hold("903") as third, ours.hold("904") as fourth:
            assert [first, second, third, fourth] == [True] * 4
            assert engines[0].pool.checkedout() == 1  # type: ignore[attr-defined]
            async with theirs.hold("903") as free:
                assert not free
        async with theirs.hold("903") as free, theirs.hold("902") as taken:
            assert (free, taken) == (True, False)
    assert [engine.pool.checkedout() for engine in engines] == [0, 0]  # type: ignore[attr-defined]
    async with theirs.hold("901") as free:
        assert free


async def test_locks_conflict_with_transaction_locks(engines: Engines) -> None:
    locks = TrustLocks(engines[0], "work")
    async with trust_lock(engines[1], "work", "901") as theirs, locks.hold("901") as ours, locks.hold("902") as other:
        assert (theirs, ours, other) == (True, False, True)
    async with locks.hold("901") as ours, trust_lock(engines[1], "work", "901") as theirs:
        assert (ours, theirs) == (True, False)


async def test_lost_connection_frees_all_locks_and_is_replaced(engines: Engines, database: str) -> None:
    ours, theirs = (TrustLocks(engine, "work") for engine in engines)
    admin = make_engine(database, name="admin", pool=2)
    async with ours.hold("901"):
        async with admin.connect() as connection:
            await connection.execute(text("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory'"))
        with pytest.raises(DBAPIError):
            async with ours.hold("902"):
                pass
        async with ours.hold("902") as again, theirs.hold("901") as free:
            assert (again, free) == (True, True)
    await admin.dispose()


async def test_cancelled_task_releases_its_lock(engines: Engines) -> None:
    ours, theirs = (TrustLocks(engine, "work") for engine in engines)
    held = asyncio.Event()

    async def work() -> None:
        async with ours.hold("901"):
            held.set()
            await asyncio.Event().wait()

    task = asyncio.create_task(work())
    await held.wait()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    async with theirs.hold("901") as free:
        assert free
