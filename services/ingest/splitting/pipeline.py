"""Pipelined publishing of a file's chunks: the next is sent before the last is confirmed."""

import asyncio
from collections import deque
from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from services.ingest.source import FileOffset
from services.ingest.splitting.chunks import RecordChunk
from shared.messaging.broker import Broker
from shared.messaging.event_bundles import MIN_EVENTS, NO_ROW, pack_events
from shared.messaging.message import Message
from shared.messaging.topology import DIRECT

MAX_UNCONFIRMED_CHUNKS: Final = 2
"""Chunks that may be unconfirmed while the next one is read."""


class PublishPipeline:
    """Publishes chunks and accumulates the confirmed ones in order, from ``start``.

    With ``packs_records``, our own queues get the records in bundles, and other subscribers get each one.
    """

    def __init__(self, broker: Broker, start: FileOffset, *, packs_records: bool) -> None:
        self._broker = broker
        self._packs_records = packs_records
        self._confirmed = RecordChunk(start)
        self._in_flight: deque[tuple[RecordChunk, asyncio.Task[None]]] = deque()

    async def add(self, chunk: RecordChunk) -> None:
        """Publish a chunk, waiting if too many are unconfirmed. Raises any earlier chunk's publish error."""
        self._in_flight.append((chunk, asyncio.create_task(self._publish(chunk.messages))))
        if len(self._in_flight) > MAX_UNCONFIRMED_CHUNKS:
            await self._await_oldest()

    def take_confirmed(self) -> RecordChunk:
        """Return the records confirmed since the last call."""
        confirmed = self._confirmed
        self._confirmed = RecordChunk(confirmed.after)
        return confirmed

    async def finish(self) -> None:
        """Wait until every chunk is confirmed."""
        while self._in_flight:
            await self._await_oldest()

    async def cancel(self) -> None:
        """Cancel all unconfirmed publishes and wait for them to stop."""
        for _, task in self._in_flight:
            task.cancel()
        await asyncio.gather(*(task for _, task in self._in_flight), return_exceptions=True)

    async def _publish(self, messages: Sequence[Message]) -> None:
        records = [message for message in messages if message.exchange in DIRECT]
        if not (self._packs_records and self._broker.filters_events) or len(records) < MIN_EVENTS:
            await self._broker.publish(messages)
            return
        # Other subscribers come first, because nothing is sent again once the file's lines have their outcomes.
        await self._broker.publish([replace(record, bundled=True) for record in records])
        bundles = [bundle.to_message("ingest", NO_ROW) for bundle in pack_events(records)]
        await self._broker.publish([*bundles, *(message for message in messages if message.exchange not in DIRECT)])

    async def _await_oldest(self) -> None:
        chunk, task = self._in_flight[0]
        await task
        self._in_flight.popleft()
        self._confirmed.extend(chunk)
