"""The message that carries many records of one full file to the service that owns them."""

from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from shared.messaging.message import Message, Origin
from shared.messaging.topology import RECORDS

ENDING: Final = ".bundles"
"""The suffix of bundle queues and message types. The prefix is the service that owns the records."""


class Bundle(msgspec.Struct, frozen=True):
    """Records as parallel lists: the items at one index belong to one record.

    ``type`` and ``line`` are those of the record's own message, and ``fields`` is its body. ``key`` is the ID of the
    record's entity.
    """

    type: list[str]
    line: list[int]
    key: list[str]
    fields: list[msgspec.Raw]


_DECODER: Final = msgspec.json.Decoder(Bundle)


def encode(bundle: Bundle) -> bytes:
    """Return the message body."""
    return msgspec.json.encode(bundle)


def decode(body: bytes) -> Bundle:
    """Read a message body. Raises msgspec.DecodeError."""
    return _DECODER.decode(body)


def apart(message: Message, bundle: Bundle, places: Iterable[int]) -> Iterator[Message]:
    """Yield the records at these indexes as separate messages, as ``ingest`` would have published them."""
    origin = Origin(message.vpd, message.file, message.file_no)
    for place in places:
        line = bundle.line[place]
        yield Message(
            exchange=RECORDS,
            type=bundle.type[place],
            message_id=origin.message_id(line),
            vpd=message.vpd,
            body=bytes(bundle.fields[place]),
            stream=message.stream,
            file=message.file,
            file_no=message.file_no,
            line=line,
            timestamp=message.timestamp,
            traceparent=origin.trace(line),
        )
