"""Connections to PostgreSQL."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any, Final

import asyncpg
import msgspec
from sqlalchemy import text
from sqlalchemy.engine import ExceptionContext
from sqlalchemy.event import listen
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, create_async_engine

from shared.db.address import read_address
from shared.db.rights.roles import DEFAULT_ROLES
from shared.db.session import Session
from shared.transient import sqlstate

STATEMENT_SECONDS: Final = 60
"""Nothing hangs: a statement that takes longer is given up and tried again."""

_SESSION: Final = "SET jit = off; SET plan_cache_mode = force_custom_plan"
"""A plan kept from when a table was empty reads the whole of it for ever. Statements carry whole batches, so planning
each anew costs nothing to speak of."""

LAZILY: Final = "set_config('synchronous_commit', 'off', true)"
"""Selected in a transaction, it does not wait for the disk at its end. Only for what may be done again if the server
dies within a second: a later transaction that waits makes this one last, too."""

READ_ONLY: Final = "25006"
"""SQLSTATE of a change on a server that takes none."""

_CONFINE: Final = text("""
SELECT set_config('esrbridge.vpd', :vpd, true), set_config(
    'role', coalesce(pg_get_userbyid(to_regrole(quote_ident(current_user || '_reader'))), :default_reader), true
)
""")
"""Switches to the reader of the login, so services need no setting for the role prefix. An administrator has none."""


def make_engine(
    url: str, *, name: str, pool: int = 10, statement_seconds: int | None = STATEMENT_SECONDS, role: str = ""
) -> AsyncEngine:
    """Return an engine for a ``postgresql://`` URL; ``name`` shows in ``pg_stat_activity``.

    ``pool``: the most connections it has. Those once opened are kept: opening one takes longer than most work for which
    it is needed.

    ``role``: whose rights to work with, where the login may take on others.

    ``statement_seconds`` None sets no limit: for migrations, which may build an index or wait for another host's.
    """
    address = read_address(url)
    engine = create_async_engine(
        address.url.set(drivername="postgresql+asyncpg"),
        pool_size=pool,
        max_overflow=0,
        pool_timeout=STATEMENT_SECONDS,
        json_deserializer=msgspec.json.decode,
        hide_parameters=True,  # an error's text must not hold the row it failed on
        connect_args={
            **address.options,
            "timeout": 10,
            "command_timeout": statement_seconds,
            "server_settings": {
                "application_name": name,
                "timezone": "UTC",
                **address.options.get("server_settings", {}),
            },
            "async_creator_fn": partial(_connect, _SESSION + (f"; SET ROLE {role}" if role else "")),
        },
    )
    listen(engine.sync_engine, "handle_error", _leave_a_standby)
    return engine


async def _connect(settings: str, **arguments: Any) -> Session:  # noqa: ANN401 - the driver's own
    """Open a session. What PgBouncer refuses to be asked at the start is set once the session is there."""
    connection: Session = await asyncpg.connect(**arguments, connection_class=Session)  # type: ignore[no-untyped-call]
    try:
        await connection.execute(settings)
    except BaseException:
        connection.terminate()  # type: ignore[no-untyped-call]
        raise
    return connection


def _leave_a_standby(failure: ExceptionContext) -> None:
    """Drop every connection of the pool once one reaches a server that takes no changes.

    After a failover the old connections still lead to the old primary; only new ones find the new one.
    """
    if sqlstate(failure.original_exception) == READ_ONLY:
        failure.is_disconnect = True


class Reader:
    """Read access for APIs: one trust at a time, enforced by row-level security, not by our WHERE clauses."""

    def __init__(self, engine: AsyncEngine, service: str) -> None:
        self._engine = engine
        self._service = service

    @asynccontextmanager
    async def trust(self, vpd: str) -> AsyncIterator[AsyncConnection]:
        """Yield a connection that sees the rows of trust ``vpd`` only, and can change nothing."""
        async with self._engine.begin() as connection:
            await connection.execute(_CONFINE, {"vpd": vpd, "default_reader": DEFAULT_ROLES.reader(self._service)})
            yield connection
