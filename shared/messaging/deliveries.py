"""Extracts deliveries from the broker's byte stream before the client library decodes them.

The library reads a frame in three steps and decodes every property of every message, which cost a simple service a
quarter to a half of its CPU time. Here the stream is split a chunk at a time: delivery frames go directly to their
channel's consumer, and all others reach the library unchanged. This uses the library's own extension point, a transport
factory. See ``docs/adr/0012-whole-windows-in-one-write.md``.
"""

import asyncio
import struct
from collections.abc import Callable
from dataclasses import dataclass
from time import monotonic
from typing import Final, cast

from aiormq.connection import TCPTransportFactory, TLSTransportFactory, TransportFactory
from yarl import URL

MAX_READ_BYTES: Final = 131_072
"""The maximum size of a single read."""

HEARTBEAT: Final = b"\x08\x00\x00\x00\x00\x00\x00\xce"
_METHOD, _HEADER, _BODY, _END = 1, 2, 3, 0xCE
_KINDS: Final = (_METHOD, _HEADER, _BODY, HEARTBEAT[0])
_FRAME: Final = struct.Struct(">BHI")
_START, _FRAME_OVERHEAD = 7, 8
"""The size of a frame's header, and of its header and end marker together."""
_DELIVER: Final = b"\x00\x3c\x00\x3c"
"""The class and method IDs of ``basic.deliver``."""
_LENGTH: Final = struct.Struct(">Q")


@dataclass(slots=True)
class Delivery:
    """The frame payloads of one message: method, properties and a body that may span several frames."""

    method: bytes
    content: bytes = b""
    body: bytes = b""
    missing: int = 0
    """The number of body bytes not yet received."""

    @property
    def tag(self) -> int:
        """The delivery tag used for acknowledgement. Tags start at 1 on each channel."""
        return int(_LENGTH.unpack_from(self.method, 5 + self.method[4])[0])

    @property
    def redelivered(self) -> bool:
        """Whether it was delivered before and not acknowledged."""
        return bool(self.method[5 + self.method[4] + _LENGTH.size])


DeliveryHandler = Callable[[Delivery], None]


class DeliveryTransportFactory(TransportFactory):
    """Opens connections for the client library that divert some channels' deliveries."""

    def __init__(self) -> None:
        self.handlers: dict[int, DeliveryHandler] = {}
        """The delivery handler of each channel, by channel number."""
        self._writer: asyncio.StreamWriter | None = None

    async def create(self, url: URL, **kwargs: object) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Connect as the library would, and wrap the reader. Raises what the library raises."""
        default_factory = TLSTransportFactory() if url.scheme == "amqps" else TCPTransportFactory()
        reader, self._writer = await default_factory.create(url, **kwargs)
        return cast("asyncio.StreamReader", DeliveryReader(reader, self.handlers)), self._writer

    def abort(self) -> None:
        """Abort the connection, if one was made."""
        if self._writer is not None:
            self._writer.transport.abort()


class DeliveryReader:
    """The stream that the client library reads from, with only the three methods that it calls."""

    def __init__(self, reader: asyncio.StreamReader, handlers: dict[int, DeliveryHandler]) -> None:
        self._reader = reader
        self._handlers = handlers
        self._partial_deliveries: dict[int, Delivery] = {}
        self._partial_frame = b""
        """An incomplete frame left over from the previous read."""
        self._library_buffer = bytearray()
        """Frames waiting to be read by the client library."""
        self._last_heartbeat = monotonic()

    def at_eof(self) -> bool:
        """Return whether the stream is closed and fully read."""
        return not self._library_buffer and self._reader.at_eof()

    async def read(self) -> bytes:
        """Read until end of stream. The client library calls this when the peer does not speak AMQP."""
        data = bytes(self._library_buffer) + self._partial_frame + await self._reader.read()
        self._library_buffer.clear()
        self._partial_frame = b""
        return data

    async def readexactly(self, count: int) -> bytes:
        """Return exactly ``count`` bytes for the client library. Raises asyncio.IncompleteReadError at EOF."""
        while len(self._library_buffer) < count:
            data = await self._reader.read(MAX_READ_BYTES)
            if not data:
                raise asyncio.IncompleteReadError(bytes(self._library_buffer), count)
            self._split_frames(self._partial_frame + data if self._partial_frame else data)
            self._inject_heartbeat()
        result = bytes(self._library_buffer[:count])
        del self._library_buffer[:count]
        return result

    def _inject_heartbeat(self) -> None:
        """Inject a periodic heartbeat for the library, because the broker sends none during deliveries."""
        now = monotonic()
        if not self._library_buffer and now - self._last_heartbeat > 1:
            self._library_buffer += HEARTBEAT
            self._last_heartbeat = now

    def _split_frames(self, data: bytes) -> None:
        offset, end = 0, len(data)
        while end - offset >= _FRAME_OVERHEAD:
            kind, channel, size = _FRAME.unpack_from(data, offset)
            frame_end = offset + size + _FRAME_OVERHEAD
            if kind not in _KINDS:  # not AMQP: let the library report it
                frame_end = end
            elif frame_end > end:
                break
            handler = self._handlers.get(channel)
            is_complete = data[frame_end - 1] == _END
            if not (
                handler
                and is_complete
                and self._consume_frame(kind, channel, data[offset + _START : frame_end - 1], handler)
            ):
                self._library_buffer += data[offset:frame_end]
            offset = frame_end
        self._partial_frame = data[offset:]

    def _consume_frame(self, kind: int, channel: int, payload: bytes, handler: DeliveryHandler) -> bool:
        """Consume a frame if it is part of a delivery, and dispatch the delivery once it is complete."""
        if kind == _METHOD:
            if payload[:4] != _DELIVER:
                return False
            self._partial_deliveries[channel] = Delivery(payload)
            return True
        delivery = self._partial_deliveries.get(channel)
        if delivery is None:
            return False
        if kind == _HEADER:
            delivery.content = payload
            delivery.missing = _LENGTH.unpack_from(payload, 4)[0]
        else:
            delivery.body = delivery.body + payload if delivery.body else payload
            delivery.missing -= len(payload)
        if not delivery.missing:
            del self._partial_deliveries[channel]
            handler(delivery)
        return True
