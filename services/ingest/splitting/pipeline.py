"""Pipelined publishing of a file's chunks: the next is sent before the last is confirmed."""

import asyncio
from collections import deque
from typing import Final

from services.ingest.source import Place
from services.ingest.splitting.steps import Stretch
from shared.messaging.broker import Broker

AHEAD: Final = 2
"""Chunks that may be unconfirmed while the next one is read."""


class Pipeline:
    """Publishes chunks and accumulates the confirmed ones in order, from ``start``."""

    def __init__(self, broker: Broker, start: Place) -> None:
        self._broker = broker
        self._confirmed = Stretch(start)
        self._going: deque[tuple[Stretch, asyncio.Task[None]]] = deque()

    async def add(self, step: Stretch) -> None:
        """Publish a chunk, waiting if too many are unconfirmed. Raises any earlier chunk's publish error."""
        self._going.append((step, asyncio.create_task(self._broker.publish(step.messages))))
        if len(self._going) > AHEAD:
            await self._oldest()

    def take(self) -> Stretch:
        """Return the records confirmed since the last call."""
        taken = self._confirmed
        self._confirmed = Stretch(taken.after)
        return taken

    async def finish(self) -> None:
        """Wait until every chunk is confirmed."""
        while self._going:
            await self._oldest()

    async def abandon(self) -> None:
        """Cancel all unconfirmed publishes and wait for them to stop."""
        for _, task in self._going:
            task.cancel()
        await asyncio.gather(*(task for _, task in self._going), return_exceptions=True)

    async def _oldest(self) -> None:
        step, task = self._going[0]
        await task
        self._going.popleft()
        self._confirmed.add(step)
