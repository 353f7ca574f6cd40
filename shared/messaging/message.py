"""The broker-independent message type that every service uses."""

import functools
import hashlib
from typing import Self

import msgspec


class Message(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, gc=False):
    """A message with its destination, body and origin.

    The trust (``vpd``) is on every message. ``file``, ``file_no`` and ``line`` name the line that caused it, directly
    or through other events; ``file_no`` and ``line`` together are the version of a fact. The body is JSON and may
    hold personal data, so it never goes into a log.
    """

    exchange: str
    type: str
    """The type (``person.upsert``, ``people.EmployeeHired``), which is also the default routing key."""
    message_id: str
    vpd: str
    body: bytes
    address: str = ""
    """Overrides the type as the routing key, to target a dead-letter queue or the queue for a replay."""
    stream: str = ""
    """The source file's stream (``feed``, ``cmc`` or ``lms``), or empty if the message did not come from a file."""
    file: str = ""
    file_no: int = 0
    line: int = 0
    timestamp: int = 0
    """Creation time in epoch seconds. A republished message keeps it."""
    traceparent: str = ""
    """W3C trace context: one trace per file by default, or the context set by ``shared.messaging.tracing``."""
    code: str = ""
    """The error code of a dead letter."""
    reason: str = ""
    """A one-sentence explanation of a dead letter for operators, without personal data."""
    queue: str = ""
    """On a dead letter: the queue whose consumer dead-lettered it, and to which a replay goes."""
    replay: int = 0
    """How many times operators have replayed this message."""
    told: str = ""
    """On an event caused by a file: its sequence number among that file's events."""
    bundled: bool = False
    """Whether the bridge's own queues are to skip this message, because they get it in a bundle or do not need it."""

    @property
    def routing_key(self) -> str:
        """The key that the exchange uses to route the message."""
        return self.address or self.type

    def to(self, exchange: str, address: str) -> Self:
        """Return a copy with a different exchange and routing key."""
        return msgspec.structs.replace(self, exchange=exchange, address=address)


def derived_id(*cause: str | int) -> str:
    """Return an id derived from its cause, so that a republished message is recognisably the same."""
    text = "\x1f".join(map(str, cause))
    return hashlib.blake2b(text.encode(), digest_size=16).hexdigest()


def trace_of(vpd: str, file: str, line: int) -> str:
    """Return an unsampled W3C ``traceparent``: the file identifies the trace, the line the span."""
    return f"00-{_trace_id(vpd, file)}-{line + 1:016x}-00"


def trace_id(message: Message) -> str:
    """Return the id of the trace that a message belongs to."""
    return message.traceparent[3:35]


@functools.lru_cache(maxsize=256)  # a batch usually spans only a few files
def _trace_id(vpd: str, file: str) -> str:
    return hashlib.blake2b(f"{vpd}/{file}".encode(), digest_size=16).hexdigest()


class Origin:
    """The source file of a set of messages. Precomputes the shared parts of their IDs and trace contexts."""

    def __init__(self, vpd: str, file: str, number: int) -> None:
        self.vpd, self.file, self.number = vpd, file, number
        self._cause = hashlib.blake2b(f"{vpd}\x1f{file}\x1f{number}\x1f".encode(), digest_size=16)
        self._trace = trace_of(vpd, file, 0)[: -len("0000000000000001-00")]

    def message_id(self, line: int) -> str:
        """Return ``derived_id(vpd, file, number, line)``."""
        cause = self._cause.copy()
        cause.update(str(line).encode())
        return cause.hexdigest()

    def trace(self, line: int) -> str:
        """Return ``trace_of(vpd, file, line)``."""
        return f"{self._trace}{line + 1:016x}-00"
