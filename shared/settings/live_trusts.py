"""Trusts that went live by an approval. The bridge cannot edit ``mode`` in their files, so it overrides it."""

from datetime import datetime
from typing import Final, TypeVar

from sqlalchemy import delete, select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import BridgeConfig
from shared.db import locks
from shared.settings.schema import LIVE_TRUSTS

Config = TypeVar("Config", bound=BridgeConfig)


async def apply_to(connection: AsyncConnection, config: Config) -> Config:
    """Return the settings from the files with these trusts live.

    An override ends once the files say ``live`` too, so that a later ``mode: plan`` takes effect.
    """
    live = [trust.vpd for trust in config.trusts if not trust.is_planning]
    approved = set(await connection.scalars(_END_AND_LIST, {"live": live}))
    if not approved:
        return config
    trusts = tuple(trust.go_live() if trust.vpd in approved else trust for trust in config.trusts)
    return config.model_copy(update={"trusts": trusts})


async def get_start(connection: AsyncConnection, vpd: str) -> datetime | None:
    """Return when a trust went live by an approval, or None if its files decide."""
    since: datetime | None = await connection.scalar(select(LIVE_TRUSTS.c.since).where(LIVE_TRUSTS.c.vpd == vpd))
    return since


async def set_start(connection: AsyncConnection, vpd: str, since: datetime | None) -> None:
    """Make a trust live, or with None leave it to its files again. Running services then reload their settings."""
    await locks.lock_for_transaction(connection, locks.SETTINGS)
    if since is None:
        await connection.execute(delete(LIVE_TRUSTS).where(LIVE_TRUSTS.c.vpd == vpd))
    else:
        await connection.execute(insert(LIVE_TRUSTS).values(vpd=vpd, since=since).on_conflict_do_nothing())
    await request_reload(connection, vpd)


async def request_reload(connection: AsyncConnection, vpd: str) -> None:
    """Make running services load a trust's settings again. The caller holds the settings' lock."""
    await connection.execute(_REPEAT_REVISION, {"vpd": vpd})


_END_AND_LIST: Final = text("""
WITH ended AS (DELETE FROM settings.live_trusts WHERE vpd = ANY(CAST(:live AS text[])))
SELECT vpd FROM settings.live_trusts WHERE vpd <> ALL(CAST(:live AS text[]))
""")
_REPEAT_REVISION: Final = text("""
INSERT INTO settings.revisions (part, said, starts_at)
SELECT part, said, GREATEST(now(), (SELECT max(starts_at) FROM settings.revisions))
FROM settings.revisions WHERE part = :vpd ORDER BY revision DESC LIMIT 1
""")
"""A folder stores no revisions, and reads the overrides whenever it is opened."""
