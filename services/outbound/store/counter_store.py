"""A trust's named counters."""

from typing import Final

from sqlalchemy import func, select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.schema import COUNTERS

FILES_READ_COUNTER: Final = "files_read"
"""The Unix time of ingest's latest ``FilesRead``."""


async def get_counter(connection: AsyncConnection, vpd: str, name: str) -> int:
    """Return a counter's value, or 0 if it is unset. The caller must hold the trust's lock."""
    query = select(COUNTERS.c.value).where(COUNTERS.c.vpd == vpd, COUNTERS.c.name == name)
    return int(await connection.scalar(query) or 0)


async def set_counter(connection: AsyncConnection, vpd: str, name: str, value: int, *, only_up: bool = False) -> None:
    """Set a counter. With ``only_up``, a higher value stays."""
    row = insert(COUNTERS).values(vpd=vpd, name=name, value=value)
    update = {"value": func.greatest(COUNTERS.c.value, row.excluded.value) if only_up else value}
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "name"], set_=update))
