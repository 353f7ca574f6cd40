"""Connections and channels to RabbitMQ, through aio-pika.

Every wait has a timeout, because the client library hangs when publishing on a closed or blocked connection. The
connections are not "robust" ones: callers get an error on connection loss and reconnect, so nothing waits on a consumer
that no longer exists.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import Final, cast

import aio_pika
from aio_pika.abc import ConnectionParameter, TimeoutType
from aio_pika.exceptions import CONNECTION_EXCEPTIONS
from aiormq.channel import Channel
from yarl import URL

from shared.errors import BrokerUnavailableError
from shared.messaging.deliveries import DeliveryHandler, DeliveryTransportFactory
from shared.network.tls import CaFileError, ca_bundle_path, describe_failure

TIMEOUT_SECONDS: Final = 30.0
"""Seconds that a broker operation may take before the broker counts as unavailable."""

HEARTBEAT_SECONDS: Final = 15
"""Without heartbeats, a dead peer can go unnoticed for 11 minutes."""

CLOSE_POLL_INTERVAL_SECONDS: Final = 0.01
"""Seconds between checks that the broker has released a channel."""

CLOSE_TIMEOUT_SECONDS: Final = 5.0
"""Seconds allowed for closing a channel or connection that may already be gone."""


class LinkChannel(aio_pika.Channel):
    """A channel that exposes its underlying aiormq channel, for fast paths that aio-pika lacks (ADR 12)."""

    raw_channel: Channel

    def on_closed(self, callback: Callable[[object], None]) -> None:
        """Call ``callback`` when the channel closes for any reason, even if it is already closed."""
        asyncio.ensure_future(self.closed()).add_done_callback(callback)

    @property
    def link(self) -> "Link":
        """The channel's connection."""
        return cast("Link", self._connection)

    def set_delivery_handler(self, handler: DeliveryHandler) -> None:
        """Route deliveries to ``handler`` until the channel is closed."""
        number, handlers = self.raw_channel.number, self.link.deliveries.handlers
        handlers[number] = handler

        def end(_: object) -> None:
            if handlers.get(number) is handler:  # the channel number may have been reused
                del handlers[number]

        self.on_closed(end)


class Link(aio_pika.Connection):
    """A connection whose deliveries bypass the client library."""

    _is_abandoned = False

    CHANNEL_CLASS = LinkChannel
    PARAMETERS = (
        *aio_pika.Connection.PARAMETERS,
        # Passed to aiormq. The parser creates a separate factory for each connection.
        ConnectionParameter(
            "transport_factory", parser=lambda _: DeliveryTransportFactory(), default="", is_kwarg=True
        ),
    )

    @property
    def deliveries(self) -> DeliveryTransportFactory:
        """The transport factory of this connection."""
        return cast("DeliveryTransportFactory", self.kwargs["transport_factory"])

    async def connect(self, timeout: TimeoutType = None) -> None:  # noqa: ASYNC109 - the library's signature
        """Connect, aborting the transport on failure.

        Otherwise the library leaks a connection that succeeds just as the call is cancelled.
        """
        try:
            await super().connect(timeout)
        except BaseException:
            self.deliveries.abort()
            raise

    @property
    def is_closed(self) -> bool:
        """Whether it was closed or lost. aio-pika's own property covers only a local close."""
        return self._is_abandoned or self.transport is None or self.transport.connection.is_closed

    async def abandon(self) -> None:
        """Abort a connection on which a call has timed out, so that the next one may reach another node.

        A node that is cut off from its cluster can answer heartbeats for ever. A connection that the broker has blocked
        for lack of memory or disk stays, because every node would block its successor.
        """
        with suppress(TimeoutError):
            if self.transport is not None:
                async with asyncio.timeout(0):
                    await self.transport.connection.ready()  # waits only while it is blocked
            self._is_abandoned = True
            self.deliveries.abort()


class ConnectionPool:
    """Maintains one connection per purpose.

    Publishing and consuming use separate connections, because a broker that is low on memory or disk blocks publishers
    but must still receive acknowledgements.
    """

    def __init__(self, url: str) -> None:
        self._url = url
        self._connections: dict[str, Link] = {}
        self._connecting = asyncio.Lock()

    @property
    def lost(self) -> bool:
        """Whether a connection was lost and not yet reopened. The broker may have lost its state since."""
        return any(connection.is_closed for connection in self._connections.values())

    def discard_lost(self) -> None:
        """Forget the lost connections. Each is reopened when it is next needed."""
        for purpose in [purpose for purpose, connection in self._connections.items() if connection.is_closed]:
            self._connections.pop(purpose).deliveries.abort()

    async def open_channel(self, purpose: str, *, confirms: bool) -> LinkChannel:
        """Open a channel, reconnecting first if necessary. Raises BrokerUnavailableError."""
        with broker_operation("connecting to the broker"):
            try:
                async with asyncio.timeout(TIMEOUT_SECONDS):
                    return await self._open_channel(purpose, confirms=confirms)
            except TimeoutError:
                if connection := self._connections.get(purpose):
                    await connection.abandon()
                raise

    async def _open_channel(self, purpose: str, *, confirms: bool) -> LinkChannel:
        connection = self._connections.get(purpose)
        if connection is not None and not connection.is_closed:
            with suppress(*CONNECTION_EXCEPTIONS):
                return await _open(connection, confirms=confirms)
            connection.deliveries.abort()  # it was lost without being detected
            if self._connections.get(purpose) is connection:
                del self._connections[purpose]
        return await _open(await self._connection(purpose), confirms=confirms)

    @asynccontextmanager
    async def channel(self) -> AsyncIterator[LinkChannel]:
        """Yield a channel on the consumer connection, and close it on exit."""
        channel = await self.open_channel("consume", confirms=False)
        try:
            yield channel
        finally:
            await close_channel(channel)

    async def close(self) -> None:
        """Close all connections, including any opened while this call is running."""
        while self._connections:
            _, connection = self._connections.popitem()
            await close(connection)
            connection.deliveries.abort()  # an unresponsive broker leaves it open

    async def _connection(self, purpose: str) -> Link:
        async with self._connecting:
            connection = self._connections.get(purpose)
            if connection is None or connection.is_closed:
                if connection is not None:
                    self._connections.pop(purpose).deliveries.abort()
                connection = await aio_pika.connect(
                    _add_authorities(self._url),
                    heartbeat=HEARTBEAT_SECONDS,
                    client_properties={"connection_name": purpose},
                    connection_class=Link,
                )
                self._connections[purpose] = connection
            return connection


def _add_authorities(broker_url: str) -> URL:
    """Add the shared CA bundle to a TLS broker URL, unless the URL already specifies its own CAs."""
    url = URL(broker_url)
    if url.scheme != "amqps" or url.query.keys() & {"cafile", "capath", "cadata"}:
        return url
    try:
        return url.update_query(cafile=str(ca_bundle_path()))
    except CaFileError as error:  # treat as transient, so that work resumes once the file is restored
        raise BrokerUnavailableError(error.sentence) from None


async def _open(connection: Link, *, confirms: bool) -> LinkChannel:
    channel = cast("LinkChannel", await connection.channel(publisher_confirms=confirms))
    channel.raw_channel = cast("Channel", await channel.get_underlay_channel())
    return channel


async def close_channel(channel: LinkChannel) -> None:
    """Close a channel and make sure that the broker has released it.

    A cancellation during the close can leave it open at the broker, which keeps delivering to a dead consumer. The
    connection is then aborted: the messages are requeued and its users reconnect.
    """
    link = channel.link

    def is_open_on_broker() -> bool:
        return (
            not link.is_closed
            and channel.raw_channel.connection.channels.get(channel.raw_channel.number) is channel.raw_channel
        )

    try:
        await close(channel)
        async with asyncio.timeout(CLOSE_TIMEOUT_SECONDS):
            while is_open_on_broker():  # noqa: ASYNC110 - the library has no event for this
                await asyncio.sleep(CLOSE_POLL_INTERVAL_SECONDS)
    except TimeoutError:
        pass
    finally:
        if is_open_on_broker():
            link.deliveries.abort()


async def close(resource: LinkChannel | Link) -> None:
    """Close a channel or connection that may already be gone, ignoring connection errors."""
    with suppress(*CONNECTION_EXCEPTIONS), cancellable():
        async with asyncio.timeout(CLOSE_TIMEOUT_SECONDS):
            await resource.close()


@contextmanager
def broker_operation(description: str) -> Iterator[None]:
    """Wrap a broker operation: raise connection loss as BrokerUnavailableError and propagate cancellation."""
    try:
        with cancellable():
            yield
    except CONNECTION_EXCEPTIONS as error:
        raise BrokerUnavailableError(f"{description} failed ({describe_failure(error)})") from error


@contextmanager
def cancellable() -> Iterator[None]:
    """Propagate cancellation, which the client library may swallow or convert to its own error.

    It also does the reverse: when heartbeats stop, its pending calls raise CancelledError. That would end the caller's
    loop without an error, so it becomes a ConnectionError.
    """
    task = asyncio.current_task()
    before = task.cancelling() if task else 0
    try:
        yield
    except asyncio.CancelledError as error:
        if task is None or task.cancelling():
            raise
        raise ConnectionAbortedError from error
    finally:
        if task and task.cancelling() > before:
            raise asyncio.CancelledError
