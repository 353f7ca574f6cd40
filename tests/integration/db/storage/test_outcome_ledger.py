"""Line outcomes stay exact, however many transactions record them and however often."""

import asyncio
import random
from collections.abc import Mapping

from sqlalchemy.ext.asyncio import AsyncEngine

from shared.accounting import BLOCK, Fate, LineFate
from shared.db.ledger import OutcomeChange
from tests.integration.db.storage.conftest import FILE, LEDGER, outcome_counts


async def decide(engine: AsyncEngine, vpd: str, outcomes: Mapping[int, Fate]) -> list[LineFate]:
    async with engine.begin() as connection:
        current = await LEDGER.decide(connection, [((vpd, FILE), line, fate) for line, fate in outcomes.items()])
    return sorted(current.get((vpd, FILE), []), key=lambda outcome: outcome.line)


async def adopt(engine: AsyncEngine, vpd: str, *outcomes: LineFate) -> list[OutcomeChange]:
    async with engine.begin() as connection:
        return await LEDGER.adopt(connection, [((vpd, FILE), outcome) for outcome in outcomes])


async def test_outcomes_are_stored_across_block_boundaries(engine: AsyncEngine, vpd: str) -> None:
    boundaries = [1, BLOCK, BLOCK + 1, 2 * BLOCK, 2 * BLOCK + 1, 10 * BLOCK]
    assert await decide(engine, vpd, dict.fromkeys(boundaries, Fate.APPLIED)) == [
        LineFate(line, Fate.APPLIED, 1) for line in boundaries
    ]
    async with engine.connect() as connection:
        blocks = await LEDGER.list_blocks(connection, (vpd, FILE))
    assert [block.index for block in blocks] == [0, 1, 2, 9]
    assert [outcome.line for block in blocks for outcome in block.lines()] == boundaries
    assert await outcome_counts(engine, vpd) == {Fate.APPLIED: 6}


async def test_parked_line_can_be_applied_later_but_a_final_outcome_is_fixed(engine: AsyncEngine, vpd: str) -> None:
    await decide(engine, vpd, {1: Fate.PARKED_PERSON_UNKNOWN, 2: Fate.APPLIED, 3: Fate.DEAD_LETTERED})
    assert await decide(engine, vpd, {1: Fate.APPLIED, 2: Fate.DEAD_LETTERED, 3: Fate.UNCHANGED}) == [
        LineFate(1, Fate.APPLIED, 2),
        LineFate(2, Fate.APPLIED, 1),
        LineFate(3, Fate.UNCHANGED, 2),
    ]
    assert await outcome_counts(engine, vpd) == {Fate.APPLIED: 2, Fate.UNCHANGED: 1}


async def test_adopt_takes_only_newer_outcomes_and_returns_the_old_ones(engine: AsyncEngine, vpd: str) -> None:
    parked, applied = LineFate(5, Fate.PARKED_PERSON_UNKNOWN, 1), LineFate(5, Fate.APPLIED, 2)
    assert await adopt(engine, vpd, applied) == [OutcomeChange((vpd, FILE), Fate.PENDING, applied)]
    assert await adopt(engine, vpd, parked) == []
    assert await adopt(engine, vpd, applied) == []
    assert await outcome_counts(engine, vpd) == {Fate.APPLIED: 1}


async def test_changes_to_one_line_in_a_batch_are_returned_in_order(engine: AsyncEngine, vpd: str) -> None:
    parked, applied = LineFate(5, Fate.PARKED_PERSON_UNKNOWN, 1), LineFate(5, Fate.APPLIED, 2)
    assert await adopt(engine, vpd, parked, applied, parked) == [
        OutcomeChange((vpd, FILE), Fate.PENDING, parked),
        OutcomeChange((vpd, FILE), Fate.PARKED_PERSON_UNKNOWN, applied),
    ]


async def test_owners_outcome_replaces_one_reported_on_its_behalf(engine: AsyncEngine, vpd: str) -> None:
    on_behalf, own = LineFate(5, Fate.DEAD_LETTERED, 0), LineFate(5, Fate.APPLIED, 1)
    await adopt(engine, vpd, on_behalf)
    assert await adopt(engine, vpd, own) == [OutcomeChange((vpd, FILE), Fate.DEAD_LETTERED, own)]
    assert await adopt(engine, vpd, on_behalf) == []
    assert await outcome_counts(engine, vpd) == {Fate.APPLIED: 1}


async def test_outcome_is_rolled_back_with_its_transaction(engine: AsyncEngine, vpd: str) -> None:
    async with engine.connect() as connection:
        await LEDGER.decide(connection, [((vpd, FILE), 1, Fate.APPLIED)])
        await connection.rollback()
    assert await outcome_counts(engine, vpd) == {}


async def test_same_file_name_in_another_trust_has_separate_outcomes(engine: AsyncEngine, vpd: str) -> None:
    await decide(engine, vpd, {1: Fate.APPLIED})
    assert await outcome_counts(engine, f"{vpd} b") == {}


async def test_many_transactions_on_the_same_blocks_neither_deadlock_nor_lose_a_line(
    engine: AsyncEngine, vpd: str
) -> None:
    rng = random.Random(11)
    all_lines = list(range(1, 4 * BLOCK + 1))
    rng.shuffle(all_lines)
    parts = [all_lines[start::40] for start in range(40)]

    async def owner(part: list[int]) -> None:
        await decide(engine, vpd, dict.fromkeys(part, Fate.APPLIED))

    async def listener(part: list[int]) -> None:
        await adopt(engine, f"{vpd} heard", *(LineFate(line, Fate.UNCHANGED, 1) for line in part))

    await asyncio.gather(*(owner(part) for part in parts), *(listener(part) for part in reversed(parts)))
    assert await outcome_counts(engine, vpd) == {Fate.APPLIED: 4 * BLOCK}
    assert await outcome_counts(engine, f"{vpd} heard") == {Fate.UNCHANGED: 4 * BLOCK}


async def test_concurrent_transactions_agree_on_one_outcome_per_line(engine: AsyncEngine, vpd: str) -> None:
    reports = await asyncio.gather(
        *(decide(engine, vpd, {1: fate}) for fate in (Fate.APPLIED, Fate.UNCHANGED, Fate.SUPERSEDED) * 5)
    )
    assert len({report[0] for report in reports}) == 1
    assert await outcome_counts(engine, vpd) == {reports[0][0].fate: 1}
