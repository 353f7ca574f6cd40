"""Shares the slow steps of taking in a file between trusts, so that a large file delays no smaller one."""

import asyncio
from bisect import bisect_left
from collections.abc import Callable, Coroutine, Mapping
from contextlib import AbstractAsyncContextManager
from typing import Any, Final

POLL_SECONDS: Final = 0.5
"""How often other trusts' work is looked for while one trust's is still running."""

SIZE_LIMITS: Final = (2 * 1024 * 1024, 128 * 1024 * 1024)
"""The largest small file and the largest medium one, in bytes of text."""

SLOTS: Final = (2, 1, 1)
"""The small, medium and large files that are read at once. Each needs a thread and a database connection.

Every busy thread also takes a share of the GIL from the event loop.
"""

TrustJob = Callable[[], Coroutine[Any, Any, int]]


async def run_per_trust(find_jobs: Callable[[], Coroutine[Any, Any, Mapping[str, TrustJob]]]) -> int:
    """Run the trusts' jobs concurrently, one at a time for each trust, and return the sum of their results.

    While any job runs, ``find_jobs`` is called again for work that has arrived since. The first error is raised when
    all jobs have ended.
    """
    running: dict[str, asyncio.Task[int]] = {}
    total = 0
    failure: BaseException | None = None
    try:
        while True:
            try:
                jobs = await find_jobs()
            except Exception as error:  # noqa: BLE001 - a short outage must not waste a long job
                jobs, failure = {}, failure or error
            running |= {vpd: asyncio.create_task(job()) for vpd, job in jobs.items() if vpd not in running}
            if running:
                await asyncio.wait(running.values(), timeout=POLL_SECONDS)
            for task in [running.pop(vpd) for vpd, task in list(running.items()) if task.done()]:
                if job_failure := task.exception():
                    failure = failure or job_failure
                else:
                    total += task.result()
            if not running:
                break
    finally:
        for task in running.values():
            task.cancel()
        await asyncio.gather(*running.values(), return_exceptions=True)
    if failure:
        raise failure
    return total


class FileSlots:
    """Bounds the files that are read at once, and with them memory, threads and database connections.

    A file queues only behind files of its own size class. They share one core, so together they would finish no sooner.
    """

    def __init__(self) -> None:
        self._classes = [asyncio.Semaphore(count) for count in SLOTS]

    def hold(self, size: int) -> AbstractAsyncContextManager[None]:
        """Wait for a slot for a file that takes as long to read as ``size`` bytes of text."""
        return self._classes[bisect_left(SIZE_LIMITS, size)]
