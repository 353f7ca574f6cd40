"""A session with a one-shot folder, whose services run in this process."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from esrbridge.folder import select_single_vpd
from esrbridge.local_client import create_local_client
from esrbridge.tables import Tables
from esrbridge.targets.session import Session
from shared.errors import BridgeError, ConfigurationError, DecisionError
from shared.network.service_client import ServiceClient, ServiceError

if TYPE_CHECKING:  # imports every service
    from esrbridge.embedded import Bridge

_ERROR_CODE: Final = re.compile(r"[A-Z_]+: ")

_OPTION_ERRORS: Final = {
    "'after' or 'before' is not a valid page cursor": "'--after' is not a valid page cursor",
    "'after' is not a valid page cursor": "--after is not a valid page cursor",
}
"""Refusals that name a query parameter, reworded to name the command's option."""


class _CodedRefusalError(DecisionError):
    """A refusal whose text already starts with its error code."""

    def __str__(self) -> str:
        return self.sentence


class FolderSession(Session):
    """Calls the routes of a folder's services: of its open bridge for an action, or over its tables for a read."""

    def __init__(self, source: Bridge | Tables, trust: str, who: str) -> None:
        super().__init__(trust)
        self.source = source
        self._client = create_local_client(source, who)

    @property
    def client(self) -> ServiceClient:
        """The in-process client."""
        return self._client

    @property
    def vpd(self) -> str:
        """The trust that the user named, or the folder's only one. Raises ConfigurationError."""
        return select_single_vpd(self.source.config, self.trust)

    def list_trusts(self) -> Sequence[str]:
        """Return the trust that the user named, or all of the folder's."""
        return [trust.vpd for trust in self.source.config.trusts if self.trust in ("", trust.vpd)]

    def list_services_with_step(self, step: str) -> Sequence[str]:
        """Return the services of the open bridge that have a scheduled step."""
        components = {} if isinstance(self.source, Tables) else self.source.components
        return [
            name for name, service in components.items() if service.nights and step in service.nights.steps(self.vpd)
        ]

    async def wait_until_idle(self) -> None:
        """Run the bridge until nothing is left to do."""
        if not isinstance(self.source, Tables):
            await self.source.until_idle()

    def convert_error(self, error: ServiceError) -> BaseException:
        """Return the service's own error, without a mention of HTTP."""
        detail = error.detail
        if isinstance(detail, list):  # invalid fields; their values are never quoted
            return ConfigurationError("; ".join(f"{field['loc'][-1]}: {field['msg']}" for field in detail))
        if not isinstance(detail, str):
            return error.__cause__ or error
        if error.status == 409:
            return _CodedRefusalError(detail) if _ERROR_CODE.match(detail) else DecisionError(detail)
        return ConfigurationError(_OPTION_ERRORS.get(detail, detail)) if error.status < 500 else BridgeError(detail)
