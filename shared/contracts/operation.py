"""Route declarations shared by the server, the client, the OpenAPI schema and the audit trail."""

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, Final, Generic, Literal, ParamSpec, Self, TypeVar, cast
from urllib.parse import quote

from pydantic import TypeAdapter

from shared.contracts.base import RequestModel
from shared.contracts.rights import Right

Fields = ParamSpec("Fields")
Result_co = TypeVar("Result_co", covariant=True)

READ_TIMEOUT_SECONDS: Final = 10.0
SLOW_TIMEOUT_SECONDS: Final = 200.0
"""The timeout for actions and slow reads. It exceeds the 150-second limit on a scheduled step."""

MAX_BODY_BYTES: Final = 10 * 1024 * 1024

_PATH_PARAMETER: Final = re.compile(r"\{(\w+)(?::path)?\}")


@dataclass(frozen=True, slots=True)
class Audit:
    """Describes how an operation is recorded in the audit trail.

    Templates can refer to path parameters and request fields, but never to those that name a person: an entry's people
    come from the lookup and the response. A read without an ``Audit`` is recorded too, whenever it returns people.
    """

    action: str
    subject: str = ""
    only_if: str = ""
    """The name of a flag that exposes personal data. If given, only requests with that flag set are audited."""
    is_view: bool = False
    """Whether a POST only reads."""
    has_checked_reason: bool = False
    """Whether the handler checks the reason and records it. A refusal then leaves it out, as it may be the cause."""

    def applies_to(self, values: Mapping[str, Any]) -> bool:
        """Whether a request with these parameters is audited."""
        return not self.only_if or bool(values.get(self.only_if))


@dataclass(frozen=True, slots=True)
class Operation(Generic[Fields, Result_co]):
    """A service route. ``service`` is empty for routes shared by several services; use ``on`` to select one."""

    service: str
    method: Literal["GET", "POST"]
    path: str
    request: Callable[Fields, RequestModel]
    response: type[Result_co]
    audit: Audit | None = None
    status: int = 200
    slow: bool = False
    has_raw_body: bool = False
    """Whether the handler reads the body itself, and the request model is taken from the query string."""
    max_body_bytes: int = MAX_BODY_BYTES
    right: Right = Right.INTERNAL
    """What a person needs to call it, by a page, a command or HTTP."""
    reveal_right: Right = Right.INTERNAL
    """What they need as well if the request sets ``reveal``."""
    is_routine: bool = False
    """Whether a POST only reads, or starts work that is safe to repeat. Any other POST is a decision."""
    path_values: tuple[str, ...] = ()

    @property
    def fields(self) -> Collection[str]:
        """The names of the request's fields."""
        return cast("type[RequestModel]", self.request).model_fields.keys()

    @property
    def is_decision(self) -> bool:
        """Whether someone has to answer for it, so that it is refused to the shared token."""
        return self.method == "POST" and self.right is not Right.INTERNAL and not self.is_routine

    @property
    def is_view(self) -> bool:
        """Whether it is audited as a view, by whoever shows its response, and not as an action."""
        return self.method == "GET" or self.audit is None or self.audit.is_view

    @property
    def timeout_seconds(self) -> float:
        """The client's timeout for this operation."""
        return SLOW_TIMEOUT_SECONDS if self.slow or self.method != "GET" else READ_TIMEOUT_SECONDS

    @property
    def path_parameters(self) -> dict[str, str]:
        """The values passed to ``at``, keyed by name. Raises ValueError if there are too many or too few."""
        return dict(zip(_PATH_PARAMETER.findall(self.path), self.path_values, strict=True))

    @property
    def url(self) -> str:
        """The path with its parameters filled in."""
        values = self.path_parameters
        return _PATH_PARAMETER.sub(lambda match: _quote_segment(values[match[1]]), self.path)

    def at(self, *values: object) -> Self:
        """Return a copy with additional path parameters filled in, in path order."""
        return replace(self, path_values=(*self.path_values, *map(str, values)))

    def on(self, service: str) -> Self:
        """Return a copy of a shared operation that targets the given service."""
        return replace(self, service=service)

    def parse(self, data: object) -> Result_co:
        """Parse JSON data into the response model. Raises pydantic's ValidationError."""
        result: Result_co = _get_adapter(self.response).validate_python(data)  # type: ignore[arg-type]
        return result

    def to_json(self, result: object) -> Any:  # noqa: ANN401 - JSON
        """Convert a response model back to the JSON that the service sent."""
        return _get_adapter(self.response).dump_python(result, mode="json", exclude_unset=True)  # type: ignore[arg-type]


AnyOperation = Operation[..., Any]


@cache
def _get_adapter(response: type[Any]) -> TypeAdapter[Any]:
    return TypeAdapter(response)


def _quote_segment(value: str) -> str:
    """Percent-encode a path segment, including ``.`` and ``..``, which clients would treat as relative paths.

    A file's name on a command line may have bytes that are not UTF-8. The server replaces them, as in the stored name.
    """
    return value.replace(".", "%2E") if value in (".", "..") else quote(value, safe="", errors="surrogateescape")
