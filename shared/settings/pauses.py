"""SQL for paused trusts. The bridge cannot take a trust out of its files, so it overrides them."""

from dataclasses import asdict
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.pause import Pause
from shared.db import locks
from shared.settings.live_trusts import request_reload
from shared.settings.schema import PAUSES


async def load_all(connection: AsyncConnection) -> dict[str, Pause]:
    """Return the state of each trust that is paused, or has been."""
    rows = await connection.execute(select(PAUSES))
    return {row.vpd: Pause(row.reason, row.is_importing, row.since, row.replaced_at) for row in rows}


async def load(connection: AsyncConnection, vpd: str) -> Pause:
    """Return one trust's state."""
    return (await load_all(connection)).get(vpd, Pause())


async def save(connection: AsyncConnection, vpd: str, pause: Pause) -> None:
    """Store a trust's state. Running services then reload their settings."""
    await locks.lock_for_transaction(connection, locks.SETTINGS)
    row = insert(PAUSES).values(vpd=vpd, **asdict(pause))
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=asdict(pause)))
    await request_reload(connection, vpd)


async def has_reached_services(connection: AsyncConnection, vpd: str) -> bool:
    """Return whether the leases on a trust's earlier settings have run out, which takes longer than a reload."""
    return not await connection.scalar(_HAS_EARLIER_LEASE, {"vpd": vpd})


_HAS_EARLIER_LEASE: Final = text("""
SELECT EXISTS (SELECT FROM settings.leases WHERE part = :vpd AND expires_at > clock_timestamp()
    AND revision > 0 AND revision < (SELECT max(revision) FROM settings.revisions WHERE part = :vpd))
""")
