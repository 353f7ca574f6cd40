"""The declaration of a route, from which the server, the client, OpenAPI and the audit trail all work."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, Final, Generic, Literal, ParamSpec, Self, TypeVar
from urllib.parse import quote

from pydantic import TypeAdapter

from shared.contracts.base import RequestModel

Fields = ParamSpec("Fields")
Result_co = TypeVar("Result_co", covariant=True)

READ_TIMEOUT_SECONDS: Final = 10.0
SLOW_TIMEOUT_SECONDS: Final = 200.0
"""For actions and long reads. It exceeds the 150 seconds for which a scheduled step may run."""

_PATH_PARAMETER: Final = re.compile(r"\{(\w+)(?::path)?\}")


@dataclass(frozen=True, slots=True)
class Audit:
    """How an operation appears in the audit trail. Templates name path parameters and request fields.

    A subject holds IDs only. If it comes out empty, the keyed hashes of ``people`` are used, or else ``default``.
    """

    action: str
    subject: str = ""
    people: tuple[str, ...] = ()
    """The parameters that hold person IDs."""
    default: str = ""
    only_if: str = ""
    """The flag that makes a read a view of personal data."""
    stored_by_handler: bool = False
    """The handler stores the entry in the action's own transaction, so only failures are left to record."""

    def applies_to(self, values: Mapping[str, Any]) -> bool:
        """Whether a request with these parameters is audited."""
        return not self.only_if or bool(values.get(self.only_if))


@dataclass(frozen=True, slots=True)
class Operation(Generic[Fields, Result_co]):
    """A route of a service. ``service`` is empty where several services have the route; see ``on``."""

    service: str
    method: Literal["GET", "POST"]
    path: str
    request: Callable[Fields, RequestModel]
    response: type[Result_co]
    audit: Audit | None = None
    status: int = 200
    slow: bool = False
    path_values: tuple[str, ...] = ()

    @property
    def timeout_seconds(self) -> float:
        """How long a client waits for the response."""
        return SLOW_TIMEOUT_SECONDS if self.slow or self.method != "GET" else READ_TIMEOUT_SECONDS

    @property
    def path_parameters(self) -> dict[str, str]:
        """The values given to ``at``, by name. Raises ValueError if there are too many or too few."""
        return dict(zip(_PATH_PARAMETER.findall(self.path), self.path_values, strict=True))

    @property
    def url(self) -> str:
        """The path with its parameters filled in."""
        values = self.path_parameters
        return _PATH_PARAMETER.sub(lambda match: _quote_segment(values[match[1]]), self.path)

    def at(self, *values: object) -> Self:
        """Return the operation with further path parameters filled in, in the path's order."""
        return replace(self, path_values=(*self.path_values, *map(str, values)))

    def on(self, service: str) -> Self:
        """Return a common operation addressed to one service."""
        return replace(self, service=service)

    def parse(self, data: object) -> Result_co:
        """Return JSON as the response model. Raises pydantic's ValidationError."""
        result: Result_co = _get_adapter(self.response).validate_python(data)  # type: ignore[arg-type]
        return result

    def to_json(self, result: object) -> Any:  # noqa: ANN401 - JSON
        """Return a response as the service sent it."""
        return _get_adapter(self.response).dump_python(result, mode="json", exclude_unset=True)  # type: ignore[arg-type]


AnyOperation = Operation[..., Any]


@cache
def _get_adapter(response: type[Any]) -> TypeAdapter[Any]:
    return TypeAdapter(response)


def _quote_segment(value: str) -> str:
    """Escape a value, dots included where a client would otherwise resolve them as a relative path."""
    return value.replace(".", "%2E") if value in (".", "..") else quote(value, safe="")
