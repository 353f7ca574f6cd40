"""What a barrier waits for, its timeout, and its metrics."""

from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from typing import Any

import msgspec
import pytest
from sqlalchemy import text

from shared import events
from shared.events import Told
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.service.outbound.bench import FEED, FILE, VPD, OutboundBench, outbound_bench, somebody


@pytest.fixture
async def outbound(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[OutboundBench]:
    async with outbound_bench(database, passwords, tmp_path) as bench:
        yield bench


async def hear(outbound: OutboundBench, event: events.Event, told: str = "", file_no: int = FILE) -> None:
    """Handle an event as the broker delivers it, with its sequence number."""
    cause = msgspec.structs.replace(FEED, file_no=file_no)
    body = events.encode(msgspec.structs.replace(event, cause=cause))
    name = events.NAMES[type(event)]
    message = Message(
        exchange=EVENTS, type=name, message_id=told, vpd=VPD, body=body, stream="feed", file_no=file_no, told=told
    )
    await outbound.handlers.on_events([message])


def complete(*told: Told, **said: Any) -> events.FileCompleted:
    return events.FileCompleted(vpd=VPD, cause=FEED, status="complete", records=1, told=told, **said)


def change(revision: int = 1) -> events.EmployeeHired:
    return events.EmployeeHired(vpd=VPD, cause=FEED, person=somebody(revision=revision))


def metric(outbound: OutboundBench, name: str) -> float | None:
    return outbound.work.metrics.registry.get_sample_value(name, {"vpd": VPD})


async def test_a_gate_stays_shut_until_the_last_event_of_its_file_is_heard(outbound: OutboundBench) -> None:
    await hear(outbound, change(1), "3.1")
    await hear(outbound, complete(Told("people", 3, 2)))
    assert await outbound.settle() == 0
    assert metric(outbound, "esrbridge_gates_waiting") == 1

    await hear(outbound, change(2), "3.2")
    assert await outbound.handlers.barrier_opener.open() == 1
    assert await outbound.settle() > 0
    assert metric(outbound, "esrbridge_gates_waiting") == 0


async def test_events_without_numbers_open_the_gate_at_once_as_release_0_1_sent_them(outbound: OutboundBench) -> None:
    await hear(outbound, change())
    await hear(outbound, complete())

    assert await outbound.settle() > 0


async def test_the_gate_of_a_file_waits_for_that_of_the_file_before(outbound: OutboundBench) -> None:
    await hear(outbound, change(2), "1.1", FILE + 1)
    await hear(outbound, complete(Told("people", 1, 1), previous=FILE), file_no=FILE + 1)
    assert await outbound.settle() == 0

    await hear(outbound, complete())
    assert await outbound.settle() > 0


async def test_a_gate_opens_without_events_that_never_came_and_that_is_counted(outbound: OutboundBench) -> None:
    await hear(outbound, change(), "3.1")
    await hear(outbound, complete(Told("people", 3, 2)))
    assert await outbound.handlers.barrier_opener.open() == 0

    async with outbound.work.engine.begin() as connection:
        for table in ("heard", "waiting"):
            await connection.execute(text(f"UPDATE outbound.{table} SET heard_at = now() - interval '61 minutes'"))

    assert await outbound.handlers.barrier_opener.open() == 1
    assert metric(outbound, "esrbridge_gates_forced_total") == 1
    assert await outbound.settle() > 0
