"""Database sessions: the type introspection of a new one, and their end at shutdown."""

import asyncio
from contextlib import AsyncExitStack

import asyncpg
from sqlalchemy import text

from bench.round_trips import ROUND_TRIPS, count_round_trips
from shared.db.array_types import ARRAY_TYPES
from shared.db.engine import autocommit, make_engine
from shared.db.idle_connections import close_idle_connections
from tests.support.waiting import eventually

ARRAYS = "SELECT unnest(CAST(:numbers AS bigint[])), unnest(CAST(:days AS date[]))"


async def test_built_in_arrays_need_no_introspection(module_database):
    engine = make_engine(module_database, name="test", pool=1)
    async with autocommit(engine) as connection:
        with count_round_trips() as counts:
            rows = await connection.execute(text(ARRAYS), {"numbers": [1, 2], "days": []})
        catalogue = await connection.execute(text("SELECT typarray, oid, typname FROM pg_type"))
    await engine.dispose()
    assert rows.all() == [(1, None), (2, None)]
    assert counts[ROUND_TRIPS] == 2
    assert {array: (oid, name) for array, oid, name in catalogue if array in ARRAY_TYPES} == ARRAY_TYPES


async def test_user_defined_type_is_introspected_in_each_session(module_database):
    for _ in range(2):
        engine = make_engine(module_database, name="test", pool=1)
        async with engine.begin() as connection:
            await connection.execute(text("CREATE TYPE mood AS ENUM ('fine')"))
            assert await connection.scalar(text("SELECT CAST(ARRAY['fine'] AS mood[])")) == ["fine"]
            await connection.rollback()
        await engine.dispose()


async def test_connection_that_is_returned_after_shutdown_is_closed(module_database):
    engine = make_engine(module_database, name="test", pool=1)
    async with engine.connect() as connection:
        session = (await connection.get_raw_connection()).driver_connection
        await engine.dispose()
    assert session.is_closed()


async def test_connection_attempt_that_is_never_answered_is_repeated(module_database, monkeypatch):
    ignored, connect = [], asyncpg.connect
    async with await asyncio.start_server(lambda _, writer: ignored.append(writer), "127.0.0.1") as silent:
        detours = [{"host": "127.0.0.1", "port": silent.sockets[0].getsockname()[1], "timeout": 0.5}]
        monkeypatch.setattr(asyncpg, "connect", lambda **given: connect(**given | (detours.pop() if detours else {})))
        engine = make_engine(module_database, name="test", pool=1)
        async with engine.connect() as connection:
            assert await connection.scalar(text("SELECT 1")) == 1
        await engine.dispose()
        ignored.pop().close()


async def test_idle_connections_are_closed_except_one_and_reopened_when_needed(module_database):
    engine = make_engine(module_database, name="test", pool=4)
    close_idle_connections(engine, 0.05)

    async def open_sessions(stack, count):
        connections = [await stack.enter_async_context(engine.connect()) for _ in range(count)]
        return [(await connection.get_raw_connection()).driver_connection for connection in connections]

    async with AsyncExitStack() as holding:
        (in_use,) = await open_sessions(holding, 1)
        async with AsyncExitStack() as stack:
            sessions = await open_sessions(stack, 3)
        await eventually(lambda: [session.is_closed() for session in sessions] == [False, True, True])
        assert await in_use.fetchval("SELECT 1") == 1
    async with AsyncExitStack() as stack:
        assert [await session.fetchval("SELECT 1") for session in await open_sessions(stack, 4)] == [1] * 4
    await engine.dispose()
