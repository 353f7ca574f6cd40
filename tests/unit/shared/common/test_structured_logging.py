"""Logs contain no personal data, whichever logger writes them and whatever fails."""

import asyncio
import gc
import io
import json
import logging
import sys
from collections.abc import Iterator
from typing import Any

import pytest
import structlog
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from shared.common.structured_logging import ALLOWED_KEYS, configure_logging

CANARY = "Zoë Canary-Placeholder"


class CapturedLog:
    """The captured log output."""

    def __init__(self, stream: io.StringIO) -> None:
        self.stream = stream

    @property
    def text(self) -> str:
        return self.stream.getvalue()

    @property
    def last(self) -> dict[str, Any]:
        entry: dict[str, Any] = json.loads(self.text.splitlines()[-1])
        return entry


@pytest.fixture
def written() -> Iterator[CapturedLog]:
    root = logging.getLogger()
    handlers, level, before = root.handlers, root.level, structlog.get_config()
    stream = io.StringIO()
    configure_logging("people", "DEBUG", to=stream)
    yield CapturedLog(stream)
    structlog.configure(**before)
    structlog.contextvars.clear_contextvars()
    root.handlers, root.level = handlers, level


def fail() -> None:
    raise ValueError(f"cannot handle {CANARY}")


def test_logging_follows_a_replaced_stderr(written: CapturedLog, monkeypatch: pytest.MonkeyPatch) -> None:
    first, second = io.StringIO(), io.StringIO()
    monkeypatch.setattr(sys, "stderr", first)
    configure_logging("people")
    structlog.get_logger().info("file split")
    monkeypatch.setattr(sys, "stderr", second)
    assert "file split" in first.getvalue()
    first.close()
    structlog.get_logger().info("file complete")
    assert "file complete" in second.getvalue()


def test_a_line_is_json_and_says_service_level_event_and_time(written: CapturedLog) -> None:
    structlog.get_logger().info("file split", file="A.DAT", records=3)
    entry = written.last
    assert (entry["service"], entry["level"], entry["event"]) == ("people", "info", "file split")
    assert (entry["file"], entry["records"]) == ("A.DAT", 3)
    assert entry["timestamp"].endswith("Z")


@pytest.mark.parametrize("key", ["last_name", "ni_number", "body", "reason", "person", "url", "exception", "stack"])
def test_a_key_that_is_not_allowed_never_leaves_the_process(written: CapturedLog, key: str) -> None:
    structlog.get_logger().info("x", **{key: CANARY})
    assert "Canary" not in written.text
    assert set(written.last) <= ALLOWED_KEYS


def test_bound_keys_are_filtered_too(written: CapturedLog) -> None:
    structlog.contextvars.bind_contextvars(last_name=CANARY, vpd="999")
    structlog.get_logger().bind(email=CANARY).warning("x")
    assert "Canary" not in written.text
    assert written.last["vpd"] == "999"


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(st.dictionaries(st.text(min_size=1), st.text(min_size=1), max_size=5))
def test_only_allowed_keys_are_logged(written: CapturedLog, said: dict[str, str]) -> None:
    structlog.get_logger().info("x", **{key: value for key, value in said.items() if key != "event"})
    assert set(written.last) <= ALLOWED_KEYS


def test_exception_is_logged_with_class_and_frames_but_no_text(written: CapturedLog) -> None:
    try:
        fail()
    except ValueError:
        structlog.get_logger().exception("batch failed", queue="people.records")
    assert "Canary" not in written.text
    assert written.last["error"] == "ValueError"
    assert [frame.rpartition(":")[2] for frame in written.last["frames"]][-1] == "fail"


def test_the_text_of_the_cause_of_an_exception_never_appears_either(written: CapturedLog) -> None:
    try:
        try:
            fail()
        except ValueError as error:
            raise RuntimeError(CANARY) from error
    except RuntimeError:
        structlog.get_logger().exception("x")
    assert "Canary" not in written.text
    assert written.last["error"] == "RuntimeError"


def test_exception_passed_as_exc_info_is_logged_without_text(written: CapturedLog) -> None:
    try:
        fail()
    except ValueError as error:
        caught = error
    structlog.get_logger().error("x", exc_info=caught)
    assert "Canary" not in written.text
    assert written.last["error"] == "ValueError"
    assert written.last["frames"]


def test_exc_info_without_an_exception_is_harmless(written: CapturedLog) -> None:
    structlog.get_logger().error("x", exc_info=True)
    assert written.last["event"] == "x"


def test_library_log_keeps_only_the_format_string(written: CapturedLog) -> None:
    logging.getLogger("library.part").warning("cannot store %s for %d", CANARY, 5)
    assert "Canary" not in written.text
    assert written.last["event"] == "cannot store %s for %d"
    assert written.last["logger"] == "library.part"


def test_library_exception_is_logged_by_class_only(written: CapturedLog) -> None:
    try:
        fail()
    except ValueError:
        logging.getLogger("library").exception("failed")
    assert "Canary" not in written.text
    assert (written.last["level"], written.last["error"]) == ("error", "ValueError")


def test_exception_used_as_a_library_message_is_logged_without_text(written: CapturedLog) -> None:
    logging.getLogger("library").error(ValueError(CANARY))
    assert "Canary" not in written.text
    assert written.last["logger"] == "library"


async def test_unretrieved_future_exception_is_logged_without_text(written: CapturedLog) -> None:
    """The asyncio message includes the failed future and its exception text, after the first line."""
    future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
    future.set_exception(ValueError(CANARY))
    del future
    gc.collect()
    assert written.last["event"] == "Future exception was never retrieved"
    assert written.last["error"] == "ValueError"
    assert "Canary" not in written.text


def test_library_logs_below_warning_are_dropped(written: CapturedLog) -> None:
    logging.getLogger("library").info("chatter")
    assert written.text == ""


def test_configured_level_is_applied(written: CapturedLog) -> None:
    configure_logging("people", "ERROR", to=written.stream)
    structlog.get_logger().warning("quiet")
    structlog.get_logger().error("loud")
    assert [json.loads(line)["event"] for line in written.text.splitlines()] == ["loud"]
