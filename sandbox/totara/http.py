"""The HTTP endpoints of the simulated Totara: OAuth tokens and GraphQL.

As in the product, errors have status 200, except the rate limit (429), a wrong method or a disabled API (400)
and an outage (503).
"""

import base64
import binascii
import json
from typing import Any, Final
from urllib.parse import parse_qs

from fastapi import FastAPI, Request, Response
from fastapi.responses import JSONResponse

from sandbox.totara.site import SandboxTotara

TOKEN_PATH: Final = "/totara/oauth2/token.php"  # noqa: S105 - a path
API_PATH: Final = "/api/graphql.php"


def create_app(site: SandboxTotara) -> FastAPI:
    """Create the web application for a site."""
    app = FastAPI(title="Sandbox Totara", openapi_url=None)

    @app.api_route(TOKEN_PATH, methods=["GET", "POST"])
    async def token(request: Request) -> Response:
        if site.settings.out:
            return _unavailable_response()
        form = _parse_form(request, await request.body())
        result = site.token(form.get("client_id", ""), form.get("client_secret", ""), form.get("grant_type", ""))
        return Response(json.dumps(result), media_type="text/html")

    @app.api_route(API_PATH, methods=["GET", "POST"])
    async def api(request: Request) -> Response:
        if site.settings.out:
            return _unavailable_response()
        if request.method != "POST":
            return JSONResponse({"message": "Invalid webapi request, only POST method is allowed"}, 400)
        body = await request.body()
        if (refusal := _refuse_at_gateway(site, body)) is not None:
            return refusal
        if not site.admit():
            return Response("Too many requests", 429)
        result = site.call(request.headers.get("authorization", ""), _parse_json(body))
        if site.settings.lose_replies and b"mutation" in body:
            site.settings.lose_replies -= 1
            return Response("Gateway Timeout", 504)  # simulate a reverse proxy timeout
        return JSONResponse(result)

    return app


def _refuse_at_gateway(site: SandboxTotara, body: bytes) -> Response | None:
    """Return the error of a disabled API, or of a simulated web server or gateway, otherwise None."""
    settings = site.settings
    if not settings.api_enabled:
        return JSONResponse({"errors": [{"message": "Feature api is not available."}]}, 400)
    if settings.gateway_responses:
        (status, headers), settings.gateway_responses = settings.gateway_responses[0], settings.gateway_responses[1:]
        return Response("Gateway error page", status, headers)
    if settings.max_request_bytes is not None and len(body) > settings.max_request_bytes:
        return Response("Request Entity Too Large", 413)
    return None


def _unavailable_response() -> Response:
    return Response("Service Unavailable", 503)


def _parse_form(request: Request, body: bytes) -> dict[str, str]:
    """Parse the form fields, including any Basic authentication credentials. JSON bodies are not supported."""
    form = {name: values[-1] for name, values in parse_qs(body.decode(errors="replace")).items()}
    scheme, _, text = request.headers.get("authorization", "").partition(" ")
    if scheme == "Basic":
        try:
            client, _, secret = base64.b64decode(text, validate=True).decode().partition(":")
        except (binascii.Error, UnicodeDecodeError):
            return form
        form |= {"client_id": client, "client_secret": secret}
    return form


def _parse_json(body: bytes) -> Any:  # noqa: ANN401
    try:
        return json.loads(body)
    except ValueError:
        return None
