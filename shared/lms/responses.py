"""Handles HTTP failures common to every LMS, most of which come from a web server or gateway in front of it."""

from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from typing import Final

import httpx2

from shared.errors import LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.finding import Finding
from shared.network.tls import UNTRUSTED_FINDING, describe_failure, find_verification_error

MAX_RETRY_AFTER_SECONDS: Final = 3600.0
"""Caps Retry-After so that a bad header cannot pause a trust for days. A site that needs longer sends it again."""

TOO_LARGE: Final = "request-too-large"

_FINDINGS_BY_STATUS: Final = {
    401: Finding(
        "unauthorised",
        "The LMS rejected the credentials (HTTP 401). Check that they are correct. If there is a gateway in front of "
        "the LMS, check that it forwards the Authorization header and does not need its own login.",
    ),
    403: Finding(
        "forbidden",
        "The LMS, a firewall or a proxy blocked the request (HTTP 403). Allow the bridge's IP address there.",
    ),
    407: Finding("proxy-refused", "The proxy needs a login (HTTP 407). Add the credentials to the proxy URL."),
    413: Finding(
        TOO_LARGE, "The LMS web server rejected a request as too large (HTTP 413). Increase its limit to at least 1 MB."
    ),
}


def check_status(response: httpx2.Response) -> Finding | None:
    """Return a finding if the status needs an operator's fix, or None if the caller must interpret it.

    Raises LmsBusyError or LmsUnavailableError when the request is to be repeated later. In all these cases the LMS has
    done nothing.
    """
    status, retry_after = response.status_code, read_retry_after(response)
    is_temporarily_too_large = status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE and retry_after is not None
    if status == HTTPStatus.TOO_MANY_REQUESTS or is_temporarily_too_large:
        raise LmsBusyError(f"the LMS is limiting the rate of requests (HTTP {status})", retry_after_seconds=retry_after)
    if status == HTTPStatus.SERVICE_UNAVAILABLE:
        message = "the LMS is under maintenance or overloaded (HTTP 503)"
        raise LmsUnavailableError(message, retry_after_seconds=retry_after)
    if status in (HTTPStatus.MOVED_PERMANENTLY, HTTPStatus.PERMANENT_REDIRECT):
        return describe_redirect(response)
    return _FINDINGS_BY_STATUS.get(status)


def raise_for_refusal(response: httpx2.Response) -> None:
    """Call ``check_status`` and raise any finding as LmsMisconfiguredError."""
    if finding := check_status(response):
        raise LmsMisconfiguredError(finding.sentence, finding.code)


def describe_redirect(response: httpx2.Response) -> Finding:
    """Return the finding for a redirect. Redirects are never followed, as that would forward the credentials.

    Only the origin is reported, because the path or query may contain a session ID or submitted data.
    """
    try:
        target = httpx2.URL(response.headers.get("location", ""))
    except httpx2.InvalidURL:
        target = httpx2.URL()
    origin = f"{target.scheme or 'https'}://{target.netloc.decode()[:255]}" if target.host else "another URL"
    return Finding(
        "address-wrong",
        f"The LMS redirects to {origin} (HTTP {response.status_code}). Set lms.url to the final URL, or exempt the "
        "API from the sign-in page in front of the LMS.",
    )


def read_retry_after(response: httpx2.Response) -> float | None:
    """Parse ``Retry-After`` (a number or a date) into seconds. Return None if it is missing or invalid."""
    value = response.headers.get("retry-after", "").strip()
    if value.isascii() and value.isdecimal():
        seconds = float(value)
    elif (until := _parse_date(value)) is not None:
        now = _parse_date(response.headers.get("date", "")) or datetime.now(UTC)  # allow for clock skew
        seconds = (until - now).total_seconds()
    else:
        return None
    return min(max(seconds, 1.0), MAX_RETRY_AFTER_SECONDS)


def create_connection_error(what: str, error: Exception) -> LmsUnavailableError:
    """Build the error for a failed connection, with a finding if it needs manual intervention."""
    if find_verification_error(error) is not None:
        message = (
            f"{what} ({describe_failure(error)}). If you use your own certificate authority, add it to "
            "ESRBRIDGE_CA_FILE"
        )
        return LmsUnavailableError(message, finding=UNTRUSTED_FINDING)
    if isinstance(error, httpx2.ProxyError) and (status := str(error)[:3]) in ("403", "407"):
        return LmsUnavailableError(f"{what}: the proxy refused the connection (HTTP {status})", finding="proxy-refused")
    return LmsUnavailableError(f"{what} ({describe_failure(error)})")


def _parse_date(text: str) -> datetime | None:
    try:
        parsed = parsedate_to_datetime(text)
    except (ValueError, OverflowError):
        return None
    return parsed if parsed.tzinfo else parsed.replace(tzinfo=UTC)
