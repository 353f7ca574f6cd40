"""The typed client that the CLI and the console use to call the services."""

import re
from collections.abc import AsyncIterator, Callable, Mapping
from dataclasses import replace
from functools import cache
from typing import Any, Final, ParamSpec, Self, TypeVar
from urllib.parse import quote

import httpx2
from pydantic import ValidationError
from pydantic_core import to_jsonable_python

from shared.audit.scope import describe_call, get_scope
from shared.common.credentials import AUDITED_HEADER, WHO_HEADER, get_relay_headers, list_shared_tokens
from shared.contracts.operation import READ_TIMEOUT_SECONDS, AnyOperation, Operation
from shared.contracts.personal import UNCLEAR_PERSON, is_counts_only, withhold_people
from shared.errors import BridgeError, UnclearPersonError
from shared.network.http_client import create_internal_client
from shared.network.tls import describe_failure

Fields = ParamSpec("Fields")
Result = TypeVar("Result")

Connect = Callable[[str], httpx2.AsyncClient]
"""Returns the HTTP client for the service with that name."""

STREAMED: Final = "is_streamed"
"""The extension of a request whose response is read in parts."""

INVALID_FIELDS: Final = "Check these fields"

_REFUSAL_STATUSES: Final = frozenset({400, 409, 413, 414, 422})
_PROXY_STATUSES: Final = frozenset({502, 504})
_ERROR_CODE: Final = re.compile(r"^[A-Z_]+: ")
_NO_REASON: Final = "The service did not give a reason."


class ServiceError(BridgeError):
    """A service call failed.

    ``status`` is 0 if there was no valid response. ``detail`` is the error detail from the service, if any.
    """

    def __init__(self, sentence: str, service: str = "", status: int = 0, detail: object = None) -> None:
        super().__init__(sentence)
        self.service = service
        self.status = status
        self.detail = detail


class ServiceUnavailableError(ServiceError):
    """The service did not respond, failed or rejected the token. The action may still have been performed."""

    code = "READ"
    retryable = True


class RefusedError(ServiceError):
    """The service rejected the request. The message gives the reason and is suitable for showing to users."""

    code = "REFUSED"


class NotFoundError(RefusedError):
    """The requested resource does not exist."""


class ServiceClient:
    """Calls operations and returns their response models.

    Requests are checked by mypy and validated by the service, so a user's invalid input raises RefusedError.
    """

    def __init__(
        self, connect: Connect, who: str = "", min_timeout_seconds: float = 0.0, relay_key: str | None = None
    ) -> None:
        """Create a client. A command gives ``who`` for requests that have no body, and a service its ``relay_key``."""
        self._connect = cache(connect)
        self._who = who
        self._relay_key = relay_key
        self._min_timeout_seconds = min_timeout_seconds

    @classmethod
    def over_http(
        cls,
        urls: str | Mapping[str, str],
        token: str,
        who: str = "",
        min_timeout_seconds: float = 0.0,
        relay_key: str | None = None,
    ) -> Self:
        """Create an HTTP client from either a single URL for all operations or one URL per service."""

        def connect(service: str) -> httpx2.AsyncClient:
            url = urls if isinstance(urls, str) else urls[service]
            headers = {"Authorization": f"Bearer {list_shared_tokens(token)[0]}"}
            return create_internal_client(base_url=url, headers=headers, timeout=READ_TIMEOUT_SECONDS)

        return cls(connect, who, min_timeout_seconds, relay_key)

    async def call(self, operation: Operation[Fields, Result], /, *_: Fields.args, **fields: Fields.kwargs) -> Result:
        """Call an operation with the fields of its request model. Raises ServiceError."""
        result = _parse(operation, await self.send(operation, fields, is_parsed=True))
        get_scope().add_response(operation, fields, result)
        return result

    async def upload(
        self,
        operation: Operation[Fields, Result],
        content: bytes | AsyncIterator[bytes],
        /,
        *_: Fields.args,
        **fields: Fields.kwargs,
    ) -> Result:
        """Call an operation whose body is a file. Raises ServiceError."""
        return _parse(operation, await self.send(operation, fields, content))

    async def download(self, operation: Operation[Fields, Any], /, *_: Fields.args, **fields: Fields.kwargs) -> bytes:
        """Return the body of a response that is not JSON, such as a spreadsheet. Raises ServiceError."""
        return (await self.send(operation, fields)).content

    async def stream(
        self, operation: Operation[Fields, Any], /, *_: Fields.args, **fields: Fields.kwargs
    ) -> AsyncIterator[bytes]:
        """Yield the body of a large response in parts. Raises ServiceError, also if it breaks off."""
        response = await self.send(operation, fields, is_streamed=True)
        try:
            async for part in response.aiter_bytes():
                yield part
        except (httpx2.HTTPError, OSError) as error:
            raise ServiceUnavailableError("the download broke off. Try again", operation.service) from error
        finally:
            await response.aclose()

    async def send(
        self,
        operation: AnyOperation,
        fields: Mapping[str, object],
        content: bytes | AsyncIterator[bytes] | None = None,
        *,
        is_parsed: bool = False,
        is_streamed: bool = False,
    ) -> httpx2.Response:
        """Send a request and return its successful response. Raises ServiceError."""
        values, service = to_jsonable_python(fields), operation.service
        has_json_body = operation.method != "GET" and content is None
        client = self._connect(service)
        try:
            request = client.build_request(
                operation.method,
                operation.url,
                params=None if has_json_body else {name: value for name, value in values.items() if value is not None},
                json=values if has_json_body else None,
                content=content,
                headers=self._build_headers(operation, is_parsed=is_parsed),
                timeout=max(operation.timeout_seconds, self._min_timeout_seconds),
                extensions={STREAMED: is_streamed},
            )
            response = await client.send(request, stream=is_streamed)
            if not response.is_success:
                await response.aread()
        except httpx2.InvalidURL:
            raise RefusedError("The address is too long.", service, 414, "the address is too long") from None
        except (httpx2.HTTPError, OSError) as error:
            _note_no_answer(operation, values)
            raise ServiceUnavailableError(f"{service} did not respond ({describe_failure(error)})", service) from error
        if response.status_code in _PROXY_STATUSES:
            _note_no_answer(operation, values)
        if not response.is_success:
            raise _create_error(service, response)
        return response

    def _build_headers(self, operation: AnyOperation, *, is_parsed: bool) -> dict[str, str]:
        if self._relay_key is None:
            return {WHO_HEADER: quote(self._who)} if self._who else {}
        # Data leaves where it is shown, and an action that spans several services is one entry.
        is_audited_here = is_parsed if operation.is_view else get_scope().records_action
        return get_relay_headers(self._relay_key) | ({AUDITED_HEADER: "yes"} if is_audited_here else {})


def _note_no_answer(operation: AnyOperation, values: Mapping[str, object]) -> None:
    scope = get_scope()
    if operation.is_view or scope.records_action:
        return
    values = {"service": operation.service, **values, **operation.path_parameters}
    if entry := describe_call(operation, values, scope.vpd, scope.who):
        scope.unanswered.append(replace(entry, outcome="no answer", person_ids=tuple(scope.person_ids)))


def _parse(operation: Operation[..., Result], response: httpx2.Response) -> Result:
    service = operation.service
    try:
        return withhold_people(operation.parse(response.json()))
    except ValidationError:  # do not chain the exception, which may quote personal data
        message = f"{service} sent an unexpected response. Check its URL and version"
        raise ServiceUnavailableError(message, service) from None
    except ValueError:
        raise ServiceUnavailableError(f"{service} did not return JSON", service) from None


def _create_error(service: str, response: httpx2.Response) -> ServiceError:
    status = response.status_code
    try:
        detail = response.json()["detail"]
    except (ValueError, KeyError, TypeError):
        detail = None
    if is_counts_only() and str(detail).startswith(f"{UnclearPersonError.code}: "):
        detail = str(UnclearPersonError(UNCLEAR_PERSON))
    if status == 404:
        return NotFoundError(_describe_refusal(detail), service, status, detail)
    if status in _REFUSAL_STATUSES:
        return RefusedError(_describe_refusal(detail), service, status, detail)
    return ServiceUnavailableError(f"{service} returned HTTP {status}", service, status, detail)


def _describe_refusal(detail: object) -> str:
    """Return the service's reason for a rejection. Invalid fields are named, but their values are omitted."""
    if isinstance(detail, list):
        names = [str(error["loc"][-1]) for error in detail if isinstance(error, dict) and error.get("loc")]
        return f"{INVALID_FIELDS}: {', '.join(names) or 'all'}."
    reason = _ERROR_CODE.sub("", detail) if isinstance(detail, str) else ""
    return reason[:1].upper() + reason[1:] or _NO_REASON
