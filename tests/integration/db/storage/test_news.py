"""A repeated fact still counts as changed until its original line has been acted on."""

from collections.abc import Sequence

import pytest
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.accounting import Fate
from shared.db.changed_facts import select_changed_facts
from shared.facts import Fact
from shared.records import Batch, Record
from tests.integration.db.storage.conftest import FACTS, LEDGER, fact


async def said(engine: AsyncEngine, facts: Sequence[Fact], fate: Fate | None) -> list[str]:
    """Store a batch of facts, give every line this outcome, and return the keys of the changed facts."""
    batch = Batch(facts=[(Record(None, one.entity, "upsert", {}), one) for one in facts])
    async with engine.begin() as connection:
        stored = await FACTS.save(connection, facts)
        found = await select_changed_facts(connection, LEDGER, batch, stored)
        if fate:
            lines = [((one.vpd, one.version.file), one.version.line, fate) for one in facts]
            await LEDGER.decide(connection, lines)
    return [one.key for _, one in found]


async def test_a_full_file_that_repeats_what_was_acted_on_is_no_news_however_often(
    engine: AsyncEngine, vpd: str
) -> None:
    def file(number: int, changed: int = -1) -> list[Fact]:
        names = ["new" if line == changed else "old" for line in range(1200)]
        return [fact(vpd, number, line + 1, key=f"{line}", name=name) for line, name in enumerate(names)]

    assert len(await said(engine, file(1), Fate.APPLIED)) == 1200
    assert await said(engine, file(2), Fate.UNCHANGED) == []
    assert await said(engine, file(3, changed=700), Fate.UNCHANGED) == ["700"]


@pytest.mark.parametrize(
    "fate", [None, Fate.DEAD_LETTERED, Fate.PARKED_PERSON_UNKNOWN, Fate.IGNORED_HELD_BY_ESR], ids=str
)
async def test_what_waited_failed_or_was_not_used_has_another_chance_when_it_is_repeated(
    engine: AsyncEngine, vpd: str, fate: Fate | None
) -> None:
    await said(engine, [fact(vpd, 1, name="a")], fate)
    assert await said(engine, [fact(vpd, 2, name="a")], fate) == ["7"]
