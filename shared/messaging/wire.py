"""Decodes messages from AMQP 0-9-1 properties. The encoder is ``shared.messaging.frames``.

CloudEvents defines no binding for AMQP 0-9-1, so its binary mode for AMQP 1.0 is used: an event's attributes are
headers with the prefix ``cloudEvents:``, and the body is the data alone. See ``docs/reference/messaging.md``.
"""

import functools
import struct
from collections.abc import Mapping
from typing import Any, Final

from pamqp.commands import Basic
from pamqp.header import ContentHeader

from shared.messaging.message import Message

PERSISTENT: Final = 2
"""Delivery mode of messages that survive a restart of the broker."""

CONTENT_TYPE: Final = "application/json"

TEXTS: Final = ("vpd", "stream", "traceparent", "told", "code", "reason", "queue")
"""Message attributes that are sent as text headers. Empty ones are omitted."""

NUMBERS: Final = ("file_no", "line", "replay")
"""The attributes sent as numeric headers. Zero values are omitted."""


# Property flags, one bit each, in the order in which the properties are encoded.
HAS_CONTENT_TYPE, HAS_HEADERS, HAS_DELIVERY_MODE = 1 << 15, 1 << 13, 1 << 12
HAS_CORRELATION_ID, HAS_MESSAGE_ID, HAS_TIMESTAMP, HAS_TYPE = 1 << 10, 1 << 7, 1 << 6, 1 << 5

_REQUIRED_FLAGS: Final = HAS_CONTENT_TYPE | HAS_HEADERS | HAS_DELIVERY_MODE | HAS_TIMESTAMP
_OPTIONAL_FLAGS: Final = HAS_CORRELATION_ID | HAS_MESSAGE_ID | HAS_TYPE
"""The properties that our messages may have. They use no others."""

_TEXTS: Final = {name.encode(): name for name in TEXTS}
_NUMBERS: Final = {name.encode(): name for name in NUMBERS}
_FIRST_OWN_HEADER: Final = b"\x0btraceparentS"
_DEATH_HEADER: Final = b"x-first-death-queue"
_TEXT, _INTEGER_64, _INTEGER_32 = b"SlI"
_MAX_TIMESTAMP_SECONDS: Final = 0xFFFF_FFFF
"""The client library interprets larger timestamps as milliseconds."""
_UNREADABLE: Final = "unreadable"
"""Replaces a routing key that is not valid text."""
_FLAGS: Final = struct.Struct(">H")
_SIZE: Final = struct.Struct(">I")
_LONG: Final = struct.Struct(">q")
_INT32: Final = struct.Struct(">i")
_TIMESTAMP: Final = struct.Struct(">Q")


def from_frames(method: bytes, content: bytes, body: bytes) -> Message:
    """Decode a delivery from its frame payloads: ``basic.deliver``, the content header and the joined body.

    Our own messages take a fast path that reads only what is needed. Anything else goes to the library's decoder, and
    gets an empty identity if that fails too.
    """
    try:
        exchange, offset = _read_short_string(method, 5 + method[4] + 9)
        routing_key, _ = _read_short_string(method, offset)
    except UnicodeDecodeError:  # a foreign message: AMQP allows any bytes, and this must not stop the consumer
        exchange, routing_key = "", _UNREADABLE
    try:
        attributes = _decode_own_properties(content)
    except (IndexError, UnicodeDecodeError, struct.error):
        attributes = None
    if attributes is None:
        return from_delivery(exchange, routing_key, _decode_with_library(content), body)
    attributes["type"] = attributes.get("type") or routing_key
    return Message(exchange=exchange, address=routing_key, body=body, **attributes)


def _decode_own_properties(content: bytes) -> dict[str, Any] | None:
    """Return the attributes of one of our messages; None if it contains anything that we do not write."""
    (flags,) = _FLAGS.unpack_from(content, 12)
    if flags & ~_OPTIONAL_FLAGS != _REQUIRED_FLAGS:
        return None
    offset = 19 + content[14]
    end = offset + _SIZE.unpack_from(content, offset - 4)[0]
    own_start = max(offset, content.find(_FIRST_OWN_HEADER, offset, end))
    shared = _decode_shared_headers(content[offset:own_start])
    if shared is None or not _decode_headers(content, own_start, end, attributes := dict(shared)):
        return None
    offset = end + 1  # skip the delivery mode
    if flags & HAS_CORRELATION_ID:
        attributes["file"], offset = _read_short_string(content, offset)
    if flags & HAS_MESSAGE_ID:
        attributes["message_id"], offset = _read_short_string(content, offset)
    (attributes["timestamp"],) = _TIMESTAMP.unpack_from(content, offset)
    if flags & HAS_TYPE:
        attributes["type"], _ = _read_short_string(content, offset + 8)
    return attributes if attributes["timestamp"] <= _MAX_TIMESTAMP_SECONDS else None


@functools.lru_cache(maxsize=256)
def _decode_shared_headers(headers: bytes) -> Mapping[str, Any] | None:
    """Decode the headers that come first, which are the same in all messages of one type and file."""
    attributes = {"vpd": "", "message_id": ""}
    return attributes if _decode_headers(headers, 0, len(headers), attributes) else None


def _decode_headers(content: bytes, offset: int, end: int, attributes: dict[str, Any]) -> bool:
    """Read the headers that are message attributes; return whether all are encoded as we write them."""
    while offset < end:
        after = offset + 1 + content[offset]
        name, kind = content[offset + 1 : after], content[after]
        if name == _DEATH_HEADER:
            return False
        if kind == _TEXT:
            offset = after + 5 + _SIZE.unpack_from(content, after + 1)[0]
            if name in _TEXTS:
                attributes[_TEXTS[name]] = content[after + 5 : offset].decode()
            elif name in _NUMBERS:
                return False
        elif kind in (_INTEGER_64, _INTEGER_32) and name not in _TEXTS:
            number = _LONG if kind == _INTEGER_64 else _INT32
            offset = after + 1 + number.size
            if name in _NUMBERS:
                (attributes[_NUMBERS[name]],) = number.unpack_from(content, after + 1)
        else:
            return False
    return offset == end


def _read_short_string(data: bytes, offset: int) -> tuple[str, int]:
    """Read an AMQP short string and return it with its end offset."""
    after = offset + 1 + data[offset]
    return data[offset + 1 : after].decode(), after


def _decode_with_library(content: bytes) -> Basic.Properties:
    header = ContentHeader()
    try:
        header.unmarshal(content)
    except (IndexError, ValueError, struct.error):
        return Basic.Properties()
    return header.properties


def from_delivery(exchange: str, routing_key: str, properties: Basic.Properties, body: bytes) -> Message:
    """Decode a delivery. A foreign message without our headers gets an empty identity."""
    headers = properties.headers or {}
    attributes: dict[str, Any] = {name: str(headers[name]) for name in TEXTS if name in headers}
    attributes |= {name: headers[name] for name in NUMBERS if isinstance(headers.get(name), int)}
    attributes.setdefault("vpd", "")
    if "x-first-death-queue" in headers and not attributes.get("code"):
        attributes |= _describe_broker_dead_letter(headers)
    return Message(
        exchange=exchange,
        type=properties.message_type or routing_key,
        address=routing_key,
        message_id=properties.message_id or "",
        body=body,
        file=properties.correlation_id or "",
        timestamp=int(properties.timestamp.timestamp()) if properties.timestamp else 0,
        **attributes,
    )


def _describe_broker_dead_letter(headers: dict[str, Any]) -> dict[str, Any]:
    """Describe a message that the broker dead-lettered, for which the consumer recorded no reason."""
    reason = str(headers.get("x-first-death-reason", "unknown"))
    return {
        "queue": str(headers["x-first-death-queue"]),
        "code": f"BROKER_{reason.upper()}",
        "reason": "the broker dead-lettered this message because its consumer stopped each time it was delivered"
        if reason == "delivery_limit"
        else f"the broker dead-lettered this message: {reason}",
    }
