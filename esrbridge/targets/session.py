"""An open connection to a target, for the duration of one command."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, ParamSpec, TypeVar

from shared.contracts.base import TRUST
from shared.contracts.operation import Operation
from shared.network.service_client import ServiceClient, ServiceError

Fields = ParamSpec("Fields")
Result = TypeVar("Result")


class Session(ABC):
    """Calls operations for a trust. The session fills in the VPD, so callers give only the other path parameters."""

    def __init__(self, trust: str) -> None:
        self.trust = trust
        """The VPD that the user named, or empty."""

    @property
    @abstractmethod
    def client(self) -> ServiceClient:
        """The client for the target's services."""

    @property
    @abstractmethod
    def vpd(self) -> str:
        """The trust that calls are for. Raises ConfigurationError if the user has to name one."""

    @abstractmethod
    def list_trusts(self) -> Sequence[str]:
        """Return the trusts that a search covers."""

    @abstractmethod
    def convert_error(self, error: ServiceError) -> BaseException:
        """Return a failed call as the error that the command prints."""

    def list_services_with_step(self, step: str) -> Sequence[str]:
        """Return the services that may have a scheduled step. A URL has one service, whatever its name."""
        return ["service"]

    async def wait_until_idle(self) -> None:  # noqa: B027 - running services do this work themselves
        """Do the work that follows from an action."""

    async def call(
        self, operation: Operation[Fields, Result], /, *args: Fields.args, **fields: Fields.kwargs
    ) -> Result:
        """Call an operation for the session's trust. Raises BridgeError."""
        return await self.call_for(self.vpd if operation.path.startswith(TRUST) else "", operation, *args, **fields)

    async def call_for(
        self, vpd: str, operation: Operation[Fields, Result], /, *args: Fields.args, **fields: Fields.kwargs
    ) -> Result:
        """Call an operation for another trust; ``vpd`` is empty if the route has none. Raises BridgeError."""
        if vpd:
            operation = replace(operation, path_values=(vpd, *operation.path_values))
        try:
            return await self.client.call(operation, *args, **fields)
        except ServiceError as error:
            raise self.convert_error(error) from None

    async def fetch_json(
        self, operation: Operation[Fields, Any], /, *args: Fields.args, **fields: Fields.kwargs
    ) -> Any:  # noqa: ANN401 - JSON
        """Call an operation and return its response as JSON, for printing. Raises BridgeError."""
        return operation.to_json(await self.call(operation, *args, **fields))
