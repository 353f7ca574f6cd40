"""Creates the client with which one service calls the others."""

from shared.network.service_client import ServiceClient
from shared.platform.service.component import Context


def create_peer_client(context: Context) -> ServiceClient:
    """Create a client that calls the services in-process if they are embedded, or over HTTP otherwise."""
    if context.peers is not None:
        return ServiceClient(context.peers, relay_key=context.relay_key)
    urls = context.config.console.services.model_dump()
    return ServiceClient.over_http(urls, context.api_token, relay_key=context.relay_key)
