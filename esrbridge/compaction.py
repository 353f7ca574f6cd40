"""Rewrites a folder's database files after an erasure, because deleted rows stay readable on disk.

They stay in the tables' free space, in the planner's statistics and in the write-ahead log.
"""

import asyncio
from typing import Final

from sqlalchemy import delete, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.folder_database import get_url
from shared.db.conditions import has_rows
from shared.db.engine import autocommit, make_engine
from shared.db.releases import MIGRATION_PACKAGES
from shared.platform.erasure.register import STORAGE
from shared.settings.schema import ERASURE_TASKS as TASKS

READER_POLL_SECONDS: Final = 0.1
READER_POLLS: Final = 100

_IS_READY: Final = f"""service = '{STORAGE}' AND (vpd, person_id) NOT IN (
    SELECT vpd, person_id FROM {TASKS.fullname} WHERE service <> '{STORAGE}' AND repeat_at IS NULL)"""  # noqa: S608
IS_DUE: Final = has_rows(TASKS.fullname, _IS_READY)
"""The SQL condition that every service has erased someone whose rows are still in the files."""

_READY: Final = text(f"SELECT vpd, person_id FROM {TASKS.fullname} WHERE {_IS_READY}")  # noqa: S608
_TABLES: Final = text("SELECT format('%I.%I', schemaname, tablename) FROM pg_tables WHERE schemaname = ANY(:schemas)")
_NEXT_TRANSACTION: Final = text("SELECT CAST(CAST(xid(pg_current_xact_id()) AS text) AS bigint)")
_HAS_OLDER_READER: Final = text("""
SELECT EXISTS (SELECT FROM pg_stat_activity, CAST(CAST(CAST(:id AS bigint) AS text) AS xid) AS id
    WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()
    AND GREATEST(age(backend_xmin), age(backend_xid)) > age(id))
""")


async def compact_after_erasure(database: AsyncEngine) -> None:
    """Rewrite the files, and end the erasures that waited for it. A long transaction postpones this to the next run."""
    engine = make_engine(get_url(database), name="esrbridge-compact", pool=1, statement_seconds=None)
    try:
        async with autocommit(engine) as connection:
            people = [tuple(row) for row in await connection.execute(_READY)]
            # ANALYZE would keep the statistics of a table that is now empty.
            await connection.exec_driver_sql("DELETE FROM pg_statistic")
            if not await _wait_for_older_readers(connection):
                return
            await _rewrite(connection)
            for person in people:
                is_done = (TASKS.c.service == STORAGE) & (tuple_(TASKS.c.vpd, TASKS.c.person_id) == person)
                await connection.execute(delete(TASKS).where(is_done))
    finally:
        await engine.dispose()


async def _wait_for_older_readers(connection: AsyncConnection) -> bool:
    """Return whether they ended in time. A rewrite keeps the deleted rows that a page's transaction can still see."""
    transaction = await connection.scalar(_NEXT_TRANSACTION)
    for _ in range(READER_POLLS):
        if not await connection.scalar(_HAS_OLDER_READER, {"id": transaction}):
            return True
        await asyncio.sleep(READER_POLL_SECONDS)
    return False


async def _rewrite(connection: AsyncConnection) -> None:
    tables = ", ".join(await connection.scalars(_TABLES, {"schemas": list(MIGRATION_PACKAGES)}))
    for statement in (
        f"VACUUM (FULL, ANALYZE) {tables}",
        "VACUUM FULL pg_statistic",
        "SELECT pg_switch_wal()",
        "CHECKPOINT",  # deletes the old log: the server runs with wal_recycle off
    ):
        await connection.exec_driver_sql(statement)
