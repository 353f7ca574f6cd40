"""A file's records on a real broker: our queues get bundles, and another subscriber gets each record."""

import aio_pika
import pytest

from services.ingest.source import FileOffset
from services.ingest.splitting.chunks import RecordChunk
from services.ingest.splitting.pipeline import PublishPipeline
from shared.errors import UnroutableError
from shared.messaging import rabbit_subscription
from shared.messaging.event_bundles import MIN_EVENTS, UnpackedBatch, unpack_batch
from shared.messaging.message import Message, trace_of
from shared.messaging.rabbit_publisher import MIN_EVENTS_PER_PROBE
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import LMS, RECORDS
from tests.integration.messaging.queues import drain, ids, wait_for_depth

QUEUE = "competency.records"


def make_records(count, exchange=LMS, kind="certification.upsert"):
    return [
        Message(
            exchange=exchange,
            type=kind,
            message_id=f"{kind}-{line}",
            vpd="999",
            body=b"{}",
            file="file",
            file_no=1,
            line=line,
            traceparent=trace_of("999", "file", line),
        )
        for line in range(1, count + 1)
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


async def send(broker, records):
    pipeline = PublishPipeline(broker, FileOffset(), packs_records=True)
    await pipeline.add(RecordChunk(FileOffset(), messages=records))
    await pipeline.finish()


@pytest.mark.parametrize("count", [MIN_EVENTS, 2 * MIN_EVENTS_PER_PROBE])
@pytest.mark.parametrize(("exchange", "kind"), [(LMS, "certification.upsert"), (RECORDS, "competency_element.upsert")])
async def test_another_subscriber_gets_each_record_that_we_get_in_a_bundle(broker, channel, exchange, kind, count):
    await (await channel.get_queue(QUEUE)).bind(exchange, kind)  # as release 0.5 leaves it
    await broker.start()
    theirs = await channel.declare_queue(exclusive=True)
    await theirs.bind(exchange, kind)
    records = make_records(count, exchange, kind)
    await send(broker, records)

    assert [(await theirs.get(no_ack=True)).message_id for _ in records] == ids(records)
    assert await theirs.get(fail=False) is None
    assert unpack_batch(await drain(broker, QUEUE, 1)) == UnpackedBatch(messages=records)
    assert await broker.depth(QUEUE) == 0


async def test_each_service_gets_its_own_records(broker):
    people = make_records(MIN_EVENTS_PER_PROBE, RECORDS, "person.upsert")
    training = make_records(MIN_EVENTS_PER_PROBE, RECORDS, "competency_element.upsert")
    await send(broker, people + training)
    assert unpack_batch(await drain(broker, "people.records", 1)).messages == people
    assert unpack_batch(await drain(broker, QUEUE, 1)).messages == training


async def test_few_records_go_singly(broker):
    records = make_records(MIN_EVENTS - 1)
    await send(broker, records)
    assert ids(await drain(broker, QUEUE, len(records))) == ids(records)


async def test_bundle_for_a_deleted_queue_is_not_confirmed_and_the_retry_arrives(broker, channel):
    await channel.queue_delete(QUEUE)
    records = make_records(MIN_EVENTS)
    with pytest.raises(UnroutableError):
        await send(broker, records)
    await send(broker, records)
    assert unpack_batch(await drain(broker, QUEUE, 1)).messages == records


async def test_backlog_of_bundles_is_unpacked_in_parts(broker, monkeypatch):
    monkeypatch.setattr(rabbit_subscription, "MAX_BATCH_BYTES", 1)
    for _ in range(3):
        await send(broker, make_records(MIN_EVENTS))
    await wait_for_depth(broker, QUEUE, 3)
    async with broker.subscribe(QUEUE, prefetch=3) as subscription:
        assert len(await subscription.next(3, 5)) == 1
