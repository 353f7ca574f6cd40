"""Metrics on the last 24 hours' files and their outcomes, across all trusts."""

from collections import Counter
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import FILES, OF_FOLDERS
from services.ingest.store import fates_of
from shared.accounting import summary
from shared.config import TrustConfig
from shared.db.conditions import one_of
from shared.metrics import snapshot

NIGHT: Final = timedelta(days=1)


async def read(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> snapshot.Reading:
    """Count the files of the last 24 hours by status, and their lines by outcome."""
    ours = one_of(FILES.c.vpd, [trust.vpd for trust in trusts])
    query = select(FILES.c.vpd, FILES.c.status, FILES.c.records, FILES.c.fates)
    files: Counter[tuple[str, ...]] = Counter()
    lines: Counter[tuple[str, ...]] = Counter()
    for row in await connection.execute(query.where(ours, FILES.c.received_at > now - NIGHT, text(OF_FOLDERS))):
        files[row.vpd, row.status] += 1
        fates = summary(fates_of(row))
        if row.status not in ("quarantined", "refused", "discarded"):
            lines[row.vpd, "pending"] += row.records - sum(fates.values())
        for fate, number in fates.items():
            lines[row.vpd, fate] += number
    named: dict[tuple[str, ...], float] = {(trust.vpd, trust.name): 1 for trust in trusts}
    return {snapshot.TRUSTS: named, snapshot.FILES: files, snapshot.LINES: lines}
