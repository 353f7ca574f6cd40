"""``ingest`` is killed repeatedly while it splits a file: nothing is lost or counted twice.

CI kills it 5 times; ``make big-file`` 40 times.
"""

import asyncio
import json
import os
import random
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from services.ingest.splitting.pipeline import MAX_UNCONFIRMED_CHUNKS
from services.ingest.splitting.splitter import CHUNK_RECORDS, MAX_RECORDS_PER_TURN
from shared.accounting import Fate
from shared.messaging.message import derived_id
from shared.messaging.rabbitmq import RabbitBroker
from tests.e2e.scale.files import full_name, location, put_full
from tests.e2e.scale.ingest_alone import QUEUE, IngestProcess, running_consumer, wait_for_status

VPD = "999"
FILE_NUMBER = 20260302_00000001
"""The date and sequence number, which form the version of every fact in the file."""
KILLS = int(os.environ.get("ESRBRIDGE_TEST_KILLS", "5"))
RECORDS = 16_000 * KILLS
COMPLETION_TIMEOUT_SECONDS = 120.0 + 20.0 * KILLS

FAULTY = {2, 9_999, 10_001, 30_000, RECORDS - 1}
"""Records with an invalid date."""
UNKNOWN = {1, 777, 20_000, RECORDS}
"""Records of a type that no profile knows."""


@pytest.fixture
def broker_url(fresh_vhosts) -> str:
    """A virtual host per test, because each counts the messages in the real queues."""
    return next(fresh_vhosts)


def records() -> Iterator[bytes]:
    for number in range(1, RECORDS + 1):
        if number in UNKNOWN:
            yield b"QXA~%d~something" % number
        else:
            yield location(f"{number:031}" if number in FAULTY else number)


async def test_killed_split_loses_nothing_and_counts_nothing_twice(
    tmp_path: Path, database: str, passwords: Mapping[str, str], broker_url: str
) -> None:
    rng = random.Random(KILLS)
    put_full(tmp_path, VPD, records())
    ingest = IngestProcess(tmp_path, database, passwords["ingest"], broker_url, VPD)
    async with asyncio.timeout(2 * COMPLETION_TIMEOUT_SECONDS), running_consumer(broker_url, VPD) as consumer:
        try:
            for kill in range(KILLS):
                ingest.start()
                # The kill may land anywhere: reading, publishing, waiting for confirms or recording them.
                target = consumer.received + rng.randrange(6_000)
                await consumer.wait_for_messages(target if kill else 1)
                await asyncio.sleep(rng.random() / 5)
                assert (await ingest.load_file() or {}).get("status") == "splitting", (
                    "the file is too short for these kills"
                )
                await asyncio.to_thread(ingest.kill)
            ingest.start()
            row = await wait_for_status("the file complete", COMPLETION_TIMEOUT_SECONDS, ingest, "complete")
        finally:
            await asyncio.to_thread(ingest.stop)
        letters = await _read_dead_letters(broker_url)

    skipped_lines = {number + 1 for number in FAULTY | UNKNOWN}  # one line further down: the header comes first
    assert set(consumer.ids) == set(range(2, RECORDS + 2)) - skipped_lines
    assert {line: {derived_id(VPD, full_name(VPD), FILE_NUMBER, line)} for line in consumer.ids} == consumer.ids
    assert consumer.received - len(consumer.ids) <= KILLS * (
        MAX_RECORDS_PER_TURN + (MAX_UNCONFIRMED_CHUNKS + 1) * CHUNK_RECORDS
    ), "a death costs one turn at most"

    outcome_counts = {Fate(int(fate)): number for fate, number in json.loads(str(row["fates"])).items()}
    assert outcome_counts == {
        Fate.APPLIED: RECORDS - len(skipped_lines),
        Fate.DEAD_LETTERED: len(FAULTY),
        Fate.IGNORED_UNKNOWN_TYPE: len(UNKNOWN),
    }
    assert sum(outcome_counts.values()) == row["records"] == row["position"] == RECORDS
    assert {line for line, _ in letters} == {number + 1 for number in FAULTY}
    assert len({message_id for _, message_id in letters}) == len(FAULTY)


async def _read_dead_letters(url: str) -> Counter[tuple[int, str]]:
    """Count the dead letters by line and message ID."""
    broker = RabbitBroker(url)
    counts: Counter[tuple[int, str]] = Counter()
    try:
        async with broker.subscribe(f"{QUEUE}.dead-letters", prefetch=1_000) as subscription:
            while sum(counts.values()) < len(FAULTY) or await broker.depth(f"{QUEUE}.dead-letters"):
                counts.update((message.line, message.message_id) for message in await subscription.next(1_000, 0.1))
                await subscription.ack()
    finally:
        await broker.stop()
    return counts
