"""Queue operations for the benchmark: declare, purge, count, and capture every event with a tap.

The tap is a stream (RabbitMQ's cheapest queue to write to) bound to the events of people and competency. It shows
afterwards which events were published and how often. It costs a tenth of the throughput, so the run that is compared
with the peers has no tap, like them.
"""

from collections.abc import Iterator
from typing import Final

from pamqp import commands
from pamqp.base import Frame
from pamqp.common import FieldTable

from bench.national.servers.raw_consumer import RawConsumer
from bench.raw import RawClient, encode_plain_message
from shared.db.releases import SERVICES
from shared.messaging.topology import EVENTS, INSTALLATION, QUEUES, Topology

TAP: Final = "bench.tap"
TAP_PATTERNS: Final = ("people.*", "competency.*")
END_MARKER: Final = b"{}"
"""Body of a message that marks the end of the tap: RabbitMQ reports a stream's length only approximately."""


class Queues:
    """Manages a broker's queues over a dedicated raw connection."""

    def __init__(self, url: str) -> None:
        self._url = url
        self._client = RawClient(url)
        self._declared = False

    def close(self) -> None:
        self._client.close()

    def reconnect(self) -> None:
        """Reconnect after a broker outage."""
        self._client.close()
        self._client = RawClient(self._url)

    def declare(self, queue: str) -> None:
        """Declare a quorum queue that is effectively unlimited."""
        self._client.declare(queue)

    def declare_plain(self, queue: str) -> None:
        """Declare a quorum queue as the peers' libraries do, so that it can be queried before they start."""
        arguments: FieldTable = {"x-queue-type": "quorum"}
        self._call(commands.Queue.Declare(queue=queue, durable=True, arguments=arguments), commands.Queue.DeclareOk)

    def consumers(self, queue: str) -> int:
        """Return how many consumers a queue has."""
        reply = self._client.call(commands.Queue.Declare(queue=queue, passive=True), commands.Queue.DeclareOk)
        return reply.consumer_count or 0

    def depth(self, queue: str) -> int:
        """Return how many messages are ready."""
        reply = self._client.call(commands.Queue.Declare(queue=queue, passive=True), commands.Queue.DeclareOk)
        return reply.message_count or 0

    def purge(self, *queues: str) -> None:
        for queue in queues:
            self._client.call(commands.Queue.Purge(queue=queue), commands.Queue.PurgeOk)

    def clear(self) -> None:
        """Delete the bridge's queues, its claim and the tap, so that the next bridge starts with a clean broker."""
        for queue in (*(spec.name for spec in QUEUES), *(spec.dead for spec in QUEUES), TAP, "bench.raw"):
            self.delete(queue)
        for exchange in (INSTALLATION, *(f"{service}.mark" for service in SERVICES)):
            self._call(commands.Exchange.Delete(exchange=exchange), commands.Exchange.DeleteOk)

    def delete(self, queue: str) -> None:
        """Delete a queue if it exists."""
        self._client.call(commands.Queue.Delete(queue=queue), commands.Queue.DeleteOk)

    def start_tap(self) -> None:
        """Start capturing events. The services need not be running yet."""
        kind = Topology().kind(EVENTS)
        self._call(
            commands.Exchange.Declare(exchange=EVENTS, exchange_type=kind, durable=True), commands.Exchange.DeclareOk
        )
        arguments: FieldTable = {"x-queue-type": "stream"}
        self._call(commands.Queue.Declare(queue=TAP, durable=True, arguments=arguments), commands.Queue.DeclareOk)
        for pattern in TAP_PATTERNS:
            self._call(commands.Queue.Bind(queue=TAP, exchange=EVENTS, routing_key=pattern), commands.Queue.BindOk)

    def read_tap(self) -> Iterator[tuple[str, bytes]]:
        """Yield (message id, body) of everything the tap has captured so far."""
        self._client.publish([encode_plain_message("", TAP, END_MARKER)], [1])
        yield from RawConsumer(self._url).stream(TAP, END_MARKER)

    def _call(self, method: Frame, reply_type: type[Frame]) -> None:
        self._client.call(method, reply_type)
