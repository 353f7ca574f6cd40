"""A session with a running service."""

import os
from collections.abc import Sequence
from functools import cached_property

from esrbridge.targets.session import Session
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

    @cached_property
    def client(self) -> ServiceClient:
        """The HTTP client. Raises ConfigurationError if no token is set."""
        token = os.environ.get("ESRBRIDGE_API_TOKEN", "").strip()
        if not token:
            raise ConfigurationError("set ESRBRIDGE_API_TOKEN to the services' shared token")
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

    def convert_error(self, error: ServiceError) -> BaseException:
        """Return an error with the HTTP status and the service's reason."""
        if error.status:
            return BridgeError(f"the service returned HTTP {error.status}: {error.detail or 'no reason given'}")
        if isinstance(error.__cause__, Exception):
            return BridgeError(f"the service did not respond ({describe_failure(error.__cause__)})")
        return BridgeError(error.sentence)
