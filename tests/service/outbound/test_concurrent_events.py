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
from tests.service.outbound.bench import make_person
from tests.service.outbound.to_esr.bench import LMS, VPD, CompletionBench, completion_bench

FEED = Cause("feed", "f", 1)
WORKERS = 3
BATCH = 200
PEOPLE = [str(9000001 + number) for number in range(40)]
KEYS = ["a", "b", "c"]
TABLES = ("accounts", "hierarchy", "deliveries", "mirrors", "completions", "items", "outfiles")


def random_events(bench: CompletionBench, rng: Random) -> list[Event]:
    """Return random events, in causal order, for people whose completions have been sent."""
    sent = bench.events_of(events.CompletionSent)
    generated: list[Event] = []
    for revision in range(2, 8):
        for completion in rng.sample(sent, len(sent) // 2):
            generated.append(bench.confirmation_for(completion, rng.choice(["", "B202"]), revision=revision))
            generated.append(bench.overdue(completion))
            generated.append(rng.choice([bench.completed, bench.withdrawn])(completion.person_id, completion.key))
        for person_id in rng.sample(PEOPLE, len(PEOPLE) // 2):
            person = make_person(person_id, revision=100 + revision, last_name=f"Placeholder {revision}")
            generated.append(events.EmployeeChanged(vpd=VPD, cause=FEED, person=person))
            generated += [_learning(person_id, key, revision, rng) for key in KEYS]
        for file in {completion.sent_file for completion in sent}:
            cause = Cause("cmc", "m", revision)
            generated.append(events.CompletionFileAnswered(vpd=VPD, cause=cause, sent_file=file, status="PARTIAL"))
    return generated


def _learning(person_id: str, key: str, revision: int, rng: Random) -> Event:
    fields: dict[str, Any] = {"vpd": VPD, "cause": FEED, "person_id": person_id, "key": key, "revision": revision}
    if rng.random() < 0.3:
        return events.CompetenceWithdrawn(**fields, withdraw=rng.random() < 0.5)
    name, day = "Local|Course|", f"2026-02-{revision:02}"
    if rng.random() < 0.3:
        ended, day = rng.random() < 0.3, rng.choice([day, "2026-02-09"])
        return events.CompetenceMirrored(**fields, competence_id="5001", completed_on=day, ended=ended)
    return events.EvidenceRecorded(**fields, competence_name=name, achieved_on=day)


async def snapshot(connection: AsyncConnection) -> dict[str, Sequence[Any]]:
    """Return the contents of ``outbound``'s tables. A withdrawn achievement may keep any earlier version."""
    contents = {}
    for table in TABLES:
        rows = [dict(row) for row in (await connection.execute(text(f"SELECT * FROM outbound.{table}"))).mappings()]
        for row in rows:
            if table == "deliveries" and row["state"].startswith("withdraw"):
                del row["kind"], row["content"]
        contents[table] = sorted(map(repr, rows))
    await connection.commit()
    return contents


@pytest.mark.sweep(3)
@pytest.mark.parametrize("seed", range(3))
async def test_concurrent_and_sequential_handling_give_the_same_state(
    database: str, passwords: Mapping[str, str], tmp_path: Path, seed: int
) -> None:
    rng = Random(seed)
    async with completion_bench(database, passwords, tmp_path) as bench, bench.work.engine.connect() as connection:
        for person_id in PEOPLE:
            await bench.send_person(person_id)
        pairs = [(person_id, key) for person_id in PEOPLE for key in KEYS]
        await bench.handle_events(
            *(bench.completed(*pair) for pair in pairs), *(_learning(*pair, 1, rng) for pair in pairs)
        )
        await bench.handle_events(events.FileCompleted(vpd=VPD, cause=LMS, status="complete", records=1))
        await connection.execute(text("UPDATE outbound.deliveries SET state = 'delivered' WHERE person_id < '9000020'"))
        await connection.commit()
        await bench.run_night()
        for table in TABLES:
            await connection.execute(text(f"CREATE TEMP TABLE {table} AS SELECT * FROM outbound.{table}"))
        await connection.commit()
        generated = random_events(bench, rng)
        for first in range(0, len(generated), BATCH):
            await bench.handle_events(*generated[first : first + BATCH])
        expected = await snapshot(connection)

        for table in TABLES:
            await connection.execute(text(f"DELETE FROM outbound.{table}"))
            await connection.execute(text(f"INSERT INTO outbound.{table} SELECT * FROM pg_temp.{table}"))
        await connection.commit()
        generated += rng.sample(generated, len(generated) // 3)
        rng.shuffle(generated)

        async def worker(number: int) -> None:
            share = generated[number::WORKERS]
            while share:
                size = rng.randint(1, 2 * BATCH)
                await bench.handle_events(*share[:size])
                del share[:size]

        await asyncio.gather(*(worker(number) for number in range(WORKERS)))

        assert await snapshot(connection) == expected
