"""The console's service client: supported operations, token handling and error translation."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import uvicorn
from fastapi import FastAPI, HTTPException, Request, Response

from services.console.peers import SERVICES
from shared.contracts import accounts, common, confirmations, ingest
from shared.contracts.base import NoParameters
from shared.contracts.operation import Operation
from shared.network.service_client import NotFoundError, ServiceClient, ServiceUnavailableError
from tests.service.conftest import Serve
from tests.support.waiting import eventually

ASKED = {
    "ingest": [ingest.LIST_FILES, ingest.LIST_ALARMS],
    "confirmations": [confirmations.LIST_NIGHTS, confirmations.LIST_REFUSALS],
    "outbound": [accounts.LIST_GUARD_DAYS, accounts.LIST_MATCHES, accounts.GET_LMS_STATUS],
}
ECHO = Operation("ingest", "GET", "/v1/trusts/991/{name}", NoParameters, dict)
"""An operation that the echo app responds to."""


@pytest.mark.parametrize("service", SERVICES)
async def test_each_service_answers_what_the_console_asks_of_it(serve: Serve, service: str) -> None:
    async with serve(service) as running:
        client, night = ServiceClient(lambda _: running.client), common.GET_NIGHT.on(service).at("991")
        for operation in ASKED.get(service, []):
            assert await client.call(operation.at("991")) is not None
        assert (await client.call(night)).late == []
        if service == "ingest":
            for operation in (ingest.GET_FILE.at("991", "none.csv"), ingest.GET_LINE.at("991", "none.csv", 1)):
                with pytest.raises(NotFoundError):
                    await client.call(operation)
        with pytest.raises(ServiceUnavailableError):
            await ServiceClient(lambda _: running.stranger).call(night)


@asynccontextmanager
async def listening(app: FastAPI) -> AsyncIterator[str]:
    server = uvicorn.Server(uvicorn.Config(app, host="127.0.0.1", port=0, log_config=None, lifespan="off"))
    task = asyncio.create_task(server.serve())
    await eventually(lambda: server.started)
    try:
        yield f"http://127.0.0.1:{server.servers[0].sockets[0].getsockname()[1]}"
    finally:
        server.should_exit = True
        await task


def other() -> FastAPI:
    app = FastAPI()

    @app.get("/v1/trusts/{vpd}/{path:path}")
    def answer(vpd: str, path: str, request: Request) -> Any:
        if path == "broken":
            return Response("<html>", media_type="text/html")
        if path.isdecimal():
            raise HTTPException(int(path))
        said = {"vpd": vpd, "path": path, "query": dict(request.query_params), "raw": str(request.url.path)}
        return said | {"token": request.headers.get("authorization")}

    return app


async def test_the_token_goes_with_each_question_and_names_are_kept_whole() -> None:
    async with listening(other()) as url:
        client = ServiceClient.over_http(url, "the shared token")
        said = await client.call(ECHO.at("a b?c#d"), since="2026-03-04")
        assert said["token"] == "Bearer the shared token"
        assert (said["path"], said["query"]) == ("a b?c#d", {"since": "2026-03-04"})


async def test_what_is_not_there_and_what_goes_wrong_is_said() -> None:
    async with listening(other()) as url:
        client = ServiceClient.over_http(url, "the shared token")
        with pytest.raises(NotFoundError):
            await client.call(ECHO.at("404"))
        for path in ("401", "403", "500", "503", "broken"):
            with pytest.raises(ServiceUnavailableError, match="ingest"):
                await client.call(ECHO.at(path))
    with pytest.raises(ServiceUnavailableError, match="did not respond"):
        await client.call(ECHO.at("files"))
