"""Preflight checks for writing accounts to a Moodle site.

The site information lists the service's functions but not its permissions, so each permission is probed: by looking up
a known account, and with write calls that cannot succeed.
"""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.finding import Finding
from shared.lms.products.moodle.accounts.rows import MoodleUser
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.web_services import errors as moodle_errors
from shared.lms.web_services.client import MoodleClient

FUNCTIONS: Final = (
    "core_user_create_users",
    "core_user_get_users",
    "core_user_get_users_by_field",
    "core_user_update_users",
    "core_webservice_get_site_info",
)

_WRITE_PROBES: Final = (
    ("core_user_update_users", "update-right-missing", "moodle/user:update", (("users[0][id]", "0"),)),
    (
        "core_user_create_users",
        "create-right-missing",
        "moodle/user:create",
        # Invalid in three ways (blank name, e-mail address, no password), in case Moodle ever drops one check.
        (
            ("users[0][username]", "nobody"),
            ("users[0][firstname]", " "),
            ("users[0][lastname]", " "),
            ("users[0][email]", "nobody"),
        ),
    ),
)
"""Write calls that cannot succeed: an id that does not exist, and a user without a name or e-mail address."""

_SAMPLE_TIMES: Final = tuple(
    datetime(year, month, 1, tzinfo=UTC) for year in range(1970, 2038) for month in range(1, 13)
)


async def check_site(call: MoodleClient, search: MoodleSearch) -> list[Finding]:
    """Return the problems to fix on the site.

    Raises LmsUnavailableError and LmsBusyError.
    """
    reply = await call.exchange("core_webservice_get_site_info", ())
    if reply.finding is not None:
        return [reply.finding]
    if reply.verdict == "lost":
        raise LmsUnavailableError("Moodle did not respond")
    if reply.verdict != "done" or not isinstance(reply.value, dict):
        return [moodle_errors.NOT_MOODLE]
    search.load_site_info(reply.value)
    missing = _missing_functions(reply.value, FUNCTIONS)
    if missing:
        return [
            Finding(
                "functions-missing", f"Add these functions to the external service in Moodle: {', '.join(missing)}."
            )
        ]
    problems = _check_service_account(reply.value)
    try:
        problems += await _check_time_zone(search) + await _check_canary(search)
    except LmsMisconfiguredError as error:
        if error.finding in moodle_errors.LOGIN_FINDING_CODES:  # the probes below would blame missing capabilities
            return [Finding(error.finding, error.sentence)]
        problems.append(Finding("look-up-refused", error.sentence))
    return problems + await _check_write_permissions(call)


def _missing_functions(info: dict[str, Any], needed: Sequence[str]) -> list[str]:
    offered = {item.get("name") for item in info.get("functions", ()) if isinstance(item, dict)}
    return [name for name in needed if name not in offered]


def _check_service_account(info: dict[str, Any]) -> list[Finding]:
    if not info.get("userissiteadmin"):
        return []
    message = (
        "The token belongs to a site administrator, so it could change other administrators. Use a service account."
    )
    return [Finding("service-account-admin", message)]


async def _check_time_zone(search: MoodleSearch) -> list[Finding]:
    """Check the service account's time zone, because Moodle stores our dates as midnight in that zone.

    The value ``99`` means the site's default zone.
    """
    own_id = str(await search.own_id())
    rows = await search.by_field("id", [own_id])
    if not rows:
        return [Finding("view-rights-missing", "The service account cannot view its own profile in Moodle.")]
    if rows[0].timezone == "99" or _is_equivalent_zone(rows[0].timezone, search.zone):
        return []
    return [
        Finding(
            "service-zone-wrong",
            f"The service account's time zone is {rows[0].timezone}, so other users may see its dates as a different "
            f"day. Set it to the site's time zone, {search.zone.key}.",
        )
    ]


def _is_equivalent_zone(name: str, zone: ZoneInfo) -> bool:
    """Whether the named zone has the same UTC offsets as ``zone``."""
    try:
        other = ZoneInfo(name)
    except (KeyError, ValueError, OSError):
        return False
    return all(
        timestamp.astimezone(other).utcoffset() == timestamp.astimezone(zone).utcoffset() for timestamp in _SAMPLE_TIMES
    )


async def _check_canary(search: MoodleSearch) -> list[Finding]:
    """Look up a known account with every search that we use. The token's own account is always visible."""
    if not search.known_user:
        return [Finding("canary-unset", "Set lms.moodle.known_user to the ID number of a permanent account.")]
    rows = await search.by_field("idnumber", [search.known_user])
    if not rows:
        message = (
            "Moodle did not return the known account (lms.moodle.known_user). Check that it exists and that the "
            "service account has moodle/user:viewdetails and moodle/user:viewalldetails. Without these capabilities, "
            "the site appears to have no accounts."
        )
        return [Finding("canary-unseen", message)]
    if rows[0].id == await search.own_id():
        return [Finding("canary-own", "lms.moodle.known_user is the service account. Choose a different account.")]
    if len(rows) > 1:
        return [Finding("canary-ambiguous", "More than 1 account has the ID number set in lms.moodle.known_user.")]
    return _check_hidden_fields(rows[0]) or await _check_searches(search, rows[0])


def _check_hidden_fields(row: MoodleUser) -> list[Finding]:
    if not row.missing:
        return []
    message = (
        f"Moodle hides these fields for other accounts: {', '.join(row.missing)}. Check that the service account has "
        "moodle/site:viewfullnames and moodle/site:viewuseridentity, and that 'email' is one of the site's user "
        "identity fields (showuseridentity)."
    )
    return [Finding("view-rights-missing", message)]


async def _check_searches(search: MoodleSearch, row: MoodleUser) -> list[Finding]:
    searches = {
        "username": [*(await search.by_usernames([row.username])).values()],
        "email": await search.by_email(row.email),
        "lastname": await search.by_name("lastname", row.core["lastname"]),
    }
    failed = sorted(name for name, rows in searches.items() if row.id not in {item.id for item in rows})
    if not failed:
        return []
    return [
        Finding("search-rights-missing", f"Moodle cannot find the known account when searching by {', '.join(failed)}.")
    ]


async def _check_write_permissions(call: MoodleClient) -> list[Finding]:
    problems = []
    for function, code, capability, pairs in _WRITE_PROBES:
        reply = await call.exchange(function, pairs)
        if reply.finding is not None:
            problems.append(
                Finding(code, f"The service account does not have {capability}. Allow it in the account's role.")
            )
    return problems
