"""Stops retention from erasing unusually many people. The stop is stored as the result of the nightly step."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.conditions import has_rows

MAX_PERCENT: Final = 2
HAS_HELD: Final = has_rows("console.scheduled_steps", "result ? 'held'")


class Hold(NamedTuple):
    """How many people are held, and the most that have been since the stop began."""

    held: int = 0
    most_held: int = 0


def decide_hold(due: int, stored: int, max_erasures: int, before: Hold) -> Hold:
    """Return tonight's hold. A correction that brings the number under the limit does not release the others."""
    most = max(due, before.most_held)
    return Hold(due, most) if due and most > max(max_erasures, stored * MAX_PERCENT // 100) else Hold()


async def load_holds(connection: AsyncConnection, vpds: Sequence[str]) -> dict[str, Hold]:
    """Return the hold that each trust's last retention step left."""
    rows = await connection.execute(_LAST_RESULTS, {"vpds": list(vpds)})
    return {vpd: Hold(*(result.get(name, 0) for name in Hold._fields)) for vpd, result in rows}


_LAST_RESULTS: Final = text("""
SELECT DISTINCT ON (vpd) vpd, result FROM console.scheduled_steps
WHERE vpd = ANY(CAST(:vpds AS text[])) AND step = 'retention' AND state = 'done' ORDER BY vpd, ended_at DESC, day DESC
""")
