"""A fake AMQP broker with scripted confirms, for orders that RabbitMQ cannot be made to produce."""

import asyncio
from collections.abc import Callable, Sequence
from types import TracebackType
from typing import Any, Self

from pamqp import commands, frame
from pamqp.base import Frame
from pamqp.body import ContentBody
from pamqp.header import ContentHeader

Responder = Callable[[int], Sequence[Frame]]
"""Takes the number of messages received on the channel and returns the frames to send now."""

_CAPABILITIES = {"publisher_confirms": True, "basic.nack": True, "connection.blocked": True}


class ScriptedBroker:
    """Speaks enough AMQP 0-9-1 for one client to publish. Every declaration succeeds.

    ``bodies`` has the published bodies in order. ``respond`` is called after each message.
    """

    def __init__(self, respond: Responder) -> None:
        self.bodies: list[bytes] = []
        self.answer = respond
        self._server: asyncio.Server | None = None
        self._links: set[asyncio.Task[None]] = set()
        self._writer: asyncio.StreamWriter | None = None
        self._bytes_left = 0

    @property
    def url(self) -> str:
        assert self._server is not None
        return f"amqp://guest:guest@127.0.0.1:{self._server.sockets[0].getsockname()[1]}/"

    async def __aenter__(self) -> Self:
        self._server = await asyncio.start_server(self._accept, "127.0.0.1")
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        assert self._server is not None
        self._server.close()
        for link in self._links:
            link.cancel()
        await asyncio.gather(*self._links, return_exceptions=True)

    def send_frame(self, outgoing: Frame, channel: int) -> None:
        """Send an unsolicited frame on the publishing connection."""
        assert self._writer is not None
        self._writer.write(frame.marshal(outgoing, channel))

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        link = asyncio.create_task(self._serve(reader, writer))
        self._links.add(link)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            assert await reader.readexactly(8) == b"AMQP\x00\x00\x09\x01"
            start = commands.Connection.Start(server_properties={"capabilities": dict(_CAPABILITIES)})
            writer.write(frame.marshal(start, 0))
            while True:
                head = await reader.readexactly(7)
                rest = await reader.readexactly(int.from_bytes(head[3:], "big") + 1)
                _, channel, incoming = frame.unmarshal(head + rest)
                self._handle_frame(incoming, channel, writer)
                await writer.drain()
        except (asyncio.IncompleteReadError, ConnectionError):
            pass  # the client has gone
        finally:
            writer.transport.abort()

    def _handle_frame(self, incoming: Any, channel: int, writer: asyncio.StreamWriter) -> None:
        if isinstance(incoming, commands.Confirm.Select):
            self._writer = writer
        if isinstance(incoming, ContentHeader):
            self.bodies.append(b"")
            self._bytes_left = incoming.body_size
            self._received(channel)
        elif isinstance(incoming, ContentBody):
            self.bodies[-1] += incoming.value
            self._bytes_left -= len(incoming.value)
            self._received(channel)
        elif isinstance(incoming, Frame) and incoming.name in _REPLIES:
            writer.write(frame.marshal(_REPLIES[incoming.name](), channel))

    def _received(self, channel: int) -> None:
        if not self._bytes_left:
            for outgoing in self.answer(len(self.bodies)):
                self.send_frame(outgoing, channel)


_REPLIES: dict[str, Callable[[], Frame]] = {
    "Connection.StartOk": lambda: commands.Connection.Tune(2047, 131_072, 0),
    "Connection.Open": commands.Connection.OpenOk,
    "Connection.Close": commands.Connection.CloseOk,
    "Channel.Open": commands.Channel.OpenOk,
    "Channel.Close": commands.Channel.CloseOk,
    "Confirm.Select": commands.Confirm.SelectOk,
    "Exchange.Declare": commands.Exchange.DeclareOk,
    "Queue.Declare": lambda: commands.Queue.DeclareOk("any", 0, 0),
    "Queue.Bind": commands.Queue.BindOk,
    "Queue.Unbind": commands.Queue.UnbindOk,
    "Exchange.Bind": commands.Exchange.BindOk,
}
