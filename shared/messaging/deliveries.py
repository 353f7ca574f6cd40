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

CHUNK: Final = 131_072
"""Bytes read at once, at most."""

HEARTBEAT: Final = b"\x08\x00\x00\x00\x00\x00\x00\xce"
_METHOD, _HEADER, _BODY, _END = 1, 2, 3, 0xCE
_KINDS: Final = (_METHOD, _HEADER, _BODY, HEARTBEAT[0])
_FRAME: Final = struct.Struct(">BHI")
_START, _AROUND = 7, 8
"""Bytes before a frame's payload, and around it."""
_DELIVER: Final = b"\x00\x3c\x00\x3c"
"""Class and method of ``basic.deliver``."""
_LENGTH: Final = struct.Struct(">Q")


@dataclass(slots=True)
class Delivery:
    """The payloads of the frames of one message: method, properties, and the body, of which there may be several."""

    method: bytes
    content: bytes = b""
    body: bytes = b""
    missing: int = 0
    """Bytes of the body still to come."""

    @property
    def tag(self) -> int:
        """The number by which it is acknowledged, counted from 1 in each channel."""
        return int(_LENGTH.unpack_from(self.method, 5 + self.method[4])[0])

    @property
    def redelivered(self) -> bool:
        """Whether it was delivered before and not acknowledged."""
        return bool(self.method[5 + self.method[4] + _LENGTH.size])


Take = Callable[[Delivery], None]


class Deliveries(TransportFactory):
    """Opens connections for the client library that divert some channels' deliveries."""

    def __init__(self) -> None:
        self.takers: dict[int, Take] = {}
        """The delivery handler of each channel, by channel number."""
        self._writer: asyncio.StreamWriter | None = None

    async def create(self, url: URL, **kwargs: object) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Connect as the library would, and wrap the reader. Raises what the library raises."""
        usual = TLSTransportFactory() if url.scheme == "amqps" else TCPTransportFactory()
        reader, self._writer = await usual.create(url, **kwargs)
        return cast("asyncio.StreamReader", DeliveryReader(reader, self.takers)), self._writer

    def cut(self) -> None:
        """Abort the connection, if one was made."""
        if self._writer is not None:
            self._writer.transport.abort()


class DeliveryReader:
    """What the library reads from: the three methods of a stream that it calls."""

    def __init__(self, reader: asyncio.StreamReader, takers: dict[int, Take]) -> None:
        self._reader = reader
        self._takers = takers
        self._coming: dict[int, Delivery] = {}
        self._rest = b""
        """The beginning of a frame whose end has not come yet."""
        self._others = bytearray()
        """Frames for the library."""
        self._told = monotonic()

    def at_eof(self) -> bool:
        """Tell whether all was read and no more can come."""
        return not self._others and self._reader.at_eof()

    async def read(self) -> bytes:
        """Return all that ever comes. The library asks this of a broker that speaks something else than AMQP."""
        said = bytes(self._others) + self._rest + await self._reader.read()
        self._others.clear()
        self._rest = b""
        return said

    async def readexactly(self, count: int) -> bytes:
        """Return so many bytes of what is for the library. Raises asyncio.IncompleteReadError at the end."""
        while len(self._others) < count:
            data = await self._reader.read(CHUNK)
            if not data:
                raise asyncio.IncompleteReadError(bytes(self._others), count)
            self._cut(self._rest + data if self._rest else data)
            self._tell()
        taken = bytes(self._others[:count])
        del self._others[:count]
        return taken

    def _tell(self) -> None:
        """Inject a periodic heartbeat for the library, because the broker sends none during deliveries."""
        now = monotonic()
        if not self._others and now - self._told > 1:
            self._others += HEARTBEAT
            self._told = now

    def _cut(self, data: bytes) -> None:
        at, end = 0, len(data)
        while end - at >= _AROUND:
            kind, channel, size = _FRAME.unpack_from(data, at)
            after = at + size + _AROUND
            if kind not in _KINDS:  # not AMQP: let the library report it
                after = end
            elif after > end:
                break
            taker = self._takers.get(channel)
            whole = data[after - 1] == _END
            if not (taker and whole and self._taken(kind, channel, data[at + _START : after - 1], taker)):
                self._others += data[at:after]
            at = after
        self._rest = data[at:]

    def _taken(self, kind: int, channel: int, payload: bytes, taker: Take) -> bool:
        """Consume a frame if it is part of a delivery, and dispatch the delivery once it is complete."""
        if kind == _METHOD:
            if payload[:4] != _DELIVER:
                return False
            self._coming[channel] = Delivery(payload)
            return True
        delivery = self._coming.get(channel)
        if delivery is None:
            return False
        if kind == _HEADER:
            delivery.content = payload
            delivery.missing = _LENGTH.unpack_from(payload, 4)[0]
        else:
            delivery.body = delivery.body + payload if delivery.body else payload
            delivery.missing -= len(payload)
        if not delivery.missing:
            del self._coming[channel]
            taker(delivery)
        return True
