"""Selects the facts in a batch that require state to be derived again.

A full file repeats everything, and nearly all is unchanged.
"""

from collections.abc import Sequence
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.accounting import Fate
from shared.db.facts import StoreResult
from shared.db.ledger import OutcomeLedger
from shared.facts import Fact
from shared.records import Batch, Record

PROCESSED_OUTCOMES: Final = frozenset((Fate.APPLIED, Fate.UNCHANGED))
"""Outcomes of fully processed lines. Parked and failed lines get another chance when they are repeated."""


async def select_changed_facts(
    connection: AsyncConnection, ledger: OutcomeLedger, batch: Batch, stored: Sequence[StoreResult]
) -> list[tuple[Record, Fact]]:
    """Return a batch's facts, except those that repeat a fully processed line."""
    outcomes = await ledger.get_outcomes(connection, [result.repeats for result in stored if result.repeats])
    return [
        item
        for item, result in zip(batch.facts, stored, strict=True)
        if result.repeats is None or outcomes.get(result.repeats) not in PROCESSED_OUTCOMES
    ]
