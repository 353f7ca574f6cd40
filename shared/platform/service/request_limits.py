"""Bounds what a request may send, and keeps it out of the answer. Starlette's own refusal would not name the limit."""

import json
import re
from collections.abc import Callable, Coroutine
from typing import Any, Final

from fastapi import HTTPException, Request, Response
from fastapi.exceptions import RequestValidationError
from fastapi.routing import APIRoute
from starlette.requests import ClientDisconnect
from starlette.types import Message

from shared.common.counts import format_size

MAX_ADDRESS_BYTES: Final = 32 * 1024
MAX_JSON_DEPTH: Final = 40
MAX_JSON_VALUES: Final = 400_000
"""Keys count too. Bytes alone do not bound memory: each ``{}`` takes thirty times its size."""

_MAX_QUOTED_CHARACTERS: Final = 300
_JSON_TOKEN: Final = re.compile(r'"(?:[^"\\]++|\\.)*+"?|[^\s"\[\]{},:]++|(?P<open>[\[{])|(?P<close>[\]}])', re.DOTALL)


class LimitedRoute(APIRoute):
    """The route of an operation."""

    def get_route_handler(self) -> Callable[[Request], Coroutine[Any, Any, Response]]:
        """Return FastAPI's handler, behind the operation's limits."""
        handler = super().get_route_handler()
        operation = vars(self.endpoint)["operation"]

        async def handle_request(request: Request) -> Response:
            request = limit_request(request, operation.max_body_bytes)
            try:
                if operation.method == "POST" and not operation.has_raw_body:
                    await read_json_body(request)
                return await handler(request)
            except ClientDisconnect:
                raise HTTPException(400, "the request broke off") from None
            except RequestValidationError as error:
                raise RequestValidationError(list(map(_remove_input, error.errors()))) from None

        return handle_request


def limit_request(request: Request, max_bytes: int) -> Request:
    """Return a request whose body ends in HTTPException past ``max_bytes``. Raises it now if it declares more."""
    if len(request.scope["path"]) + len(request.scope["query_string"]) > MAX_ADDRESS_BYTES:
        raise HTTPException(414, f"the address must be {format_size(MAX_ADDRESS_BYTES)} or shorter")
    too_large = f"the request must be {format_size(max_bytes)} or smaller"
    if int(request.headers.get("content-length", 0)) > max_bytes:
        raise HTTPException(413, too_large)
    received = 0

    async def receive() -> Message:
        nonlocal received
        message = await request.receive()
        received += len(message.get("body", b""))
        if received > max_bytes:
            raise HTTPException(413, too_large)
        return message

    return Request(request.scope, receive)


async def read_json_body(request: Request) -> bytes:
    """Return a body that is safe to parse, although it may not be valid JSON. Raises HTTPException."""
    body = await request.body()
    depth = values = 0
    for token in _JSON_TOKEN.finditer(body.decode(json.detect_encoding(body), "replace")):
        if token.lastgroup == "close":
            depth -= 1
        else:
            depth += token.lastgroup == "open"
            values += 1
        if depth > MAX_JSON_DEPTH:
            raise HTTPException(413, f"the request must be nested no more than {MAX_JSON_DEPTH} levels deep")
        if values > MAX_JSON_VALUES:
            raise HTTPException(413, f"the request must have no more than {MAX_JSON_VALUES:,} keys and values")
        if depth < 0:
            break  # the parser stops here too
    return body


def _remove_input(error: dict[str, Any]) -> dict[str, Any]:
    """Keep what is wrong and where. The place may be a key that the caller made up."""
    place = [part[:_MAX_QUOTED_CHARACTERS] if isinstance(part, str) else part for part in error["loc"]]
    return {"type": error["type"], "loc": place, "msg": error["msg"][:_MAX_QUOTED_CHARACTERS]}
