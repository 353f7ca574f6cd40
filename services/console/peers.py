"""How the console reaches the other services."""

from typing import Final

from shared.network.service_client import ServiceClient
from shared.platform.service.component import Context

SERVICES: Final = ("ingest", "people", "competency", "outbound", "confirmations")
"""The other services, in the order in which data passes through them."""


def create_peer_client(context: Context) -> ServiceClient:
    """Return a client that calls the services in this process if they run here, and otherwise over HTTP."""
    if context.peers is not None:
        return ServiceClient(context.peers)
    return ServiceClient.over_http(context.config.console.services.model_dump(), context.api_token)
