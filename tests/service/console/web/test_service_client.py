"""The console's service client: supported operations, token handling and error translation."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import uvicorn
from fastapi import FastAPI, HTTPException, Request, Response

from services.console.peers import SERVICES
from shared.contracts.administration import common
from shared.contracts.base import NoParameters
from shared.contracts.completions import confirmations
from shared.contracts.feeds import ingest
from shared.contracts.lms import accounts
from shared.contracts.operation import Operation
from shared.network.service_client import NotFoundError, ServiceClient, ServiceUnavailableError
from tests.service.conftest import Serve
from tests.support.waiting import eventually

OPERATIONS = {
    "ingest": [ingest.LIST_FILES, ingest.LIST_ALARMS],
    "confirmations": [confirmations.LIST_NIGHTS, confirmations.LIST_REFUSALS],
    "outbound": [accounts.LIST_ACCOUNTS, accounts.LIST_MATCHES, accounts.GET_LMS_STATUS],
}
ECHO = Operation("ingest", "GET", "/v1/trusts/991/{name}", NoParameters, dict)
"""An operation that the echo app responds to."""


@pytest.mark.parametrize("service", SERVICES)
async def test_each_service_supports_the_operations_the_console_calls(serve: Serve, service: str) -> None:
    async with serve(service) as running:
        client, night = ServiceClient(lambda _: running.client), common.GET_NIGHT.on(service).at("991")
        for operation in OPERATIONS.get(service, []):
            assert await client.call(operation.at("991")) is not None
        assert (await client.call(night)).late == []
        if service == "ingest":
            for operation in (ingest.GET_FILE.at("991", "none.csv"), ingest.GET_LINE.at("991", "none.csv", 1)):
                with pytest.raises(NotFoundError):
                    await client.call(operation)
        with pytest.raises(ServiceUnavailableError):
            await ServiceClient(lambda _: running.anonymous).call(night)


@asynccontextmanager
async def serve_app(app: FastAPI) -> AsyncIterator[str]:
    server = uvicorn.Server(uvicorn.Config(app, host="127.0.0.1", port=0, log_config=None, lifespan="off"))
    task = asyncio.create_task(server.serve())
    await eventually(lambda: server.started)
    try:
        yield f"http://127.0.0.1:{server.servers[0].sockets[0].getsockname()[1]}"
    finally:
        server.should_exit = True
        await task


def echo_app() -> FastAPI:
    app = FastAPI()

    @app.get("/v1/trusts/{vpd}/{path:path}")
    def echo(vpd: str, path: str, request: Request) -> Any:
        if path == "broken":
            return Response("<html>", media_type="text/html")
        if path.isdecimal():
            raise HTTPException(int(path))
        echoed = {"vpd": vpd, "path": path, "query": dict(request.query_params), "raw": str(request.url.path)}
        return echoed | {"token": request.headers.get("authorization")}

    return app


async def test_requests_carry_the_token_and_escape_path_parameters() -> None:
    async with serve_app(echo_app()) as url:
        client = ServiceClient.over_http(url, "the shared token")
        echoed = await client.call(ECHO.at("a b?c#d"), since="2026-03-04")
        assert echoed["token"] == "Bearer the shared token"
        assert (echoed["path"], echoed["query"]) == ("a b?c#d", {"since": "2026-03-04"})


async def test_failures_raise_not_found_or_service_unavailable() -> None:
    async with serve_app(echo_app()) as url:
        client = ServiceClient.over_http(url, "the shared token")
        with pytest.raises(NotFoundError):
            await client.call(ECHO.at("404"))
        for path in ("401", "403", "500", "503", "broken"):
            with pytest.raises(ServiceUnavailableError, match="ingest"):
                await client.call(ECHO.at(path))
    with pytest.raises(ServiceUnavailableError, match="did not respond"):
        await client.call(ECHO.at("files"))
