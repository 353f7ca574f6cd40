"""Stores the keys that ``ingest`` has given to the certifications of each trust's LMS, beside the drivers' state."""

from collections.abc import Sequence
from operator import attrgetter
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.bulk import to_json
from shared.events import CertificationLink, CertificationsListed


async def save_links(connection: AsyncConnection, listings: Sequence[CertificationsListed]) -> None:
    """Store each trust's links, unless a later list has overtaken them."""
    for listing in sorted(listings, key=attrgetter("vpd")):
        state = to_json({"number": listing.number, "links": listing.links})
        await connection.execute(_SAVE, {"vpd": listing.vpd, "state": state})


async def load_links(connection: AsyncConnection, vpd: str) -> list[CertificationLink]:
    """Return a trust's links."""
    return msgspec.json.decode(await connection.scalar(_LOAD, {"vpd": vpd}) or "[]", type=list[CertificationLink])


_SAVE: Final = text("""
INSERT INTO outbound.site_memory AS held (vpd, driver, key, said)
VALUES (:vpd, 'catalogue', 'links', CAST(CAST(:state AS text) AS jsonb))
ON CONFLICT (vpd, driver, key) DO UPDATE SET said = excluded.said WHERE held.said->'number' <= excluded.said->'number'
""")

_LOAD: Final = text(
    "SELECT said->>'links' FROM outbound.site_memory WHERE vpd = :vpd AND driver = 'catalogue' AND key = 'links'"
)
