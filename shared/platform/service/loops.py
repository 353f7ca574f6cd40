"""Runs a service's consumers and background tasks."""

import asyncio
import signal
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Container, Iterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Final

import structlog

from shared.common.transient_errors import get_error_code, is_transient, safe_log_message
from shared.db.conditions import check_conditions
from shared.errors import StorageUnavailableError
from shared.messaging.consumer import Progress
from shared.platform.service.component import BackgroundTask, Component
from shared.platform.service.polling import TaskPoller

SHUTDOWN_GRACE_SECONDS: Final = 5.0
"""How long in-flight work may continue at shutdown. Interrupted work has to be repeated."""

TRUST_QUEUE_SUFFIXES: Final = (".records", ".bundles", ".events")
"""Suffixes of the queues whose messages are handled with their trust's settings."""

SHUTDOWN_POLL_SECONDS: Final = 0.02
"""The interval between checks that the loops have stopped."""

IDLE_WAIT_FACTOR: Final = 10
"""A prompt task that finds no work waits at least this multiple of its run time before polling again."""

MAX_IDLE_WAIT_SECONDS: Final = 0.2
"""The cap on that wait, because everything is slow on a busy machine."""

SHARED_FAULT_PREFIXES: Final = ("DATABASE_", "BROKER_")
"""Error codes that concern all trusts, even if a task met them in the work of one."""

Current = Callable[[], Awaitable[None]]

log = structlog.get_logger(__name__)


class ServiceLoops:
    """The running consumers and background tasks of a component."""

    def __init__(
        self,
        component: Component,
        interval_seconds: float,
        current: Callable[[], Awaitable[None]] | None = None,
        known: Container[str] | None = None,
    ) -> None:
        """Create the loops. ``current`` waits until the settings that a new message may depend on are active.

        ``known`` holds the configured trusts; None accepts any.
        """
        self._known = known
        self._component = component
        self._current = current
        outbox = component.work.outbox
        self._all = (
            *component.jobs,
            BackgroundTask("sweep", outbox.sweep, lambda: outbox.stuck, when=outbox.has_overdue),
        )
        self._interval_seconds = interval_seconds
        self._is_stopping = False
        self._tasks: list[asyncio.Task[None]] = []
        self._loops: dict[asyncio.Task[None], tuple[Progress, ...]] = {}
        self._jobs = {job.name: Progress(job.name) for job in self._all}
        self._poller = TaskPoller(self._all, self._check_conditions, interval_seconds)
        self.successor: Component | None = None
        """The component that will run next, after a change of settings."""

    @property
    def progress(self) -> Iterator[Progress]:
        """The liveness state of every loop."""
        for consumer in self._component.consumers:
            yield from consumer.lanes
        yield from self._jobs.values()

    @property
    def oldest_in_flight(self) -> dict[str, int]:
        """The creation time of the oldest in-flight message, by queue; 0 if there is none."""
        return {
            consumer.queue: min((lane.oldest for lane in consumer.lanes if lane.oldest), default=0)
            for consumer in self._component.consumers
        }

    @property
    def waits(self) -> dict[str, str]:
        """Blocked parts of running tasks, such as ``collect 999/esr``, with the reason code."""
        return {f"{job.name} {what}": code for job in self._all for what, code in job.waiting().items()}

    @property
    def is_blocked(self) -> bool:
        """Whether a loop waits for something that all trusts need.

        Every file is in one trust's folder, so a fault of the storage never counts. It stops the trusts' marks instead.
        """
        trusts_codes = {job.name: set(job.waiting().values()) for job in self._component.jobs}
        for progress in self.progress:
            code = progress.waiting_for
            is_trusts_fault = code == StorageUnavailableError.code or code in trusts_codes.get(progress.name, ())
            if code.startswith(SHARED_FAULT_PREFIXES) or (code and not is_trusts_fault):
                return True
        return False

    @property
    def ended(self) -> list[str]:
        """Loops that stopped unexpectedly."""
        return [task.get_name() for task in self._tasks if task.done()]

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run every loop until the context exits."""
        for consumer in self._component.consumers:
            consumer.after = self.wake
            consumer.on_receipts = self._component.work.outbox.delete_received
            consumer.before = self._wait_until_ready
            if self._known is not None and consumer.queue.endswith(TRUST_QUEUE_SUFFIXES):
                consumer.knows = self._known.__contains__
            self._start(consumer.queue, consumer.run, consumer.lanes)
        for job in self._all:
            self._start(job.name, partial(self._repeat, job), (self._jobs[job.name],))
        self._start("poll", self._poller.run, ())
        try:
            yield
        finally:
            await self._shut_down()

    async def _shut_down(self) -> None:
        """Stop every loop and release its resources; immediately if cancelled."""
        try:
            await self._stop_loops()
            self._hand_over()
        finally:
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)
            await self._release_resources()

    async def _stop_loops(self) -> None:
        """Cancel idle loops immediately, and busy ones when they finish or the grace period ends."""
        self._is_stopping = True
        deadline = time.monotonic() + SHUTDOWN_GRACE_SECONDS
        cancelled = set[asyncio.Task[None]]()
        while remaining := {task for task in self._tasks if not task.done()}:
            late = time.monotonic() > deadline
            for task in remaining:
                # Cancelling twice could leave a channel open, and the broker would keep delivering to it.
                if late or (task not in cancelled and not any(progress.busy for progress in self._loops[task])):
                    task.cancel()
                    cancelled.add(task)
            await asyncio.wait(remaining, timeout=SHUTDOWN_POLL_SECONDS)

    def _hand_over(self) -> None:
        if self.successor is not None:
            for name, part in self.successor.reloadables.items():
                if name in self._component.reloadables:
                    part.inherit(self._component.reloadables[name])

    async def _release_resources(self) -> None:
        try:
            async with asyncio.timeout(2 * SHUTDOWN_GRACE_SECONDS):
                await self._component.leave()
        except Exception as error:
            if not is_transient(error):
                raise
            log.warning("failed to release resources on shutdown", code=get_error_code(error))

    async def _wait_until_ready(self) -> None:
        """Wait until a consumer may handle its batch. At shutdown, block so that the batch is returned."""
        if self._current is not None and not self._is_stopping:
            await self._current()
        if self._is_stopping:
            await asyncio.Event().wait()

    def _start(self, name: str, loop: Callable[[], Awaitable[None]], progress: tuple[Progress, ...]) -> None:
        async def run() -> None:
            try:
                await loop()
            except (Exception, asyncio.CancelledError) as error:
                # A library can raise CancelledError of its own, when nobody has cancelled this task.
                if isinstance(error, asyncio.CancelledError) and task.cancelling():
                    raise
                log.exception("loop crashed", job=name)
                # Exit so that the supervisor restarts the process, instead of running with a dead loop.
                signal.raise_signal(signal.SIGTERM)
                raise

        task = asyncio.create_task(run(), name=name)
        self._tasks.append(task)
        self._loops[task] = progress

    async def _repeat(self, job: BackgroundTask) -> None:
        progress = self._jobs[job.name]
        while not self._is_stopping:
            progress.begin()
            done, since = 0, time.monotonic()
            try:
                done = await job.run()
                progress.end()
            except Exception as error:
                code = get_error_code(error)
                progress.end(code)
                self._component.work.metrics.job_failures.labels(self._component.name, job.name).inc()
                if is_transient(error):
                    log.warning("job postponed, retrying", job=job.name, code=code, error=safe_log_message(error))
                else:
                    log.exception("job failed", job=job.name, code=code)
                await asyncio.sleep(self._interval_seconds)
            else:
                await self._wait_for_work(job, done, time.monotonic() - since)

    async def _wait_for_work(self, job: BackgroundTask, done: int, elapsed: float) -> None:
        """Wait before the next run: not at all after work, otherwise until there may be some."""
        if done:
            self.wake()
            await asyncio.sleep(0)
            return
        if job.prompt:
            await asyncio.sleep(min(IDLE_WAIT_FACTOR * elapsed, MAX_IDLE_WAIT_SECONDS, self._interval_seconds))
        await self._poller.wait_for_work(job)

    async def _check_conditions(self, conditions: Collection[str]) -> dict[str, bool]:
        work = self._component.work
        async with work.reading() as connection:
            return await check_conditions(connection, conditions, work.clock.now())

    def wake(self) -> None:
        """Wake the background tasks, because there may be new work for them."""
        self._poller.wake()
