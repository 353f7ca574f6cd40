"""Serves the OpenAPI document of the console's address.

It describes the handlers of all six services, which the console cannot import. It is therefore built with the
reference, and installed with the manual.
"""

import json
from functools import cache
from typing import Final

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from services.console.web.manual import DOCS
from shared.platform.service.ports import HEALTH_ROUTE, is_api_path, is_on_public_port


def _get_document(request: Request) -> Response:
    return Response(_render(is_public=is_on_public_port(request.scope)), media_type="application/json")


@cache
def _render(*, is_public: bool) -> bytes:
    document = json.loads((DOCS / "openapi/console.json").read_bytes())
    if is_public:
        document["paths"] = {path: methods for path, methods in document["paths"].items() if _is_public(path)}
    return json.dumps(document).encode()


def _is_public(path: str) -> bool:
    return is_api_path(path) or ("GET", path) == HEALTH_ROUTE


DOCUMENT_ROUTE: Final = Route("/openapi.json", _get_document)
"""Needs no token, because it is the same for every installation."""
