"""Encodes messages as AMQP 0-9-1 frames. The decoder is ``shared.messaging.wire``.

This is a custom encoder, because the client library looks up the type of every property and header of every message,
which costs more than the rest of publishing combined. Consecutive messages share most properties, so those are encoded
once and cached. ``tests/unit/shared/messaging/test_wire.py`` round-trips every kind of message through the library's
decoder.
"""

import functools
import struct
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from shared.messaging.message import Message
from shared.messaging.topology import BUNDLED_KEY, EVENTS
from shared.messaging.wire import (
    CONTENT_TYPE,
    HAS_CONTENT_TYPE,
    HAS_CORRELATION_ID,
    HAS_DELIVERY_MODE,
    HAS_HEADERS,
    HAS_MESSAGE_ID,
    HAS_TIMESTAMP,
    HAS_TYPE,
    NUMBERS,
    PERSISTENT,
    TEXTS,
)

MAX_CACHED_ENCODINGS: Final = 256
"""Cached encodings. A file's messages need one per record type; a full cache is cleared."""

FRAME_OVERHEAD_BYTES: Final = 8
"""The size of a frame's header and end marker."""

DEFAULT_FRAME_MAX_BYTES: Final = 131_072
"""The frame size to use when the broker sets no limit. It is RabbitMQ's default maximum."""

_METHOD, _HEADER, _BODY, _END = 1, 2, 3, b"\xce"
_BASIC, _PUBLISH = 60, 40

_FRAME: Final = struct.Struct(">BHI")
_METHOD_START: Final = struct.Struct(">HHH")
_CONTENT_START: Final = struct.Struct(">BHIHHQH")
_SIZE: Final = struct.Struct(">I")
_INTEGER: Final = struct.Struct(">q")
_TIMESTAMP: Final = struct.Struct(">Q")

Key = tuple[str | int, ...]


@dataclass(frozen=True, slots=True)
class _SharedProperties:
    """The encoded properties shared by all messages of one type and file."""

    flags: int
    headers: bytes
    middle: bytes
    end: bytes
    event: bool


class FrameEncoder:
    """Encodes frames for one channel. ``frame_max`` is the broker's frame size limit, 0 for none.

    ``mandatory`` is called once per exchange and routing key, and returns whether the message must be routable.
    """

    def __init__(self, channel: int, frame_max: int, mandatory: Callable[[str, str], bool]) -> None:
        self._channel = channel
        self._max_payload = (frame_max or DEFAULT_FRAME_MAX_BYTES) - FRAME_OVERHEAD_BYTES
        self._mandatory = mandatory
        self._methods: dict[Key, bytes] = {}
        self._shared_cache: dict[Key, _SharedProperties] = {}

    def encode(self, message: Message, *, is_probe: bool = False) -> bytes:
        """Encode a message as a method frame, a properties frame and as many body frames as needed.

        The broker drops a bundled event that no queue takes, but returns it if ``is_probe``.
        """
        method = self._method(message.exchange, message.routing_key, bundled=message.bundled and not is_probe)
        body = message.body
        if not body:
            return method + self._properties(message)
        if len(body) > self._max_payload:
            return method + self._properties(message) + self._split(body)
        head = _FRAME.pack(_BODY, self._channel, len(body))
        return b"".join((method, self._properties(message), head, body, _END))

    def _method(self, exchange: str, routing_key: str, *, bundled: bool) -> bytes:
        cached = self._methods.get((exchange, routing_key, bundled))
        if cached is None:
            start = _METHOD_START.pack(_BASIC, _PUBLISH, 0)
            flag = bytes((not bundled and self._mandatory(exchange, routing_key),))
            cached = self._frame(_METHOD, start + _short_string(exchange) + _short_string(routing_key) + flag)
            _evict_if_full(self._methods)
            self._methods[exchange, routing_key, bundled] = cached
        return cached

    def _split(self, body: bytes) -> bytes:
        starts = range(0, len(body), self._max_payload)
        return b"".join(self._frame(_BODY, body[start : start + self._max_payload]) for start in starts)

    def _frame(self, kind: int, payload: bytes) -> bytes:
        return _FRAME.pack(kind, self._channel, len(payload)) + payload + _END

    def _properties(self, message: Message) -> bytes:
        common = self._shared_properties(message)
        flags, headers, identity = common.flags, common.headers, b""
        if message.traceparent:
            headers += _text_header("traceparent", message.traceparent)
        if message.line:
            headers += _integer_header("line", message.line)
        if message.told:
            headers += _text_header("told", message.told)
        if common.event:
            headers += _per_event_headers(message)
        if message.message_id:
            flags, identity = flags | HAS_MESSAGE_ID, _short_string(message.message_id)
        payload = b"".join((_JSON, _SIZE.pack(len(headers)), headers, common.middle, identity, common.end, _END))
        size = _CONTENT_START.size - _FRAME.size + len(payload) - len(_END)
        return _CONTENT_START.pack(_HEADER, self._channel, size, _BASIC, 0, len(message.body), flags) + payload

    def _shared_properties(self, message: Message) -> _SharedProperties:
        key = (
            message.exchange, message.type, message.vpd, message.stream, message.file, message.file_no,
            message.timestamp, message.code, message.reason, message.queue, message.replay, message.bundled,
        )  # fmt: skip
        cached = self._shared_cache.get(key)
        if cached is None:
            cached = _encode_shared_properties(message)
            _evict_if_full(self._shared_cache)
            self._shared_cache[key] = cached
        return cached


def _encode_shared_properties(message: Message) -> _SharedProperties:
    flags = HAS_CONTENT_TYPE | HAS_HEADERS | HAS_DELIVERY_MODE | HAS_TIMESTAMP
    per_message = ("traceparent", "line", "told")
    headers = b"".join(
        _text_header(name, value) for name in TEXTS if name not in per_message and (value := getattr(message, name))
    )
    headers += b"".join(
        _integer_header(name, value)
        for name in NUMBERS
        if name not in per_message and (value := getattr(message, name))
    )
    if message.bundled:
        headers += _hidden_key_header(BUNDLED_KEY)
    middle, end = bytes((PERSISTENT,)), _TIMESTAMP.pack(message.timestamp)
    if message.file:
        flags, middle = flags | HAS_CORRELATION_ID, middle + _short_string(message.file)
    if message.type:
        flags, end = flags | HAS_TYPE, end + _short_string(message.type)
    event = message.exchange == EVENTS
    return _SharedProperties(flags, headers + _shared_event_headers(message) if event else headers, middle, end, event)


def _shared_event_headers(message: Message) -> bytes:
    """Encode the CloudEvents 1.0 attributes shared by all events of the same type and file."""
    service = message.type.partition(".")[0]
    timestamp = datetime.fromtimestamp(message.timestamp, UTC).isoformat().replace("+00:00", "Z")
    return (
        _text_header("cloudEvents:specversion", "1.0")
        + _text_header("cloudEvents:source", f"/esrbridge/{message.vpd}/{service}")
        + _text_header("cloudEvents:type", message.type)
        + _text_header("cloudEvents:time", timestamp)
    )


def _per_event_headers(message: Message) -> bytes:
    """Encode the per-event CloudEvents attributes, including the distributed tracing extension."""
    id_header = _text_header("cloudEvents:id", message.message_id)
    return (
        id_header + _text_header("cloudEvents:traceparent", message.traceparent) if message.traceparent else id_header
    )


def _text_header(name: str, value: str) -> bytes:
    """Encode a string header."""
    data = value.encode()
    return b"".join((_name(name), b"S", _SIZE.pack(len(data)), data))


def _hidden_key_header(routing_key: str) -> bytes:
    """Encode RabbitMQ's ``BCC`` header: an array of further routing keys, which it removes before delivery."""
    data = routing_key.encode()
    item = b"S" + _SIZE.pack(len(data)) + data
    return _name("BCC") + b"A" + _SIZE.pack(len(item)) + item


def _integer_header(name: str, value: int) -> bytes:
    """Encode a signed 64-bit integer header."""
    return _name(name) + b"l" + _INTEGER.pack(value)


def _short_string(text: str) -> bytes:
    """Encode a short string, which AMQP limits to 255 bytes.

    Only a file name that is not valid text and matches no profile can be longer. It is truncated: such a file has no
    records, and an unencodable message would block all those queued with it.
    """
    data = text.encode()
    if len(data) > 255:
        data = data[:255].decode("utf-8", "ignore").encode()
    return bytes((len(data),)) + data


@functools.lru_cache(maxsize=64)
def _name(name: str) -> bytes:
    return _short_string(name)


def _evict_if_full(cache: dict[Key, Any]) -> None:
    if len(cache) >= MAX_CACHED_ENCODINGS:
        cache.clear()


_JSON: Final = _short_string(CONTENT_TYPE)
