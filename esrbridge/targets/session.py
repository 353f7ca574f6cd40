"""A connection to a target that lasts for one command."""

import re
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from http import HTTPStatus
from typing import Any, Final, ParamSpec, TypeVar

from shared.contracts.base import TRUST
from shared.contracts.operation import Operation
from shared.errors import BridgeError, ConfigurationError, DecisionError, NoSuchPersonError, UnclearPersonError
from shared.network.service_client import ServiceClient, ServiceError

Fields = ParamSpec("Fields")
Result = TypeVar("Result")


_ERROR_CODE: Final = re.compile(r"[A-Z_]+: ")


class _CodedRefusalError(DecisionError):
    """A refusal whose text already starts with its error code."""

    def __str__(self) -> str:
        return self.sentence


def convert_refusal(error: ServiceError) -> BridgeError | None:
    """Return a service's refusal of an action or of its fields without the HTTP details, or None for other errors."""
    detail = error.detail
    if isinstance(detail, list):  # never include the values
        return ConfigurationError("; ".join(f"{field['loc'][-1]}: {field['msg']}" for field in detail))
    for kind in (NoSuchPersonError, UnclearPersonError):
        if isinstance(detail, str) and detail.startswith(f"{kind.code}: "):
            return kind(detail.removeprefix(f"{kind.code}: "))
    if error.status == HTTPStatus.CONFLICT and isinstance(detail, str):
        return _CodedRefusalError(detail) if _ERROR_CODE.match(detail) else DecisionError(detail)
    return None


class Session(ABC):
    """Base class for calling operations on a trust.

    The session supplies the VPD, so callers pass only the remaining path parameters.
    """

    def __init__(self, trust: str) -> None:
        self.trust = trust
        """The VPD selected by the user, or an empty string."""

    @property
    @abstractmethod
    def client(self) -> ServiceClient:
        """The client for the target's services."""

    @property
    @abstractmethod
    def vpd(self) -> str:
        """The VPD to use for calls. Raises ConfigurationError if the user must select one."""

    @abstractmethod
    def list_trusts(self) -> Sequence[str]:
        """Return the VPDs of the trusts to search."""

    @abstractmethod
    def convert_error(self, error: ServiceError) -> BaseException:
        """Convert a service error to the exception that the command should report."""

    async def reaches_all_services(self) -> bool:
        """Return whether the target is a folder or a console, and not one of the other services."""
        return True

    async def resolve_name(self, who: str) -> str:
        """Return the name under which the user with this login name acts."""
        return who

    async def wait_until_idle(self) -> None:  # noqa: B027 - running services do this work themselves
        """Process any work triggered by an action."""

    async def call(
        self, operation: Operation[Fields, Result], /, *args: Fields.args, **fields: Fields.kwargs
    ) -> Result:
        """Call an operation for the session's trust. Raises BridgeError."""
        return await self.call_for(self.vpd if operation.path.startswith(TRUST) else "", operation, *args, **fields)

    async def call_for(
        self, vpd: str, operation: Operation[Fields, Result], /, *args: Fields.args, **fields: Fields.kwargs
    ) -> Result:
        """Call an operation for the given trust.

        Pass an empty ``vpd`` if the route is not trust-specific. Raises BridgeError.
        """
        if vpd:
            operation = replace(operation, path_values=(vpd, *operation.path_values))
        if operation.method == "POST" and "who" in fields:
            fields["who"] = await self.resolve_name(str(fields["who"]))
        try:
            return await self.client.call(operation, *args, **fields)
        except ServiceError as error:
            raise self.convert_error(error) from None

    async def upload(
        self, operation: Operation[Fields, Result], content: bytes, /, *args: Fields.args, **fields: Fields.kwargs
    ) -> Result:
        """Send a file to the session's trust. Raises BridgeError."""
        try:
            return await self.client.upload(operation.at(self.vpd), content, *args, **fields)
        except ServiceError as error:
            raise self.convert_error(error) from None

    async def download(
        self, operation: Operation[Fields, Any], /, *args: Fields.args, **fields: Fields.kwargs
    ) -> bytes:
        """Return the file with which the session's trust answers. Raises BridgeError."""
        if "who" in fields:
            fields["who"] = await self.resolve_name(str(fields["who"]))
        try:
            return await self.client.download(operation.at(self.vpd), *args, **fields)
        except ServiceError as error:
            raise self.convert_error(error) from None

    async def stream(
        self, operation: Operation[Fields, Any], /, *args: Fields.args, **fields: Fields.kwargs
    ) -> AsyncIterator[bytes]:
        """Yield the parts of a large file with which the session's trust answers. Raises BridgeError."""
        operation = replace(operation, path_values=(self.vpd, *operation.path_values))
        try:
            async for part in self.client.stream(operation, *args, **fields):
                yield part
        except ServiceError as error:
            raise self.convert_error(error) from None

    async def fetch_json(
        self, operation: Operation[Fields, Any], /, *args: Fields.args, **fields: Fields.kwargs
    ) -> Any:  # noqa: ANN401 - JSON
        """Call an operation and return its response as JSON, for printing. Raises BridgeError."""
        return operation.to_json(await self.call(operation, *args, **fields))
