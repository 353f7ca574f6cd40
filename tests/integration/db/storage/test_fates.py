"""Line outcomes stay exact, however many transactions record them and however often."""

import asyncio
import random
from collections.abc import Mapping

from sqlalchemy.ext.asyncio import AsyncEngine

from shared.accounting import BLOCK, Fate, LineFate
from shared.db.ledger import OutcomeChange
from tests.integration.db.storage.conftest import FILE, LEDGER, counted


async def decide(engine: AsyncEngine, vpd: str, fates: Mapping[int, Fate]) -> list[LineFate]:
    async with engine.begin() as connection:
        stands = await LEDGER.decide(connection, [((vpd, FILE), line, fate) for line, fate in fates.items()])
    return sorted(stands.get((vpd, FILE), []), key=lambda one: one.line)


async def adopt(engine: AsyncEngine, vpd: str, *said: LineFate) -> list[OutcomeChange]:
    async with engine.begin() as connection:
        return await LEDGER.adopt(connection, [((vpd, FILE), one) for one in said])


async def test_fates_are_kept_across_the_borders_of_blocks(engine: AsyncEngine, vpd: str) -> None:
    borders = [1, BLOCK, BLOCK + 1, 2 * BLOCK, 2 * BLOCK + 1, 10 * BLOCK]
    assert await decide(engine, vpd, dict.fromkeys(borders, Fate.APPLIED)) == [
        LineFate(line, Fate.APPLIED, 1) for line in borders
    ]
    async with engine.connect() as connection:
        blocks = await LEDGER.list_blocks(connection, (vpd, FILE))
    assert [block.index for block in blocks] == [0, 1, 2, 9]
    assert [one.line for block in blocks for one in block.lines()] == borders
    assert await counted(engine, vpd) == {Fate.APPLIED: 6}


async def test_a_parked_line_may_be_applied_later_and_a_settled_one_never_changes(
    engine: AsyncEngine, vpd: str
) -> None:
    await decide(engine, vpd, {1: Fate.PARKED_PERSON_UNKNOWN, 2: Fate.APPLIED, 3: Fate.DEAD_LETTERED})
    assert await decide(engine, vpd, {1: Fate.APPLIED, 2: Fate.DEAD_LETTERED, 3: Fate.UNCHANGED}) == [
        LineFate(1, Fate.APPLIED, 2),
        LineFate(2, Fate.APPLIED, 1),
        LineFate(3, Fate.UNCHANGED, 2),
    ]
    assert await counted(engine, vpd) == {Fate.APPLIED: 2, Fate.UNCHANGED: 1}


async def test_who_listens_takes_over_news_only_and_learns_what_they_replace(engine: AsyncEngine, vpd: str) -> None:
    parked, applied = LineFate(5, Fate.PARKED_PERSON_UNKNOWN, 1), LineFate(5, Fate.APPLIED, 2)
    assert await adopt(engine, vpd, applied) == [OutcomeChange((vpd, FILE), Fate.PENDING, applied)]
    assert await adopt(engine, vpd, parked) == []
    assert await adopt(engine, vpd, applied) == []
    assert await counted(engine, vpd) == {Fate.APPLIED: 1}


async def test_news_of_one_line_in_one_batch_are_told_step_by_step(engine: AsyncEngine, vpd: str) -> None:
    parked, applied = LineFate(5, Fate.PARKED_PERSON_UNKNOWN, 1), LineFate(5, Fate.APPLIED, 2)
    assert await adopt(engine, vpd, parked, applied, parked) == [
        OutcomeChange((vpd, FILE), Fate.PENDING, parked),
        OutcomeChange((vpd, FILE), Fate.PARKED_PERSON_UNKNOWN, applied),
    ]


async def test_a_word_in_the_owners_place_gives_way_to_the_owners(engine: AsyncEngine, vpd: str) -> None:
    spoken_for, own = LineFate(5, Fate.DEAD_LETTERED, 0), LineFate(5, Fate.APPLIED, 1)
    await adopt(engine, vpd, spoken_for)
    assert await adopt(engine, vpd, own) == [OutcomeChange((vpd, FILE), Fate.DEAD_LETTERED, own)]
    assert await adopt(engine, vpd, spoken_for) == []
    assert await counted(engine, vpd) == {Fate.APPLIED: 1}


async def test_a_fate_is_rolled_back_with_its_transaction(engine: AsyncEngine, vpd: str) -> None:
    async with engine.connect() as connection:
        await LEDGER.decide(connection, [((vpd, FILE), 1, Fate.APPLIED)])
        await connection.rollback()
    assert await counted(engine, vpd) == {}


async def test_a_file_of_the_same_name_in_another_trust_has_fates_of_its_own(engine: AsyncEngine, vpd: str) -> None:
    await decide(engine, vpd, {1: Fate.APPLIED})
    assert await counted(engine, f"{vpd} b") == {}


async def test_many_transactions_on_the_same_blocks_neither_deadlock_nor_lose_a_line(
    engine: AsyncEngine, vpd: str
) -> None:
    dice = random.Random(11)
    every = list(range(1, 4 * BLOCK + 1))
    dice.shuffle(every)
    parts = [every[start::40] for start in range(40)]

    async def owner(part: list[int]) -> None:
        await decide(engine, vpd, dict.fromkeys(part, Fate.APPLIED))

    async def listener(part: list[int]) -> None:
        await adopt(engine, f"{vpd} heard", *(LineFate(line, Fate.UNCHANGED, 1) for line in part))

    await asyncio.gather(*(owner(part) for part in parts), *(listener(part) for part in reversed(parts)))
    assert await counted(engine, vpd) == {Fate.APPLIED: 4 * BLOCK}
    assert await counted(engine, f"{vpd} heard") == {Fate.UNCHANGED: 4 * BLOCK}


async def test_a_line_two_transactions_decide_at_once_gets_one_fate_which_both_report(
    engine: AsyncEngine, vpd: str
) -> None:
    reports = await asyncio.gather(
        *(decide(engine, vpd, {1: fate}) for fate in (Fate.APPLIED, Fate.UNCHANGED, Fate.SUPERSEDED) * 5)
    )
    assert len({report[0] for report in reports}) == 1
    assert await counted(engine, vpd) == {reports[0][0].fate: 1}
