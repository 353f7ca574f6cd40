"""A reused server gives the next test nothing of the last one's."""

import asyncpg
import pytest

from tests.support.databases import execute_sql
from tests.support.reused_servers import ServerPool


@pytest.fixture(scope="module")
def pool(tmp_path_factory):
    pool = ServerPool()
    with pool.running(lambda: tmp_path_factory.mktemp("reused-server")):
        yield pool


async def test_rows_and_forgotten_sessions_go_but_what_migrations_stored_stays(pool):
    with pool.lend() as first:
        execute_sql(first.url, "INSERT INTO outbound.counters (vpd, name, value) VALUES ('991', 'left', 1)")
        forgotten = await asyncpg.connect(first.url)
        await forgotten.execute("SELECT pg_advisory_lock(1)")
    with pool.lend() as second:
        connection = await asyncpg.connect(second.url)
        counters = await connection.fetchval("SELECT count(*) FROM outbound.counters")
        keys = await connection.fetchval("SELECT count(*) FROM settings.relay_key")
        is_free = await connection.fetchval("SELECT pg_try_advisory_lock(1)")
        await connection.close()
    forgotten.terminate()
    assert (second, counters, keys, is_free) == (first, 0, 1, True)


@pytest.mark.sweep(3)
@pytest.mark.parametrize(
    "change",
    [
        "ALTER TABLE outbound.counters RENAME value TO renamed",
        "REVOKE SELECT ON outbound.counters FROM esrbridge_outbound",
        "ALTER ROLE esrbridge_people NOLOGIN",
        "ALTER DATABASE postgres SET work_mem = '1MB'",
        "ALTER SYSTEM SET work_mem = '1MB'",
        "DELETE FROM settings.relay_key",
    ],
)
def test_a_server_is_replaced_if_more_than_rows_has_changed(pool, change):
    with pool.lend() as changed:
        execute_sql(changed.url, change)
    with pool.lend() as server:
        assert server is not changed
