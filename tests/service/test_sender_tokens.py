"""A sender token opens three routes of one trust, and the public port serves nothing but those and the pages."""

import asyncio
import re
from contextlib import asynccontextmanager

import httpx2
import pytest
import uvicorn

from esrbridge.local.processes import free_ports
from shared.db.engine import make_engine
from shared.db.releases import SERVICES
from shared.platform.features.declaration import load_service
from shared.platform.service.ports import bind_ports
from tests.service.harness import TOKEN, bearer, running
from tests.support.cli import run_cli
from tests.support.ingest.completions import item
from tests.support.service_apis import api_routes
from tests.support.settings_files import write_settings
from tests.support.trust_settings import build_bridge_config
from tests.support.waiting import eventually

SENDER_ROUTES = load_service("ingest").sender_routes

OLD, NEW, OTHER = (f"a-sender-token-for-tests-{name}" for name in ("old", "new", "other"))


@pytest.fixture
def start(module_database, passwords, rabbitmq_url, tmp_path):
    for name, token in {"old": OLD, "new": NEW, "other": OTHER}.items():
        (tmp_path / name).write_text(token + "\n")

    def start_service(service, **options):
        trusts = [trust("991", tmp_path / "old"), trust("992", tmp_path / "other")]
        config = None if options.get("follows") else build_bridge_config({"trusts": trusts})
        login = {"database": module_database, "password": passwords[service], "broker": rabbitmq_url}
        return running(service, **login, files=tmp_path, config=config, **options)

    return start_service


@asynccontextmanager
async def serve_ports(started, port, public_port):
    """Serve both ports, and yield a client of the public one."""
    server = uvicorn.Server(uvicorn.Config(started.app, lifespan="off", log_config=None))

    async def serve():
        with bind_ports("127.0.0.1", [port, public_port]) as sockets:
            await server.serve(sockets)

    serving = asyncio.create_task(serve())
    try:
        async with httpx2.AsyncClient(base_url=f"http://127.0.0.1:{public_port}", trust_env=False) as client:
            await eventually(lambda: client.get("/health/serving"), bool, ignoring=httpx2.ConnectError)
            yield client
    finally:
        server.should_exit = True
        await serving


def trust(vpd, *files):
    return {"vpd": vpd, "senders": [{"name": f"lms-{n}", "token_file": str(file)} for n, file in enumerate(files)]}


def list_routes(app):
    return [(method, route.path) for route in api_routes(app.routes) for method in route.methods]


def fill(path, vpd):
    return re.sub(r"\{.*?\}", "0" * 32, path.replace("{vpd}", vpd))


@pytest.mark.parametrize("service", SERVICES)
async def test_sender_token_allows_only_the_sender_routes_of_its_trust(start, service):
    async with start(service) as started:
        opened = set()
        for method, path in list_routes(started.app):
            for vpd in ("991", "992") if path.startswith("/v1") else ():
                response = await started.anonymous.request(method, fill(path, vpd), headers=bearer(OLD), json={})
                if response.status_code not in (401, 403):
                    opened.add((vpd, method, path))
    assert opened == ({("991", *route) for route in SENDER_ROUTES} if service == "ingest" else set())
    assert {path.split("/")[4] for _, path in SENDER_ROUTES} == {"completions", "non-staff", "receipts"}


async def test_a_batch_is_recorded_under_the_token_that_sent_it(start, module_database):
    async with start("ingest") as ingest:
        for number, token in enumerate((OLD, TOKEN)):
            batch = {"completions": [item("991", number)]}
            sent = await ingest.anonymous.post("/v1/trusts/991/completions", json=batch, headers=bearer(token))
            receipt = await ingest.anonymous.get(sent.json()["status_url"], headers=bearer(OLD))
            assert (sent.status_code, receipt.json()["records"]) == (202, 1)
        assert (await ingest.anonymous.get(sent.json()["status_url"], headers=bearer(OTHER))).status_code == 403
    engine = make_engine(module_database, name="test")
    async with engine.connect() as connection:
        rows = await connection.exec_driver_sql(
            "SELECT who FROM settings.audit WHERE action = 'files: send' ORDER BY id"
        )
    await engine.dispose()
    assert rows.scalars().all() == ["sender:lms-0", "shared-token"]


async def test_tokens_are_rotated_without_a_restart_and_a_broken_one_stops_no_other(start, tmp_path):
    write_settings(tmp_path, trust("991", "old"))
    async with start("ingest", follows=True) as ingest:

        async def list_accepted():
            url = f"/v1/trusts/991/receipts/{'0' * 32}"
            responses = {token: await ingest.anonymous.get(url, headers=bearer(token)) for token in (OLD, NEW, OTHER)}
            return [token for token, response in responses.items() if response.status_code == 404]

        assert await list_accepted() == [OLD]
        write_settings(tmp_path, trust("991", "old", "new"), trust("992", "missing"))
        await eventually(list_accepted, lambda tokens: tokens == [OLD, NEW])
        (tmp_path / "old").write_text(OTHER)
        await eventually(list_accepted, lambda tokens: tokens == [NEW, OTHER])
        write_settings(tmp_path, trust("991", "old", "new"), trust("992", "other"))  # two trusts list one token
        await eventually(list_accepted, lambda tokens: tokens == [NEW])


@pytest.mark.parametrize("service", ["ingest", "console"])
async def test_the_public_port_serves_only_sender_routes_and_pages(start, service):
    port, public_port = free_ports(2)
    async with start(service, public_port=public_port) as started, serve_ports(started, port, public_port) as client:
        served = set()
        more = ("/docs", "/openapi.json", "/metrics/", "//metrics", "/%6detrics", "/accessibility")
        for method, path in (*list_routes(started.app), *(("GET", path) for path in more)):
            url = f"http://127.0.0.1:{public_port}{fill(path, '991')}"
            if (await client.request(method, url, headers={"Host": f"127.0.0.1:{port}"})).status_code != 404:
                served.add((method, path))
        assert (await client.get(f"http://127.0.0.1:{port}/metrics")).status_code == 200
    expected = SENDER_ROUTES if service == "ingest" else {("GET", "/accessibility"), ("GET", "/openapi.json")}
    assert served == {*expected, ("GET", "/health/serving")}


async def test_the_public_port_takes_a_console_token_for_the_api_alone(start, tmp_path):
    token = {"name": "anna", "token_file": "new", "grants": [{"trust": "991", "roles": ["viewer"]}]}
    write_settings(tmp_path, {"vpd": "991"}, console={"tokens": [token]})
    async with start("console", follows=True, public_port=8001) as started:
        transport = httpx2.ASGITransport(started.app)
        async with httpx2.AsyncClient(transport=transport, base_url="http://console:8001") as client:
            for sent, path, status in (
                (NEW, "/v1/trusts/991/dead-letters", 200),
                (NEW, "/metrics", 404),
                (TOKEN, "/v1/trusts/991/dead-letters", 404),
                (OLD, "/v1/trusts/991/dead-letters", 404),
            ):
                assert (await client.get(path, headers=bearer(sent))).status_code == status, (sent, path)


async def test_each_port_of_the_console_describes_what_it_serves(start, tmp_path):
    token = {"name": "anna", "token_file": "new", "grants": [{"trust": "992", "roles": ["help desk"]}]}
    write_settings(tmp_path, {"vpd": "991"}, {"vpd": "992"}, console={"tokens": [token]})
    async with start("console", follows=True, public_port=8001) as started:
        transport = httpx2.ASGITransport(started.app)
        for address in ("http://console:8000", "http://console:8001"):
            async with httpx2.AsyncClient(transport=transport, base_url=address) as client:
                paths = (await client.get("/openapi.json")).json()["paths"]
                served = set()
                for method, path in list_routes(started.app):
                    # The token has no role at this trust, so a route that exists refuses it and does nothing.
                    if (await client.request(method, fill(path, "991"), headers=bearer(NEW))).status_code != 404:
                        served.add((method, path.replace(":path", "")))
                assert served == {(method.upper(), path) for path in paths for method in paths[path]}
                for headers in ({}, bearer(NEW)):
                    for method, path in (("GET", "/v1/nothing"), ("DELETE", "/v1/needs")):
                        assert (await client.request(method, path, headers=headers)).json().keys() == {"detail"}


async def test_a_command_with_an_unknown_token_is_told_so_at_the_public_port(start):
    port, public_port = free_ports(2)
    arguments = ("files", "list", f"http://127.0.0.1:{public_port}", "--trust", "991")
    async with start("console", public_port=public_port) as started, serve_ports(started, port, public_port):
        result = await asyncio.to_thread(run_cli, *arguments, code=2, env={"ESRBRIDGE_API_TOKEN": "a-removed-token"})
    assert "does not know your token" in result.stderr


async def test_service_without_the_shared_token_is_not_treated_as_embedded(start, monkeypatch):
    waits = []
    monkeypatch.setattr(
        "services.ingest.to_esr.confirmation_writer.ConfirmationWriter.__init__",
        lambda _, *arguments: waits.append(arguments[-1]),
    )
    monkeypatch.setattr(
        "services.ingest.to_esr.confirmation_writer.ConfirmationWriter.run", lambda _: asyncio.sleep(0, 0)
    )
    async with start("ingest", token=""):
        assert waits == [30.0]
