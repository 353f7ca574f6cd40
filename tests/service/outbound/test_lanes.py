"""Workers and replicas of ``outbound`` apply events concurrently with the same result and no deadlock."""

import asyncio
from collections.abc import Mapping, Sequence
from pathlib import Path
from random import Random
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared import events
from shared.events import Cause, Event
from tests.service.outbound.bench import somebody
from tests.service.outbound.to_esr.bench import LMS, VPD, CompletionBench, completion_bench

FEED = Cause("feed", "f", 1)
LANES = 3
BATCH = 200
PEOPLE = [str(9000001 + number) for number in range(40)]
KEYS = ["a", "b", "c"]
TABLES = ("accounts", "hierarchy", "deliveries", "mirrors", "completions", "items", "outfiles")


def news(bench: CompletionBench, dice: Random) -> list[Event]:
    """Return random events, in causal order, for people whose completions have been sent."""
    sent = bench.of(events.CompletionSent)
    told: list[Event] = []
    for revision in range(2, 8):
        for one in dice.sample(sent, len(sent) // 2):
            told.append(bench.answer_of(one, dice.choice(["", "B202"]), revision=revision))
            told.append(bench.late(one))
            told.append(dice.choice([bench.completed, bench.withdrawn])(one.person_id, one.key))
        for person_id in dice.sample(PEOPLE, len(PEOPLE) // 2):
            person = somebody(person_id, revision=100 + revision, last_name=f"Placeholder {revision}")
            told.append(events.EmployeeChanged(vpd=VPD, cause=FEED, person=person))
            told += [_learning(person_id, key, revision, dice) for key in KEYS]
        for file in {one.sent_file for one in sent}:
            cause = Cause("cmc", "m", revision)
            told.append(events.CompletionFileAnswered(vpd=VPD, cause=cause, sent_file=file, status="PARTIAL"))
    return told


def _learning(person_id: str, key: str, revision: int, dice: Random) -> Event:
    said: dict[str, Any] = {"vpd": VPD, "cause": FEED, "person_id": person_id, "key": key, "revision": revision}
    if dice.random() < 0.3:
        return events.CompetenceWithdrawn(**said, withdraw=dice.random() < 0.5)
    name, day = "Local|Course|", f"2026-02-{revision:02}"
    if dice.random() < 0.3:
        ended, day = dice.random() < 0.3, dice.choice([day, "2026-02-09"])
        return events.CompetenceMirrored(**said, competence_id="5001", completed_on=day, ended=ended)
    return events.EvidenceRecorded(**said, competence_name=name, achieved_on=day)


async def state(connection: AsyncConnection) -> dict[str, Sequence[Any]]:
    """Return the contents of ``outbound``'s tables. A withdrawn achievement may keep any earlier version."""
    found = {}
    for table in TABLES:
        rows = [dict(row) for row in (await connection.execute(text(f"SELECT * FROM outbound.{table}"))).mappings()]
        for row in rows:
            if table == "deliveries" and row["state"].startswith("withdraw"):
                del row["kind"], row["content"]
        found[table] = sorted(map(repr, rows))
    await connection.commit()
    return found


@pytest.mark.parametrize("seed", range(3))
async def test_events_folded_side_by_side_end_as_those_folded_one_after_the_other(
    database: str, passwords: Mapping[str, str], tmp_path: Path, seed: int
) -> None:
    dice = Random(seed)
    async with completion_bench(database, passwords, tmp_path) as bench, bench.work.engine.connect() as connection:
        for person_id in PEOPLE:
            await bench.person(person_id)
        pairs = [(person_id, key) for person_id in PEOPLE for key in KEYS]
        await bench.hear(*(bench.completed(*pair) for pair in pairs), *(_learning(*pair, 1, dice) for pair in pairs))
        await bench.hear(events.FileCompleted(vpd=VPD, cause=LMS, status="complete", records=1))
        await connection.execute(text("UPDATE outbound.deliveries SET state = 'delivered' WHERE person_id < '9000020'"))
        await connection.commit()
        await bench.night()
        for table in TABLES:
            await connection.execute(text(f"CREATE TEMP TABLE {table} AS SELECT * FROM outbound.{table}"))
        await connection.commit()
        told = news(bench, dice)
        for first in range(0, len(told), BATCH):
            await bench.hear(*told[first : first + BATCH])
        expected = await state(connection)

        for table in TABLES:
            await connection.execute(text(f"DELETE FROM outbound.{table}"))
            await connection.execute(text(f"INSERT INTO outbound.{table} SELECT * FROM pg_temp.{table}"))
        await connection.commit()
        told += dice.sample(told, len(told) // 3)
        dice.shuffle(told)

        async def lane(number: int) -> None:
            mine = told[number::LANES]
            while mine:
                size = dice.randint(1, 2 * BATCH)
                await bench.hear(*mine[:size])
                del mine[:size]

        await asyncio.gather(*(lane(number) for number in range(LANES)))

        assert await state(connection) == expected
