"""Rewrites a folder's database files after an erasure, because deleted rows stay readable on disk.

They stay in the tables' free space, in the planner's statistics and in the write-ahead log.
"""

from typing import Final

from sqlalchemy import delete, exists, select, text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.folder_database import get_url
from shared.db.engine import autocommit, make_engine
from shared.db.releases import SERVICES
from shared.platform.erasure.register import STORAGE
from shared.settings.schema import ERASURE_TASKS as TASKS

_IS_UNFINISHED: Final = exists().where(TASKS.c.service != STORAGE, TASKS.c.repeat_at.is_(None))
_IS_DUE: Final = select(exists().where(TASKS.c.service == STORAGE) & ~_IS_UNFINISHED)
_TABLES: Final = text("SELECT format('%I.%I', schemaname, tablename) FROM pg_tables WHERE schemaname = ANY(:schemas)")


async def compact_after_erasure(database: AsyncEngine) -> None:
    """Rewrite the files if every service has finished an erasure since the last time."""
    async with autocommit(database) as connection:
        if not await connection.scalar(_IS_DUE):
            return
    engine = make_engine(get_url(database), name="esrbridge-compact", pool=1, statement_seconds=None)
    try:
        async with autocommit(engine) as connection:
            await _rewrite(connection)
            await connection.execute(delete(TASKS).where(TASKS.c.service == STORAGE))
    finally:
        await engine.dispose()


async def _rewrite(connection: AsyncConnection) -> None:
    tables = ", ".join(await connection.scalars(_TABLES, {"schemas": list(SERVICES)}))
    for statement in (
        "DELETE FROM pg_statistic",  # ANALYZE would keep the statistics of a table that is now empty
        f"VACUUM (FULL, ANALYZE) {tables}",
        "VACUUM FULL pg_statistic",
        "SELECT pg_switch_wal()",
        "CHECKPOINT",  # deletes the old log: the server runs with wal_recycle off
    ):
        await connection.exec_driver_sql(statement)
