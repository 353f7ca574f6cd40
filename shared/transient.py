"""Classifies errors as transient, which are retried and never dead-lettered, or as caused by a message.

A database error is blamed on a message only if it is about the statement's values. Any other would occur whatever the
message contained, so the work is retried, with a code that tells operators the cause.
"""

import errno
import ssl
from collections.abc import Iterator
from typing import Final

from asyncpg.exceptions import InterfaceError as DriverError
from asyncpg.exceptions import InternalClientError, PostgresError
from sqlalchemy.exc import DataError as WrappedDataError
from sqlalchemy.exc import DBAPIError, IntegrityError, PendingRollbackError
from sqlalchemy.exc import TimeoutError as PoolTimeoutError

from shared import errors
from shared.errors import BridgeError, TransientError

_VALUES: Final = ("21", "22", "23", "54")
"""SQLSTATE classes caused by a statement's values.

These are a duplicate key in a batch, invalid data, a constraint violation, and a value that is too large (a key that
exceeds an index page, or JSON nested too deeply).
"""

_REASONS: Final[tuple[tuple[str, type[TransientError]], ...]] = (
    ("25006", errors.DatabaseReadOnlyError),
    ("26", errors.DatabasePoolingError),  # no such prepared statement
    ("42P05", errors.DatabasePoolingError),  # a prepared statement of that name exists
    ("42501", errors.DatabaseRefusedError),
    ("28", errors.DatabaseRefusedError),
    ("3D", errors.DatabaseRefusedError),
    ("42", errors.DatabaseNotMigratedError),
    ("3F", errors.DatabaseNotMigratedError),
    ("53", errors.DatabaseFullError),
    ("0A", errors.DatabaseBusyError),  # a statement that was prepared before a migration changed its table
    ("25", errors.DatabaseBusyError),
    ("40", errors.DatabaseBusyError),
    ("55", errors.DatabaseBusyError),
    ("57014", errors.DatabaseBusyError),  # took too long
    ("08", errors.DatabaseUnavailableError),
    ("57", errors.DatabaseUnavailableError),
    ("", errors.DatabaseFailedError),
)
"""The error class for each SQLSTATE prefix; the first match applies."""


_OF_DISKS: Final = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EIO})


def reason(error: BaseException) -> type[TransientError] | None:
    """Return the kind of transient error, or None if the input caused the error."""
    if isinstance(error, TransientError):
        return type(error)
    if isinstance(error, DBAPIError | PostgresError | DriverError | InternalClientError):
        return _reason_of_database(error)
    if isinstance(error, ssl.SSLCertVerificationError):
        return errors.DatabaseRefusedError
    if isinstance(error, OSError) and (error.filename is not None or error.errno in _OF_DISKS):
        return errors.StorageUnavailableError
    if isinstance(error, OSError | TimeoutError | PoolTimeoutError | PendingRollbackError):
        return errors.DatabaseUnavailableError
    return None


def is_transient(error: BaseException) -> bool:
    """Return whether a retry can succeed."""
    return reason(error) is not None


def is_of_database(error: BaseException) -> bool:
    """Return whether the database failed, rather than another system or a disk.

    A lost connection counts as the database's, because clients of other systems wrap theirs in a ``BridgeError``.
    """
    return isinstance(error, DBAPIError | PoolTimeoutError | PendingRollbackError | ConnectionError)


def code_of(error: BaseException) -> str:
    """Return the code that identifies an error in logs, health checks and metrics."""
    if isinstance(error, BridgeError):
        return error.code
    found = reason(error)
    return type(error).__name__ if found is None else found.code


def said_of(error: BaseException) -> str:
    """Return an error message for the log, without database text or personal data."""
    if isinstance(error, BridgeError):
        return error.sentence
    if isinstance(error, OSError) and error.filename is not None:
        return f"{error.filename}: {error.strerror}"
    return ""


def sqlstate(error: BaseException) -> str:
    """Return the SQLSTATE of an error or of any of its causes; empty if there is none."""
    return next((str(state) for one in _inside(error) if (state := getattr(one, "sqlstate", None))), "")


def _reason_of_database(error: BaseException) -> type[TransientError] | None:
    state = sqlstate(error)
    of_values = state.startswith(_VALUES) if state else isinstance(error, IntegrityError | WrappedDataError)
    if of_values:  # unless the connection broke while the server reported it
        return errors.DatabaseUnavailableError if getattr(error, "connection_invalidated", False) else None
    if not state:
        return errors.DatabaseUnavailableError
    return next(kind for start, kind in _REASONS if state.startswith(start))


def _inside(error: BaseException) -> Iterator[BaseException]:
    """Yield an error and its chain of causes."""
    found: BaseException | None = error
    while found is not None:
        yield found
        found = getattr(found, "orig", None) or found.__cause__
