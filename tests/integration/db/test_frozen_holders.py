"""A frozen process loses every kind of lock and writes nothing afterwards. A slow one keeps its locks."""

import asyncio
import os
import signal
import subprocess
import sys
from contextlib import AsyncExitStack, suppress

import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError

from esrbridge.embedded import as_role
from shared.common.fencing import check_fences
from shared.db.engine import make_engine
from shared.errors import LockLostError
from tests.integration.db import frozen_holder
from tests.integration.db.frozen_holder import LOCKS, ROWS, insert_row, try_hold
from tests.integration.db.pgbouncer import pgbouncer
from tests.support.databases import execute_sql
from tests.support.waiting import TIMEOUT_SECONDS, eventually

pytestmark = pytest.mark.sweep(3)

TAKEOVER_SECONDS = 6
KINDS = (*LOCKS, *ROWS)


@pytest.fixture
def direct_url(database, passwords):
    execute_sql(database, *(f"INSERT INTO settings.removals VALUES ('{kind}', now())" for kind in ROWS))
    return as_role(database, "outbound", passwords["outbound"])


@pytest.fixture(params=["direct", "pgbouncer"])
def url(request, direct_url, tmp_path_factory):
    if request.param == "direct":
        yield direct_url
    else:
        with pgbouncer(tmp_path_factory.mktemp("pgbouncer"), direct_url, pool=50) as pooled:
            yield pooled


@pytest.fixture
async def open_engine():
    async with AsyncExitStack() as stack:

        def open_(url, takeover_seconds=TAKEOVER_SECONDS):
            engine = make_engine(url, name="replica", pool=len(KINDS) + 2, takeover_seconds=takeover_seconds)
            stack.push_async_callback(engine.dispose)
            return engine

        yield open_


async def list_held(engine):
    held = []
    for kind in KINDS:
        async with try_hold(engine, kind) as acquired:
            held += [] if acquired else [kind]
    return held


async def query(engine, statement):
    async with engine.connect() as connection:
        return list(await connection.scalars(text(statement)))


async def test_frozen_process_loses_its_locks_and_writes_nothing_stale(url, open_engine, tmp_path):
    command = [sys.executable, "-m", frozen_holder.__name__, url, str(TAKEOVER_SECONDS), str(tmp_path)]
    with subprocess.Popen(command) as process:  # noqa: ASYNC220 - asyncio cannot wait for a process to stop
        try:
            _, status = await asyncio.to_thread(os.waitpid, process.pid, os.WUNTRACED)
            assert os.WIFSTOPPED(status)
            other = open_engine(url)
            await eventually(lambda: list_held(other), lambda held: not held, timeout_seconds=2 * TIMEOUT_SECONDS)
            process.send_signal(signal.SIGCONT)
            assert await asyncio.to_thread(process.wait, TIMEOUT_SECONDS) == 0
        finally:
            process.kill()
    assert not any(tmp_path.iterdir())
    assert set(await query(other, "SELECT vpd FROM settings.live_trusts")) == {f"later {kind}" for kind in KINDS}


async def test_slow_holder_and_an_earlier_release_keep_their_locks(url, open_engine):
    slow, other, earlier = open_engine(url), open_engine(url), open_engine(url, None)
    async with AsyncExitStack() as stack:
        for kind in KINDS:
            assert await stack.enter_async_context(try_hold(earlier if kind == "answers" else slow, kind))
        await query(other, f"SELECT pg_sleep({2.2 * TAKEOVER_SECONDS})")
        assert await list_held(other) == list(KINDS)
        await insert_row(slow, "in time")
    assert await list_held(other) == []


async def test_session_that_holds_nothing_has_no_timeout_and_no_heartbeat(direct_url, open_engine):
    engine = open_engine(direct_url, 600)
    async with try_hold(engine, "sync"):
        pass
    async with engine.connect() as connection:
        await connection.execution_options(isolation_level="AUTOCOMMIT")
        assert await connection.scalar(text("SHOW idle_session_timeout")) == "0"
        heartbeat = (await connection.get_raw_connection()).driver_connection._protocol
        heartbeat._confirmed_at -= 600
        assert not heartbeat.is_due


async def test_heartbeats_take_turns_with_statements(direct_url, open_engine):
    async with open_engine(direct_url, 600).begin() as connection:
        heartbeat = (await connection.get_raw_connection()).driver_connection._protocol
        for number in range(50):
            beat = asyncio.create_task(heartbeat.query("SELECT 1", TIMEOUT_SECONDS))
            await asyncio.sleep(0)
            assert await connection.scalar(text(f"SELECT {number}")) == number
            await beat


@pytest.mark.parametrize("kind", ["sync", "night-step"])
async def test_holder_whose_session_was_ended_is_fenced_until_it_lets_go(direct_url, open_engine, kind):
    engine = open_engine(direct_url, None)

    def is_fenced_out():
        with suppress(LockLostError):
            return check_fences()
        return True

    with suppress(DBAPIError):
        async with try_hold(engine, kind):
            await query(engine, "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory'")
            await eventually(is_fenced_out)
            with pytest.raises(LockLostError):
                await insert_row(engine, "stale")
    await insert_row(engine, "later")
    assert await query(engine, "SELECT vpd FROM settings.live_trusts") == ["later"]
