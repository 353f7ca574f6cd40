"""The error hierarchy: each class has its own stable code and a message."""

import asyncio
import inspect
from collections import Counter

import pytest

import services.console.domain
import tools.servers.docker
from shared.errors import BridgeError, FileRefusedError, RecordError, TransientError

LOADED = (tools.servers.docker, services.console.domain)
"""Modules that define their own errors, imported so that the hierarchy is complete."""


def tree(root: type[BridgeError] = BridgeError) -> list[type[BridgeError]]:
    return [root, *(subclass for child in root.__subclasses__() for subclass in tree(child))]


SHARED = [kind for kind in tree() if kind.__module__ == "shared.errors"]


def test_error_hierarchy_is_complete() -> None:
    assert len(SHARED) >= 11
    assert services.console.domain.DeadLetterError in tree()


def test_every_class_of_the_shared_tree_has_a_code_of_its_own() -> None:
    assert [code for code, times in Counter(kind.code for kind in SHARED).items() if times > 1] == []
    assert all("code" in vars(kind) for kind in SHARED)


@pytest.mark.parametrize("kind", SHARED)
def test_str_is_code_and_message(kind: type[BridgeError]) -> None:
    takes_code = "code" in inspect.signature(kind).parameters
    error = kind("X1", "do this") if takes_code else kind("do this")  # type: ignore[call-arg]
    assert str(error) == f"{'X1' if takes_code else kind.code}: do this"
    assert error.sentence == "do this"


@pytest.mark.parametrize("kind", SHARED)
def test_only_transient_errors_are_retryable(kind: type[BridgeError]) -> None:
    assert kind.retryable == issubclass(kind, TransientError)


def test_record_and_file_errors_expose_their_code() -> None:
    assert RecordError("R101", "person_id is mandatory").record_code == "R101"
    assert FileRefusedError("F005", "cut short").file_code == "F005"


def test_errors_are_ordinary_exceptions_and_no_cancellation() -> None:
    assert issubclass(BridgeError, Exception)
    assert not issubclass(asyncio.CancelledError, Exception)
