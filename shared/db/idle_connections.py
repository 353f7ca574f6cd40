"""Closes pooled connections that a service no longer uses, which SQLAlchemy's pool would keep open for ever."""

import asyncio
from typing import Final

from sqlalchemy.event import listen
from sqlalchemy.ext.asyncio import AsyncEngine
from sqlalchemy.pool import ConnectionPoolEntry

MAX_IDLE_SECONDS: Final = 30.0


def close_idle_connections(engine: AsyncEngine, seconds: float = MAX_IDLE_SECONDS) -> None:
    """Close each connection once it has been in the pool for this long, except the one that was returned last.

    The pool reuses that one first, and other processes see from its session that this one is running.
    """
    timers: dict[ConnectionPoolEntry, asyncio.TimerHandle] = {}

    def close(entry: ConnectionPoolEntry) -> None:
        if entry is not next(reversed(timers)):
            del timers[entry]
            entry.invalidate()  # the pool reconnects when it next needs the entry
        else:
            start_timer(None, entry)

    def start_timer(_connection: object, entry: ConnectionPoolEntry) -> None:
        if entry.dbapi_connection is not None:
            timers[entry] = asyncio.get_running_loop().call_later(seconds, close, entry)

    def cancel_timer(_connection: object, entry: ConnectionPoolEntry, *_: object) -> None:
        if timer := timers.pop(entry, None):
            timer.cancel()

    listen(engine.sync_engine, "checkin", start_timer)
    listen(engine.sync_engine, "checkout", cancel_timer)
    listen(engine.sync_engine, "close", cancel_timer)
