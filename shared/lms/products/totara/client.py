"""Client for Totara's external API: fetches a token and sends batches of independent documents."""

from collections.abc import Callable, Mapping, Sequence
from http import HTTPStatus
from time import monotonic
from typing import Any, Final

import httpx2

from shared.errors import BridgeError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.totara.responses import ERROR_HIDDEN, LOST, TOKEN_REJECTED, Reply, read_reply
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.responses import TOO_LARGE, create_connection_error, describe_redirect, raise_for_refusal
from shared.network.http_client import create_external_client
from shared.network.tls import describe_failure

TOKEN_PATH: Final = "/totara/oauth2/token.php"  # noqa: S105 - a path
API_PATH: Final = "/api/graphql.php"

Document = Mapping[str, Any]
"""A GraphQL query or single mutation, with its variables."""

_NEVER_SENT: Final = (
    httpx2.ConnectError,
    httpx2.ConnectTimeout,
    httpx2.PoolTimeout,
    httpx2.ProxyError,
    httpx2.UnsupportedProtocol,
)
_CLIENT_REJECTED: Final = (
    "Totara rejected the client secret. Replace it, then try again. If it is correct, check 'graphql.client_id' and "
    "that the API client is enabled"
)
_API_OFF: Final = (
    "The API is turned off in Totara. Tick 'Enable API' in Site administration, System information, Configure "
    "features, Shared services settings"
)
_UNKNOWN_OUTCOME_STATUSES: Final = (
    HTTPStatus.INTERNAL_SERVER_ERROR,
    HTTPStatus.BAD_GATEWAY,
    HTTPStatus.GATEWAY_TIMEOUT,
)


class LostReplyError(LmsUnavailableError):
    """The request may have been processed, but no usable response arrived."""


class TotaraClient:
    """Calls one site as its service account. ``secret`` is read for each token, so it can be rotated."""

    def __init__(
        self,
        settings: TotaraSiteSettings,
        secret: Callable[[], str],
        transport: httpx2.AsyncBaseTransport | None = None,
    ) -> None:
        self._client_id = settings.graphql.client_id
        self._batch_size = settings.graphql.batch
        self._secret = secret
        self._token = ""
        self._deferred: tuple[LmsUnavailableError, float] | None = None
        """A backoff error that ``mutate`` deferred to avoid losing replies, and the time at which it expires."""
        self._client = create_external_client(
            base_url=settings.url, timeout=settings.timeout_seconds, transport=transport
        )

    async def close(self) -> None:
        """Close the connection pool."""
        await self._client.aclose()

    async def request(self, document: Document) -> Reply:
        """Return the reply to one document. Raises like ``request_batch``."""
        return (await self.request_batch([document]))[0]

    async def mutate(self, documents: Sequence[Document]) -> list[Reply]:
        """Send mutations in batches and return one reply for each, with code ``unknown`` if none was received.

        Raises the same errors as ``request_batch``, but only if no replies have been received yet.
        """
        replies: list[Reply] = []
        while batch := documents[len(replies) : len(replies) + self._batch_size]:
            try:
                replies += await self.request_batch(batch)
            except LostReplyError:
                break
            except BridgeError as error:
                if isinstance(error, LmsMisconfiguredError) and error.finding == TOO_LARGE and len(batch) > 1:
                    self._batch_size = len(batch) // 2
                    continue
                if not replies:
                    raise
                if isinstance(error, LmsUnavailableError) and error.retry_after_seconds is not None:
                    self._deferred = error, monotonic() + error.retry_after_seconds
                break
        return replies + [LOST] * (len(documents) - len(replies))

    async def request_batch(self, documents: Sequence[Document]) -> list[Reply]:
        """Send documents in one request and return their replies. A rejected token is renewed once.

        Raises LmsBusyError if rate limited, LmsUnavailableError if nothing was executed, LostReplyError if the outcome
        is unknown, and LmsMisconfiguredError if the client, its service account or the request is rejected.
        """
        self._raise_deferred()
        is_new_token = not self._token
        for is_repeat in (False, True):
            if not self._token:
                self._token = await self._fetch_token()
            headers = {"Authorization": f"Bearer {self._token}"}
            response = await self._send(API_PATH, json=list(documents), headers=headers)
            if response.status_code == HTTPStatus.UNAUTHORIZED:
                self._token = ""
                if not is_repeat:
                    continue
            replies = self._read_replies(response, documents)
            if not any(reply.code == TOKEN_REJECTED for reply in replies):
                return replies
            self._token = ""  # nothing was done: the token is checked before the documents
            if is_new_token:
                break
        raise LmsMisconfiguredError(
            "Totara rejected a token it had just issued. Check that the API client is enabled", "client-refused"
        )

    def _raise_deferred(self) -> None:
        """Raise the deferred error once. The caller then owns the backoff, and an operator can end it."""
        deferred, self._deferred = self._deferred, None
        if deferred is not None and (seconds := deferred[1] - monotonic()) > 0:
            raise type(deferred[0])(deferred[0].sentence, retry_after_seconds=seconds)

    def _read_replies(self, response: httpx2.Response, documents: Sequence[Document]) -> list[Reply]:
        _require_success(response)
        try:
            body = response.json()
        except ValueError:
            raise LostReplyError("Totara's response cannot be read") from None
        if isinstance(body, dict):  # the whole request was rejected
            return [self._handle_rejection(read_reply(body))] * len(documents)
        if not isinstance(body, list) or len(body) != len(documents):
            raise LostReplyError("Totara returned the wrong number of results")
        try:
            return [read_reply(item) for item in body]
        except LmsUnavailableError as error:
            raise LostReplyError(error.sentence) from None

    def _handle_rejection(self, reply: Reply) -> Reply:
        if reply.code == "service-account":
            raise LmsMisconfiguredError(
                "the API client's service account is suspended or deleted in Totara", "service-account-locked"
            )
        if reply.code in (TOKEN_REJECTED, ERROR_HIDDEN):  # error level "none" can mask an expired token
            return Reply(None, TOKEN_REJECTED)
        raise LmsMisconfiguredError(
            "Totara rejected the API request. Check that the site runs Totara 17 or later", "api-differs"
        )

    async def _fetch_token(self) -> str:
        form = {
            "grant_type": "client_credentials",
            "client_id": self._client_id,
            "client_secret": self._secret(),
        }
        response = await self._send(TOKEN_PATH, data=form)
        if response.status_code in (HTTPStatus.BAD_REQUEST, HTTPStatus.UNAUTHORIZED):  # OAuth 2 client rejection
            raise LmsMisconfiguredError(f"{_CLIENT_REJECTED} (HTTP {response.status_code})", "client-refused")
        _require_success(response)
        try:
            body = response.json()  # regardless of the content type
        except ValueError:
            raise LmsUnavailableError(
                "the response from Totara's token endpoint cannot be read. Is 'lms.url' right?"
            ) from None
        token = body.get("access_token") if isinstance(body, dict) else None
        if isinstance(token, str) and token:
            return token
        if isinstance(body, dict) and "feature is not enabled" in str(body.get("hint")):  # the secret was accepted
            raise LmsMisconfiguredError(_API_OFF, "services-off")
        raise LmsMisconfiguredError(_CLIENT_REJECTED, "client-refused")

    async def _send(self, path: str, **options: Any) -> httpx2.Response:  # noqa: ANN401
        try:
            return await self._client.post(path, **options)
        except _NEVER_SENT as error:
            raise create_connection_error("cannot connect to Totara", error) from None
        except httpx2.HTTPError as error:
            raise LostReplyError(f"Totara did not respond ({describe_failure(error)})") from None


def _require_success(response: httpx2.Response) -> None:
    raise_for_refusal(response)
    status = response.status_code
    if response.is_redirect:
        finding = describe_redirect(response)
        raise LmsMisconfiguredError(finding.sentence, finding.code)
    if status in _UNKNOWN_OUTCOME_STATUSES:
        raise LostReplyError(f"Totara returned HTTP {status}")
    if status == HTTPStatus.BAD_REQUEST and "Feature api is not available" in response.text:
        raise LmsMisconfiguredError(_API_OFF, "services-off")
    if response.is_client_error and status != HTTPStatus.REQUEST_TIMEOUT:
        message = f"Totara returned HTTP {status}. Check 'lms.url' and that the external API is enabled"
        raise LmsMisconfiguredError(message, "api-differs")
    if not response.is_success:
        raise LmsUnavailableError(f"Totara returned HTTP {status}")
