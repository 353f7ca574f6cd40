"""The message that carries many records of one full file to the service that owns them."""

from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from shared.messaging.message import Message, Origin
from shared.messaging.topology import RECORDS

BUNDLE_SUFFIX: Final = ".bundles"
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


def encode_bundle(bundle: Bundle) -> bytes:
    """Encode a bundle as a message body."""
    return msgspec.json.encode(bundle)


def decode_bundle(body: bytes) -> Bundle:
    """Decode a message body. Raises msgspec.DecodeError if it is invalid."""
    return _DECODER.decode(body)


def unbundle(message: Message, bundle: Bundle, indexes: Iterable[int]) -> Iterator[Message]:
    """Yield the records at these indexes as separate messages, as ``ingest`` would have published them."""
    origin = Origin(message.vpd, message.file, message.file_no)
    for index in indexes:
        line = bundle.line[index]
        yield Message(
            exchange=RECORDS,
            type=bundle.type[index],
            message_id=origin.message_id(line),
            vpd=message.vpd,
            body=bytes(bundle.fields[index]),
            stream=message.stream,
            file=message.file,
            file_no=message.file_no,
            line=line,
            timestamp=message.timestamp,
            traceparent=origin.trace(line),
        )
