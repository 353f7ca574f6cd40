"""Measure the upper limits of the broker and database with a client that costs almost nothing."""

import asyncio
import time
from typing import Any, Final

from bench.national.servers.database import open_connection
from bench.national.servers.queues import Queues
from bench.national.servers.raw_consumer import RawConsumer
from bench.raw import RawClient, encode_plain_message

QUEUE: Final = "bench.raw"
WINDOW: Final = 500
BUNDLE_SIZE: Final = 20
"""Records per bundled message, to show the cost of sending one message per record."""

BODY: Final = b"x" * 300


def raw_publish(url: str, count: int, bundle_size: int = 1) -> float:
    """Publish ``count`` 300-byte records to a quorum queue, persistent and confirmed; return the rate.

    ``bundle_size`` is the number of records per message.
    """
    client = RawClient(url)
    queues = Queues(url)
    queues.declare(QUEUE)
    queues.purge(QUEUE)
    messages = WINDOW // bundle_size
    window = encode_plain_message("", QUEUE, BODY * bundle_size) * messages
    windows = -(-count // WINDOW)
    elapsed = client.publish([window] * windows, [messages] * windows)
    client.close()
    queues.close()
    return windows * WINDOW / elapsed


def raw_consume(url: str) -> float:
    """Consume what ``raw_publish`` left, acknowledging every 250; return messages a second."""
    queues = Queues(url)
    count = queues.depth(QUEUE)
    queues.close()
    return count / RawConsumer(url).drain(QUEUE, count)


def bare_copy(url: str, count: int) -> float:
    """COPY ``count`` rows like those of facts, key and all, in transactions of 500 rows; return rows a second."""
    return asyncio.run(_copy(url, count))


async def _copy(url: str, count: int) -> float:
    async with open_connection(url) as connection:
        await connection.execute(_CREATE_TABLE)
        payload = '{"said": "' + "x" * 280 + '"}'
        rows = [("901", "competency_element", str(number), 1, number, payload) for number in range(count)]
        start = time.perf_counter()
        for first in range(0, count, WINDOW):
            await connection.copy_records_to_table("bench_copy", records=rows[first : first + WINDOW])
        elapsed = time.perf_counter() - start
        await connection.execute("DROP TABLE bench_copy")
        return count / elapsed


def run(url: str, database: str, count: int) -> dict[str, Any]:
    """Measure the limits."""
    return {
        "messages": count,
        "bundled per second": round(raw_publish(url, count, BUNDLE_SIZE), 1),
        "publish per second": round(raw_publish(url, count), 1),
        "consume per second": round(raw_consume(url), 1),
        "copy per second": round(bare_copy(database, count), 1),
    }


_CREATE_TABLE: Final = """
DROP TABLE IF EXISTS bench_copy;
CREATE TABLE bench_copy (vpd text, entity text, key text, file_no bigint, line int, data jsonb,
    PRIMARY KEY (vpd, entity, key))
"""
