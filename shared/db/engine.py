"""Connections to PostgreSQL."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any, Final, cast

import asyncpg
import msgspec
from sqlalchemy import QueuePool, text
from sqlalchemy.engine import ExceptionContext
from sqlalchemy.event import listen
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, create_async_engine

from shared.common.fencing import check_fences
from shared.common.transient_errors import get_sqlstate
from shared.db.array_types import register_array_types
from shared.db.dialect import DRIVER_NAME
from shared.db.heartbeats import SessionKeeper
from shared.db.locks import enforce_fences
from shared.db.pooling import set_up_session
from shared.db.rights.roles import DEFAULT_ROLES
from shared.db.url import parse_database_url

Connection = AsyncConnection
"""For code that only passes a connection to a store, and may not import SQLAlchemy."""

STATEMENT_TIMEOUT_SECONDS: Final = 60
"""A statement that takes longer is cancelled and retried, so nothing hangs."""

CONNECT_TIMEOUT_SECONDS: Final = 10.0

SESSION_SETTINGS: Final = {"jit": "off", "plan_cache_mode": "force_custom_plan"}
"""A plan cached while a table was empty would scan the whole table for ever.

Statements carry whole batches, so planning each one costs almost nothing.
"""

ASYNC_COMMIT: Final = "set_config('synchronous_commit', 'off', true)"
"""Select this in a transaction to commit without waiting for the disk.

Use it only for work that can be redone if the server crashes within a second. A later synchronous commit makes this one
durable too.
"""

READ_ONLY_SQLSTATE: Final = "25006"
"""The SQLSTATE of a write on a read-only server."""

_MOVED_SESSION_SQLSTATES: Final = frozenset({"26000", "42P05"})
"""A prepared statement is missing or exists already, so the session is not the one that was tested."""

_RESTRICT_TO_TRUST: Final = text("""
SELECT set_config('esrbridge.vpd', :vpd, true), set_config(
    'role', coalesce(pg_get_userbyid(to_regrole(quote_ident(current_user || '_reader'))), :default_reader), true
)
""")
"""Switches to the login's reader role, so services need no setting for the role prefix.

An administrator has no reader role of its own, and gets the default.
"""


def make_engine(
    url: str,
    *,
    name: str,
    pool: int = 10,
    statement_seconds: int | None = STATEMENT_TIMEOUT_SECONDS,
    role: str = "",
    takeover_seconds: float | None = None,
    is_direct: bool = False,
) -> AsyncEngine:
    """Return an engine for a ``postgresql://`` URL; ``name`` appears in ``pg_stat_activity``.

    ``pool`` is the maximum number of connections. They stay open, because opening one takes longer than most of the
    work. ``role`` is a role to switch to after logging in. ``statement_seconds=None`` disables the timeout, for
    migrations, which may build an index or wait for another host. With ``takeover_seconds``, this process loses its
    transactions and locks if it is frozen for that long; see ``heartbeats``. ``is_direct`` is for a folder's own
    server. It has no TLS, and no PgBouncer that would refuse a session's settings in the start-up message.
    """
    address = parse_database_url(url)
    sessions: set[asyncpg.Connection] = set()
    startup_settings = {"application_name": name, "timezone": "UTC", **address.options.get("server_settings", {})}
    options = dict(address.options)
    commands: list[str] = []
    if is_direct:
        options["ssl"] = False
        startup_settings |= SESSION_SETTINGS
    else:
        commands += [f"SET {setting} = {value}" for setting, value in SESSION_SETTINGS.items()]
    if role:
        commands.append(f"SET ROLE {role}")
    if takeover_seconds:
        commands.append(f"SET idle_in_transaction_session_timeout = {round(takeover_seconds * 1000)}")
    engine = create_async_engine(
        address.url.set(drivername=DRIVER_NAME),
        pool_size=pool,
        max_overflow=0,
        pool_use_lifo=True,  # a session that was used last has the statements prepared and the tables in its cache
        pool_timeout=STATEMENT_TIMEOUT_SECONDS,
        json_deserializer=msgspec.json.decode,
        hide_parameters=True,  # keep row data out of error messages
        connect_args={
            **options,
            "timeout": CONNECT_TIMEOUT_SECONDS,
            "command_timeout": statement_seconds,
            "server_settings": startup_settings,
            "async_creator_fn": partial(_connect, sessions, "; ".join(commands)),
        },
    )
    listen(engine.sync_engine, "connect", lambda opened, _: register_array_types(opened.driver_connection))
    listen(engine.sync_engine, "handle_error", _disconnect_if_unusable)
    listen(engine.sync_engine, "engine_disposed", lambda _: _terminate_all(sessions))
    enforce_fences(engine)
    if takeover_seconds:
        keeper = SessionKeeper(engine, takeover_seconds)
        listen(engine.sync_engine, "connect", lambda opened, _: keeper.add(opened.driver_connection))
        listen(engine.sync_engine, "engine_disposed", lambda _: keeper.stop())
    return engine


@asynccontextmanager
async def autocommit(engine: AsyncEngine) -> AsyncIterator[AsyncConnection]:
    """Yield a connection whose statements commit by themselves, which saves a transaction's two round trips.

    There is no commit at which to check the fences, so they are checked first. Write at once.
    """
    async with engine.connect() as connection:
        await connection.execution_options(isolation_level="AUTOCOMMIT")
        check_fences()
        yield connection


def count_free_connections(engine: AsyncEngine) -> int:
    """Return how many more connections can be taken without waiting."""
    pool = cast("QueuePool", engine.pool)
    return pool.size() - pool.checkedout()


async def _connect(
    sessions: set[asyncpg.Connection],
    set_up: str,
    **arguments: Any,  # noqa: ANN401 - passed to asyncpg
) -> asyncpg.Connection:
    """Open a session, and run the commands in ``set_up``. Raises DatabasePoolingError if its locks would not hold."""
    connect = partial(asyncpg.connect, **arguments)
    try:
        connection: asyncpg.Connection = await connect()
    except TimeoutError:
        # One attempt can hang while the server is well, and a one-shot command has no retry loop around it.
        connection = await connect()
    try:
        if set_up:  # a folder's own server needs none
            await set_up_session(connection, set_up, connect)
    except BaseException:
        connection.terminate()  # type: ignore[no-untyped-call]
        raise
    sessions -= {session for session in sessions if session.is_closed()}  # type: ignore[no-untyped-call]
    sessions.add(connection)
    return connection


def _terminate_all(sessions: set[asyncpg.Connection]) -> None:
    """Close the sessions that were in use when the engine was disposed of.

    A cancelled task returns its connection in the background, to a pool that nothing would ever close again.
    """
    while sessions:
        sessions.pop().terminate()  # type: ignore[no-untyped-call]


def _disconnect_if_unusable(failure: ExceptionContext) -> None:
    """Discard all pooled connections once one reaches a read-only server or another client's session.

    After a failover, existing connections still go to the old primary; only new ones reach the new one. After a change
    of a pooler's mode, a new connection finds the cause.
    """
    if get_sqlstate(failure.original_exception) in {READ_ONLY_SQLSTATE, *_MOVED_SESSION_SQLSTATES}:
        failure.is_disconnect = True


class TrustReader:
    """Read-only access for APIs, restricted to one trust by row-level security rather than by WHERE clauses."""

    def __init__(self, engine: AsyncEngine, service: str) -> None:
        self._engine = engine
        self._service = service

    @asynccontextmanager
    async def trust(self, vpd: str, *, snapshot: bool = False) -> AsyncIterator[AsyncConnection]:
        """Yield a read-only connection that sees only the rows of trust ``vpd``.

        With ``snapshot``, all its queries see the same state.
        """
        async with self._engine.begin() as connection:
            if snapshot:
                await connection.execute(text("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"))
            await connection.execute(
                _RESTRICT_TO_TRUST, {"vpd": vpd, "default_reader": DEFAULT_ROLES.reader(self._service)}
            )
            yield connection

    @asynccontextmanager
    async def shared_schema(self) -> AsyncIterator[AsyncConnection]:
        """Yield a read-only connection for the schema that all services share. Its queries must filter by trust."""
        async with self._engine.begin() as connection:
            await connection.execute(text("SET TRANSACTION READ ONLY"))
            yield connection
