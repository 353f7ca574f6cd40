"""A RabbitMQ virtual host serves one installation."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager

import aio_pika
import asyncpg
import pytest
from sqlalchemy.engine import make_url
from structlog.testing import capture_logs

from shared.errors import BrokerUnavailableError, VirtualHostTakenError
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import INSTALLATION
from tests.service.harness import running
from tests.support.databases import copied_database, execute_sql
from tests.support.trust_settings import format_settings
from tests.support.waiting import eventually, retry_while

pytestmark = [pytest.mark.system, pytest.mark.fresh_sessions]


@pytest.fixture
def start(passwords, rabbitmq_url, tmp_path):
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "991"}]}))

    def start_service(database, service="people", broker=rabbitmq_url):
        return running(
            service, database=database, password=passwords[service], broker=broker, files=tmp_path, follows=True
        )

    return start_service


@asynccontextmanager
async def connected(url):
    broker = RabbitBroker(url)
    try:
        await broker.start()
        yield broker
    finally:
        await broker.stop()


async def delete_exchanges(url, *names):
    async with await aio_pika.connect(url) as connection:
        channel = await connection.channel()
        for name in names:
            await channel.exchange_delete(name)


async def start_and_stop(service):
    async with service as started:
        await started.wait_for_status("/health/ready", 200)


@pytest.mark.parametrize("was_used", [False, True])
async def test_second_installation_is_refused_before_it_takes_a_message(
    start, database, module_database, rabbitmq_url, was_used
):
    if was_used:
        await start_and_stop(start(module_database))
        await delete_exchanges(rabbitmq_url, INSTALLATION, "people.mark")
    await start_and_stop(start(database))
    async with connected(rabbitmq_url) as broker:
        await broker.publish(
            [Message(exchange="", address="people.records", type="x", message_id="1", vpd="991", body=b"{}")]
        )
        for _ in range(2):  # a supervisor restarts it
            with capture_logs() as logs, pytest.raises(VirtualHostTakenError):
                await start_and_stop(start(module_database))
            assert "give this installation its own virtual host" in logs[-1]["error"]
        async with broker.subscribe("people.records", prefetch=1) as subscription:
            assert [message.message_id for message in await subscription.next(1, 0)] == ["1"]


async def test_a_lost_broker_is_a_warning_and_a_first_start_is_not(start, database, rabbitmq_url):
    async def count_marks():
        connection = await asyncpg.connect(database)
        count = await connection.fetchval("SELECT count(*) FROM settings.marks")
        await connection.close()
        return count

    async def list_warnings_of_a_start():
        await delete_exchanges(rabbitmq_url, "people.mark")
        with capture_logs() as logs:
            async with start(database):
                await eventually(lambda: any(entry["event"] == "republishing finished" for entry in logs))
                await eventually(count_marks)
        return [entry["event"] for entry in logs if entry["log_level"] == "warning"]

    assert await list_warnings_of_a_start() == []
    assert await list_warnings_of_a_start() == ["broker state lost; republishing"]


async def test_replicas_and_services_start_together(start, database):
    async with AsyncExitStack() as stack:
        for service in ("people", "people", "confirmations"):
            await stack.enter_async_context(start(database, service))


async def test_restored_backup_is_accepted_unless_it_has_other_roles(start, database, postgres_url):
    await start_and_stop(start(database))
    with copied_database(postgres_url, make_url(database).database) as restored:
        await start_and_stop(start(restored))
        execute_sql(
            restored,
            """DO $$ DECLARE name text; BEGIN
                FOR name IN SELECT tablename FROM pg_policies WHERE schemaname = 'people' AND policyname = 'work'
                LOOP EXECUTE format('ALTER POLICY work ON people.%I TO pg_monitor', name); END LOOP;
            END $$""",
        )
        with pytest.raises(VirtualHostTakenError):
            await start_and_stop(start(restored))


async def test_one_of_several_simultaneous_claims_succeeds(rabbitmq_url):
    async with AsyncExitStack() as stack:
        brokers = [await stack.enter_async_context(connected(rabbitmq_url)) for _ in range(4)]
        claims = (broker.claim(str(number)) for number, broker in enumerate(brokers))
        results = await asyncio.gather(*claims, return_exceptions=True)
    assert sorted(type(result).__name__ for result in results) == ["NoneType", *["VirtualHostTakenError"] * 3]


@pytest.mark.parametrize("is_taken_meanwhile", [False, True])
async def test_claim_is_repeated_after_the_broker_lost_it(rabbitmq_url, is_taken_meanwhile):
    async with connected(rabbitmq_url) as first, connected(rabbitmq_url) as second:
        await first.claim("first")
        await delete_exchanges(rabbitmq_url, INSTALLATION)
        if is_taken_meanwhile:
            await second.claim("second")
        first._links._connections["consume"].deliveries.abort()
        await eventually(lambda: first._links.lost)
        with pytest.raises(VirtualHostTakenError):  # noqa: PT012 - whichever comes second is refused
            await retry_while(BrokerUnavailableError, lambda: first.depth("people.records"))
            assert not is_taken_meanwhile
            await second.claim("second")
