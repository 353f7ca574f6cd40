"""Structured logging without personal data.

Logs are JSON, one object per line. Only the keys listed below are written. For an exception, only its class and stack
locations are logged, because its message may contain personal data.
"""

import logging
import sys
import traceback
from collections.abc import MutableMapping
from typing import Any, Final, TextIO, cast

import structlog

ALLOWED_KEYS: Final = frozenset(
    {
        "attempts",
        "code",
        "count",
        "credential",
        "day",
        "error",
        "event",
        "file",
        "file_no",
        "frames",
        "host",
        "job",
        "kind",
        "level",
        "line",
        "lines",
        "logger",
        "message_id",
        "messages",
        "origin",
        "path",
        "port",
        "queue",
        "records",
        "rows",
        "seconds",
        "sequence",
        "service",
        "signal",
        "status",
        "timestamp",
        "trace",
        "type",
        "version",
        "vpd",
    }
)
"""The keys allowed in a log entry."""


def configure_logging(service: str, level: str = "INFO", *, to: TextIO | None = None) -> None:
    """Write all logs, including library logs, as JSON to ``to`` (standard error by default)."""
    shared: list[structlog.typing.Processor] = [
        structlog.contextvars.merge_contextvars,
        structlog.processors.add_log_level,
        structlog.processors.TimeStamper(fmt="iso", utc=True),
        _redact_exception,
    ]
    structlog.configure(
        processors=[*shared, _drop_unlisted_keys, structlog.processors.JSONRenderer()],
        wrapper_class=structlog.make_filtering_bound_logger(logging.getLevelName(level)),
        logger_factory=structlog.WriteLoggerFactory(file=to or _STANDARD_ERROR),
        cache_logger_on_first_use=False,
    )
    structlog.contextvars.bind_contextvars(service=service)
    root = logging.getLogger()
    root.handlers = [_LibraryHandler()]
    root.setLevel(logging.WARNING)


class _StandardError:
    """Looks up ``sys.stderr`` on each write, because a temporary replacement may since have been closed."""

    def write(self, text: str) -> int:
        return sys.stderr.write(text)

    def flush(self) -> None:
        sys.stderr.flush()


_STANDARD_ERROR: Final = cast("TextIO", _StandardError())


class _LibraryHandler(logging.Handler):
    """Forwards library logs with only the message template, never its arguments."""

    def emit(self, record: logging.LogRecord) -> None:
        log = structlog.get_logger("library")
        error = record.exc_info[0].__name__ if record.exc_info and record.exc_info[0] else ""
        log.log(max(record.levelno, logging.WARNING), _message_template(record.msg), logger=record.name, error=error)


def _message_template(message: object) -> str:
    """Return the part of a log message that cannot contain values.

    asyncio appends failed futures after the first line, and some libraries log an exception object.
    """
    return message.partition("\n")[0][:200] if isinstance(message, str) else type(message).__name__


def _drop_unlisted_keys(_: Any, __: str, entry: MutableMapping[str, Any]) -> MutableMapping[str, Any]:  # noqa: ANN401
    return {key: value for key, value in entry.items() if key in ALLOWED_KEYS and value != ""}


def _redact_exception(
    _: Any,  # noqa: ANN401 - structlog's processor signature
    __: str,
    entry: MutableMapping[str, Any],
) -> MutableMapping[str, Any]:
    info = entry.pop("exc_info", None)
    if info:
        error = info if isinstance(info, BaseException) else sys.exc_info()[1] if info is True else info[1]
        entry["error"] = type(error).__name__ if error else ""
        trace = traceback.extract_tb(error.__traceback__ if error else None)
        entry["frames"] = [f"{f.filename.rpartition('/')[2]}:{f.lineno}:{f.name}" for f in trace]
    return entry
