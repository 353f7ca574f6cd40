"""Reports ESR confirmations that need attention."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations import store
from services.confirmations.ledger import figures
from services.confirmations.schema import FINDINGS
from shared.attention.matters import Matter, What
from shared.config import TrustConfig

_NOTHING: Final = {"overdue": 0, "unmatched": 0}
_LATEST: Final = select(func.max(FINDINGS.c.found_at)).where(FINDINGS.c.stands)


async def matters(connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime) -> list[Matter]:
    """Return the numbers of overdue and unmatched confirmations as issues."""
    found = []
    at_work = await figures.at_work(connection, [trust.vpd for trust in trusts])
    for trust in trusts:
        told = await store.attention(connection, trust.vpd) if trust.vpd in at_work else _NOTHING
        found.append(Matter(trust.vpd, What.ANSWERS_OVERDUE, told["overdue"]))
        latest = await connection.scalar(_LATEST.where(FINDINGS.c.vpd == trust.vpd)) if told["unmatched"] else None
        found.append(Matter(trust.vpd, What.ANSWERS_ODD, told["unmatched"], latest=latest))
    return found
