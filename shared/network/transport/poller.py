"""Polls each connection independently, so that a slow, dead or refusing server delays no other."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Self

import structlog

from shared.common.backoff import compute_backoff
from shared.common.metrics.registry import Metrics
from shared.errors import BridgeError, TransientError, TransportRefusedError

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class PollTarget:
    """A trust's connection. ``folder`` is ``esr`` or ``lms``, depending on which pair of folders it serves."""

    vpd: str
    folder: str
    address: str = ""


@dataclass(frozen=True, slots=True)
class PollSettings:
    """Backoff and concurrency limits. Times are in seconds."""

    initial_backoff: float = 5.0
    """Backoff after the first failure; it doubles with each one."""
    max_backoff: float = 300.0
    refused_backoff: float = 900.0
    """Backoff after a refused login, because servers lock accounts after too many attempts."""
    wait_seconds: float = 1.0
    """How long each call to ``run`` waits for polls in progress."""
    max_polls: int = 8
    """Connections polled concurrently, including unresponsive ones.

    OpenSSH drops some connections when more than 10 log in at once, and many trusts may share a server.
    """
    max_transfers: int = 4
    """The maximum number of concurrent transfers. Each one holds a database connection."""
    clock: Callable[[], float] = time.monotonic


@dataclass(frozen=True, slots=True)
class PollResult:
    """The result of one poll: the number of files, and the seconds until the next poll."""

    files: int
    next_poll_seconds: float = 0.0
    is_skipped: bool = False
    """Whether another replica had the lock, so that nothing was tried."""


@dataclass(slots=True)
class _TargetState:
    due: float = 0.0
    failures: int = 0
    code: str = ""
    is_due_again: bool = False
    """Whether it was made due during a poll, which may have begun too early to see the reason."""


class ConnectionPoller:
    """Polls connections, each in its own task, which may outlast a call of ``run``."""

    def __init__(
        self,
        job: str,
        polls: Mapping[PollTarget, Callable[[], Awaitable[PollResult]]],
        settings: PollSettings,
        metrics: Metrics,
        versions: Mapping[PollTarget, object] | None = None,
    ) -> None:
        """After a change of settings, a target keeps its schedule if it has the same value in ``versions``."""
        self._versions = versions or {}
        self._metrics = metrics
        self._job = job
        self._polls = polls
        self._settings = settings
        self._states = {target: _TargetState() for target in polls}
        self._tasks: dict[asyncio.Task[PollResult], PollTarget] = {}
        self._poll_slots = asyncio.Semaphore(settings.max_polls)
        self.transfer_slots = asyncio.Semaphore(settings.max_transfers)
        """A poll holds this from the time that the remote has responded."""

    @property
    def waiting(self) -> dict[str, str]:
        """The last error code of each connection in backoff, keyed by trust and folder (``999/esr``)."""
        return {f"{target.vpd}/{target.folder}": state.code for target, state in self._states.items() if state.code}

    def make_due(self, vpd: str = "") -> None:
        """Let the next ``run`` poll a trust's connections, or everyone's, unless they are in backoff."""
        for target, state in self._states.items():
            if not state.code and vpd in ("", target.vpd):
                state.due = 0.0
                state.is_due_again = target in self._tasks.values()

    def inherit(self, previous: Self) -> set[PollTarget]:
        """Take over the unchanged targets' schedules and running polls, and return those targets. End other polls."""
        unchanged = {target for target, version in self._versions.items() if previous._versions.get(target) == version}
        self._poll_slots = previous._poll_slots
        self.transfer_slots = previous.transfer_slots
        for target in unchanged:
            state = self._states[target] = previous._states[target]
            self._metrics.connection_waiting.labels(self._job, target.vpd, target.folder).set(bool(state.code))
        for task, target in previous._tasks.items():
            if target in unchanged:
                self._tasks[task] = target
            else:
                task.cancel()
        return unchanged

    async def run(self, targets: Iterable[PollTarget] | None = None) -> int:
        """Poll the due ``targets`` (default all) and return the amount of work done.

        A running poll counts as work, and the next call continues to wait for it. A connection's own errors are
        recorded, logged and counted; any other error is raised.
        """
        now = self._settings.clock()
        busy = set(self._tasks.values())
        for target in self._polls if targets is None else targets:
            if target not in busy and self._states[target].due <= now:
                self._tasks[asyncio.create_task(self._poll(target))] = target
        if not self._tasks:
            return 0
        try:
            ended, _ = await asyncio.wait(
                self._tasks, timeout=self._settings.wait_seconds, return_when=asyncio.FIRST_COMPLETED
            )
        except asyncio.CancelledError:
            await self._stop()
            raise
        return sum([self._collect_result(task) for task in ended]) + len(self._tasks)

    async def _poll(self, target: PollTarget) -> PollResult:
        async with self._poll_slots:
            return await self._polls[target]()

    async def _stop(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks.clear()

    def _collect_result(self, task: asyncio.Task[PollResult]) -> int:
        target = self._tasks.pop(task)
        try:
            result = task.result()
        except BridgeError as error:
            self._record_failure(target, error)
            return 0
        except Exception:
            self._postpone(target, self._settings.initial_backoff)
            raise
        if result.is_skipped and self._states[target].code:
            self._postpone(target, self._settings.initial_backoff)
        else:
            self._record_success(target, result)
        return result.files

    def _record_success(self, target: PollTarget, result: PollResult) -> None:
        state = self._states[target]
        if state.code:
            log.info("connection restored", job=self._job, vpd=target.vpd, origin=target.folder, host=target.address)
        delay = 0.0 if state.is_due_again else result.next_poll_seconds
        self._states[target] = _TargetState(due=self._settings.clock() + delay)
        self._metrics.connection_waiting.labels(self._job, target.vpd, target.folder).set(0)

    def _record_failure(self, target: PollTarget, error: BridgeError) -> None:
        state = self._states[target]
        backoff = compute_backoff(state.failures, self._settings.initial_backoff, self._settings.max_backoff)
        delay = self._settings.refused_backoff if isinstance(error, TransportRefusedError) else backoff
        if isinstance(error, TransientError):
            delay = max(delay, error.retry_after_seconds or 0)
        self._postpone(target, delay)
        state.failures += 1
        state.code = error.code
        self._metrics.connection_waiting.labels(self._job, target.vpd, target.folder).set(1)
        self._metrics.connection_failures.labels(self._job, target.vpd, target.folder, error.code).inc()
        log.warning(
            "connection failed, retrying",
            job=self._job,
            vpd=target.vpd,
            origin=target.folder,
            host=target.address,
            code=error.code,
            error=str(error).removeprefix(f"{error.code}: "),
            seconds=delay,
        )

    def _postpone(self, target: PollTarget, delay: float) -> None:
        self._states[target].due = self._settings.clock() + delay
