"""A process that takes every kind of lock, freezes itself, and tries to write when it is thawed.

Run as ``frozen_holder URL SECONDS FOLDER``.
"""

import asyncio
import os
import signal
import sys
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from sqlalchemy import text
from sqlalchemy.exc import DBAPIError

from services.ingest.arrival import collector_store
from services.outbound.store.locks import SYNC_LOCK, WRITE_LOCK, TrustLocks, trust_lock
from shared.common.atomic_files import write_atomically
from shared.db import locks
from shared.db.engine import make_engine
from shared.errors import LockLostError

VPD = "991"

KEYS = {
    "admission": locks.make_admission_key(VPD),
    "answers": locks.make_answers_key(VPD),
    "references": locks.make_references_key(VPD),
    "night-step": locks.make_night_step_key("outbound", "purge", VPD),
    "settings": locks.SETTINGS,
    "notice-planning": locks.NOTICE_PLANNING,
    "notice-claims": locks.NOTICE_CLAIMS,
}
LOCKS = (*KEYS, "sync", "completions", "collection")
ROWS = ("row", "row-after-prepare", "row-with-unread-result")
"""Row locks, whose holder freezes between statements or in the middle of one."""


@asynccontextmanager
async def try_hold(engine, kind):
    """Yield whether the lock was acquired."""
    if kind == "sync":
        lock = TrustLocks(engine, SYNC_LOCK).hold(VPD)
    elif kind == "completions":
        lock = trust_lock(engine, WRITE_LOCK, VPD)
    elif kind == "collection":
        lock = collector_store.try_lock(engine, VPD, "esr")
    else:
        lock = _try_hold_in_transaction(engine, kind)
    async with lock as acquired:
        yield acquired


@asynccontextmanager
async def _try_hold_in_transaction(engine, kind):
    async with engine.begin() as connection:
        if kind in KEYS:
            yield await locks.try_lock_for_transaction(connection, KEYS[kind])
            return
        query = text("SELECT 1 FROM settings.removals WHERE part = :kind FOR UPDATE SKIP LOCKED")
        yield await connection.scalar(query, {"kind": kind}) and connection


async def insert_row(engine, name):
    async with engine.begin() as connection:
        await connection.execute(text("INSERT INTO settings.live_trusts VALUES (:name, now())"), {"name": name})


async def hold_until_thawed(engine, kind, folder, barrier):
    with suppress(DBAPIError):
        async with try_hold(engine, kind) as held:
            assert held
            if kind in ROWS:
                await held.execute(text("INSERT INTO settings.live_trusts VALUES (:kind, now())"), {"kind": kind})
                session = (await held.get_raw_connection()).driver_connection
                if kind == "row-after-prepare":
                    await session.prepare("SELECT 1")
                elif kind == "row-with-unread-result":
                    session._transport.pause_reading()
                    reading = asyncio.create_task(session.execute("SELECT repeat('x', 60000000)"))
            await barrier.wait()
            await barrier.wait()
            if kind == "row-with-unread-result":
                session._transport.resume_reading()
                await asyncio.gather(reading, return_exceptions=True)
            if kind in LOCKS:
                with suppress(LockLostError):  # at once, before the event loop can see that the connection is closed
                    write_atomically(folder / kind, b"stale")
                with suppress(LockLostError):
                    await insert_row(engine, kind)
    await insert_row(engine, f"later {kind}")


async def main(url, seconds, folder):
    kinds = (*LOCKS, *ROWS)
    engine = make_engine(url, name="replica", pool=2 * len(kinds), takeover_seconds=float(seconds))
    barrier = asyncio.Barrier(len(kinds) + 1)
    async with asyncio.TaskGroup() as group:
        for kind in kinds:
            group.create_task(hold_until_thawed(engine, kind, Path(folder), barrier))
        await barrier.wait()
        os.kill(os.getpid(), signal.SIGSTOP)
        await barrier.wait()
    await engine.dispose()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
