"""Delivers batches from a queue to a handler, retrying transient failures and isolating poison messages."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

import structlog

from shared.codes import MessageCode
from shared.common.backoff import compute_backoff
from shared.common.transient_errors import get_error_code, is_transient
from shared.errors import BridgeError, RecordError
from shared.messaging.broker import Broker, Subscription
from shared.messaging.event_bundles import Receipt, unpack_batch
from shared.messaging.message import Message, trace_id
from shared.messaging.tracing.tracer import TRACER

BATCH: Final = 2_000
BATCH_WAIT: Final = 0.01
"""Seconds to wait for more messages after the first one arrives."""

BUSY_MESSAGES: Final = 1_000
BUSY_WAIT: Final = 0.1
"""The wait used when more than ``BUSY_MESSAGES`` arrived in the last second.

Each batch has a high fixed cost, so fewer, larger ones use less of the machine. A full batch is handled at once.
"""

FIRST_DELAY: Final = 0.1
LONGEST_DELAY: Final = 15.0
"""The maximum delay in seconds between retries during an outage."""

STUCK_SECONDS: Final = 180
"""A consumer is considered stuck if a single attempt takes longer than this."""

Handle = Callable[[Sequence[Message]], Awaitable[None]]
GiveUp = Callable[[Message, str, Exception], Awaitable[None]]

log = structlog.get_logger(__name__)


@dataclass(slots=True)
class Progress:
    """Tracks the liveness of one loop. Liveness means progress, not a connection."""

    name: str
    waiting_for: str = ""
    """The error code of the unavailable dependency, or empty if healthy."""
    busy_since: float | None = None
    oldest: int = 0
    """Creation time of the oldest in-flight message, in epoch seconds; 0 when there is none."""
    handled: int = 0
    clock: Callable[[], float] = field(default=time.monotonic)

    def begin(self) -> None:
        """An attempt begins."""
        self.busy_since = self.clock()

    def end(self, waiting_for: str = "") -> None:
        """Mark the end of an attempt, with an error code if a dependency is unavailable."""
        self.busy_since = None
        self.waiting_for = waiting_for

    @property
    def busy(self) -> bool:
        """Whether an attempt is in progress."""
        return self.busy_since is not None

    @property
    def stuck(self) -> bool:
        """Whether the current attempt has exceeded ``STUCK_SECONDS``."""
        return self.busy_since is not None and self.clock() - self.busy_since > STUCK_SECONDS


def _noop() -> None:
    """Do nothing: the default ``after`` hook."""


def _default_wait() -> float:
    return BATCH_WAIT


async def _async_noop() -> None:
    """Do nothing: the default ``before`` hook."""


async def _ignore_receipts(_: Sequence[Receipt]) -> None:
    """Do nothing: the default for ``on_receipts``."""


def _accept_any_trust(_: str) -> bool:
    """Accept every trust: the default for ``knows``."""
    return True


class _ArrivalRate:
    """Counts recently received messages."""

    def __init__(self) -> None:
        self._since = 0.0
        self._count = 0

    def add(self, count: int) -> None:
        """Count newly received messages."""
        now = time.monotonic()
        if now - self._since > 1:
            self._since, self._count = now, 0
        self._count += count

    def exceeds(self, count: int) -> bool:
        """Return whether more than ``count`` messages arrived in roughly the last second."""
        return self._count > count and time.monotonic() - self._since <= 1


class Consumer:
    """Consumes one queue until cancelled.

    ``handle`` receives a batch and must be idempotent. After a transient error the batch is retried indefinitely with
    backoff. After any other error it is bisected to isolate the failing message, which ``give_up`` dead-letters; the
    others continue.
    ``lanes`` is the number of batches in flight, each with its own subscription: while one waits for the database or
    for confirms, another is processed. They access stored data just as replicas do.
    ``wait`` is called for each batch and returns the seconds to wait for more messages after the first.
    """

    def __init__(
        self,
        broker: Broker,
        queue: str,
        handle: Handle,
        give_up: GiveUp,
        *,
        batch: int = BATCH,
        lanes: int = 1,
        wait: Callable[[], float] = _default_wait,
    ) -> None:
        self.queue = queue
        self.lanes = tuple(Progress(queue) for _ in range(lanes))
        self.after: Callable[[], None] = _noop
        """Called after each processed batch."""
        self.before: Callable[[], Awaitable[None]] = _async_noop
        """Awaited before each batch is handled."""
        self.knows: Callable[[str], bool] = _accept_any_trust
        """Whether a trust is configured. Other trusts' messages are dead-lettered, as no settings apply to them."""
        self.is_obsolete: Callable[[Message], bool] | None = None
        """Whether a message is about data that has been replaced. It is then dropped."""
        self.on_receipts: Callable[[Sequence[Receipt]], Awaitable[None]] = _ignore_receipts
        """Awaited with the receipts for this service's bundles of events."""
        self._broker = broker
        self._handle = handle
        self._dead_letter_handler = give_up
        self._batch = batch
        self._wait = wait
        self._arrival_rate = _ArrivalRate()

    @property
    def handled(self) -> int:
        """Return the number of processed messages."""
        return sum(lane.handled for lane in self.lanes)

    async def run(self) -> None:
        """Consume until cancelled, reconnecting as often as needed."""
        # Equal lanes would get messages in turn, so both would lock and derive the same people.
        tasks = [asyncio.create_task(self._run(lane, priority=-index)) for index, lane in enumerate(self.lanes)]
        try:
            await asyncio.gather(*tasks)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _run(self, lane: Progress, priority: int) -> None:
        backoff = _ExponentialBackoff()
        while True:
            try:
                async with self._broker.subscribe(
                    self.queue, prefetch=2 * self._batch, priority=priority
                ) as subscription:
                    await self._consume(subscription, lane, backoff)
            except BridgeError as error:
                if not error.retryable:
                    raise
                lane.end(error.code)
                log.warning("consumer failed, retrying", queue=self.queue, code=error.code, error=error.sentence)
                await backoff.wait()

    async def _consume(self, subscription: Subscription, lane: Progress, backoff: "_ExponentialBackoff") -> None:
        lane.end()  # clear the error now, since the next message may not arrive for a long time
        while True:
            lane.oldest = 0
            wait = max(self._wait(), BUSY_WAIT) if self._arrival_rate.exceeds(BUSY_MESSAGES) else self._wait()
            unpacked = unpack_batch(await subscription.next(self._batch, wait))
            batch = unpacked.messages
            self._arrival_rate.add(len(batch))
            # A replayed message keeps its original timestamp, so it is excluded.
            lane.oldest = min((message.timestamp for message in batch if not message.replay), default=0)
            await self.before()
            await self._accept_receipts(unpacked.receipts, lane)
            for start in range(0, len(batch), self._batch):
                await self._process_known_trusts(batch[start : start + self._batch], lane)
            await self._send_receipts(unpacked.replies)
            await subscription.ack()
            backoff.reset()
            lane.handled += len(batch)
            self.after()

    async def _accept_receipts(self, receipts: Sequence[Receipt], lane: Progress) -> None:
        if receipts and (error := await self._retry(lane, lambda: self.on_receipts(receipts))):
            log.warning("receipts dropped", queue=self.queue, code=get_error_code(error))

    async def _send_receipts(self, receipts: Sequence[Message]) -> None:
        """Try once, so that another service's full queue cannot stop this one."""
        if not receipts:
            return
        try:
            await self._broker.publish(receipts)
        except BridgeError as error:
            log.warning("receipts dropped", queue=self.queue, code=error.code)

    async def _process_known_trusts(self, batch: Sequence[Message], lane: Progress) -> None:
        """Process a batch, dead-lettering the messages of unknown trusts."""
        if self.is_obsolete:
            batch = [message for message in batch if not self.is_obsolete(message)]
        unknown = {vpd for vpd in {message.vpd for message in batch} if vpd and not self.knows(vpd)}
        if unknown:
            error = RecordError(MessageCode.R904, f"{MessageCode.R904.meaning} ({', '.join(sorted(unknown))})")
            for message in (candidate for candidate in batch if candidate.vpd in unknown):
                await self._dead_letter(message, error, lane)
            batch = [message for message in batch if message.vpd not in unknown]
        if batch:
            await self.settle(batch, lane)

    async def settle(self, batch: Sequence[Message], lane: Progress) -> None:
        """Process a batch until each message is handled or dead-lettered."""
        started_ns = time.time_ns()
        error = await self._retry(lane, lambda: self._handle(batch))
        if error is None:
            TRACER.record_handled(self.queue, batch, started_ns)
            return
        if len(batch) == 1:
            await self._dead_letter(batch[0], error, lane)
            return
        middle = len(batch) // 2
        await self.settle(batch[:middle], lane)
        await self.settle(batch[middle:], lane)

    async def _dead_letter(self, message: Message, cause: Exception, lane: Progress) -> None:
        log_fields = {"message_id": message.message_id, "trace": trace_id(message), "error": type(cause).__name__}
        log.error("message dead-lettered", queue=self.queue, **log_fields)
        failed = await self._retry(lane, lambda: self._dead_letter_handler(message, self.queue, cause))
        if failed is not None:
            raise failed

    async def _retry(self, lane: Progress, operation: Callable[[], Awaitable[None]]) -> Exception | None:
        """Retry until success or a permanent failure. Return that failure, or None."""
        backoff = _ExponentialBackoff()
        while True:
            lane.begin()
            try:
                await operation()
            except Exception as error:  # noqa: BLE001 - every failure is classified here
                if not is_transient(error):
                    lane.end()
                    return error
                code = get_error_code(error)
                lane.end(code)
                log.warning("batch failed, retrying", queue=self.queue, code=code, error=type(error).__name__)
            else:
                lane.end()
                return None
            await backoff.wait()


class _ExponentialBackoff:
    """Retry delays that double, with jitter so that replicas do not retry together."""

    def __init__(self) -> None:
        self._retries = 0

    def reset(self) -> None:
        self._retries = 0

    async def wait(self) -> None:
        await asyncio.sleep(compute_backoff(self._retries, FIRST_DELAY, LONGEST_DELAY, jitter=True))
        self._retries += 1
