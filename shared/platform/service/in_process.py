"""Calls a service's HTTP routes within the same process."""

from collections.abc import Sequence

import httpx2
from fastapi import FastAPI

from shared.config import TrustConfig
from shared.contracts.operation import READ_TIMEOUT_SECONDS
from shared.db.engine import TrustReader
from shared.network.http_client import create_internal_client
from shared.platform.service.component import Component
from shared.platform.service.in_process_transport import InProcessTransport
from shared.platform.service.web import add_api_routes


def connect_in_process(component: Component, reader: TrustReader, trusts: Sequence[TrustConfig]) -> httpx2.AsyncClient:
    """Create an in-process HTTP client for a component's API.

    No token is needed, because the caller's current credential is used.
    """
    app = FastAPI(openapi_url=None)
    add_api_routes(app, component, reader, lambda: trusts, guard=None)
    transport = InProcessTransport(app)
    return create_internal_client(
        timeout=READ_TIMEOUT_SECONDS, transport=transport, base_url=f"http://{component.name}"
    )
