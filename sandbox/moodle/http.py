"""The HTTP endpoint of the simulated Moodle: ``/webservice/rest/server.php``.

Nearly every error has HTTP status 200. A request that does not ask for JSON gets XML. A request that is too large loses
its body, and so its token.
"""

import asyncio
import json
from collections.abc import AsyncIterator
from http import HTTPStatus
from typing import Any, Final

from fastapi import FastAPI, Request, Response
from fastapi.responses import StreamingResponse
from starlette.concurrency import run_in_threadpool

from sandbox.moodle import params
from sandbox.moodle.errors import MoodleError, invalid_response
from sandbox.moodle.plugin import api
from sandbox.moodle.site import SandboxMoodle

MAX_BODY_BYTES: Final = 64 * 1024 * 1024
"""PHP's ``post_max_size``. A longer body is dropped entirely."""

_WRITES: Final = (
    "core_user_create_users",
    "core_user_update_users",
    "core_competency_grade_competency",
    "core_competency_delete_evidence",
    *(name for name, function in api.FUNCTIONS.items() if function.writes),
)
_FORM: Final = "application/x-www-form-urlencoded"
_PAGE: Final = "<!DOCTYPE html><html><body><h1>{}</h1></body></html>"


def create_app(moodle: SandboxMoodle) -> FastAPI:
    """Create the web application for a site."""
    app = FastAPI(title="Sandbox Moodle", openapi_url=None)

    @app.api_route("/webservice/rest/server.php", methods=["GET", "POST", "PUT", "DELETE", "HEAD"])
    async def server(request: Request) -> Response:
        return _outage_response(moodle) or await _handle_call(moodle, await _read_variables(moodle, request))

    return app


def _outage_response(moodle: SandboxMoodle) -> Response | None:
    """Return the response for a site-wide outage, if there is one."""
    match moodle.faults.state:
        case "maintenance-page":
            page = _PAGE.format("This site is undergoing maintenance")
            return Response(page, HTTPStatus.SERVICE_UNAVAILABLE, {"Retry-After": "300"}, "text/html")
        case "services-off":
            return Response(b"", HTTPStatus.FORBIDDEN, media_type="text/html")
        case "busy":
            return Response(_PAGE.format("Too Many Requests"), HTTPStatus.TOO_MANY_REQUESTS, media_type="text/html")
        case _:
            return None


async def _read_variables(moodle: SandboxMoodle, request: Request) -> params.Pairs:
    """Return the query and form variables. Other kinds of body, and that of a PUT, are ignored."""
    pairs = params.read_form(request.url.query.encode(), moodle.variables)
    body = await request.body()
    is_form = request.method == "POST" and request.headers.get("content-type", "").startswith(_FORM)
    return pairs + params.read_form(body, moodle.variables) if is_form and len(body) <= MAX_BODY_BYTES else pairs


async def _handle_call(moodle: SandboxMoodle, pairs: params.Pairs) -> Response:
    form = params.build_tree(pairs)
    function = str(form.get("wsfunction", ""))
    moodle.calls.append((function, len(pairs)))
    writes = function in _WRITES
    if writes and moodle.faults.late_commit:
        # The call completes after the delay even if the client has disconnected.
        await asyncio.sleep(moodle.faults.late_commit)
    as_json = form.get("moodlewsrestformat") == "json"
    try:
        result = await run_in_threadpool(moodle.call, str(form.get("wstoken", "")), form)
    except MoodleError as error:
        return _error_response(error, as_json=as_json)
    if writes and moodle.faults.invalid_responses:
        moodle.faults.invalid_responses -= 1
        return _error_response(invalid_response(), as_json=as_json)
    return (_inject_response_fault(moodle) if writes else None) or (
        _json_response(result) if as_json else _xml_response(result)
    )


def _error_response(error: MoodleError, *, as_json: bool) -> Response:
    return _json_response(error.body) if as_json else Response(error.xml, media_type="application/xml")


def _inject_response_fault(moodle: SandboxMoodle) -> Response | None:
    if moodle.faults.lose_replies:
        moodle.faults.lose_replies -= 1
        return StreamingResponse(_truncated_body(), headers={"Content-Length": "1000"}, media_type="application/json")
    if moodle.faults.proxy_pages:
        moodle.faults.proxy_pages -= 1
        return Response(_PAGE.format("504 Gateway Time-out"), HTTPStatus.GATEWAY_TIMEOUT, media_type="text/html")
    return None


async def _truncated_body() -> AsyncIterator[bytes]:
    yield b'{"warn'


def _json_response(result: Any) -> Response:  # noqa: ANN401 - any function result
    return Response(json.dumps(result, ensure_ascii=False).encode(), media_type="application/json")


def _xml_response(result: Any) -> Response:  # noqa: ANN401 - any function result
    """Return a success response as XML. Its content is irrelevant as long as it is not JSON."""
    text = json.dumps(result).replace("&", "&amp;").replace("<", "&lt;")
    head = '<?xml version="1.0" encoding="UTF-8" ?>'
    return Response(f"{head}\n<RESPONSE>{text}</RESPONSE>\n", media_type="application/xml")
