"""Rate-limits all of a process's calls to one site."""

import asyncio
from collections.abc import Awaitable, Callable
from time import monotonic
from typing import Final

import httpx2

WINDOW: Final = 60.0
BURST: Final = 0.1
"""Share of a minute's calls that may be made at once."""


class Throttled(httpx2.AsyncBaseTransport):
    """Limits calls per minute, evenly spaced apart from a small burst. Excess calls wait.

    ``clock`` (in seconds) and ``sleep`` can be injected so that tests need not wait.
    """

    def __init__(
        self,
        inner: httpx2.AsyncBaseTransport,
        calls_per_minute: int,
        *,
        clock: Callable[[], float] = monotonic,
        sleep: Callable[[float], Awaitable[object]] = asyncio.sleep,
    ) -> None:
        self._inner = inner
        # Spaced so that a burst plus the following calls stay within the limit in any minute.
        self._step = WINDOW / max(1.0, calls_per_minute * (1 - BURST))
        self._ahead = (max(1.0, calls_per_minute * BURST) - 1) * self._step
        self._clock = clock
        self._sleep = sleep
        self._due = clock()

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        """Wait for the next slot, then send the request."""
        now = self._clock()
        due = max(self._due, now)
        self._due = due + self._step
        if due - self._ahead > now:
            await self._sleep(due - self._ahead - now)
        return await self._inner.handle_async_request(request)

    @property
    def ahead(self) -> float:
        """Seconds until the calls made so far no longer count against the limit."""
        return max(0.0, self._due - self._clock())

    def go_on(self, ahead: float | None) -> None:
        """Take over the backlog of another limiter. None assumes the largest possible backlog."""
        self._due = max(self._due, self._clock() + (self._ahead + self._step if ahead is None else ahead))

    async def aclose(self) -> None:
        """Close the wrapped transport."""
        await self._inner.aclose()
