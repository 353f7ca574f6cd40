"""Reaches a service's digests and resync over HTTP. In a folder, its republisher is called directly."""

from base64 import b64decode
from typing import Protocol

from shared.network.service_client import ServiceClient
from shared.platform.republish.digests import Digests


class Peer(Protocol):
    """What the comparison needs of a service."""

    async def read_digests(self, vpd: str) -> Digests | None:
        """Return its digests, or None while it has so much to do that they would mislead."""

    async def request(self, vpd: str, who: str, why: str) -> object:
        """Start republishing the trust's state."""


class RemotePeer:
    """A service in another process. Its methods raise ServiceError."""

    def __init__(self, client: ServiceClient, service: str) -> None:
        self._client = client
        self._service = service

    async def read_digests(self, vpd: str) -> Digests | None:
        """See ``Peer``."""
        from shared.contracts.administration import common  # noqa: PLC0415

        response = await self._client.call(common.GET_DIGESTS.on(self._service).at(vpd))
        if response.digests is None:
            return None
        return {name: b64decode(digests) for name, digests in response.digests.items()}

    async def request(self, vpd: str, who: str, why: str) -> object:
        """See ``Peer``."""
        from shared.contracts.administration import common  # noqa: PLC0415

        return await self._client.call(common.START_RESYNC.on(self._service).at(vpd), who=who, why=why)
