"""One service, running as it does in a container, but in this process and without a socket."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Any
from unittest.mock import patch

import httpx2
import uvicorn
from fastapi import FastAPI
from sqlalchemy.engine import make_url

from shared.common.credentials import CREDENTIAL_HEADER, RELAY_KEY_HEADER, SIGN_IN
from shared.common.structured_logging import configure_logging
from shared.config import BridgeConfig
from shared.config.console import ConsoleSettings
from shared.db.migrate import login
from shared.platform.service.runtime import make_app
from shared.settings.config_source import StaticConfigSource
from shared.settings.environment import Settings
from tests.support.cli import run_cli
from tests.support.serving import open_listener
from tests.support.trust_settings import build_trust_config
from tests.support.waiting import eventually

TOKEN = "a token for tests"
RELAY_KEY = "the key with which the console vouches for its users"
OPERATOR = "an-operator"
OPERATOR_TOKEN = "the-token-of-an-operator-in-tests"
TRUSTS = ("991", "992")


@dataclass(frozen=True, slots=True)
class RunningService:
    """A running service.

    ``client`` sends the shared token, and ``anonymous`` sends none. ``relayed`` calls as the console does for a user
    whom it has verified, so it may decide, unless the service follows its settings. The console itself is called with
    the token of ``OPERATOR``, which a test's own settings get from ``write_operator_token``.
    """

    app: FastAPI
    client: httpx2.AsyncClient
    anonymous: httpx2.AsyncClient
    relayed: httpx2.AsyncClient

    async def wait_for_json(self, path: str, accept: Callable[[Any], object]) -> Any:
        """Poll a route until ``accept`` is true of its body. Health routes have a body with status 503 too."""

        async def fetch_body() -> Any:
            response = await self.client.get(path)
            return (response if path.startswith("/health/") else response.raise_for_status()).json()

        return await eventually(fetch_body, accept, ignoring=httpx2.HTTPStatusError)

    async def wait_for_status(self, path: str, status: int) -> httpx2.Response:
        return await eventually(lambda: self.client.get(path), lambda response: response.status_code == status)


@asynccontextmanager
async def running(
    service: str,
    *,
    database: str,
    password: str,
    broker: str,
    files: Path,
    token: str = TOKEN,
    config: BridgeConfig | None = None,
    follows: bool = False,
    claim_seconds: float = 15.0,
    every_record: bool = False,
    public_port: int | None = None,
) -> AsyncIterator[RunningService]:
    """Run a service. With ``follows``, it reads ``bridge.yaml`` in ``files`` and reloads it when it changes."""
    settings = Settings(
        database_url=make_url(database)
        .set(username=login(service), password=password)
        .render_as_string(hide_password=False),
        broker_url=broker,
        config=files / "bridge.yaml",
        files=files,
        archive=files / "archive",
        api_token=token,
        scan_seconds=0.15,
        settle_seconds=0,
        claim_seconds=claim_seconds,
        every_record=every_record,
        public_port=public_port,
    )
    if not (follows or config):
        console = ConsoleSettings(tokens=[write_operator_token(files)] if service == "console" else [])
        config = BridgeConfig(trusts=tuple(build_trust_config(vpd=vpd) for vpd in TRUSTS), console=console)
    with patch("shared.platform.service.runtime.StaticConfigSource", _create_static_source):
        app = make_app(service, import_module(f"services.{service}.main").build, settings, config)
    vouched = bearer(token) | {CREDENTIAL_HEADER: SIGN_IN, RELAY_KEY_HEADER: RELAY_KEY}
    if service == "console":
        vouched = bearer(OPERATOR_TOKEN)
    transport = httpx2.ASGITransport(app, raise_app_exceptions=False)
    async with (
        app.router.lifespan_context(app),
        httpx2.AsyncClient(transport=transport, base_url="http://service", headers=bearer(token)) as client,
        httpx2.AsyncClient(transport=transport, base_url="http://service") as anonymous,
        httpx2.AsyncClient(transport=transport, base_url="http://service", headers=vouched) as relayed,
    ):
        yield RunningService(app, client, anonymous, relayed)


def write_operator_token(folder: Path) -> dict[str, Any]:
    """Return an entry of ``console.tokens`` that may decide everything, and write its file."""
    path = folder / "operator-token"
    path.write_text(OPERATOR_TOKEN)
    grant = {"trust": "*", "roles": ["operator", "learning manager", "approver", "auditor"]}
    return {"name": OPERATOR, "token_file": str(path), "grants": [grant]}


def _create_static_source(config: BridgeConfig) -> StaticConfigSource:
    source = StaticConfigSource(config)
    source.relay_key = RELAY_KEY
    return source


def bearer(token: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"}


@dataclass(frozen=True, slots=True)
class ServiceAddress:
    """The URL of a listening service, for running commands against it."""

    url: str
    token: str = TOKEN

    async def run(self, command: str, *options: str) -> str:
        """Run ``esrbridge`` against it as an operator does; return what it printed."""
        configure_logging("tests")  # by default the service would log to standard output, which the command captures
        arguments = (*command.split(), self.url, *options)
        return (await asyncio.to_thread(run_cli, *arguments, env={"ESRBRIDGE_API_TOKEN": self.token})).stdout


@asynccontextmanager
async def listening(service: RunningService, token: str = TOKEN) -> AsyncIterator[ServiceAddress]:
    """Expose a running service on a port, for other processes."""
    with open_listener() as listener:
        server = uvicorn.Server(uvicorn.Config(service.app, lifespan="off", log_config=None))
        serving = asyncio.create_task(server.serve([listener]))
        try:
            yield ServiceAddress(f"http://127.0.0.1:{listener.getsockname()[1]}", token)
        finally:
            server.should_exit = True
            await serving
