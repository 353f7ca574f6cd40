"""Pipelined publishing of a file's chunks: the next is sent before the last is confirmed."""

import asyncio
from collections import deque
from typing import Final

from services.ingest.source import FileOffset
from services.ingest.splitting.chunks import RecordChunk
from shared.messaging.broker import Broker

MAX_UNCONFIRMED_CHUNKS: Final = 2
"""Chunks that may be unconfirmed while the next one is read."""


class PublishPipeline:
    """Publishes chunks and accumulates the confirmed ones in order, from ``start``."""

    def __init__(self, broker: Broker, start: FileOffset) -> None:
        self._broker = broker
        self._confirmed = RecordChunk(start)
        self._in_flight: deque[tuple[RecordChunk, asyncio.Task[None]]] = deque()

    async def add(self, chunk: RecordChunk) -> None:
        """Publish a chunk, waiting if too many are unconfirmed. Raises any earlier chunk's publish error."""
        self._in_flight.append((chunk, asyncio.create_task(self._broker.publish(chunk.messages))))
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

    async def _await_oldest(self) -> None:
        chunk, task = self._in_flight[0]
        await task
        self._in_flight.popleft()
        self._confirmed.extend(chunk)
