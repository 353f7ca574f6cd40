"""Runs a session's blocking calls in a dedicated thread."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from typing import TypeVar

from shared.common.fencing import check_fences

T = TypeVar("T")


class BlockingCallRunner:
    """Runs blocking calls one at a time, each with a timeout.

    Every session has its own thread: with a shared pool, a few hung servers would block everyone. A timed-out call
    keeps running, so ``hang_up``, called from outside the thread, must make it end; ``clean_up`` then runs in the
    thread.
    """

    def __init__(self, hang_up: Callable[[], None], clean_up: Callable[[], None]) -> None:
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="transport")
        self._hang_up = hang_up
        self._clean_up = clean_up

    async def run(self, seconds: float, call: Callable[[], T]) -> T:
        """Run ``call`` in the thread and return its result. Raises TimeoutError after ``seconds``."""

        def call_fenced() -> T:
            check_fences()
            return call()

        async with asyncio.timeout(seconds):
            return await asyncio.get_running_loop().run_in_executor(self._thread, copy_context().run, call_fenced)

    def close(self) -> None:
        """Abort any call in progress and shut down the thread without waiting."""
        self._hang_up()
        self._thread.submit(self._clean_up)
        self._thread.shutdown(wait=False)
