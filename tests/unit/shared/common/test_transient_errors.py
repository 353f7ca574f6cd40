"""Which errors are transient and retried, and which are permanent."""

import errno
from collections.abc import Callable
from typing import cast

import asyncpg
import pytest
from asyncpg.exceptions import InterfaceError as AsyncpgInterfaceError
from sqlalchemy.exc import DBAPIError, IntegrityError, InterfaceError, OperationalError, ProgrammingError
from sqlalchemy.exc import TimeoutError as PoolTimeoutError

from shared.common.transient_errors import get_error_code, is_transient
from shared.errors import BrokerRefusedError, BrokerUnavailableError, LmsUnavailableError, RecordError, UnroutableError

interface_error = cast("Callable[[str], Exception]", AsyncpgInterfaceError)


class DriverFailureError(Exception):
    """A driver error as wrapped by SQLAlchemy, carrying the server's SQLSTATE."""

    def __init__(self, state: str = "") -> None:
        super().__init__()
        self.sqlstate = state


def database_error(state: str, kind: type[DBAPIError] = DBAPIError, *, invalidated: bool = False) -> DBAPIError:
    return kind("select 1", {}, DriverFailureError(state), connection_invalidated=invalidated)


@pytest.mark.parametrize(
    "error",
    [
        BrokerUnavailableError("x"),
        BrokerRefusedError("x"),
        LmsUnavailableError("x"),
        TimeoutError(),
        ConnectionRefusedError(),
        ConnectionResetError(),
        PoolTimeoutError(),
        asyncpg.ConnectionDoesNotExistError(),
        interface_error("connection is closed"),
    ],
    ids=lambda error: type(error).__name__,
)
def test_outages_and_timeouts_are_transient(error: Exception) -> None:
    assert is_transient(error)


@pytest.mark.parametrize(
    "state", ["08006", "08001", "40001", "40P01", "53300", "53100", "55P03", "57P01", "57P03", "57014"]
)
def test_unavailable_busy_or_full_database_is_transient(state: str) -> None:
    assert is_transient(database_error(state))


def test_lost_connection_is_transient_whatever_the_sqlstate() -> None:
    assert is_transient(database_error("22001", invalidated=True))


def test_operational_error_without_a_sqlstate_is_transient() -> None:
    assert is_transient(database_error("", OperationalError))


@pytest.mark.parametrize(
    ("state", "code"),
    [
        ("08006", "DATABASE_UNAVAILABLE"),
        ("08P01", "DATABASE_UNAVAILABLE"),
        ("57P01", "DATABASE_UNAVAILABLE"),
        ("57014", "DATABASE_BUSY"),
        ("40P01", "DATABASE_BUSY"),
        ("55P03", "DATABASE_BUSY"),
        ("0A000", "DATABASE_BUSY"),
        ("53100", "DATABASE_FULL"),
        ("25006", "DATABASE_READ_ONLY"),
        ("42P01", "DATABASE_NOT_MIGRATED"),
        ("42703", "DATABASE_NOT_MIGRATED"),
        ("3F000", "DATABASE_NOT_MIGRATED"),
        ("42501", "DATABASE_REFUSED"),
        ("28P01", "DATABASE_REFUSED"),
        ("3D000", "DATABASE_REFUSED"),
        ("26000", "DATABASE_UNAVAILABLE"),
        ("42P05", "DATABASE_UNAVAILABLE"),
        ("XX000", "DATABASE_FAILED"),
        ("58030", "DATABASE_FAILED"),
    ],
)
def test_errors_not_caused_by_data_are_transient_and_have_a_code(state: str, code: str) -> None:
    for kind in (DBAPIError, ProgrammingError, OperationalError):
        assert is_transient(database_error(state, kind))
        assert get_error_code(database_error(state, kind)) == code


def test_file_system_errors_are_not_database_errors() -> None:
    assert get_error_code(OSError(errno.ENOSPC, "no space left on device")) == "STORAGE_UNAVAILABLE"
    assert get_error_code(FileNotFoundError(errno.ENOENT, "no such file", "a/b")) == "STORAGE_UNAVAILABLE"
    assert get_error_code(ConnectionRefusedError(errno.ECONNREFUSED, "refused")) == "DATABASE_UNAVAILABLE"


@pytest.mark.parametrize("state", ["21000", "22001", "22021", "22P02", "23505", "23502", "54000"])
def test_data_errors_are_not_transient(state: str) -> None:
    assert not is_transient(database_error(state))
    assert not is_transient(database_error(state, ProgrammingError))
    assert not is_transient(database_error(state, OperationalError))


@pytest.mark.parametrize(
    "error",
    [
        ValueError(),
        KeyError("x"),
        RecordError("R101", "x"),
        UnroutableError("x"),
        asyncpg.UniqueViolationError(),
        database_error("", IntegrityError),
    ],
    ids=lambda error: type(error).__name__,
)
def test_permanent_errors_are_not_transient(error: Exception) -> None:
    assert not is_transient(error)


def test_value_rejected_by_the_driver_is_not_transient() -> None:
    """asyncpg refuses a value, such as a number too large for its column, before anything reaches the server."""
    refused = asyncpg.DataError("invalid input for query argument $1")
    assert not is_transient(refused)
    assert not is_transient(DBAPIError("insert", {}, refused))


def test_wrapped_closed_connection_is_transient() -> None:
    assert is_transient(InterfaceError("insert", {}, interface_error("connection is closed")))
