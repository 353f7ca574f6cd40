"""Polls each connection independently, so that a slow, dead or refusing server delays no other."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass

import structlog

from shared.backoff import compute_backoff
from shared.errors import BridgeError, TransientError, TransportRefusedError
from shared.metrics.registry import Metrics

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class Line:
    """One connection of one trust: ``folder`` is ``esr`` or ``lms``, whichever pair of folders it serves."""

    vpd: str
    folder: str
    address: str = ""


@dataclass(frozen=True, slots=True)
class Pace:
    """Backoff and concurrency limits. Times are in seconds."""

    first: float = 5.0
    """Backoff after the first failure; it doubles with each one."""
    longest: float = 300.0
    refused: float = 900.0
    """Backoff after a refused login, because servers lock accounts after too many attempts."""
    look: float = 1.0
    """How long one call of ``run`` waits for what is under way."""
    at_once: int = 8
    """Connections polled concurrently, including unresponsive ones.

    OpenSSH drops some connections when more than 10 log in at once, and many trusts may share a server.
    """
    at_work: int = 4
    """Connections over which files move at the same time. Each holds a connection to the database meanwhile."""
    clock: Callable[[], float] = time.monotonic


@dataclass(frozen=True, slots=True)
class Done:
    """The result of one poll: the number of files, and the seconds until the next poll."""

    files: int
    again: float = 0.0


@dataclass(slots=True)
class _State:
    due: float = 0.0
    failures: int = 0
    code: str = ""


class Rounds:
    """Polls connections, each in its own task, which may outlast a call of ``run``."""

    def __init__(
        self, job: str, visits: Mapping[Line, Callable[[], Awaitable[Done]]], pace: Pace, metrics: Metrics
    ) -> None:
        self._metrics = metrics
        self._job = job
        self._visits = visits
        self._pace = pace
        self._states = {line: _State() for line in visits}
        self._tasks: dict[asyncio.Task[Done], Line] = {}
        self._places = asyncio.Semaphore(pace.at_once)
        self.at_work = asyncio.Semaphore(pace.at_work)
        """A poll holds this from the time that the remote has responded."""

    @property
    def waiting(self) -> dict[str, str]:
        """Code of the last failure of each connection that waits, by trust and folder (``999/esr``)."""
        return {f"{line.vpd}/{line.folder}": state.code for line, state in self._states.items() if state.code}

    async def run(self, lines: Iterable[Line] | None = None) -> int:
        """Poll the due ``targets`` (default all) and return the amount of work done.

        A running poll counts as work, and the next call continues to wait for it. A connection's own errors are
        recorded, logged and counted; any other error is raised.
        """
        now = self._pace.clock()
        busy = set(self._tasks.values())
        for line in self._visits if lines is None else lines:
            if line not in busy and self._states[line].due <= now:
                self._tasks[asyncio.create_task(self._visit(line))] = line
        if not self._tasks:
            return 0
        try:
            ended, _ = await asyncio.wait(self._tasks, timeout=self._pace.look, return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:
            await self._stop()
            raise
        return sum([self._settle(task) for task in ended]) + len(self._tasks)

    async def _visit(self, line: Line) -> Done:
        async with self._places:
            return await self._visits[line]()

    async def _stop(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks.clear()

    def _settle(self, task: asyncio.Task[Done]) -> int:
        line = self._tasks.pop(task)
        try:
            done = task.result()
        except BridgeError as error:
            self._failed(line, error)
            return 0
        except Exception:
            self._wait(line, self._pace.first)
            raise
        self._went_well(line, done)
        return done.files

    def _went_well(self, line: Line, done: Done) -> None:
        state = self._states[line]
        if state.code:
            log.info("connection is back", job=self._job, vpd=line.vpd, origin=line.folder, host=line.address)
        self._states[line] = _State(due=self._pace.clock() + done.again)
        self._metrics.connection_waiting.labels(self._job, line.vpd, line.folder).set(0)

    def _failed(self, line: Line, error: BridgeError) -> None:
        state = self._states[line]
        growing = compute_backoff(state.failures, self._pace.first, self._pace.longest)
        pause = self._pace.refused if isinstance(error, TransportRefusedError) else growing
        if isinstance(error, TransientError):
            pause = max(pause, error.retry_after_seconds or 0)
        self._wait(line, pause)
        state.failures += 1
        state.code = error.code
        self._metrics.connection_waiting.labels(self._job, line.vpd, line.folder).set(1)
        self._metrics.connection_failures.labels(self._job, line.vpd, line.folder, error.code).inc()
        log.warning(
            "connection waits",
            job=self._job,
            vpd=line.vpd,
            origin=line.folder,
            host=line.address,
            code=error.code,
            error=str(error).removeprefix(f"{error.code}: "),
            seconds=pause,
        )

    def _wait(self, line: Line, pause: float) -> None:
        self._states[line].due = self._pace.clock() + pause
