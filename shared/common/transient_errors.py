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

_DATA_ERROR_CLASSES: Final = ("21", "22", "23", "54")
"""SQLSTATE classes caused by a statement's values.

These are a duplicate key in a batch, invalid data, a constraint violation, and a value that is too large (a key that
exceeds an index page, or JSON nested too deeply).
"""

_ERROR_BY_SQLSTATE: Final[tuple[tuple[str, type[TransientError]], ...]] = (
    ("25006", errors.DatabaseReadOnlyError),
    ("26", errors.DatabaseUnavailableError),  # no such prepared statement; the engine reconnects
    ("42P05", errors.DatabaseUnavailableError),  # a duplicate one; likewise
    ("42501", errors.DatabaseRefusedError),
    ("28", errors.DatabaseRefusedError),
    ("3D", errors.DatabaseRefusedError),
    ("42", errors.DatabaseNotMigratedError),
    ("3F", errors.DatabaseNotMigratedError),
    ("53", errors.DatabaseFullError),
    ("0A", errors.DatabaseBusyError),  # a migration invalidated a prepared statement
    ("25", errors.DatabaseBusyError),
    ("40", errors.DatabaseBusyError),
    ("55", errors.DatabaseBusyError),
    ("57014", errors.DatabaseBusyError),  # took too long
    ("08", errors.DatabaseUnavailableError),
    ("57", errors.DatabaseUnavailableError),
    ("", errors.DatabaseFailedError),
)
"""The error class for each SQLSTATE prefix; the first match applies."""


_DISK_ERRNOS: Final = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EIO})


def classify_error(error: BaseException) -> type[TransientError] | None:
    """Return the kind of transient error, or None if the input caused the error."""
    if isinstance(error, TransientError):
        return type(error)
    if isinstance(error, DBAPIError | PostgresError | DriverError | InternalClientError):
        return _classify_database_error(error)
    if isinstance(error, ssl.SSLCertVerificationError):
        return errors.DatabaseRefusedError
    if isinstance(error, OSError) and (error.filename is not None or error.errno in _DISK_ERRNOS):
        return errors.StorageUnavailableError
    if isinstance(error, OSError | TimeoutError | PoolTimeoutError | PendingRollbackError):
        return errors.DatabaseUnavailableError
    return None


def is_transient(error: BaseException) -> bool:
    """Return whether a retry can succeed."""
    return classify_error(error) is not None


def is_storage_error(error: BaseException) -> bool:
    """Return whether a file or folder could not be read or written."""
    return classify_error(error) is errors.StorageUnavailableError


def is_database_error(error: BaseException) -> bool:
    """Return whether the database failed, rather than another system or a disk.

    A lost connection counts as the database's, because clients of other systems wrap theirs in a ``BridgeError``.
    """
    return isinstance(
        error, DBAPIError | PoolTimeoutError | PendingRollbackError | ConnectionError | errors.LockLostError
    )


def get_error_code(error: BaseException) -> str:
    """Return the code that identifies an error in logs, health checks and metrics."""
    if isinstance(error, BridgeError):
        return error.code
    error_class = classify_error(error)
    return type(error).__name__ if error_class is None else error_class.code


def safe_log_message(error: BaseException) -> str:
    """Return an error message for the log, without database text or personal data."""
    if isinstance(error, BridgeError):
        return error.sentence
    if isinstance(error, OSError) and error.filename is not None:
        return f"{error.filename}: {error.strerror}"
    return ""


def get_sqlstate(error: BaseException) -> str:
    """Return the SQLSTATE of an error or of any of its causes; empty if there is none."""
    return next((str(state) for cause in _iter_causes(error) if (state := getattr(cause, "sqlstate", None))), "")


def _classify_database_error(error: BaseException) -> type[TransientError] | None:
    state = get_sqlstate(error)
    is_data_error = (
        state.startswith(_DATA_ERROR_CLASSES) if state else isinstance(error, IntegrityError | WrappedDataError)
    )
    if is_data_error:  # unless the connection broke while the server reported it
        return errors.DatabaseUnavailableError if getattr(error, "connection_invalidated", False) else None
    if not state:
        return errors.DatabaseUnavailableError
    return next(kind for start, kind in _ERROR_BY_SQLSTATE if state.startswith(start))


def _iter_causes(error: BaseException) -> Iterator[BaseException]:
    """Yield an error and its chain of causes."""
    cause: BaseException | None = error
    while cause is not None:
        yield cause
        cause = getattr(cause, "orig", None) or cause.__cause__
