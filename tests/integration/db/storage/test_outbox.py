"""The transactional outbox loses no message and publishes none twice."""

import asyncio
from collections.abc import AsyncIterator, Sequence

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.db import outbox
from shared.db.outbox import Outbox, delete_published
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import BrokerRefusedError, BrokerUnavailableError
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import Topology
from tests.integration.db.storage.conftest import NOW, _fields, count_outbox_rows, people_queue
from tests.integration.faulty_network import FaultyNetwork
from tests.integration.messaging.queues import drain, ids, wait_for_depth


@pytest.fixture
async def network(rabbitmq_url: str) -> AsyncIterator[FaultyNetwork]:
    async with FaultyNetwork(rabbitmq_url) as proxy:
        yield proxy


@pytest.fixture
async def broker(network: FaultyNetwork, queues: Topology) -> AsyncIterator[RabbitBroker]:
    started = RabbitBroker(network.url, queues)
    await started.start()
    yield started
    await started.stop()


def message(queues: Topology, vpd: str, number: int = 0) -> Message:
    return Message(exchange=queues.exchanges[0], type="person.upsert", message_id=f"id-{number}", vpd=vpd, body=b"{}")


@pytest.mark.usefixtures("empty_outbox")
async def test_a_message_is_written_with_the_transaction_and_gone_once_published(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, queues: Topology
) -> None:
    box = Outbox("people", engine, broker)
    async with engine.begin() as connection:
        pending = await box.add(connection, [message(queues, vpd)])
        assert await count_outbox_rows(engine) == 0
    assert await box.count_unpublished() == await count_outbox_rows(engine) == 1
    assert await broker.depth(people_queue(queues)) == 0
    await box.publish(pending)
    assert await box.count_unpublished() == await count_outbox_rows(engine) == 0
    assert ids(await drain(broker, people_queue(queues), 1)) == ["id-0"]


@pytest.mark.usefixtures("empty_outbox")
async def test_messages_of_one_transaction_take_one_row_per_trust(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, queues: Topology
) -> None:
    box = Outbox("people", engine, broker)
    messages = [message(queues, trust, number) for number in range(10) for trust in (vpd, f"{vpd} b")]
    async with engine.begin() as connection:
        pending = await box.add(connection, messages)
        assert await box.add(connection, []) == outbox.PendingMessages()
    assert sorted(trust for trust, _ in pending.keys) == [vpd, f"{vpd} b"]
    assert await box.sweep(age=0) == 2
    assert sorted((m.vpd, m.message_id) for m in await drain(broker, people_queue(queues), 20)) == sorted(
        (m.vpd, m.message_id) for m in messages
    )


@pytest.mark.usefixtures("empty_outbox")
async def test_rows_stay_during_a_broker_outage_and_are_swept_later(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, network: FaultyNetwork, queues: Topology
) -> None:
    work = UnitOfWorkFactory("people", engine, broker, NOW)
    await network.cut()
    async with work.unit() as uow:
        uow.messages.append(message(queues, vpd))
    assert await count_outbox_rows(engine) == 1
    with pytest.raises(BrokerUnavailableError):
        await work.outbox.sweep(age=0)
    assert await work.outbox.count_unpublished() == 1
    network.restore()
    assert await work.outbox.sweep(age=0) == 1
    assert await count_outbox_rows(engine) == 0
    assert await drain(broker, people_queue(queues), 1) == [
        Message(**{**_fields(message(queues, vpd)), "address": "person.upsert"})
    ]


@pytest.mark.usefixtures("empty_outbox")
async def test_the_sweeper_leaves_young_rows_to_the_process_that_wrote_them(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, queues: Topology
) -> None:
    box = Outbox("people", engine, broker)
    async with engine.begin() as connection:
        await box.add(connection, [message(queues, vpd)])
    assert await box.sweep() == 0
    async with engine.begin() as connection:
        await connection.execute(text("UPDATE people.outbox SET written_at = written_at - interval '6 seconds'"))
    assert await box.sweep() == 1


@pytest.mark.usefixtures("empty_outbox")
async def test_two_sweepers_share_the_rows_and_publish_each_once(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    box = Outbox("people", engine, broker)
    for number in range(3 * outbox.SWEEP_ROWS):
        async with engine.begin() as connection:
            await box.add(connection, [message(queues, vpd, number)])

    # Left to chance, one sweeper may finish before the other has a connection.
    holders = set()
    both_hold_rows = asyncio.Event()
    publish = broker.publish

    async def publish_together(messages: Sequence[Message]) -> None:
        holders.add(asyncio.current_task())
        if len(holders) == 2:
            both_hold_rows.set()
        await both_hold_rows.wait()
        await publish(messages)

    monkeypatch.setattr(broker, "publish", publish_together)

    async def sweeper() -> int:
        total = 0
        while swept := await box.sweep(age=0):
            total += swept
        return total

    async with asyncio.timeout(30):
        shares = await asyncio.gather(sweeper(), sweeper())
    assert sum(shares) == 3 * outbox.SWEEP_ROWS
    assert all(shares)
    await wait_for_depth(broker, people_queue(queues), 3 * outbox.SWEEP_ROWS)
    received = await drain(broker, people_queue(queues), 3 * outbox.SWEEP_ROWS)
    assert len(set(ids(received))) == 3 * outbox.SWEEP_ROWS


@pytest.mark.usefixtures("empty_outbox")
async def test_unroutable_message_stays_in_the_outbox_and_blocks_no_other(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, queues: Topology
) -> None:
    work = UnitOfWorkFactory("people", engine, broker, NOW)
    async with work.unit() as uow:
        uow.messages.append(message(queues, vpd, 1).to("", "a.queue.nobody.declared"))
    async with engine.begin() as connection:
        await work.outbox.add(connection, [message(queues, vpd, 2)])
        await work.outbox.add(connection, [message(queues, vpd, 3)])
    assert await work.outbox.sweep(age=0) == 2
    assert await work.outbox.count_unpublished() == 1
    assert {"id-2", "id-3"} == set(
        ids(await drain(broker, people_queue(queues), await broker.depth(people_queue(queues))))
    )


class FullBroker(MemoryBroker):
    """A broker that refuses one trust's messages, as if their queue were full."""

    durable = True
    attempts = 0

    def __init__(self, vpd: str) -> None:
        super().__init__()
        self._vpd = vpd

    async def publish(self, messages: Sequence[Message]) -> None:
        self.attempts += 1
        if any(item.vpd == self._vpd for item in messages):
            raise BrokerRefusedError("full")


@pytest.mark.usefixtures("empty_outbox")
async def test_full_queue_blocks_no_other_and_is_not_retried_at_once(
    engine: AsyncEngine, vpd: str, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outbox, "SWEEP_ROWS", 4)
    broker = FullBroker(vpd)
    box = Outbox("people", engine, broker)
    for number in range(9):
        async with engine.begin() as connection:
            await box.add(connection, [message(queues, vpd if number < 6 else f"{vpd} b", number)])

    async def sweep_until_refused() -> None:
        while True:
            await box.sweep(age=0)

    with pytest.raises(BrokerRefusedError):
        await sweep_until_refused()
    assert await box.count_unpublished() == 6
    attempts = broker.attempts
    with pytest.raises(BrokerRefusedError):
        await box.sweep(age=0)
    assert broker.attempts == attempts


@pytest.mark.usefixtures("empty_outbox")
async def test_rows_are_retained_for_republishing_with_a_non_durable_broker(
    engine: AsyncEngine, vpd: str, queues: Topology
) -> None:
    first = MemoryBroker(queues)
    await first.start()
    work = UnitOfWorkFactory("people", engine, first, NOW)
    async with work.unit() as uow:
        uow.messages.append(message(queues, vpd))
    assert await work.outbox.count_unpublished() == 0
    assert await count_outbox_rows(engine) == 1
    assert ids(await drain(first, people_queue(queues), 1)) == ["id-0"]

    after_a_crash = MemoryBroker(queues)
    await after_a_crash.start()
    box = Outbox("people", engine, after_a_crash)
    assert await box.sweep(age=0) == 0
    await box.reopen()
    assert await box.count_unpublished() == 1
    assert await box.sweep(age=0) == 1
    assert ids(await drain(after_a_crash, people_queue(queues), 1)) == ["id-0"]
    async with engine.begin() as connection:
        await delete_published(connection, ["people"])
    assert await count_outbox_rows(engine) == 0
    await box.reopen()
    assert await box.sweep(age=0) == 0


@pytest.mark.usefixtures("empty_outbox")
async def test_deleting_published_rows_keeps_unpublished_ones(engine: AsyncEngine, vpd: str, queues: Topology) -> None:
    memory = MemoryBroker(queues)
    await memory.start()
    memory.down = True
    work = UnitOfWorkFactory("people", engine, memory, NOW)
    async with work.unit() as uow:
        uow.messages.append(message(queues, vpd))
    async with engine.begin() as connection:
        await delete_published(connection, ["people"])
    assert await work.outbox.count_unpublished() == 1


@pytest.mark.usefixtures("empty_outbox")
async def test_age_of_the_oldest_message_is_reported(engine: AsyncEngine, vpd: str, queues: Topology) -> None:
    box = Outbox("people", engine, MemoryBroker(queues))
    assert await box.measure_backlog() == (0, 0)
    async with engine.begin() as connection:
        await box.add(connection, [message(queues, vpd)])
        await connection.execute(text("UPDATE people.outbox SET written_at = now() - interval '1 hour'"))
        await box.add(connection, [message(queues, vpd, 1)])
    assert 3600 <= (await box.measure_backlog())[1] < 3700


async def test_unpublished_row_is_swept_although_an_earlier_sweep_could_not_see_it(engine, vpd, queues) -> None:
    broker = MemoryBroker(queues)
    await broker.start()
    box = Outbox("people", engine, broker)
    async with engine.begin() as connection:
        await box.add(connection, [message(queues, vpd)])
        await box.sweep(age=0)
    assert await box.sweep(age=0) == 1
