"""Moodle's web service errors: HTTP 200 with three fields and, with debugging off, no cause."""

from typing import Final


class MoodleError(Exception):
    """A web service error: a PHP class, a code (which may contain HTML) and a message."""

    def __init__(self, exception: str, errorcode: str, message: str) -> None:
        super().__init__(errorcode)
        self.exception = exception
        self.errorcode = errorcode
        self.message = message

    @property
    def body(self) -> dict[str, str]:
        """The JSON form. As on production sites, there is no ``debuginfo``."""
        return {"exception": self.exception, "errorcode": self.errorcode, "message": self.message}

    @property
    def xml(self) -> str:
        """The XML form, for callers that did not request JSON."""
        return (
            '<?xml version="1.0" encoding="UTF-8" ?>\n'
            f'<EXCEPTION class="{self.exception}">\n<ERRORCODE>{self.errorcode}</ERRORCODE>\n'
            f"<MESSAGE>{self.message}</MESSAGE>\n</EXCEPTION>\n"
        )


_MAINTENANCE_MESSAGE: Final = "The site is undergoing maintenance and is currently not available"
_POLICY: Final = (
    "<div>Passwords must be at least 8 characters long.</div><div>Passwords must have mixed characters.</div>"
)


def invalid_parameter() -> MoodleError:
    """An invalid parameter or a broken creation rule: one message for a dozen causes."""
    return MoodleError("invalid_parameter_exception", "invalidparameter", "Invalid parameter value detected")


def write_failed() -> MoodleError:
    """A database write failed: too long, not unique, or a lost race."""
    return MoodleError("dml_write_exception", "dmlwriteexception", "Error writing to database")


def invalid_response() -> MoodleError:
    """The response could not be built, although the work was done."""
    return MoodleError("invalid_response_exception", "invalidresponse", "Invalid response value detected")


def invalid_token() -> MoodleError:
    """The token is unknown or missing."""
    return MoodleError("moodle_exception", "invalidtoken", "Invalid token - token not found")


def access_refused() -> MoodleError:
    """An expired token, no REST capability or a disabled function: one message for all three."""
    return MoodleError("webservice_access_exception", "accessexception", "Access control exception")


def no_permission(capability: str) -> MoodleError:
    """Return the error for a missing write capability."""
    text = f"Sorry, but you do not currently have permissions to do that ({capability})."
    return MoodleError("required_capability_exception", "nopermissions", text)


def no_record(table: str = "external_functions") -> MoodleError:
    """Return the error for a missing database record (by default, an unknown function)."""
    text = f"Can't find data record in database table {table}."
    return MoodleError("dml_missing_record_exception", "invalidrecord", text)


def invalid_persistent(why: str) -> MoodleError:
    """A competency rule was broken: one code for all of them."""
    return MoodleError("core\\invalid_persistent_exception", "invalidpersistenterror", f"Error: {why}")


def refused(code: str) -> MoodleError:
    """Return a generic Moodle error with the given code."""
    return MoodleError("moodle_exception", code, f"error/{code}")


def report_refused() -> MoodleError:
    """The account is in none of the report's audiences, or may not view reports."""
    text = "You cannot view this report"
    return MoodleError("core_reportbuilder\\report_access_exception", "errorreportview", text)


def no_course_access() -> MoodleError:
    """Return the error for a course that the account cannot access."""
    text = "Course or activity not accessible."
    return MoodleError("require_login_exception", "requireloginerror", text)


def coding_error() -> MoodleError:
    """The field cannot be used for lookups."""
    return MoodleError("coding_exception", "codingerror", "Coding error detected, it must be fixed by a programmer")


def key_already_set() -> MoodleError:
    """Return the error for a duplicate search key."""
    return MoodleError("moodle_exception", "keyalreadyset", "error/keyalreadyset")


def account_locked(code: str) -> MoodleError:
    """The service account is not allowed to sign in."""
    return MoodleError("moodle_exception", code, f"error/{code}")


def maintenance() -> MoodleError:
    """Return the error for a site in maintenance mode."""
    return MoodleError("moodle_exception", "sitemaintenance", _MAINTENANCE_MESSAGE)


def database_unavailable() -> MoodleError:
    """The site cannot connect to its database."""
    return MoodleError("dml_connection_exception", "dbconnectionfailed", "<p>Error: Database connection failed</p>")


def password_policy() -> MoodleError:
    """The password is too weak. The error code contains HTML."""
    return MoodleError("moodle_exception", _POLICY, f"error/{_POLICY}")
