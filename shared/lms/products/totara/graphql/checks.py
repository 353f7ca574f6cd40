"""Preflight checks that a Totara site's API client works and that the site would store what is sent."""

from typing import Final

from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.totara.client import Document, TotaraClient
from shared.lms.products.totara.graphql.accounts import UPDATE
from shared.lms.products.totara.graphql.index import QUERY, extract_user_page, list_missing_capabilities
from shared.lms.products.totara.responses import ERROR_HIDDEN, NOT_FOUND, Reply, has_missing_fields
from shared.lms.writer_port import Finding

STATUS_QUERY: Final = "query { totara_webapi_status { status } }"

#: An ID that no real user has, since IDs count up from 1.
MISSING_USER_ID: Final = "2147483647"

ERROR_LEVEL: Final = Finding(
    "error-level",
    "Set the API client's error level to 'normal'. With 'none', a rejection looks the same as an outage. With "
    "'developer', responses include internal details of the site.",
)
USERS_HIDDEN: Final = Finding(
    "users-hidden",
    "The service account cannot see other users, so the site appears to have no accounts. Give its role the "
    "capability moodle/user:viewalldetails in the system context.",
)
FIELDS_MISSING: Final = Finding(
    "fields-missing",
    "Totara left out some of the requested user fields. Check that the site runs Totara 17 or later and that the "
    "service account can see hidden profile fields.",
)
EMAILS_HIDDEN: Final = Finding(
    "emails-hidden",
    "People are matched by e-mail address, but the service account cannot see e-mail addresses. Add 'email' to the "
    "site's 'showuseridentity' setting and give the role moodle/site:viewuseridentity, or install the ESR Bridge "
    "plugin.",
)


async def check_site(call: TotaraClient, *, by_email: bool) -> list[Finding]:
    """Return the problems to fix. ``by_email`` means that people are matched by e-mail address.

    Raises LmsMisconfiguredError if access is denied.
    """
    # An empty update of a missing user can only fail, which shows how errors are reported.
    failing_update = {"query": UPDATE, "variables": {"target": {"id": MISSING_USER_ID}, "input": {}}}
    status, probe, users = await call.request_batch([{"query": STATUS_QUERY}, failing_update, _build_user_query("ASC")])
    if has_missing_fields(status.data or {}, {"totara_webapi_status": {"status": {}}}):
        raise LmsMisconfiguredError(
            "Totara did not return its status. Check that the site runs Totara 17 or later", "api-differs"
        )
    findings = []
    if probe.code == ERROR_HIDDEN or probe.has_trace:
        findings.append(ERROR_LEVEL)
    elif probe.code != NOT_FOUND:
        raise LmsUnavailableError(f"Totara sent an unexpected response to a test request ({probe.code or 'no error'})")
    return findings + _check_user_visibility(users, by_email=by_email)


async def find_missing_capabilities(call: TotaraClient) -> list[str]:
    """Return the capabilities for lack of which the newest accounts have hidden fields."""
    reply = await call.request(_build_user_query("DESC"))
    users = extract_user_page(reply.data, reply.code)["items"]
    return sorted({name for user in users for name in list_missing_capabilities(user)})


def _build_user_query(direction: str) -> Document:
    """Ask for two users, because one may be the service account, which sees all of its own fields."""
    query = {"pagination": {"limit": 2, "cursor": ""}, "sort": [{"column": "id", "direction": direction}]}
    return {"query": QUERY, "variables": {"query": query}}


def _check_user_visibility(reply: Reply, *, by_email: bool) -> list[Finding]:
    """Check that the client can list users.

    A missing permission causes no error; the list is simply empty or contains only the service account.
    """
    if reply.data is not None:
        try:
            page = extract_user_page(reply.data, reply.code)
        except LmsMisconfiguredError:
            return [FIELDS_MISSING]
        if len(page["items"]) < 2 or page["total"] < 2:
            return [USERS_HIDDEN]
        hidden = all(user["email"] is None for user in page["items"])
        return [EMAILS_HIDDEN] if by_email and hidden else []
    extract_user_page(reply.data, reply.code)
    return []
