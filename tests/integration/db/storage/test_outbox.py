"""The transactional outbox loses no message and publishes none twice."""

import asyncio
from collections.abc import AsyncIterator, Sequence

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.db import outbox
from shared.db.outbox import Outbox
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import BrokerRefusedError, BrokerUnavailableError
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import Topology
from tests.integration.db.storage.conftest import NOW, _fields, people, rows
from tests.integration.faulty_network import Network
from tests.integration.messaging.queues import depth_becomes, drain, ids


@pytest.fixture
async def network(rabbitmq_url: str) -> AsyncIterator[Network]:
    async with Network(rabbitmq_url) as between:
        yield between


@pytest.fixture
async def broker(network: Network, queues: Topology) -> AsyncIterator[RabbitBroker]:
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
        keys = await box.add(connection, [message(queues, vpd)])
        assert await rows(engine) == 0
    assert await box.count_unpublished() == await rows(engine) == 1
    assert await broker.depth(people(queues)) == 0
    await box.publish(keys, [message(queues, vpd)])
    assert await box.count_unpublished() == await rows(engine) == 0
    assert ids(await drain(broker, people(queues), 1)) == ["id-0"]


@pytest.mark.usefixtures("empty_outbox")
async def test_messages_of_one_transaction_take_one_row_a_trust(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, queues: Topology
) -> None:
    box = Outbox("people", engine, broker)
    said = [message(queues, trust, number) for number in range(10) for trust in (vpd, f"{vpd} b")]
    async with engine.begin() as connection:
        keys = await box.add(connection, said)
        assert await box.add(connection, []) == []
    assert sorted(trust for trust, _ in keys) == [vpd, f"{vpd} b"]
    assert await box.sweep(age=0) == 2
    assert sorted((m.vpd, m.message_id) for m in await drain(broker, people(queues), 20)) == sorted(
        (m.vpd, m.message_id) for m in said
    )


@pytest.mark.usefixtures("empty_outbox")
async def test_while_the_broker_is_away_rows_stay_and_the_sweeper_publishes_them_later(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, network: Network, queues: Topology
) -> None:
    work = UnitOfWorkFactory("people", engine, broker, NOW)
    await network.cut()
    async with work.unit() as unit:
        unit.messages.append(message(queues, vpd))
    assert await rows(engine) == 1
    with pytest.raises(BrokerUnavailableError):
        await work.outbox.sweep(age=0)
    assert await work.outbox.count_unpublished() == 1
    network.mend()
    assert await work.outbox.sweep(age=0) == 1
    assert await rows(engine) == 0
    assert await drain(broker, people(queues), 1) == [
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
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, queues: Topology
) -> None:
    box = Outbox("people", engine, broker)
    for number in range(3 * outbox.SWEEP_ROWS):
        async with engine.begin() as connection:
            await box.add(connection, [message(queues, vpd, number)])

    async def sweeper() -> int:
        total = 0
        while done := await box.sweep(age=0):
            total += done
        return total

    shares = await asyncio.gather(sweeper(), sweeper())
    assert sum(shares) == 3 * outbox.SWEEP_ROWS
    assert all(shares)
    await depth_becomes(broker, people(queues), 3 * outbox.SWEEP_ROWS)
    taken = await drain(broker, people(queues), 3 * outbox.SWEEP_ROWS)
    assert len(set(ids(taken))) == 3 * outbox.SWEEP_ROWS


@pytest.mark.usefixtures("empty_outbox")
async def test_a_message_without_a_queue_stays_in_the_outbox_and_bars_no_other(
    engine: AsyncEngine, vpd: str, broker: RabbitBroker, queues: Topology
) -> None:
    work = UnitOfWorkFactory("people", engine, broker, NOW)
    async with work.unit() as unit:
        unit.messages.append(message(queues, vpd, 1).to("", "a.queue.nobody.declared"))
    async with engine.begin() as connection:
        await work.outbox.add(connection, [message(queues, vpd, 2)])
        await work.outbox.add(connection, [message(queues, vpd, 3)])
    assert await work.outbox.sweep(age=0) == 2
    assert await work.outbox.count_unpublished() == 1
    assert {"id-2", "id-3"} == set(ids(await drain(broker, people(queues), await broker.depth(people(queues)))))


class Full(MemoryBroker):
    """A broker that refuses one trust's messages, as if their queue were full."""

    durable = True
    tried = 0

    def __init__(self, vpd: str) -> None:
        super().__init__()
        self._vpd = vpd

    async def publish(self, messages: Sequence[Message]) -> None:
        self.tried += 1
        if any(one.vpd == self._vpd for one in messages):
            raise BrokerRefusedError("full")


@pytest.mark.usefixtures("empty_outbox")
async def test_a_full_queue_keeps_no_message_for_another_waiting_and_is_asked_again_a_minute_later(
    engine: AsyncEngine, vpd: str, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outbox, "SWEEP_ROWS", 4)
    broker = Full(vpd)
    box = Outbox("people", engine, broker)
    for number in range(9):
        async with engine.begin() as connection:
            await box.add(connection, [message(queues, vpd if number < 6 else f"{vpd} b", number)])

    async def all_that_goes() -> None:
        while True:
            await box.sweep(age=0)

    with pytest.raises(BrokerRefusedError):
        await all_that_goes()
    assert await box.count_unpublished() == 6
    tried = broker.tried
    with pytest.raises(BrokerRefusedError):
        await box.sweep(age=0)
    assert broker.tried == tried


@pytest.mark.usefixtures("empty_outbox")
async def test_with_a_broker_that_forgets_rows_stay_until_they_are_forgotten_and_can_be_said_again(
    engine: AsyncEngine, vpd: str, queues: Topology
) -> None:
    first = MemoryBroker(queues)
    await first.start()
    work = UnitOfWorkFactory("people", engine, first, NOW)
    async with work.unit() as unit:
        unit.messages.append(message(queues, vpd))
    assert await work.outbox.count_unpublished() == 0
    assert await rows(engine) == 1
    assert ids(await drain(first, people(queues), 1)) == ["id-0"]

    after_a_crash = MemoryBroker(queues)
    await after_a_crash.start()
    box = Outbox("people", engine, after_a_crash)
    assert await box.sweep(age=0) == 0
    await box.reopen()
    assert await box.count_unpublished() == 1
    assert await box.sweep(age=0) == 1
    assert ids(await drain(after_a_crash, people(queues), 1)) == ["id-0"]
    await box.delete_published()
    assert await rows(engine) == 0
    await box.reopen()
    assert await box.sweep(age=0) == 0


@pytest.mark.usefixtures("empty_outbox")
async def test_forgetting_keeps_what_was_not_published(engine: AsyncEngine, vpd: str, queues: Topology) -> None:
    memory = MemoryBroker(queues)
    await memory.start()
    memory.down = True
    work = UnitOfWorkFactory("people", engine, memory, NOW)
    async with work.unit() as unit:
        unit.messages.append(message(queues, vpd))
    await work.outbox.delete_published()
    assert await work.outbox.count_unpublished() == 1


@pytest.mark.usefixtures("empty_outbox")
async def test_it_tells_for_how_long_the_oldest_message_has_waited(
    engine: AsyncEngine, vpd: str, queues: Topology
) -> None:
    box = Outbox("people", engine, MemoryBroker(queues))
    assert await box.get_oldest_age() == 0
    async with engine.begin() as connection:
        await box.add(connection, [message(queues, vpd)])
        await connection.execute(text("UPDATE people.outbox SET written_at = now() - interval '1 hour'"))
        await box.add(connection, [message(queues, vpd, 1)])
    assert 3600 <= await box.get_oldest_age() < 3700
