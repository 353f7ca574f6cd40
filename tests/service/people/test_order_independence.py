"""People, org units and suspected duplicates end up the same for any record order, repeats and replicas."""

import asyncio
import random
from collections.abc import Mapping, Sequence
from datetime import timedelta

import pytest

from tests.service.people.random_records import DAYS, FINAL_DAY, clear_tables, random_history
from tests.service.people.rig import (
    RawRecord,
    in_batches,
    people_rigs,
)


async def replay(
    database: str, passwords: Mapping[str, str], entries: Sequence[RawRecord], rng: random.Random | None
) -> dict[str, list[tuple[object, ...]]]:
    """Replay a history in order or, given ``rng``, shuffled with duplicates, in batches, on two replicas."""
    async with people_rigs(database, passwords, replicas=2) as rigs:
        first = rigs[0]
        await clear_tables(first)
        messages = first.messages(*entries)
        batches = in_batches(messages, 1)
        if rng is not None:
            doubled = [*messages, *rng.sample(messages, len(messages) // 3)]
            rng.shuffle(doubled)
            batches = in_batches(doubled, rng.randint(1, 9))
        for number, pair in enumerate(zip(batches[::2], [*batches[1::2], []], strict=False)):
            if rng is None:
                for batch in pair:
                    await first.people.on_records(batch)
            else:
                await asyncio.gather(*(rig.people.on_records(batch) for rig, batch in zip(rigs, pair, strict=True)))
                if number % 3 == 0:
                    await asyncio.gather(*(rig.people.tick() for rig in rigs))
        await first.advance_to(FINAL_DAY)
        return await first.snapshot()


@pytest.mark.sweep(3)
@pytest.mark.parametrize("seed", range(12))
async def test_the_order_in_which_records_come_does_not_matter(
    module_database: str, passwords: Mapping[str, str], seed: int
) -> None:
    rng = random.Random(seed)
    entries = random_history(rng, 40)
    in_order = await replay(module_database, passwords, entries, None)
    assert in_order["again"] == []
    assert await replay(module_database, passwords, entries, rng) == in_order


async def test_days_that_pass_one_by_one_or_all_at_once_end_the_same(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    entries = random_history(random.Random(99), 60)
    results = []
    for days in ([FINAL_DAY], [DAYS[0] + timedelta(days=offset) for offset in range(len(DAYS) + 1)]):
        async with people_rigs(module_database, passwords) as (rig,):
            await clear_tables(rig)
            rig.clock.set(rig.clock.moment.replace(day=1, month=1))
            await rig.process(*entries)
            for day in days:
                await rig.advance_to(day)
            results.append(await rig.snapshot())
    assert results[0] == results[1]
