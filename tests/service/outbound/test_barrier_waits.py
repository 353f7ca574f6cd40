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
from tests.service.outbound.bench import FEED, FILE, VPD, OutboundBench, make_person, outbound_bench


@pytest.fixture
async def outbound(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[OutboundBench]:
    async with outbound_bench(database, passwords, tmp_path) as bench:
        yield bench


async def deliver(outbound: OutboundBench, event: events.Event, sequence: str = "", file_no: int = FILE) -> None:
    """Handle an event as the broker delivers it, with its sequence number."""
    cause = msgspec.structs.replace(FEED, file_no=file_no)
    body = events.encode(msgspec.structs.replace(event, cause=cause))
    name = events.NAMES[type(event)]
    message = Message(
        exchange=EVENTS,
        type=name,
        message_id=sequence,
        vpd=VPD,
        body=body,
        stream="feed",
        file_no=file_no,
        told=sequence,
    )
    await outbound.handlers.on_events([message])


def file_completed(*watermarks: Told, **fields: Any) -> events.FileCompleted:
    return events.FileCompleted(vpd=VPD, cause=FEED, status="complete", records=1, told=watermarks, **fields)


def hired(revision: int = 1) -> events.EmployeeHired:
    return events.EmployeeHired(vpd=VPD, cause=FEED, person=make_person(revision=revision))


def metric(outbound: OutboundBench, name: str) -> float | None:
    return outbound.work.metrics.registry.get_sample_value(name, {"vpd": VPD})


async def test_barrier_stays_closed_until_the_last_event_arrives(outbound: OutboundBench) -> None:
    await deliver(outbound, hired(1), "3.1")
    await deliver(outbound, file_completed(Told("people", 3, 2)))
    assert await outbound.reconcile() == 0
    assert metric(outbound, "esrbridge_gates_waiting") == 1

    await deliver(outbound, hired(2), "3.2")
    assert await outbound.handlers.open_barriers() == 1
    assert await outbound.reconcile() > 0
    assert metric(outbound, "esrbridge_gates_waiting") == 0


async def test_unnumbered_events_open_the_barrier(outbound: OutboundBench) -> None:
    await deliver(outbound, hired())
    await deliver(outbound, file_completed())

    assert await outbound.reconcile() > 0


async def test_barrier_waits_for_the_barrier_of_the_previous_file(outbound: OutboundBench) -> None:
    await deliver(outbound, hired(2), "1.1", FILE + 1)
    await deliver(outbound, file_completed(Told("people", 1, 1), previous=FILE), file_no=FILE + 1)
    assert await outbound.reconcile() == 0

    await deliver(outbound, file_completed())
    assert await outbound.reconcile() > 0


async def test_barrier_times_out_on_missing_events_and_counts_it(outbound: OutboundBench) -> None:
    await deliver(outbound, hired(), "3.1")
    await deliver(outbound, file_completed(Told("people", 3, 2)))
    assert await outbound.handlers.open_barriers() == 0

    async with outbound.work.engine.begin() as connection:
        for table in ("heard", "waiting"):
            await connection.execute(text(f"UPDATE outbound.{table} SET heard_at = now() - interval '61 minutes'"))

    assert await outbound.handlers.open_barriers() == 1
    assert metric(outbound, "esrbridge_gates_forced_total") == 1
    assert await outbound.reconcile() > 0
