"""A session with a running service."""

import os
from collections.abc import Sequence
from functools import cached_property
from http import HTTPStatus

from esrbridge.settings.variables import read_variable
from esrbridge.targets.session import Session, convert_refusal
from shared.contracts.administration.console import GET_CALLER, TokenHolder
from shared.errors import BridgeError, ConfigurationError
from shared.network.service_client import ServiceClient, ServiceError
from shared.network.tls import describe_failure

MIN_TIMEOUT_SECONDS = 30.0
"""Minimum request timeout. CLI reads are allowed more time than console pages."""


class RemoteSession(Session):
    """A session that calls a service over HTTP, authenticating with ESRBRIDGE_API_TOKEN."""

    def __init__(self, url: str, trust: str, who: str) -> None:
        super().__init__(trust)
        self._url = url
        self._who = who
        self._holder: TokenHolder | ServiceError | None = None

    @cached_property
    def client(self) -> ServiceClient:
        """The HTTP client. Raises ConfigurationError if no token is set."""
        token = read_variable(os.environ, "ESRBRIDGE_API_TOKEN").strip()
        if not token:
            raise ConfigurationError("set ESRBRIDGE_API_TOKEN to your console token, or to the services' shared token")
        return ServiceClient.over_http(self._url, token, self._who, MIN_TIMEOUT_SECONDS)

    @property
    def vpd(self) -> str:
        """The VPD of the selected trust. Raises ConfigurationError if none was selected."""
        if not self.trust:
            raise ConfigurationError("--trust is required when the target is a running service")
        return self.trust

    def list_trusts(self) -> Sequence[str]:
        """Return the selected trust."""
        return [self.vpd]

    async def reaches_all_services(self) -> bool:
        """Return whether the URL is a console's."""
        return await self._fetch_holder() is not None

    async def resolve_name(self, who: str) -> str:
        """Return the name of the user's console token, if they use one."""
        holder = await self._fetch_holder() if self.trust else None
        return holder.name if holder and holder.name else who

    async def _fetch_holder(self) -> TokenHolder | None:
        """Ask once. Other services have no such route, and any other error will recur."""
        if self._holder is None:
            try:
                self._holder = await self.client.call(GET_CALLER.at(self.vpd))
            except ServiceError as error:
                self._holder = error
        return self._holder if isinstance(self._holder, TokenHolder) else None

    def convert_error(self, error: ServiceError) -> BaseException:
        """Return a refusal as a folder would report it, and any other error with its HTTP status."""
        if refusal := convert_refusal(error):
            return refusal
        if error.status == HTTPStatus.NOT_FOUND and error.detail in (None, "Not Found"):
            return BridgeError(
                "the service returned HTTP 404: it does not know your token, or does not offer this request. Use the "
                "console's address and, if that is public, a token of your own that has not been removed or replaced"
            )
        if error.status:
            return BridgeError(f"the service returned HTTP {error.status}: {error.detail or 'no reason given'}")
        if isinstance(error.__cause__, Exception):
            return BridgeError(f"the service did not respond ({describe_failure(error.__cause__)})")
        return BridgeError(error.sentence)
