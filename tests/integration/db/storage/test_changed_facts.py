"""A repeated fact still counts as changed until its original line has been acted on."""

from collections.abc import Sequence

import pytest
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.accounting import Fate
from shared.db.changed_facts import select_changed_facts
from shared.facts import Fact
from shared.records import Batch, Record
from tests.integration.db.storage.conftest import FACTS, LEDGER, fact


async def store_batch(engine: AsyncEngine, facts: Sequence[Fact], fate: Fate | None) -> list[str]:
    """Store a batch of facts, give every line this outcome, and return the keys of the changed facts."""
    batch = Batch(facts=[(Record(None, item.entity, "upsert", {}), item) for item in facts])
    async with engine.begin() as connection:
        stored = await FACTS.save(connection, facts)
        changed_facts = await select_changed_facts(connection, LEDGER, batch, stored)
        if fate:
            lines = [((item.vpd, item.version.file), item.version.line, fate) for item in facts]
            await LEDGER.decide(connection, lines)
    return [item.key for _, item in changed_facts]


async def test_repeated_full_file_yields_only_the_changed_facts(engine: AsyncEngine, vpd: str) -> None:
    def file(number: int, changed: int = -1) -> list[Fact]:
        names = ["new" if line == changed else "old" for line in range(1200)]
        return [fact(vpd, number, line + 1, key=f"{line}", name=name) for line, name in enumerate(names)]

    assert len(await store_batch(engine, file(1), Fate.APPLIED)) == 1200
    assert await store_batch(engine, file(2), Fate.UNCHANGED) == []
    assert await store_batch(engine, file(3, changed=700), Fate.UNCHANGED) == ["700"]


@pytest.mark.parametrize(
    "fate", [None, Fate.DEAD_LETTERED, Fate.PARKED_PERSON_UNKNOWN, Fate.IGNORED_HELD_BY_ESR], ids=str
)
async def test_parked_failed_or_ignored_fact_is_retried_when_repeated(
    engine: AsyncEngine, vpd: str, fate: Fate | None
) -> None:
    await store_batch(engine, [fact(vpd, 1, name="a")], fate)
    assert await store_batch(engine, [fact(vpd, 2, name="a")], fate) == ["7"]
