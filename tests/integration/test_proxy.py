"""External calls go through the proxy and internal ones never do, shown with a real proxy on loopback."""

import asyncio
import socket
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime

import pytest
from cryptography import x509

from esrbridge.targets.target import Target
from services.outbound.lms.drivers import create_drivers
from shared.common.clock import FixedClock
from shared.contracts.administration.common import LIST_ALL_ISSUES
from shared.contracts.staff.people import LIST_DUE_PEOPLE
from shared.errors import BridgeError
from shared.network.service_client import ServiceClient
from tests.integration.network.transport.servers import make_authority
from tests.support.tls_site import TOKEN, serve_tls_site
from tests.support.trust_settings import build_trust_config
from tests.unit.shared.lms.conformance.rigs import LEARNER
from tests.unit.shared.lms.memory_storage import FakeBridgeRecords


@pytest.fixture(autouse=True)
def example_hosts_are_local(monkeypatch):
    """Loopback names bypass a proxy, so the servers here go by names under ``.example``."""
    resolve = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _host, *args, **more: resolve("127.0.0.1", *args, **more))
    for name in ("no_proxy", "http_proxy", "https_proxy", "all_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)


@asynccontextmanager
async def proxy(monkeypatch):
    """Tunnel CONNECT to the same port on loopback and answer anything else itself; yield the request lines."""
    requests, handlers = [], []

    async def copy(reader, writer):
        with suppress(ConnectionError):
            while data := await reader.read(65536):
                writer.write(data)
        writer.close()

    async def serve(reader, writer):
        handlers.append(asyncio.current_task())
        method, target, _ = (await reader.readuntil(b"\r\n\r\n")).decode().split(" ", 2)
        requests.append(f"{method} {target}")
        if method == "CONNECT":
            upstream = await asyncio.open_connection("127.0.0.1", int(target.rpartition(":")[2]))
            writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
            await asyncio.gather(copy(reader, upstream[1]), copy(upstream[0], writer))
        else:
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\n[]")
            writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        for name in ("HTTP_PROXY", "HTTPS_PROXY"):
            monkeypatch.setenv(name, f"http://127.0.0.1:{port}")
        yield requests, port
        await asyncio.gather(*handlers)


@pytest.mark.parametrize(("no_proxy", "is_proxied"), [("other.example", True), (".example", False)])
async def test_throttled_lms_calls_follow_the_proxy_variables(tmp_path, monkeypatch, no_proxy, is_proxied):
    authority = make_authority(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    monkeypatch.setenv("NO_PROXY", no_proxy)
    (tmp_path / "token").write_text(TOKEN)
    certificate = authority.certify(tmp_path / "lms.pem", x509.DNSName("lms.example"))
    async with serve_tls_site(certificate) as (local_url, received), proxy(monkeypatch) as (requests, _):
        url = local_url.replace("127.0.0.1", "lms.example")
        settings = {"driver": "moodle-rest", "url": url, "token_file": tmp_path / "token"}
        trust = build_trust_config({"vpd": "999", "lms": settings})
        clock = FixedClock(datetime(2026, 3, 3, tzinfo=UTC))
        site = await create_drivers(trust, tmp_path, clock, FakeBridgeRecords(LEARNER))
        with suppress(BridgeError):  # the site is not a Moodle; only the route to it matters
            await site.accounts.check()
        await site.close()
    assert TOKEN.encode() in received[0]
    assert set(requests) == ({f"CONNECT {url.removeprefix('https://')}"} if is_proxied else set())


async def test_the_console_and_the_command_line_reach_services_without_the_proxy(monkeypatch):
    monkeypatch.setenv("ESRBRIDGE_API_TOKEN", TOKEN)
    async with proxy(monkeypatch) as (requests, port):
        url = f"http://people.example:{port}"  # the same server: a call through a proxy would name the whole URL
        await ServiceClient.over_http(url, TOKEN).call(LIST_ALL_ISSUES.on("people"))
        await Target(url, "999").read(LIST_DUE_PEOPLE)
    assert requests == ["GET /v1/attention", "GET /v1/trusts/999/people/due"]
