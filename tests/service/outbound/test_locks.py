"""The locks that let only one process at a time work on a trust."""

import asyncio
from collections.abc import AsyncIterator, Mapping

import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.embedded import as_role
from services.outbound.locks import TrustLocks, trust_lock
from shared.db.engine import make_engine

Engines = tuple[AsyncEngine, AsyncEngine]


@pytest.fixture
async def engines(database: str, passwords: Mapping[str, str]) -> AsyncIterator[Engines]:
    """Engines for two separate processes."""
    url = as_role(database, "outbound", passwords["outbound"])
    made = make_engine(url, name="tests", pool=2), make_engine(url, name="tests", pool=2)
    yield made
    for engine in made:
        await engine.dispose()


async def test_locks_of_many_trusts_take_one_connection_and_each_is_let_go_by_itself(engines: Engines) -> None:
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


async def test_they_are_the_locks_that_earlier_releases_hold_for_a_transaction(engines: Engines) -> None:
    locks = TrustLocks(engines[0], "work")
    async with trust_lock(engines[1], "work", "901") as theirs, locks.hold("901") as ours, locks.hold("902") as other:
        assert (theirs, ours, other) == (True, False, True)
    async with locks.hold("901") as ours, trust_lock(engines[1], "work", "901") as theirs:
        assert (ours, theirs) == (True, False)


async def test_a_lost_connection_frees_every_lock_and_the_next_one_is_held_on_another(
    engines: Engines, database: str
) -> None:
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


async def test_who_is_cancelled_lets_go(engines: Engines) -> None:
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
