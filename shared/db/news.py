"""Selects the facts of a batch that need deriving. A full file repeats everything, and nearly all is unchanged."""

from collections.abc import Sequence
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.accounting import Fate
from shared.db.facts import Stored
from shared.db.ledger import Ledger
from shared.facts import Fact
from shared.records import Batch, Record

ACTED_ON: Final = frozenset((Fate.APPLIED, Fate.UNCHANGED))
"""Outcomes of fully processed lines. Parked and failed lines get another chance when they are repeated."""


async def news(
    connection: AsyncConnection, ledger: Ledger, batch: Batch, stored: Sequence[Stored]
) -> list[tuple[Record, Fact]]:
    """Return a batch's facts, except those that repeat a fully processed line."""
    fates = await ledger.fates(connection, [one.repeats for one in stored if one.repeats])
    return [
        said
        for said, one in zip(batch.facts, stored, strict=True)
        if one.repeats is None or fates.get(one.repeats) not in ACTED_ON
    ]
