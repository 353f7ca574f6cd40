"""The base model, result type and value checks that the simulated LMS's operations share."""

import re
import sqlite3
from datetime import date
from typing import Annotated, Final, Literal, NoReturn

from pydantic import BaseModel, BeforeValidator, ConfigDict

MAX_LENGTHS: Final = {"idnumber": 255, "username": 100, "firstname": 100, "lastname": 100, "email": 100}
_ISO_DAY: Final = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}")


def _blank_for_null(value: object) -> object:
    return "" if value is None else value


# Text that may be missing or null. The operation is then rejected with ``value-missing``, not the whole request.
Text = Annotated[str, BeforeValidator(_blank_for_null)]


class BaseOperation(BaseModel):
    """Base of all operations. Unknown keys are refused, so that a sender notices its mistake."""

    model_config = ConfigDict(extra="forbid", frozen=True)
    idnumber: Text = ""


class SandboxResult(BaseModel):
    """The result of one operation. ``reason`` contains field names and codes, never personal data."""

    model_config = ConfigDict(frozen=True)
    status: Literal["applied", "rejected"]
    code: str
    reason: str


class RejectedError(Exception):
    """An operation was rejected; ``result`` has the reason."""

    def __init__(self, code: str, reason: str) -> None:
        super().__init__(code)
        self.result = SandboxResult(status="rejected", code=code, reason=reason)


def applied(code: str, reason: str = "") -> SandboxResult:
    """Return the result of an operation that was applied, now or earlier."""
    return SandboxResult(status="applied", code=code, reason=reason)


def require_values(operation: BaseOperation, *names: str) -> None:
    """Raise RejectedError if one of these fields is blank or too long."""
    for name in names:
        value = getattr(operation, name)
        if not value.strip():
            raise RejectedError("value-missing", f"{name} must not be blank")
        if len(value) > MAX_LENGTHS.get(name, 255):
            raise RejectedError("value-too-long", f"{name} is longer than {MAX_LENGTHS.get(name, 255)} characters")


def require_account(db: sqlite3.Connection, operation: BaseOperation) -> sqlite3.Row:
    """Return the operation's target account. Raises RejectedError if it does not exist."""
    require_values(operation, "idnumber")
    row: sqlite3.Row | None = db.execute("select * from account where idnumber = ?", (operation.idnumber,)).fetchone()
    if row is None:
        raise RejectedError("unknown-account", "There is no account with this idnumber")
    return row


def require_day(name: str, value: str) -> str:
    """Return an ISO date unchanged. Raises RejectedError if it is invalid."""
    try:
        return date.fromisoformat(value).isoformat() if _ISO_DAY.fullmatch(value) else _raise_invalid_date(name)
    except ValueError:
        return _raise_invalid_date(name)


def _raise_invalid_date(name: str) -> NoReturn:
    raise RejectedError("invalid-date", f"{name} must be a date in the format YYYY-MM-DD")
