"""Maps Moodle's error codes to ours. Its texts are translated, may hold personal data, and are never read.

A code may itself contain HTML and user input, so unknown codes are not shown either.
"""

from collections.abc import Mapping
from typing import Final

from shared.lms.finding import Finding

UNAVAILABLE: Final = frozenset({"sitemaintenance", "dbconnectionfailed", "upgraderunning"})
"""Codes, sent with HTTP 200, that mean the site is unavailable. The call can be retried later."""

REFUSED: Final = "invalidparameter"
"""Moodle's code for any invalid parameter or rule violation. The whole call is rejected."""

CONFLICT: Final = "dmlwriteexception"
"""A database write failed, because a value is too long or violates a unique constraint."""


def _finding(code: str, message: str) -> Finding:
    return Finding(code, message)


_RUN_SETUP: Final = "With the plugin, you can instead run its set-up again: php local/esrbridge/cli/setup.php."

_LOGIN_FINDINGS: Final[Mapping[str, Finding]] = {
    "sitepolicynotagreed": _finding(
        "site-policy-not-agreed",
        "The service account has not accepted the site policy (sitepolicynotagreed). Log in to Moodle as the service "
        f"account and accept the policy, or accept it on the account's behalf. {_RUN_SETUP}",
    ),
    "usernotfullysetup": _finding(
        "service-account-incomplete",
        "The service account's profile is incomplete (usernotfullysetup). In Moodle, fill in its name, its e-mail "
        f"address and every required profile field. {_RUN_SETUP}",
    ),
    "forcepasswordchangenotice": _finding(
        "service-account-locked",
        "Moodle is forcing a password change for the service account. Change the password, or turn off 'Force "
        "password change'.",
    ),
    "nopasswordchangeforced": _finding(
        "service-account-locked",
        "Moodle is forcing a password change for the service account, but its authentication method does not allow "
        "one. Change the method to 'Manual accounts' and turn off 'Force password change'.",
    ),
}

LOGIN_FINDING_CODES: Final = frozenset(finding.code for finding in _LOGIN_FINDINGS.values())
"""Findings from Moodle's ``require_login``. They stop nearly every function, but not the site information."""

FINDINGS_BY_CODE: Final[Mapping[str, Finding]] = {
    "invalidtoken": _finding(
        "token-invalid", "Moodle did not recognise the token. Put the correct token in the token file."
    ),
    "accessexception": _finding(
        "access-refused",
        "Moodle rejected the token. Check that it has not expired and that the bridge's IP address is allowed. Check "
        "that the external service is enabled and includes the account and all required functions, and that the role "
        "has webservice/rest:use.",
    ),
    "nopermissions": _finding("right-missing", "The service account's role is missing a required capability."),
    "invalidrecord": _finding("function-unknown", "This Moodle site does not have a function that the bridge needs."),
    "errorreportview": _finding(
        "report-refused",
        "The service account cannot view the report. Add it to one of the report's audiences and check that it has "
        "moodle/reportbuilder:view.",
    ),
    "requireloginerror": _finding("right-missing", "The service account's role is missing a required capability."),
    "wsaccessusersuspended": _finding(
        "service-account-locked", "The service account is suspended. Reactivate it in Moodle."
    ),
    "wsaccessuserdeleted": _finding(
        "service-account-locked", "The service account has been deleted. Create a token for another account."
    ),
    "wsaccessuserunconfirmed": _finding("service-account-locked", "The service account is not confirmed."),
    "wsaccessuserexpired": _finding("service-account-locked", "The service account's password has expired."),
    "wsaccessusernologin": _finding(
        "service-account-locked",
        "The service account's authentication method is 'No login', or is disabled in Moodle 5.3 or later. Choose "
        f"'Manual accounts'. {_RUN_SETUP}",
    ),
    **_LOGIN_FINDINGS,
}
"""Problems that an operator must fix first, by Moodle's code."""

WRONG_URL: Final = _finding(
    "address-wrong",
    "The URL does not point to Moodle's web services, or it redirects. Set lms.url to the final URL.",
)
SERVICES_OFF: Final = _finding(
    "services-off",
    "Web services or the REST protocol are turned off in Moodle, or a proxy or firewall is blocking the bridge (HTTP "
    "403).",
)
NOT_MOODLE: Final = _finding(
    "not-moodle",
    "The URL did not return JSON, so it is not Moodle's web service. Set lms.url to the site's address, without a "
    "page such as /login/index.php.",
)

WARNINGS: Final[Mapping[str, str]] = {
    "useremailduplicate": "email-taken",
    "useremailinvalid": "email-invalid",
    "invaliduserid": "unknown-account",
    "usernotupdateddeleted": "unknown-account",
    "usernotupdatedadmin": "protected-account",
    "usernotupdatedguest": "protected-account",
    "usernotupdatedremote": "protected-account",
}
"""Maps Moodle's per-account update warnings to the bridge's error codes."""
