"""A session with a one-shot folder, whose services run in this process."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from esrbridge.folder import select_single_vpd
from esrbridge.local_client import create_local_client
from esrbridge.tables import Tables
from esrbridge.targets.session import Session, convert_refusal
from shared.errors import BridgeError, ConfigurationError
from shared.network.service_client import ServiceClient, ServiceError

if TYPE_CHECKING:  # imports every service
    from esrbridge.embedded import Bridge

_OPTION_ERRORS: Final = {
    "'after' or 'before' is not a valid page cursor": "'--after' is not a valid page cursor",
    "'after' is not a valid page cursor": "--after is not a valid page cursor",
}
"""Error messages reworded to mention the CLI option instead of the query parameter."""


class FolderSession(Session):
    """A session that calls a folder's services in-process.

    Actions use the open bridge, and reads use the tables directly.
    """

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
        """The VPD of the selected trust, defaulting to the folder's only trust. Raises ConfigurationError."""
        return select_single_vpd(self.source.config, self.trust)

    def list_trusts(self) -> Sequence[str]:
        """Return the selected trust, or all trusts in the folder if none was selected."""
        return [trust.vpd for trust in self.source.config.trusts if self.trust in ("", trust.vpd)]

    async def wait_until_idle(self) -> None:
        """Run the bridge until it is idle."""
        if not isinstance(self.source, Tables):
            await self.source.until_idle()

    def convert_error(self, error: ServiceError) -> BaseException:
        """Convert a service error to the underlying error, dropping the HTTP details."""
        detail = error.detail
        if refusal := convert_refusal(error):
            return refusal
        if not isinstance(detail, str):
            return error.__cause__ or error
        return ConfigurationError(_OPTION_ERRORS.get(detail, detail)) if error.status < 500 else BridgeError(detail)
