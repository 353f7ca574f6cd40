"""The HTTP behaviour common to all services: health, metrics, OpenAPI and authentication."""

import base64
from collections.abc import AsyncIterator, Mapping

import pytest
import pytest_asyncio

from shared.db.releases import SERVICES
from shared.messaging.topology import QUEUES
from tests.service import harness
from tests.service.harness import TOKEN, RunningService, bearer
from tests.support.service_apis import api_routes, parse_metrics, routes, send_request
from tests.support.waiting import eventually

pytestmark = pytest.mark.asyncio(loop_scope="module")

OWNED_QUEUES = {service: {queue.name for queue in QUEUES if queue.owner == service} for service in SERVICES}
ROUTES = {
    "ingest": {"/v1/trusts/{vpd}/files", "/v1/trusts/{vpd}/files/{name}/lines/{line}"},
    "people": {"/v1/trusts/{vpd}/people/summary", "/v1/trusts/{vpd}/people/{person_id}"},
    "competency": {"/v1/trusts/{vpd}/decisions/summary", "/v1/trusts/{vpd}/mappings/preview"},
    "outbound": {"/v1/trusts/{vpd}/outbound/summary", "/v1/trusts/{vpd}/matches/{person_id}/decision"},
    "confirmations": {"/v1/trusts/{vpd}/completions/summary", "/v1/trusts/{vpd}/completions"},
    "console": {"/v1/trusts/{vpd}/dead-letters", "/v1/trusts/{vpd}/dead-letters/{letter}/replay"},
}


@pytest.fixture(scope="module", params=SERVICES)
def service(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def running(
    service: str,
    shared_database: str,
    passwords: Mapping[str, str],
    purged_vhost: str,
    tmp_path_factory: pytest.TempPathFactory,
) -> AsyncIterator[RunningService]:
    """Each service is started once for all tests, which change nothing."""
    login = {"database": shared_database, "password": passwords[service], "broker": purged_vhost}
    async with harness.running(service, files=tmp_path_factory.mktemp(service), **login) as started:
        yield started


# --- health -----------------------------------------------------------------------------------------------------


async def test_a_running_service_is_alive_and_ready_without_a_token(running: RunningService) -> None:
    alive = await running.anonymous.get("/health/live")
    ready = await running.anonymous.get("/health/ready")
    serving = await running.anonymous.get("/health/serving")
    assert (serving.status_code, serving.json()) == (200, {"waiting": {}})
    assert (alive.status_code, alive.json()) == (200, {"stuck": [], "ended": []})
    assert (ready.status_code, ready.json()) == (200, {"waiting": {}})


# --- metrics ----------------------------------------------------------------------------------------------------


async def test_metrics_name_the_service_and_every_loop_it_has(running: RunningService, service: str) -> None:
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


# --- OpenAPI and authentication ---


@pytest.mark.sweep(3)
async def test_the_openapi_document_is_served_and_describes_every_route(running: RunningService, service: str) -> None:
    response = await running.anonymous.get("/openapi.json")
    offered = {route.path.replace(":path", "") for route in api_routes(running.app.routes)}
    document = response.json()
    assert response.status_code == 200
    assert document["info"]["title"] == ("ESR Bridge" if service == "console" else f"ESR Bridge: {service}")
    assert document["openapi"].startswith("3.")
    assert set(document["paths"]) == offered
    assert set(document["paths"]) >= ROUTES[service] | {"/health/live", "/health/ready", "/health/serving", "/metrics"}
    described = [path for path in document["paths"] if path.startswith("/v1")]
    for path in described:
        for operation in document["paths"][path].values():
            assert operation["security"] == [{"HTTPBearer": []}]
            assert operation["description"]


async def test_an_unknown_route_or_method_is_answered_in_json(running: RunningService) -> None:
    for client in (running.anonymous, running.client):
        for path in ("/v1", "/v1/", "/v1/trusts/991/nothing-here", "/v1/trusts/991/nights/"):
            for response in (await client.get(path), await client.post(path)):
                assert (path, response.status_code, response.json()) == (path, 404, {"detail": "Not Found"})
        response = await client.delete(routes(running.app)[0][1])
        assert (response.status_code, response.json()) == (405, {"detail": "Method Not Allowed"})


async def test_every_v1_route_requires_the_token(running: RunningService) -> None:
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


@pytest.mark.sweep(3)
async def test_invalid_vpd_gives_422_and_unknown_path_404(running: RunningService) -> None:
    for method, path in routes(running.app):
        for bad_vpd in () if "991" not in path else ("99", "99999", "abc", "99%31%0a", "991%27", "991 "):
            response = await send_request(running, method, path.replace("991", bad_vpd))
            is_operator = response.request.headers["authorization"].endswith(harness.OPERATOR_TOKEN)
            has_no_role = is_operator and "/needs/" not in path  # an unserved trust's issue can be acknowledged
            assert (path, bad_vpd, response.status_code) == (path, bad_vpd, 403 if has_no_role else 422)
    assert (await running.client.get("/v1/trusts/991/nothing-here")).status_code == 404
    assert (await running.client.get("/v2")).status_code == 404


@pytest.mark.sweep(3)
async def test_text_with_a_nul_gives_422(running: RunningService, service: str) -> None:
    for method, path in routes(running.app, word="a%00b"):
        response = await send_request(running, method, f"{path}?code=a%00b")
        if "%00" in path or (service == "console" and not path.endswith("/nights")):  # which has no text to store
            assert (path, response.status_code) == (path, 422)
    if service == "console":
        body = {"who": harness.OPERATOR, "why": "a\0test"}
        response = await running.relayed.post("/v1/trusts/991/dead-letters/a%00b/replay", json=body)
        assert response.status_code == 422
