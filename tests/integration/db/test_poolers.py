"""A pooler is accepted only if a session's lock holds behind it."""

import asyncio
from contextlib import AsyncExitStack, suppress

import asyncpg
import pytest
from sqlalchemy import text
from sqlalchemy.engine import make_url
from sqlalchemy.exc import DBAPIError

from esrbridge.embedded import as_role
from esrbridge.local.processes import free_ports
from esrbridge.setup.doctor import check_folder
from shared.db import locks
from shared.db.engine import autocommit, make_engine
from shared.db.migrate import migrate_at
from shared.errors import DatabasePoolingError
from shared.platform.service.database_check import check_database
from tests.integration.db.pgbouncer import pgbouncer, set_pool_mode
from tests.support.trust_settings import format_settings
from tests.support.waiting import eventually

KEY = locks.make_outbound_key("reconcile", "991")
ROUND_ROBIN = "server_round_robin = 1"


@pytest.fixture
async def stack():
    async with AsyncExitStack() as stack:
        yield stack


@pytest.fixture
def start_pooler(stack, tmp_path, module_database, passwords):
    url = as_role(module_database, "outbound", passwords["outbound"])
    return lambda **options: stack.enter_context(pgbouncer(tmp_path / "pgbouncer", url, **options))


@pytest.fixture
def start_replica(stack):
    def start(url, takeover_seconds=60):
        engine = make_engine(url, name="test", takeover_seconds=takeover_seconds)
        stack.push_async_callback(engine.dispose)
        return engine

    return start


async def open_clients(stack, url, number):
    """Return clients for each of which the pooler has opened a backend."""
    clients = [await asyncpg.connect(url) for _ in range(number)]
    for client in clients:
        stack.callback(client.terminate)
    await asyncio.gather(*(client.execute("SELECT pg_sleep(0.1)") for client in clients))
    return clients


async def count_locks(url):
    connection = await asyncpg.connect(url)
    try:
        return await connection.fetchval(
            "SELECT count(*) FROM pg_locks JOIN pg_database d ON d.oid = database "
            "WHERE locktype = 'advisory' AND datname = current_database()"
        )
    finally:
        await connection.close()


@pytest.mark.parametrize(
    ("mode", "pool", "settings"),
    [
        ("transaction", 1, ""),
        ("transaction", 3, ""),
        ("transaction", 2, ROUND_ROBIN),
        ("transaction", 3, ROUND_ROBIN),
        ("statement", 3, ""),
    ],
)
async def test_an_idle_pooler_that_shares_sessions_is_refused(
    stack, start_pooler, start_replica, module_database, mode, pool, settings
):
    url = start_pooler(mode=mode, pool=pool, settings=settings)
    await open_clients(stack, url, pool)
    with pytest.raises(DatabasePoolingError, match="pool_mode to session"):
        await start_replica(url).connect()
    assert await count_locks(module_database) == 0


@pytest.mark.parametrize(("pool", "others"), [(1, 3), (2, 1), (3, 6)])
async def test_a_busy_one_is_refused_every_time(stack, start_pooler, start_replica, pool, others):
    async def keep_busy(client):
        while not is_done.is_set():
            await client.execute("SELECT pg_sleep(random() / 200)")

    url, is_done = start_pooler(mode="transaction", pool=pool), asyncio.Event()
    load = asyncio.gather(*map(keep_busy, await open_clients(stack, url, others)))
    try:
        for _ in range(5):
            with pytest.raises(DatabasePoolingError):
                await start_replica(url).connect()
    finally:
        is_done.set()
        await load


@pytest.mark.parametrize(("pool", "settings"), [(1, ""), (2, ROUND_ROBIN), (20, "server_reset_query =")])
async def test_session_mode_is_accepted_even_without_room_for_a_second_client(
    start_pooler, start_replica, pool, settings
):
    async with autocommit(start_replica(start_pooler(pool=pool, settings=settings))) as connection:
        assert await locks.try_lock_for_session(connection, KEY)
        assert await locks.unlock_for_session(connection, KEY)


async def test_replicas_that_start_together_and_fill_a_session_pool_share_no_lock(stack, start_pooler, start_replica):
    url = start_pooler(pool=4)
    replicas = await asyncio.gather(*(stack.enter_async_context(autocommit(start_replica(url))) for _ in range(4)))
    assert [await locks.try_lock_for_session(replica, KEY) for replica in replicas] == [True, False, False, False]


async def test_replicas_that_start_together_in_transaction_mode_are_all_refused(start_pooler, start_replica):
    url = start_pooler(mode="transaction", pool=2)
    for _ in range(3):
        results = await asyncio.gather(*(check_database(start_replica(url), "outbound") for _ in range(4)))
        assert {result.code for result in results} == {"DATABASE_POOLING"}


@pytest.mark.parametrize("mode", ["session", "transaction"])
async def test_a_connection_that_cannot_be_tested_is_not_used(start_pooler, start_replica, mode):
    url = start_pooler(mode=mode, settings="max_client_conn = 1")
    assert (await check_database(start_replica(url), "outbound")).code == "DATABASE_UNAVAILABLE"


async def test_a_database_that_is_down_is_not_taken_for_a_wrong_mode(stack, start_replica, module_database, tmp_path):
    down = make_url(module_database).set(host="127.0.0.1", port=free_ports(1)[0]).render_as_string(hide_password=False)
    pooled = stack.enter_context(pgbouncer(tmp_path / "pgbouncer", down, settings="client_login_timeout = 0.3"))
    for url in (down, pooled):
        assert (await check_database(start_replica(url), "outbound")).code == "DATABASE_UNAVAILABLE"


async def test_a_holder_that_is_moved_from_its_lock_stops_working(stack, start_pooler, start_replica):
    """PostgreSQL ends the backend that no heartbeat reaches, which frees the lock for another replica."""
    url = start_pooler()
    holder = await stack.enter_async_context(autocommit(start_replica(url, takeover_seconds=3)))
    (other,) = await open_clients(stack, url, 1)
    assert await locks.try_lock_for_session(holder, KEY)
    is_holding = locks.make_session_fence(holder)
    await set_pool_mode(url, "transaction")
    await other.execute("SELECT 1")
    await holder.exec_driver_sql("SELECT 1")
    await other.execute("BEGIN")  # occupies the backend that was used last

    await eventually(lambda: not is_holding())
    await holder.invalidate()


@pytest.mark.parametrize("settings", ["", ROUND_ROBIN])
async def test_a_change_of_mode_gives_no_running_replica_anothers_lock(stack, start_pooler, start_replica, settings):
    url = start_pooler(settings=settings)
    engines = [start_replica(url), start_replica(url)]
    holder, other = [await stack.enter_async_context(autocommit(engine)) for engine in engines]
    assert await locks.try_lock_for_session(holder, KEY)
    await set_pool_mode(url, "transaction")
    for connection in (other, holder):  # the holder's backend is now the one that was used last
        await connection.execute(text("SELECT 1"))

    with suppress(DatabasePoolingError, DBAPIError):  # before 1.21, PgBouncer also loses prepared statements
        for _ in range(4):
            assert not await locks.try_lock_for_session(other, KEY)
    with pytest.raises(DatabasePoolingError):
        await engines[1].connect()

    await set_pool_mode(url, "session")
    assert (await check_database(engines[1], "outbound")).status == "ok"


async def test_doctor_finds_a_change_of_mode_on_an_open_connection(start_pooler, start_replica):
    url = start_pooler()
    engine = start_replica(url)
    assert (await check_database(engine, "outbound")).status == "ok"
    await set_pool_mode(url, "transaction")
    result = await check_database(engine, "outbound")
    assert (result.name, result.status, result.code) == ("database.outbound", "failed", "DATABASE_POOLING")
    assert "pool_mode to session" in result.remedy


async def test_the_administrators_url_is_tested_too(start_pooler, passwords, tmp_path, monkeypatch):
    url = start_pooler(mode="transaction")
    with pytest.raises(DatabasePoolingError):
        await migrate_at(url, passwords)
    monkeypatch.setenv("ESRBRIDGE_ADMIN_DATABASE_URL", url)
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "991"}]}))
    results = await check_folder(tmp_path, "")
    assert ("database.admin", "DATABASE_POOLING") in [(result.name, result.code) for result in results["991"]]
