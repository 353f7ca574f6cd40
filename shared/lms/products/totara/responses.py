"""Parses Totara API responses. Error texts can contain the data sent, so only codes leave this module."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from shared.errors import LmsUnavailableError

UNKNOWN: Final = "outcome-unknown"
TOKEN_REJECTED: Final = "token"  # noqa: S105 - a code
ERROR_HIDDEN: Final = "untold"
"""The site's error level hides the cause."""

NOT_FOUND: Final = "not-found"
TOO_COMPLEX: Final = "too-complex"
PASSWORD_PROTECTED: Final = "password-protected"  # noqa: S105 - a code
"""The API may not set this account's password: it is a site administrator's, or its login method has none."""

#: Patterns are anchored to Totara's fixed wording, because the rest of a message may contain user data.
_ERROR_PATTERNS: Final = tuple(
    (re.compile(pattern, re.IGNORECASE | re.DOTALL), code)
    for pattern, code in (
        (r"^username already exists: ", "username-taken"),
        (r"^idnumber already exists: ", "idnumber-taken"),
        (r"^email address already exists: ", "email-taken"),
        (r"^the username must be in lower case", "username-invalid"),
        (r"^there was a problem finding a single user record match", NOT_FOUND),
        (r"^the authentication plugin do(es|se) not support password creation", "auth-not-by-api"),
        (r"^auth plugin does not exist: ", "auth-unknown"),
        (r"^the custom field does not exist", "field-unknown"),
        (r": you must pass a valid menu option\.$", "menu-value-unknown"),
        (r"^custom field errors: .*this value has already been used\.\s*$", "field-taken"),
        (r": you must pass valid date values that represent an actual date\.$", "date-invalid"),
        (r"^field .* should be less than \d+ characters$", "value-too-long"),
        (r"^a service account user is not allowed to suspend itself", "own-account"),
        (r"^the authentication method does not support password changes", PASSWORD_PROTECTED),
        (r"^you can not update password for the admin user", PASSWORD_PROTECTED),
        (r"^tried to create job assignment idnumber which is not unique", "job-taken"),
        (r"^job assignment does not exist or you do not have permission", NOT_FOUND),
        (r"^position reference not found", "position-unknown"),
        (r"^organisation reference not found", "organisation-unknown"),
        (r"^manager reference not found", "manager-unknown"),
        (r"^the start date can not be later than the end date", "dates-reversed"),
        (r"^the user cannot be assigned as their own manager", "own-manager"),
        (r"^tried to create a manager path loop", "manager-circle"),
        (r"multiple job assignments", "one-job-only"),
        (r"^query complexity exceeded maximum allowed complexity", TOO_COMPLEX),
        (r"^missing, expired or invalid access token", TOKEN_REJECTED),
        (r"^the request did not contain the required authorization header", TOKEN_REJECTED),
        (r"^api user is invalid", "service-account"),
        (r"^sorry, but you do not currently have permissions", "right-missing"),
        (r"^another call is doing the same at this moment", "busy"),
        (r"^an id number has changed since the site was last described", "catalogue-changed"),
        (r"^error (reading|writing) (from|to) database", UNKNOWN),
        (r"^(database|lock|.*timed? ?out)", UNKNOWN),
    )
)


@dataclass(frozen=True, slots=True)
class Reply:
    """The result of one document: its data, or an error code."""

    data: Mapping[str, Any] | None
    code: str = ""
    has_trace: bool = False
    """Whether errors include stack traces (error level "developer")."""

    @property
    def is_outcome_unknown(self) -> bool:
        """Whether a failed document may still have been executed."""
        return self.code in (UNKNOWN, ERROR_HIDDEN, TOO_COMPLEX, TOKEN_REJECTED)


LOST: Final = Reply(None, UNKNOWN)


def read_reply(body: object) -> Reply:
    """Parse the response to one document.

    Errors come with status 200; without data, the outcome is unknown. Raises LmsUnavailableError if the body is not
    such a response.
    """
    if not isinstance(body, dict):
        raise LmsUnavailableError("the response is not from Totara's API")
    errors = body.get("errors")
    if errors:
        if not isinstance(errors, list) or not isinstance(errors[0], dict):
            raise LmsUnavailableError("the response is not from Totara's API")
        return Reply(None, _error_code(errors[0]), "trace" in errors[0])
    data = body.get("data")
    if data == []:  # PHP encodes an empty object as []
        return Reply({})
    return Reply(data) if isinstance(data, dict) else LOST


def _error_code(error: Mapping[str, Any]) -> str:
    extensions = error.get("extensions")
    inner = extensions if isinstance(extensions, dict) else {}
    detail = error.get("debugMessage") or inner.get("debugMessage")  # its location varies by Totara release
    for text in (detail, error.get("message")):
        for pattern, code in _ERROR_PATTERNS:
            if isinstance(text, str) and pattern.search(text):
                return code
    if inner.get("category") == "graphql":
        return "schema-differs"
    return "refused" if detail else ERROR_HIDDEN


def has_missing_fields(data: object, selection: Mapping[str, Any]) -> bool:
    """Whether a requested field is missing. Totara silently omits unknown fields.

    ``selection`` maps field names to their nested selections. None and an empty list count as complete.
    """
    if data is None:
        return False
    if isinstance(data, list):
        return any(has_missing_fields(item, selection) for item in data)
    if not selection:
        return False
    if not isinstance(data, dict) or not selection.keys() <= data.keys():
        return True
    return any(has_missing_fields(data[name], inner) for name, inner in selection.items() if inner)


def format_selection(selection: Mapping[str, Any]) -> str:
    """Format nested fields as a GraphQL selection set."""
    return " ".join(f"{name} {{ {format_selection(inner)} }}" if inner else name for name, inner in selection.items())
