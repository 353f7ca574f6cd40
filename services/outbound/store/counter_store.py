"""A trust's named counters."""

from collections.abc import Mapping
from typing import Final

from sqlalchemy import case, func, literal, select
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
    higher = func.greatest(COUNTERS.c.value, row.excluded.value)
    update = {"value": case((literal(only_up), higher), else_=row.excluded.value)}
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "name"], set_=update))


async def load_family(connection: AsyncConnection, vpd: str, prefix: str) -> dict[str, int]:
    """Return the counters whose names start with a prefix, by the rest of their names."""
    query = select(COUNTERS).where(COUNTERS.c.vpd == vpd, func.starts_with(COUNTERS.c.name, prefix))
    return {row.name.removeprefix(prefix): row.value for row in await connection.execute(query)}


async def replace_family(connection: AsyncConnection, vpd: str, prefix: str, values: Mapping[str, int]) -> None:
    """Make these the only counters whose names start with a prefix."""
    await connection.execute(COUNTERS.delete().where(COUNTERS.c.vpd == vpd, func.starts_with(COUNTERS.c.name, prefix)))
    rows = [{"vpd": vpd, "name": prefix + suffix, "value": value} for suffix, value in values.items()]
    await connection.execute(COUNTERS.insert(), rows)
