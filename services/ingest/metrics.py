"""Metrics on the last 24 hours' files and their outcomes, across all trusts."""

from collections import Counter
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import FILES, OF_FOLDERS
from services.ingest.store import outcome_counts
from shared.accounting import summary
from shared.common.metrics import snapshot
from shared.config import TrustConfig
from shared.db.conditions import one_of

REPORTING_WINDOW: Final = timedelta(days=1)


async def read_metrics(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime
) -> snapshot.GaugeReading:
    """Count the files of the last 24 hours by status, and their lines by outcome."""
    in_trusts = one_of(FILES.c.vpd, [trust.vpd for trust in trusts])
    query = select(FILES.c.vpd, FILES.c.status, FILES.c.records, FILES.c.fates)
    files: Counter[tuple[str, ...]] = Counter()
    lines: Counter[tuple[str, ...]] = Counter()
    for row in await connection.execute(
        query.where(in_trusts, FILES.c.received_at > now - REPORTING_WINDOW, text(OF_FOLDERS))
    ):
        files[row.vpd, row.status] += 1
        fates = summary(outcome_counts(row))
        if row.status not in ("quarantined", "refused", "discarded"):
            lines[row.vpd, "pending"] += row.records - sum(fates.values())
        for fate, number in fates.items():
            lines[row.vpd, fate] += number
    trust_names: dict[tuple[str, ...], float] = {(trust.vpd, trust.name): 1 for trust in trusts}
    return {snapshot.TRUSTS: trust_names, snapshot.FILES: files, snapshot.LINES: lines}
