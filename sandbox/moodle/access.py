"""Authentication and capabilities of the simulated Moodle's web service."""

import sqlite3
from dataclasses import dataclass
from typing import Final
from zoneinfo import ZoneInfo

from sandbox.moodle.errors import (
    MoodleError,
    access_refused,
    account_locked,
    invalid_parameter,
    invalid_token,
    no_record,
)

USE: Final = "webservice/rest:use"
CREATE: Final = "moodle/user:create"
UPDATE: Final = "moodle/user:update"
DETAILS: Final = "moodle/user:viewdetails"
ALL_DETAILS: Final = "moodle/user:viewalldetails"
IDENTITY: Final = "moodle/site:viewuseridentity"
FULL_NAMES: Final = "moodle/site:viewfullnames"

GRADE: Final = "moodle/competency:competencygrade"
RATING_VIEW: Final = "moodle/competency:usercompetencyview"
COMPETENCY_VIEW: Final = "moodle/competency:competencyview"
REPORT_VIEW: Final = "moodle/reportbuilder:view"
COMPLETION_VIEW: Final = "report/completion:view"
COURSE_VIEW: Final = "moodle/course:view"

CAPABILITIES: Final = (
    *(USE, CREATE, UPDATE, DETAILS, ALL_DETAILS, IDENTITY, FULL_NAMES),
    *(GRADE, RATING_VIEW, COMPETENCY_VIEW, REPORT_VIEW, COMPLETION_VIEW, COURSE_VIEW),
)
"""The capabilities that the service account needs in practice."""

FUNCTIONS: Final = (
    "core_webservice_get_site_info",
    "core_user_create_users",
    "core_user_update_users",
    "core_user_get_users_by_field",
    "core_user_get_users",
    "core_competency_read_competency_framework",
    "core_competency_list_competencies",
    "core_competency_get_scale_values",
    "core_competency_grade_competency",
    "core_competency_delete_evidence",
    "tool_lp_data_for_user_competency_summary",
    "core_course_get_courses_by_field",
    "core_completion_get_course_completion_status",
    "core_reportbuilder_list_reports",
    "core_reportbuilder_retrieve_report",
    "core_reportbuilder_set_filters",
    "core_reportbuilder_filters_reset",
)
"""All core functions. A service enables a subset of them."""

_WITHOUT_LOGIN_CHECK: Final = (
    "core_webservice_get_site_info",
    "core_user_get_users",
    "core_course_get_courses_by_field",
)

PLUGIN: Final = "local_esrbridge_ask"
"""The web service function provided by the ESR Bridge plugin, if it is installed."""


@dataclass(frozen=True, slots=True)
class Caller:
    """The account a token belongs to."""

    id: int
    zone: ZoneInfo
    admin: bool
    capabilities: frozenset[str]
    now: int = 0
    """The time of the call, in epoch seconds."""

    def has_capability(self, capability: str) -> bool:
        """Return whether the account has the capability. Administrators have all capabilities."""
        return self.admin or capability in self.capabilities


def resolve_timezone(timezone: str, site: str) -> ZoneInfo:
    """Return an account's time zone; ``99`` means the site's."""
    return ZoneInfo(site if timezone == "99" else timezone)


def authenticate(db: sqlite3.Connection, token: str, site_zone: str) -> Caller:
    """Return the token's account. Raises MoodleError as Moodle does: a locked account is reported first."""
    row = db.execute(
        'select state, "user".* from token join "user" on id = token.user where token = ?', (token,)
    ).fetchone()
    if row is None or row["deleted"]:
        raise invalid_token()
    error = _check_account(row)
    if error:
        raise error
    rows = db.execute("select name from capability where user = ?", (row["id"],)).fetchall()
    caller = Caller(
        row["id"],
        resolve_timezone(row["timezone"], site_zone),
        bool(row["admin"]),
        frozenset(capability["name"] for capability in rows),
    )
    if not caller.has_capability(USE):
        raise access_refused()
    return caller


def _check_account(row: sqlite3.Row) -> MoodleError | None:
    if row["state"] != "valid":
        return access_refused()
    if row["suspended"]:
        return account_locked("wsaccessusersuspended")
    if row["auth"] == "nologin":
        return account_locked("wsaccessusernologin")
    return None


def require_login(db: sqlite3.Connection, caller: Caller, function: object, login_error: str) -> None:
    """Raise MoodleError if the account could not use the site in a browser without first doing something.

    Only functions that validate a context notice this, so the site information looks healthy.
    """
    if function in _WITHOUT_LOGIN_CHECK:
        return
    if db.execute('select must_change_password from "user" where id = ?', (caller.id,)).fetchone()[0]:
        raise account_locked("forcepasswordchangenotice")
    if login_error:
        raise account_locked(login_error)


def require_function(db: sqlite3.Connection, function: str | None) -> str:
    """Return the requested function's name. Raises MoodleError if it is missing, unknown or not enabled."""
    if not function:
        raise invalid_parameter()
    if function not in (*FUNCTIONS, PLUGIN):
        raise no_record()
    if db.execute("select 1 from service where function = ?", (function,)).fetchone() is None:
        raise access_refused()
    return function
