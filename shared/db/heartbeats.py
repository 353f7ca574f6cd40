"""Ends the sessions of a frozen process, and keeps those of a slow one (ADR 59).

PostgreSQL ends a session that holds a transaction or a lock and stays silent for the timeout. A running process sends a
heartbeat on such a session. A session that holds nothing has no timeout and no heartbeat.
"""

import asyncio
import time
from collections.abc import Coroutine
from contextvars import Context
from functools import partial, partialmethod
from typing import Any, Final

import asyncpg
import structlog
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.common.transient_errors import get_error_code
from shared.db.pooling import get_pooled_backend, require_same_backend

TICKS_PER_TIMEOUT: Final = 6
"""A session that is silent for one tick gets a heartbeat. Its locks count as lost one tick before the timeout."""

_read_clock: Final = (
    partial(time.clock_gettime, time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic
)
"""Unlike ``time.monotonic``, the boot clock also runs while the machine is suspended."""

_END_STUCK_SESSIONS: Final = text("""
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE (datname, usename, application_name) = (current_database(), session_user, current_setting('application_name'))
    AND state = 'active' AND wait_event IN ('ClientRead', 'ClientWrite')
    AND state_change < now() - make_interval(secs => :seconds)
""")
"""PostgreSQL's timeouts do not cover a client that stops after preparing a statement, or while it reads a result."""

log = structlog.get_logger(__name__)


class SessionHeartbeat:
    """Wraps a connection's asyncpg protocol, so that heartbeats take turns with the owner's statements."""

    def __init__(self, protocol: Any, timeout_seconds: float) -> None:  # noqa: ANN401 - private to asyncpg
        self.timeout_seconds = timeout_seconds
        self.session_locks = 0
        self._protocol = protocol
        self._tick_seconds = timeout_seconds / TICKS_PER_TIMEOUT
        self._turn = asyncio.Lock()
        self._confirmed_at = _read_clock()
        """When the last answered request was sent. The server's timeout cannot have started before that."""

    def __getattr__(self, name: str) -> Any:  # noqa: ANN401
        return getattr(self._protocol, name)

    @property
    def is_confirmed(self) -> bool:
        """Whether the server will keep the session for at least one more tick."""
        return _read_clock() - self._confirmed_at < self.timeout_seconds - self._tick_seconds

    @property
    def is_due(self) -> bool:
        """Whether the session holds something and has been silent for a tick."""
        is_silent = not self._turn.locked() and _read_clock() - self._confirmed_at >= self._tick_seconds
        return is_silent and bool(self.session_locks or self._protocol.is_in_transaction())

    async def _request(self, method: str, /, *arguments: Any, **options: Any) -> Any:  # noqa: ANN401
        async with self._turn:
            sent_at = _read_clock()
            result = await getattr(self._protocol, method)(*arguments, **options)
            self._confirmed_at = sent_at
            return result

    prepare = partialmethod(_request, "prepare")
    bind = partialmethod(_request, "bind")
    bind_execute = partialmethod(_request, "bind_execute")
    bind_execute_many = partialmethod(_request, "bind_execute_many")
    execute = partialmethod(_request, "execute")
    query = partialmethod(_request, "query")
    copy_in = partialmethod(_request, "copy_in")
    copy_out = partialmethod(_request, "copy_out")
    close_portal = partialmethod(_request, "close_portal")
    close_statement = partialmethod(_request, "close_statement")


def get_heartbeat(session: asyncpg.Connection) -> SessionHeartbeat | None:
    """Return a session's heartbeat, or None if it is closed or has no timeout."""
    protocol = session._protocol  # noqa: SLF001 - every request of asyncpg passes through it
    return protocol if isinstance(protocol, SessionHeartbeat) else None


def is_session_alive(session: asyncpg.Connection) -> bool:
    """Return whether a session can be relied on to hold its locks."""
    heartbeat = get_heartbeat(session)
    return not session.is_closed() and (heartbeat is None or heartbeat.is_confirmed)  # type: ignore[no-untyped-call]


class SessionKeeper:
    """Sends the heartbeats of one engine's sessions, and ends the stuck sessions of other replicas."""

    def __init__(self, engine: AsyncEngine, timeout_seconds: float) -> None:
        self._autocommit = engine.execution_options(isolation_level="AUTOCOMMIT")
        self._timeout_seconds = timeout_seconds
        self._sessions: set[asyncpg.Connection] = set()
        self._tasks: set[asyncio.Task[None]] = set()

    def add(self, session: asyncpg.Connection) -> None:
        """Keep a new session until it is closed."""
        session._protocol = SessionHeartbeat(session._protocol, self._timeout_seconds)  # noqa: SLF001
        self._sessions.add(session)
        if not self._tasks:
            self._start(self._send_heartbeats())
            self._start(self._end_stuck_sessions())

    def stop(self) -> None:
        """Stop until another session is added."""
        while self._tasks:
            self._tasks.pop().cancel()

    def _start(self, coroutine: Coroutine[None, None, None]) -> None:
        task = asyncio.create_task(coroutine, context=Context())  # without the caller's fences
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _send_heartbeats(self) -> None:
        while True:
            await asyncio.sleep(self._timeout_seconds / TICKS_PER_TIMEOUT)
            self._sessions = {session for session in self._sessions if not session.is_closed()}  # type: ignore[no-untyped-call]
            for session in self._sessions:
                self._start(self._send_heartbeat(session))

    async def _send_heartbeat(self, session: asyncpg.Connection) -> None:
        heartbeat = get_heartbeat(session)
        if heartbeat is None or not heartbeat.is_due:
            return
        try:
            if get_pooled_backend(session) is None:
                await heartbeat.query("SELECT 1", self._timeout_seconds)
            else:  # a heartbeat that reaches another backend does not keep this session's locks
                async with asyncio.timeout(self._timeout_seconds):
                    await require_same_backend(session)
        except asyncpg.InFailedSQLTransactionError:
            pass  # its owner knows, and the server has still heard from us
        except Exception as error:  # noqa: BLE001 - the owner gets the error from its next statement
            # The error may have aborted the transaction, and COMMIT would then roll it back without a word.
            session.terminate()  # type: ignore[no-untyped-call]
            log.warning("database session lost", code=get_error_code(error))

    async def _end_stuck_sessions(self) -> None:
        while True:
            await asyncio.sleep(self._timeout_seconds)
            try:
                async with self._autocommit.connect() as connection:
                    ended = (await connection.execute(_END_STUCK_SESSIONS, {"seconds": self._timeout_seconds})).all()
            except Exception as error:  # noqa: BLE001 - the service's own work reports an outage
                log.debug("could not look for stuck sessions", code=get_error_code(error))
            else:
                if ended:
                    log.warning("ended the database sessions of a frozen replica", count=len(ended))
