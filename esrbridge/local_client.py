"""The typed client for a folder's embedded bridge."""

from esrbridge.embedded import Bridge
from shared.network.service_client import ServiceClient
from shared.service.in_process import connect_in_process


def create_local_client(bridge: Bridge, who: str = "") -> ServiceClient:
    """Return a client that calls the bridge's services in this process. A service's routes are built on first use."""
    return ServiceClient(
        lambda name: connect_in_process(bridge.components[name], bridge.readers[name], bridge.config.trusts), who
    )
