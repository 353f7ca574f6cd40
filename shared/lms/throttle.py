"""Rate-limits all of a process's calls to one site."""

import asyncio
from collections.abc import Awaitable, Callable
from time import monotonic
from typing import Final

import httpx2

WINDOW_SECONDS: Final = 60.0
BURST_FRACTION: Final = 0.1
"""The fraction of the per-minute limit that can be used in a burst."""


class RateLimitedTransport(httpx2.AsyncBaseTransport):
    """Limits calls per minute, evenly spaced after a small initial burst. Excess calls wait.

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
        self._interval_seconds = WINDOW_SECONDS / max(1.0, calls_per_minute * (1 - BURST_FRACTION))
        self._burst_seconds = (max(1.0, calls_per_minute * BURST_FRACTION) - 1) * self._interval_seconds
        self._clock = clock
        self._sleep = sleep
        self._next_slot = clock()

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        """Wait for the next slot, then send the request."""
        now = self._clock()
        slot = max(self._next_slot, now)
        self._next_slot = slot + self._interval_seconds
        if slot - self._burst_seconds > now:
            await self._sleep(slot - self._burst_seconds - now)
        return await self._inner.handle_async_request(request)

    @property
    def backlog_seconds(self) -> float:
        """Seconds until the calls made so far no longer count against the limit."""
        return max(0.0, self._next_slot - self._clock())

    def inherit_backlog(self, backlog_seconds: float | None) -> None:
        """Take over the backlog of another limiter. None assumes the largest possible backlog."""
        self._next_slot = max(
            self._next_slot,
            self._clock()
            + (self._burst_seconds + self._interval_seconds if backlog_seconds is None else backlog_seconds),
        )

    async def aclose(self) -> None:
        """Close the wrapped transport."""
        await self._inner.aclose()
