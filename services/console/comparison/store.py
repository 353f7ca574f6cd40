"""Stores where each trust's comparison stands. A trust without a row is due."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.platform.progress.model import BOTH, Backlog
from shared.platform.progress.store import to_business_time


class Comparison(msgspec.Struct, frozen=True):
    """A trust's comparison, which stays due until the services agree."""

    vpd: str
    due_at: datetime
    suspects: tuple[int, ...] = ()
    """Some of the digests that were missing at the last reading."""
    resynced_at: datetime | None = None
    unrepaired: int = 0
    """The number of rows that were still missing after a resync."""


def build_due_condition(vpds: Sequence[str]) -> str:
    """Return the SQL condition that one of these trusts is due."""
    listed = ",".join(vpds)
    trusts = f"unnest(CAST('{{{listed}}}' AS text[])) AS t(vpd)"
    return f"EXISTS (SELECT FROM {trusts} LEFT JOIN console.comparisons c USING (vpd) WHERE {_IS_DUE})"


async def claim(connection: AsyncConnection, vpds: Sequence[str], now: datetime, pause: timedelta) -> Comparison | None:
    """Return the trust that has waited longest, if any is due. No replica gets it again within ``pause``."""
    row = (await connection.execute(_CLAIM, {"vpds": vpds, "now": now, "pause": pause})).first()
    return msgspec.convert(row, Comparison, from_attributes=True) if row else None


async def save(connection: AsyncConnection, comparison: Comparison, pause: timedelta, *, has_result: bool) -> None:
    """Store a comparison, which is not taken up again within ``pause``."""
    await connection.execute(_SAVE, msgspec.structs.asdict(comparison) | {"pause": pause, "has_result": has_result})


_IS_DUE: Final = "(c.due_at > :now OR c.retry_at > now()) IS NOT TRUE"

_CLAIM: Final = text(f"""
INSERT INTO console.comparisons AS c (vpd, due_at, began_at, retry_at)
SELECT vpd, CAST(:now AS timestamptz), now(), now() + CAST(:pause AS interval)
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) LEFT JOIN console.comparisons c USING (vpd)
WHERE {_IS_DUE} ORDER BY c.retry_at NULLS FIRST, vpd LIMIT 1
ON CONFLICT (vpd) DO UPDATE SET began_at = COALESCE(c.began_at, now()), retry_at = excluded.retry_at WHERE {_IS_DUE}
RETURNING *
""")

_SAVE: Final = text("""
UPDATE console.comparisons SET due_at = :due_at, suspects = :suspects, resynced_at = :resynced_at,
    unrepaired = :unrepaired, began_at = CASE WHEN NOT :has_result THEN began_at END,
    retry_at = now() + CAST(:pause AS interval)
WHERE vpd = :vpd
""")

_UNREPAIRED: Final = "SELECT vpd, unrepaired AS number, due_at AS since, due_at AS latest FROM console.comparisons"
_UNFINISHED: Final = f"""
SELECT vpd, 1 AS number, {to_business_time("began_at")} AS since, NULL AS latest FROM console.comparisons
WHERE began_at IS NOT NULL AND unrepaired = 0
"""

BACKLOGS: Final = (
    Backlog("console", "services-differ", BOTH, _UNREPAIRED, timedelta(0)),
    Backlog("console", "not-compared", BOTH, _UNFINISHED, timedelta(hours=3)),
)
