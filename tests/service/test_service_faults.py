"""The health routes, metrics and API of every service during outages, with bad records and without a token."""

import asyncio
from collections.abc import Mapping

import pytest
from sqlalchemy import text

from esrbridge.embedded import as_role
from shared.db.engine import make_engine
from shared.db.releases import SERVICES
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from tests.integration.faulty_network import FaultyNetwork
from tests.service.conftest import Serve
from tests.service.harness import RunningService, bearer
from tests.support.service_apis import parse_metrics, routes, send_request
from tests.support.waiting import TIMEOUT_SECONDS, eventually

each_service = pytest.mark.parametrize("service", SERVICES)


async def assert_api_returns_503(running: RunningService, service: str) -> None:
    for method, path in routes(running.app):
        if path.endswith("/site"):  # the process's in-memory LMS state
            continue
        if (service, method) == ("console", "GET") and path.endswith(("/retelling", "/starters", "/starters/names")):
            continue  # fetched from other services
        if method == "POST" and path.endswith(("/erasure", "/erasure/preview")):  # asks the other services first
            continue
        if path.endswith(("/notices/test", "/connections", "/caller")):  # uses only the settings
            continue
        if path == "/v1/database":  # the outage is its result
            assert (await send_request(running, method, path)).json()["code"] == "DATABASE_UNAVAILABLE"
            continue
        if "/retention/2026" in path:  # these trusts have no such step
            continue
        query = "q=1&name=a.csv&first=2026-03-01&last=2026-03-31&day=2026-03-01&person_id=id:1&person_ids=1"
        query += "&version=a&table=people" if "/table-sources/" in path else ""
        response = await send_request(running, method, f"{path}?{query}&file=a.csv&line=2")
        assert (path, response.status_code) == (path, 503)
        if response.json()["detail"].startswith("people did not respond"):  # a person is looked up first
            continue
        assert response.json()["detail"] == "the database or broker is unavailable. Try again later"
        assert response.json()["code"] == "DATABASE_UNAVAILABLE"


@pytest.mark.sweep(3)
@each_service
async def test_database_outage_leaves_a_service_alive_and_unready_until_it_ends(
    serve: Serve, service: str, module_database: str
) -> None:
    async with FaultyNetwork(module_database) as network, serve(service, database=network.url) as running:
        await network.cut()
        response = await running.wait_for_status("/health/ready", 503)
        assert response.json()["waiting"]["database"] == "DATABASE_UNAVAILABLE"
        serving = await running.client.get("/health/serving")
        assert (serving.status_code, serving.json()) == (503, {"waiting": {"database": "DATABASE_UNAVAILABLE"}})
        await running.wait_for_status("/health/live", 200)
        assert (await running.client.get("/metrics")).status_code == 200
        await assert_api_returns_503(running, service)
        network.restore()
        await running.wait_for_status("/health/ready", 200)
        assert (await running.client.get("/health/serving")).status_code == 200


@pytest.mark.sweep(3)
@each_service
async def test_broker_outage_leaves_a_service_serving_and_unready_until_it_ends(
    serve: Serve, service: str, rabbitmq_url: str
) -> None:
    async with FaultyNetwork(rabbitmq_url) as network, serve(service, broker=network.url) as running:
        await network.cut()
        response = await running.wait_for_status("/health/ready", 503)
        assert set(response.json()["waiting"].values()) == {"BROKER_UNAVAILABLE"}
        serving = await running.client.get("/health/serving")
        assert (serving.status_code, serving.json()) == (200, {"waiting": {}})
        assert (await running.client.get("/health/live")).status_code == 200
        network.restore()
        await running.wait_for_status("/health/ready", 200)


@pytest.mark.sweep(3)
async def test_a_service_waits_for_backends_that_come_up_after_it(
    serve: Serve, module_database: str, rabbitmq_url: str
) -> None:
    async with FaultyNetwork(module_database) as database, FaultyNetwork(rabbitmq_url) as broker:
        await database.cut()
        await broker.cut()

        async def start_and_check_ready() -> int:
            async with serve("people", database=database.url, broker=broker.url) as running:
                return (await running.client.get("/health/ready")).status_code

        starting = asyncio.create_task(start_and_check_ready())
        done, _ = await asyncio.wait([starting], timeout=0.5)
        assert not done
        database.restore()
        broker.restore()
        assert await asyncio.wait_for(starting, TIMEOUT_SECONDS) == 200


async def test_metrics_count_handled_and_emitted_messages(
    serve: Serve, rabbitmq_url: str, module_database: str, passwords: Mapping[str, str]
) -> None:
    handled = 'esrbridge_messages_handled_total{queue="people.records",service="people"}'
    emitted = 'esrbridge_messages_emitted_total{service="people",type="people.outcomes"}'
    async with serve("people") as running:
        sender = RabbitBroker(rabbitmq_url)
        await sender.publish([bad_record(line) for line in (1, 2, 3)])
        await sender.stop()
        scrape = await eventually(
            lambda: running.client.get("/metrics"), lambda response: parse_metrics(response).get(handled, 0) >= 3
        )
        assert parse_metrics(scrape)[emitted] > 0
    engine = make_engine(as_role(module_database, "people", passwords["people"]), name="test")
    async with engine.connect() as connection:
        assert await connection.scalar(text("SELECT count(*) FROM people.line_fates WHERE vpd = '990'")) == 1
    await engine.dispose()


def bad_record(line: int) -> Message:
    return Message(
        exchange="esr.records",
        type="person.upsert",
        message_id=f"metrics-{line}",
        vpd="990",  # a trust that no other test asks about
        body=b"{}",
        stream="feed",
        file="CS_990_CST_CSF_20260302_00000001.DAT",
        file_no=1,
        line=line,
    )


async def test_job_failure_during_a_database_outage_is_counted(serve: Serve, module_database: str) -> None:
    name = 'esrbridge_job_failures_total{job="tick",service="people"}'
    async with FaultyNetwork(module_database) as network, serve("people", database=network.url) as running:
        await network.cut()
        waiting = 'esrbridge_loop_waiting{loop="tick",service="people"}'
        await eventually(
            lambda: running.client.get("/metrics"),
            lambda response: parse_metrics(response).get(name) and parse_metrics(response)[waiting],
        )
        network.restore()


@each_service
async def test_every_v1_request_is_refused_without_a_configured_token(serve: Serve, service: str) -> None:
    async with serve(service, token="") as running:
        for method, path in routes(running.app):
            for headers in ({}, bearer(""), bearer("None"), {"Authorization": "Bearer"}):
                response = await running.anonymous.request(method, path, headers=headers)
                assert response.status_code == 401
        assert (await running.anonymous.get("/health/ready")).status_code == 200
