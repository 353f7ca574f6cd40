"""People, org units and suspected duplicates end up the same for any record order, repeats and replicas."""

import asyncio
import random
from collections.abc import Mapping, Sequence
from datetime import timedelta

import pytest

from tests.service.people.draws import DAYS, LAST, emptied, history
from tests.service.people.rig import (
    Said,
    in_batches,
    rigged,
)


async def played(
    database: str, passwords: Mapping[str, str], said: Sequence[Said], draw: random.Random | None
) -> dict[str, list[tuple[object, ...]]]:
    """Replay a history in order or, given ``rng``, shuffled with duplicates, in batches, on two replicas."""
    async with rigged(database, passwords, replicas=2) as rigs:
        first = rigs[0]
        await emptied(first)
        messages = first.messages(*said)
        batches = in_batches(messages, 1)
        if draw is not None:
            doubled = [*messages, *draw.sample(messages, len(messages) // 3)]
            draw.shuffle(doubled)
            batches = in_batches(doubled, draw.randint(1, 9))
        for number, pair in enumerate(zip(batches[::2], [*batches[1::2], []], strict=False)):
            if draw is None:
                for batch in pair:
                    await first.people.on_records(batch)
            else:
                await asyncio.gather(*(rig.people.on_records(batch) for rig, batch in zip(rigs, pair, strict=True)))
                if number % 3 == 0:
                    await asyncio.gather(*(rig.people.tick() for rig in rigs))
        await first.on(LAST)
        return await first.final()


@pytest.mark.parametrize("seed", range(12))
async def test_the_order_in_which_records_come_does_not_matter(
    module_database: str, passwords: Mapping[str, str], seed: int
) -> None:
    draw = random.Random(seed)
    said = history(draw, 40)
    in_order = await played(module_database, passwords, said, None)
    assert in_order["again"] == []
    assert await played(module_database, passwords, said, draw) == in_order


async def test_days_that_pass_one_by_one_or_all_at_once_end_the_same(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    said = history(random.Random(99), 60)
    ends = []
    for days in ([LAST], [DAYS[0] + timedelta(days=offset) for offset in range(len(DAYS) + 1)]):
        async with rigged(module_database, passwords) as (rig,):
            await emptied(rig)
            rig.clock.set(rig.clock.moment.replace(day=1, month=1))
            await rig.take(*said)
            for day in days:
                await rig.on(day)
            ends.append(await rig.final())
    assert ends[0] == ends[1]
