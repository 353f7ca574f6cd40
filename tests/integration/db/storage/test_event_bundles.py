"""Bundled events on a real broker: everyone still gets each event, and a lost bundle loses none."""

import asyncio
from contextlib import asynccontextmanager
from fnmatch import fnmatch
from itertools import product
from unittest.mock import patch

import aio_pika
import pytest
from msgspec.structs import replace
from sqlalchemy import text

from shared.db import outbox
from shared.db.outbox import Outbox
from shared.errors import BrokerRefusedError
from shared.messaging import event_bundles
from shared.messaging.consumer import Consumer
from shared.messaging.event_bundles import BUNDLE_TYPE, MIN_EVENTS, UnpackedBatch, unpack_batch
from shared.messaging.frames import FrameEncoder
from shared.messaging.message import Message, trace_of
from shared.messaging.rabbit_publisher import MIN_EVENTS_PER_PROBE
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import EVENTS
from tests.integration.messaging.queues import drain, ids
from tests.support.waiting import eventually

pytestmark = pytest.mark.usefixtures("empty_outbox")

OUTBOUND, COMPETENCY = "outbound.events", "competency.events"
HIRES = [
    Message(
        exchange=EVENTS,
        type="people.EmployeeHired",
        message_id=f"id-{number:03}",
        vpd="999",
        body=b"{}",
        file_no=1,
        told=f"0.{number}",
        traceparent=trace_of("999", "file", number),
    )
    for number in range(1, MIN_EVENTS + 1)
]


@pytest.fixture
async def broker(rabbitmq_url):
    started = RabbitBroker(rabbitmq_url)
    await started.start()
    yield started
    await started.stop()


@pytest.fixture
async def channel(rabbitmq_url):
    async with await aio_pika.connect(rabbitmq_url) as connection:
        yield await connection.channel()


@pytest.fixture
def box(engine, broker):
    bundling = Outbox("people", engine, broker)
    bundling.bundles_events = True
    return bundling


@pytest.fixture
def send(engine, box):
    async def commit_and_publish(messages):
        async with engine.begin() as connection:
            pending = await box.add(connection, messages)
        await box.publish(pending)

    return commit_and_publish


@asynccontextmanager
async def consuming(*consumers):
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(consumer.run()) for consumer in consumers]
        yield
        for task in tasks:
            task.cancel()


@pytest.mark.parametrize("pattern", ["people.*", "#"])
async def test_our_queues_get_one_bundle_and_another_subscriber_gets_each_event(broker, channel, send, pattern):
    await (await channel.get_queue(OUTBOUND)).bind(EVENTS, "people.*")  # as release 0.3 leaves it
    await broker.start()
    theirs = await channel.declare_queue(exclusive=True)
    await theirs.bind(EVENTS, pattern)
    await send(HIRES)

    for event in HIRES:
        received = await theirs.get(no_ack=True)
        assert (received.routing_key, received.headers["cloudEvents:id"]) == (event.type, event.message_id)
        assert "BCC" not in received.headers
    assert await theirs.get(fail=False) is None
    for queue in (OUTBOUND, COMPETENCY):
        assert unpack_batch(await drain(broker, queue, 1)).messages == HIRES
        assert await broker.depth(queue) == 0


def list_mixed_events():
    """Return enough hires and changes, of two trusts in turn, for the publisher to look for subscribers."""
    kinds = list(product(("people.EmployeeHired", "people.EmployeeChanged"), ("991", "992"))) * MIN_EVENTS_PER_PROBE
    return [
        replace(HIRES[0], type=kind, vpd=vpd, message_id=f"id-{number:03}", bundled=True)
        for number, (kind, vpd) in enumerate(kinds)
    ]


async def take_ids(queue):
    received = []
    while message := await queue.get(no_ack=True, fail=False):
        received.append(message.message_id)
    return received


async def test_without_another_subscriber_only_one_event_of_each_kind_is_published(broker):
    with patch.object(FrameEncoder, "encode", autospec=True, side_effect=FrameEncoder.encode) as encode:
        await broker.publish(list_mixed_events())
    assert encode.call_count == 4
    assert await broker.depth(OUTBOUND) == 0


@pytest.mark.parametrize("pattern", ["people.*", "people.EmployeeHired", "people.EmployeeChanged"])
async def test_subscriber_that_joins_gets_all_its_later_events_once_and_in_order(broker, channel, pattern):
    events = list_mixed_events()
    await broker.publish(events)
    theirs = await channel.declare_queue(exclusive=True)
    await theirs.bind(EVENTS, pattern)
    await broker.publish(events)
    assert await take_ids(theirs) == [event.message_id for event in events if fnmatch(event.type, pattern)]


async def test_subscriber_that_selects_a_trust_by_its_header_gets_all_its_events(broker, channel):
    by_trust = await channel.declare_exchange("by-trust", "headers", auto_delete=True)
    await by_trust.bind(EVENTS, "#")
    theirs = await channel.declare_queue(exclusive=True)
    await theirs.bind(by_trust, arguments={"vpd": "992"})
    events = list_mixed_events()
    await broker.publish(events)
    assert await take_ids(theirs) == [event.message_id for event in events if event.vpd == "992"]


async def test_subscriber_whose_queue_is_full_is_not_taken_for_absent(broker, channel):
    theirs = await channel.declare_queue(exclusive=True, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    await theirs.bind(EVENTS, "people.EmployeeChanged")
    with pytest.raises(BrokerRefusedError):
        await broker.publish(list_mixed_events())


async def test_only_the_faulty_event_is_dead_lettered_and_each_queue_answers_for_itself(broker, box, send, monkeypatch):
    monkeypatch.setattr(event_bundles, "BUNDLE_BYTES", 40)
    handled, dead = [], []

    async def handle(batch):
        if HIRES[7] in batch:
            raise ValueError
        handled.extend(batch)

    async def give_up(message, _queue, _error):
        dead.append(message)

    people = Consumer(broker, "people.events", handle, give_up)
    people.on_receipts = box.delete_received
    await send(HIRES)
    assert await box.count_unpublished() == 6
    async with consuming(people, Consumer(broker, OUTBOUND, handle, give_up, batch=16)):
        await eventually(box.count_unpublished, lambda rows: rows == 3)
    assert (handled, dead) == (HIRES[:7] + HIRES[8:], [HIRES[7]])


async def test_events_go_singly_when_no_receipt_comes(engine, broker, box, send):
    await send(HIRES)
    await drain(broker, OUTBOUND, 1)  # release 0.3 drops a type that it does not know
    await box.delete_received(await receive_receipts(broker, COMPETENCY))
    assert await box.sweep(age=0) == 0

    async with engine.begin() as connection:
        await connection.execute(text("UPDATE people.outbox SET written_at = written_at - interval '1 minute'"))
    assert await box.sweep() == 1
    assert ids(await drain(broker, OUTBOUND, len(HIRES))) == ids(HIRES)


async def receive_receipts(broker, queue):
    replies = unpack_batch(await drain(broker, queue, 1)).replies
    return unpack_batch(replies).receipts


async def test_a_receipt_from_before_a_restore_deletes_no_other_events(engine, broker, box, send):
    await send(HIRES)
    async with engine.begin() as connection:
        await connection.execute(text("UPDATE people.outbox SET messages = 'other events'"))
    await box.delete_received(await receive_receipts(broker, OUTBOUND))
    assert await box.count_unpublished() == 2


async def test_no_bundle_leaves_while_another_subscriber_refuses_its_events(broker, channel, box, send):
    theirs = await channel.declare_queue(exclusive=True, arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
    await theirs.bind(EVENTS, "#")
    await send(HIRES)
    assert await broker.depth(OUTBOUND) == 0
    await theirs.delete(if_empty=False)
    assert await box.sweep(age=0) == 2


async def test_events_go_singly_while_many_bundles_are_unanswered(broker, send, monkeypatch):
    monkeypatch.setattr(event_bundles, "BUNDLE_BYTES", 1)
    await send([HIRES[0]] * outbox.MAX_ROWS_FOR_BUNDLING)
    assert {message.type for message in await drain(broker, OUTBOUND, outbox.MAX_ROWS_FOR_BUNDLING)} == {BUNDLE_TYPE}
    await send(HIRES)
    assert ids(await drain(broker, OUTBOUND, len(HIRES))) == ids(HIRES)


async def test_events_go_singly_during_an_upgrade(broker, box, send):
    box.bundles_events = False
    await send(HIRES)
    assert ids(await drain(broker, OUTBOUND, len(HIRES))) == ids(HIRES)


@pytest.mark.parametrize("fault", [{"code": "BROKER_DELIVERY_LIMIT"}, {"body": b"damaged"}])
def test_a_dead_or_damaged_bundle_is_dropped_without_a_receipt(fault):
    bundle = event_bundles.pack_events(HIRES)[0].to_message("people", 1)
    assert unpack_batch([replace(bundle, **fault)]) == UnpackedBatch()
