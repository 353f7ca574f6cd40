"""The consumers and background jobs of a service, running."""

import asyncio
import signal
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Container, Iterator
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import Final

import structlog

from shared.messaging.consumer import Progress
from shared.service.component import Component, Job
from shared.transient import code_of, is_transient, said_of

PATIENCE: Final = 5.0
"""Seconds for which the work in hand may go on when loops are to end: what is cut off has to be done again."""

ABOUT_TRUSTS: Final = (".records", ".bundles", ".events")
"""Endings of the names of queues whose messages are handled by the settings of the trust they are about."""

GLANCE: Final = 0.02
"""Seconds between two looks at whether it has ended."""

IDLE_SHARE: Final = 10
"""A prompt job that finds nothing to do is not looked at again before so many times the time it took."""

IDLE_MOST: Final = 0.2
"""Seconds that this is at most: on a busy machine everything takes long."""

SELDOM: Final = 5
"""How many times as long a job that looks seldom rests as others do."""

Current = Callable[[], Awaitable[None]]

log = structlog.get_logger(__name__)


class Loops:
    """The running consumers and jobs of a component."""

    def __init__(
        self,
        component: Component,
        every: float,
        current: Callable[[], Awaitable[None]] | None = None,
        known: Container[str] | None = None,
    ) -> None:
        """``current``: returns when the settings are in force that whatever has just come may rest on.

        ``known``: the trusts of which there are settings; None: any.
        """
        self._known = known
        self._component = component
        self._current = current
        outbox = component.work.outbox
        self._all = (*component.jobs, Job("sweep", outbox.sweep, lambda: outbox.stuck))
        self._every = every
        self._ending = False
        self._tasks: list[asyncio.Task[None]] = []
        self._loops: dict[asyncio.Task[None], tuple[Progress, ...]] = {}
        self._jobs = {job.name: Progress(job.name) for job in self._all}
        self._wakes = {job.name: asyncio.Event() for job in component.jobs if job.prompt}

    @property
    def progress(self) -> Iterator[Progress]:
        """Signs of life of every loop."""
        for consumer in self._component.consumers:
            yield from consumer.lanes
        yield from self._jobs.values()

    @property
    def in_hand(self) -> dict[str, int]:
        """When the oldest message in hand was first made, by queue; 0 where there is none."""
        return {
            consumer.queue: min((lane.oldest for lane in consumer.lanes if lane.oldest), default=0)
            for consumer in self._component.consumers
        }

    @property
    def waits(self) -> dict[str, str]:
        """What of a job's work waits, as ``collect 999/esr``, and the code why, while the job itself goes on."""
        return {f"{job.name} {what}": code for job in self._all for what, code in job.waiting().items()}

    @property
    def ended(self) -> list[str]:
        """Loops that stopped although nobody told them to."""
        return [task.get_name() for task in self._tasks if task.done()]

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run every loop until left."""
        for consumer in self._component.consumers:
            consumer.after = self.wake
            consumer.before = self._go_on
            if self._known is not None and consumer.queue.endswith(ABOUT_TRUSTS):
                consumer.knows = self._known.__contains__
            self._start(consumer.queue, consumer.run, consumer.lanes)
        for job in self._all:
            self._start(job.name, partial(self._repeat, job), (self._jobs[job.name],))
        try:
            yield
        finally:
            await self._end()

    async def _end(self) -> None:
        """End every loop, and let go of what they held; at once when this is cancelled."""
        try:
            await self._end_loops()
        finally:
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)
            await self._leave()

    async def _end_loops(self) -> None:
        """End every loop: at once where it waits for work, else when what it has in hand is done, or takes too long."""
        self._ending = True
        until = time.monotonic() + PATIENCE
        told = set[asyncio.Task[None]]()
        while left := {task for task in self._tasks if not task.done()}:
            late = time.monotonic() > until
            for task in left:
                # Told twice, it might leave a channel open, and the broker would go on sending there.
                if late or (task not in told and not any(one.busy for one in self._loops[task])):
                    task.cancel()
                    told.add(task)
            await asyncio.wait(left, timeout=GLANCE)

    async def _leave(self) -> None:
        try:
            async with asyncio.timeout(2 * PATIENCE):
                await self._component.leave()
        except Exception as error:
            if not is_transient(error):
                raise
            log.warning("not let go", code=code_of(error))

    async def _go_on(self) -> None:
        """Return when a consumer may handle what it was given; at the end it may not, and gives it back."""
        if self._current is not None and not self._ending:
            await self._current()
        if self._ending:
            await asyncio.Event().wait()

    def _start(self, name: str, loop: Callable[[], Awaitable[None]], signs: tuple[Progress, ...]) -> None:
        async def run() -> None:
            try:
                await loop()
            except Exception:
                log.exception("loop ended", job=name)
                # Whoever supervises the process starts it again; a half-dead service helps nobody.
                signal.raise_signal(signal.SIGTERM)
                raise

        task = asyncio.create_task(run(), name=name)
        self._tasks.append(task)
        self._loops[task] = signs

    async def _repeat(self, job: Job) -> None:
        progress = self._jobs[job.name]
        while not self._ending:
            progress.begin()
            done, since = 0, time.monotonic()
            try:
                done = await job.run()
                progress.end()
            except Exception as error:
                code = code_of(error)
                progress.end(code)
                self._component.work.metrics.job_failures.labels(self._component.name, job.name).inc()
                if is_transient(error):
                    log.warning("job waits", job=job.name, code=code, error=said_of(error))
                else:
                    log.exception("job failed", job=job.name, code=code)
                await asyncio.sleep(self._every)
            else:
                await self._pause(job, done, time.monotonic() - since)

    async def _pause(self, job: Job, done: int, took: float) -> None:
        """Wait until looking for work again is worth it: not at all after work, else until something happens."""
        if done:
            self.wake()
            await asyncio.sleep(0)
        elif wake := self._wakes.get(job.name):
            least = min(IDLE_SHARE * took, IDLE_MOST, self._every)
            await asyncio.sleep(least)
            with suppress(TimeoutError):
                async with asyncio.timeout(self._every - least):
                    await wake.wait()
            wake.clear()
        else:
            await asyncio.sleep(self._every * (SELDOM if job.seldom else 1))

    def wake(self) -> None:
        """Tell prompt jobs that something was done, which may be work for them."""
        for wake in self._wakes.values():
            wake.set()
