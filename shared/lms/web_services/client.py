"""Calls Moodle's web service and classifies the response.

The HTTP status means little, so the body decides: an object with ``exception`` is an error. Only POST is used, with the
token first in the body, so that neither it nor personal data appears in access logs.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final, Literal
from urllib.parse import urlencode

import httpx2

from shared.errors import LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.finding import Finding
from shared.lms.responses import check_status, create_connection_error, describe_redirect
from shared.lms.web_services import errors
from shared.network.http_client import create_external_client

Verdict = Literal["done", "refused", "conflict", "odd", "lost", "barred"]

FIXED_VARIABLE_COUNT: Final = 3
"""The number of variables in every form: token, function and format."""

MAX_FORM_BYTES: Final = 1_000_000
"""Servers discard an oversized form entirely (PHP's default limit is 8 MB) and then report a missing token."""

_PATH: Final = "/webservice/rest/server.php"
_NEVER_SENT: Final = (httpx2.ConnectError, httpx2.ConnectTimeout, httpx2.PoolTimeout, httpx2.ProxyError)
"""Errors that occur before any data is sent."""
_FORM_HEADERS: Final = {"Content-Type": "application/x-www-form-urlencoded"}


@dataclass(frozen=True, slots=True)
class Reply:
    """The outcome of a call.

    done: ``value`` is the function's result. refused: nothing was done, with no reason given. conflict: the database
    rejected it. odd: another error; the call is over, but its effect must be looked up. lost: unknown, and it may still
    be running. barred: ``finding`` must be fixed first.
    """

    verdict: Verdict
    value: Any = None
    finding: Finding | None = None


class MoodleClient:
    """Calls web service functions on one site. ``variables`` is the maximum number of variables per form."""

    def __init__(
        self,
        url: str,
        token: Callable[[], str],
        *,
        timeout: float,
        variables: int,
        transport: httpx2.AsyncBaseTransport | None = None,
    ) -> None:
        self._url = url.rstrip("/") + _PATH
        self._token = token
        self._client = create_external_client(timeout=timeout, transport=transport)
        self.variables = variables

    async def close(self) -> None:
        """Close the connection pool."""
        await self._client.aclose()

    async def query(self, function: str, pairs: Sequence[tuple[str, str]] = ()) -> Any:  # noqa: ANN401 - any JSON
        """Call a read-only function and return its result.

        Raises LmsUnavailableError, LmsBusyError or LmsMisconfiguredError.
        """
        reply = await self.call(function, pairs)
        if reply.verdict == "lost":
            raise LmsUnavailableError("Moodle did not send a valid response to a lookup")
        if reply.verdict != "done":
            raise LmsMisconfiguredError(
                f"Moodle rejected {function} ({reply.verdict}). This version of Moodle may not be supported."
            )
        return reply.value

    async def call(self, function: str, pairs: Sequence[tuple[str, str]]) -> Reply:
        """Call a function and return its reply.

        Raises LmsUnavailableError or LmsBusyError, or LmsMisconfiguredError if access is denied.
        """
        reply = await self.exchange(function, pairs)
        if reply.finding is not None and reply.verdict == "barred":
            raise LmsMisconfiguredError(reply.finding.sentence, reply.finding.code)
        return reply

    async def exchange(self, function: str, pairs: Sequence[tuple[str, str]]) -> Reply:
        """Call a function, returning configuration problems as replies instead of raising them.

        Raises LmsUnavailableError if the site is unavailable and LmsBusyError if it is rate limiting; nothing was done
        in either case. Raises LmsMisconfiguredError, without sending, if the form is too long.
        """
        form = [("wstoken", self._token()), ("wsfunction", function), ("moodlewsrestformat", "json"), *pairs]
        body = urlencode(form, encoding="utf-8").encode()
        if len(form) > self.variables or len(body) > MAX_FORM_BYTES:
            raise LmsMisconfiguredError(
                f"The request for {function} was not sent because it is too large for Moodle to read in full "
                f"({len(form) - FIXED_VARIABLE_COUNT} form variables)."
            )
        try:
            response = await self._client.post(self._url, content=body, headers=_FORM_HEADERS)
        except _NEVER_SENT as error:
            raise create_connection_error("cannot connect to Moodle", error) from None
        except (httpx2.InvalidURL, httpx2.UnsupportedProtocol):
            return Reply("barred", finding=errors.WRONG_URL)
        except httpx2.HTTPError:
            return Reply("lost")
        return _classify_response(response)


def _classify_response(response: httpx2.Response) -> Reply:
    status = response.status_code
    # Moodle returns 403 when web services are disabled.
    if finding := errors.SERVICES_OFF if status == HTTPStatus.FORBIDDEN else check_status(response):
        return Reply("barred", finding=finding)
    if status == HTTPStatus.REQUEST_TIMEOUT:
        raise LmsUnavailableError("the request to Moodle timed out (HTTP 408)")
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        # A proxy timed out; the call may still be running behind it.
        return Reply("lost")
    if status != HTTPStatus.OK:
        return Reply("barred", finding=describe_redirect(response) if response.is_redirect else errors.WRONG_URL)
    try:
        value = response.json()
    except ValueError:
        return Reply("lost", finding=errors.NOT_MOODLE)
    if isinstance(value, dict) and "exception" in value:
        return _classify_error(value.get("errorcode"))
    return Reply("done", value)


def _classify_error(code: object) -> Reply:
    if not isinstance(code, str):
        return Reply("odd")
    if code == "locktimeout":
        raise LmsBusyError("Moodle is busy with another request")
    if code in errors.UNAVAILABLE:
        raise LmsUnavailableError(f"Moodle is temporarily unavailable ({code})")
    if code in errors.FINDINGS_BY_CODE:
        return Reply("barred", finding=errors.FINDINGS_BY_CODE[code])
    if code == errors.REFUSED:
        return Reply("refused")
    return Reply("conflict") if code == errors.CONFLICT else Reply("odd")
