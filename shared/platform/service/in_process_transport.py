"""Passes requests to an app in the same process. Unlike the library's transport, it can stream a response."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress

import httpx2
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from shared.network.service_client import STREAMED


class InProcessTransport(httpx2.AsyncBaseTransport):
    """Calls an ASGI app."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        """Return the response, or for a streamed request its beginning."""
        if not request.extensions.get(STREAMED):
            return await httpx2.ASGITransport(self._app).handle_async_request(request)
        body = _StreamedBody(self._app, request)
        start = await body.receive()
        return httpx2.Response(start["status"], headers=start["headers"], stream=body)


class _StreamedBody(httpx2.AsyncByteStream):
    """Runs the app in a task, which waits until each of its messages has been taken."""

    def __init__(self, app: ASGIApp, request: httpx2.Request) -> None:
        self._app = app
        self._messages: asyncio.Queue[Message | Exception] = asyncio.Queue(maxsize=1)
        self._task = asyncio.create_task(self._serve(request))

    async def _serve(self, request: httpx2.Request) -> None:
        async def divert(scope: Scope, receive: Receive, send: Send) -> None:
            async def forward(message: Message) -> None:
                await self._messages.put(message)
                await send({**message, "body": b""})

            await self._app(scope, receive, forward)

        try:
            await httpx2.ASGITransport(divert).handle_async_request(request)
        except Exception as error:  # noqa: BLE001 - the reader raises it
            await self._messages.put(error)

    async def receive(self) -> Message:
        message = await self._messages.get()
        if isinstance(message, Exception):
            raise message
        return message

    async def __aiter__(self) -> AsyncIterator[bytes]:
        has_more = True
        while has_more:
            message = await self.receive()
            has_more = message.get("more_body", False)
            yield message.get("body", b"")
        await self._task

    async def aclose(self) -> None:
        self._task.cancel()
        with suppress(asyncio.CancelledError):
            await self._task
