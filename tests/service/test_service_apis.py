"""The HTTP behaviour common to all services: health, metrics, OpenAPI and authentication."""

import asyncio
import base64
from collections.abc import Mapping

import httpx2
import pytest
from fastapi import FastAPI
from fastapi.routing import APIRoute
from sqlalchemy import text

from esrbridge.embedded import as_role
from shared.db.engine import make_engine
from shared.db.releases import SERVICES
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import QUEUES
from tests.integration.faulty_network import FaultyNetwork
from tests.service.conftest import Serve
from tests.service.harness import TOKEN, RunningService, bearer
from tests.support.requests import make_sample
from tests.support.service_apis import api_routes, parse_metrics
from tests.support.waiting import TIMEOUT_SECONDS, eventually

each_service = pytest.mark.parametrize("service", SERVICES)

STEPS = {
    "ingest": "files-due",
    "people": "new-day",
    "competency": "new-day",
    "outbound": "completion-file",
    "confirmations": "answers-due",
    "console": "retention",
}
"""One scheduled step of each service."""
NOT_FOR_THE_SHARED_TOKEN = {"/v1/trusts/{vpd}/dead-letter-runs/{number}/approve"}
"""Routes that need a named caller. ``test_console_web_rights.py`` tests them."""
OWNED_QUEUES = {service: {queue.name for queue in QUEUES if queue.owner == service} for service in SERVICES}
ROUTES = {
    "ingest": {"/v1/trusts/{vpd}/files", "/v1/trusts/{vpd}/files/{name}/lines/{line}"},
    "people": {"/v1/trusts/{vpd}/people/summary", "/v1/trusts/{vpd}/people/{person_id}"},
    "competency": {"/v1/trusts/{vpd}/decisions/summary", "/v1/trusts/{vpd}/mappings/preview"},
    "outbound": {"/v1/trusts/{vpd}/outbound/summary", "/v1/trusts/{vpd}/matches/{person_id}/decision"},
    "confirmations": {"/v1/trusts/{vpd}/completions/summary", "/v1/trusts/{vpd}/completions"},
    "console": {"/v1/trusts/{vpd}/dead-letters", "/v1/trusts/{vpd}/dead-letters/{letter}/replay"},
}


# --- health -----------------------------------------------------------------------------------------------------


@pytest.mark.sweep(3)
@each_service
async def test_a_running_service_is_alive_and_ready_without_a_token(serve: Serve, service: str) -> None:
    async with serve(service) as running:
        alive = await running.anonymous.get("/health/live")
        ready = await running.anonymous.get("/health/ready")
        serving = await running.anonymous.get("/health/serving")
    assert (serving.status_code, serving.json()) == (200, {"waiting": {}})
    assert (alive.status_code, alive.json()) == (200, {"stuck": [], "ended": []})
    assert (ready.status_code, ready.json()) == (200, {"waiting": {}})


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


# --- metrics ----------------------------------------------------------------------------------------------------


@pytest.mark.sweep(3)
@each_service
async def test_metrics_name_the_service_and_every_loop_it_has(serve: Serve, service: str) -> None:
    async with serve(service) as running:
        outbox_rows = f'esrbridge_outbox_rows{{service="{service}"}}'
        response = await eventually(  # ingest publishes FilesRead as it starts
            lambda: running.anonymous.get("/metrics"), lambda scrape: parse_metrics(scrape)[outbox_rows] == 0
        )
    assert response.headers["content-type"].startswith("text/plain")
    metrics = parse_metrics(response)
    loops = OWNED_QUEUES[service] | {"sweep"}
    if service == "console":
        loops |= {queue.dead for queue in QUEUES}
    for loop in loops:
        assert metrics[f'esrbridge_loop_waiting{{loop="{loop}",service="{service}"}}'] == 0
    for metric in ("messages_handled", "messages_emitted", "job_failures"):
        assert f"# TYPE esrbridge_{metric}_total counter" in response.text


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


# --- OpenAPI and authentication ---


def is_own(route: APIRoute) -> bool:
    """Whether the service answers it itself. ``test_action_rights.py`` tests what the console forwards."""
    return route.endpoint.__module__ != "services.console.gateway"


def routes(app: FastAPI, word: str = "a") -> list[tuple[str, str]]:
    """Every method and path under ``/v1``, for trust 991, parameters filled in so that only the token is missing."""
    receipt = "0" * 32 if word == "a" else word
    filled = {"vpd": "991", "name": word, "line": "1", "person_id": word, "letter": word, "receipt": receipt}
    filled |= {"one": word, "other": f"{word}x", "number": "1", "hold": "suspensions" if word == "a" else word}
    if word == "a" and app.title.endswith("competency"):
        filled["hold"] = "recall-1"
    step = STEPS.get(app.title.rpartition(" ")[2], "")
    filled |= {"step": step if word == "a" else word, "day": "2026-03-03"}
    requests = [
        (method, route.path.replace(":path", "").format(**filled))
        for route in api_routes(app.routes)
        if route.path.startswith("/v1") and route.path not in NOT_FOR_THE_SHARED_TOKEN and is_own(route)
        for method in sorted(route.methods or ())
    ]
    assert len(requests) >= 2
    return requests


@pytest.mark.sweep(3)
@each_service
async def test_the_openapi_document_is_served_and_describes_every_route(serve: Serve, service: str) -> None:
    async with serve(service) as running:
        response = await running.anonymous.get("/openapi.json")
        offered = {route.path.replace(":path", "") for route in api_routes(running.app.routes) if is_own(route)}
    document = response.json()
    assert response.status_code == 200
    assert document["info"]["title"] == f"ESR Bridge: {service}"
    assert document["openapi"].startswith("3.")
    assert set(document["paths"]) == offered
    assert set(document["paths"]) >= ROUTES[service] | {"/health/live", "/health/ready", "/health/serving", "/metrics"}
    described = [path for path in document["paths"] if path.startswith("/v1")]
    for path in described:
        for operation in document["paths"][path].values():
            assert operation["security"] == [{"HTTPBearer": []}]
            assert operation["description"]


@each_service
async def test_every_v1_route_requires_the_token(serve: Serve, service: str) -> None:
    async with serve(service) as running:
        basic = base64.b64encode(f"{TOKEN}:{TOKEN}".encode()).decode()
        for method, path in routes(running.app):
            for headers in (
                {},
                bearer("wrong"),
                bearer(TOKEN + "x"),
                bearer(TOKEN.upper()),
                bearer(""),
                {"Authorization": f"Basic {basic}"},
                {"Authorization": TOKEN},
            ):
                response = await running.anonymous.request(method, path, headers=headers, json={"who": "x", "why": "x"})
                assert (method, path, headers, response.status_code) == (method, path, headers, 401)
                assert response.headers["www-authenticate"] == "Bearer"
                assert TOKEN not in response.text


@each_service
async def test_every_v1_request_is_refused_without_a_configured_token(serve: Serve, service: str) -> None:
    async with serve(service, token="") as running:
        for method, path in routes(running.app):
            for headers in ({}, bearer(""), bearer("None"), {"Authorization": "Bearer"}):
                response = await running.anonymous.request(method, path, headers=headers)
                assert response.status_code == 401
        assert (await running.anonymous.get("/health/ready")).status_code == 200


@pytest.mark.sweep(3)
@each_service
async def test_invalid_vpd_gives_422_and_unknown_path_404(serve: Serve, service: str) -> None:
    async with serve(service) as running:
        for method, path in routes(running.app):
            for bad_vpd in () if "991" not in path else ("99", "99999", "abc", "99%31%0a", "991%27", "991 "):
                response = await send_request(running, method, path.replace("991", bad_vpd))
                assert (path, bad_vpd, response.status_code) == (path, bad_vpd, 422)
        assert (await running.client.get("/v1/trusts/991/nothing-here")).status_code == 404
        assert (await running.client.get("/v2")).status_code == 404


@pytest.mark.sweep(3)
@each_service
async def test_text_with_a_nul_gives_422(serve: Serve, service: str) -> None:
    async with serve(service) as running:
        for method, path in routes(running.app, word="a%00b"):
            response = await send_request(running, method, f"{path}?code=a%00b")
            if "%00" in path or (service == "console" and not path.endswith("/nights")):  # which has no text to store
                assert (path, response.status_code) == (path, 422)
        if service == "console":
            body = {"who": "an\0operator", "why": "a test"}
            response = await running.client.post("/v1/trusts/991/dead-letters/a%00b/replay", json=body)
            assert response.status_code == 422


@pytest.mark.sweep(3)
@each_service
async def test_api_returns_503_during_a_database_outage(serve: Serve, service: str, module_database: str) -> None:
    async with FaultyNetwork(module_database) as network, serve(service, database=network.url) as running:
        await network.cut()
        for method, path in routes(running.app):
            if path.endswith("/site"):  # the process's in-memory LMS state
                continue
            if (service, method) == ("console", "GET") and path.endswith(
                ("/retelling", "/starters", "/starters/names")
            ):
                continue  # fetched from other services
            if method == "POST" and path.endswith(("/erasure", "/erasure/preview")):  # asks the other services first
                continue
            if path.endswith(("/notices/test", "/connections", "/caller")):  # uses only the settings
                continue
            if "/retention/2026" in path:  # these trusts have no such step
                continue
            query = "q=1&name=a.csv&first=2026-03-01&last=2026-03-31&day=2026-03-01&person_id=1&person_ids=1"
            response = await send_request(running, method, f"{path}?{query}&file=a.csv&line=2")
            assert (path, response.status_code) == (path, 503)
            assert response.json()["detail"] == "the database or broker is unavailable. Try again later"
            assert response.json()["code"] == "DATABASE_UNAVAILABLE"
        network.restore()


COMPLETION = {"reference": "1", "person_id": "1", "certification_idnumber": "1", "completed_at": "2026-03-03T10:00:00"}
VOLUNTEER = {
    "reference": "1",
    "kind": "volunteer",
    "first_name": "Fern",
    "last_name": "Placeholder",
    "start": "2026-03-03",
}
BODIES = {"/completions": {"completions": [COMPLETION]}, "/non-staff": {"people": [VOLUNTEER]}}
"""The bodies that a handler reads itself, by path suffix."""


async def send_request(running: RunningService, method: str, path: str) -> httpx2.Response:
    """Send a request with a valid body."""
    if method == "GET":
        return await running.client.get(path)
    route = path.partition("?")[0]
    operation = next(
        found.endpoint.operation
        for found in api_routes(running.app.routes)
        if method in found.methods and found.path_regex.match(route)
    )
    body = next((body for suffix, body in BODIES.items() if route.endswith(suffix)), None)
    return await running.client.post(path, json=body or make_sample("", operation.request))
