"""Decides when a service's idle background tasks run again.

Messages and requests wake them. A poll finds the rest, which is work that falls due with time or that another process
has stored. It checks the conditions of all tasks in one statement, and slows down while nothing happens.
"""

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from typing import Final

import structlog

from shared.common.transient_errors import get_error_code, is_transient
from shared.db.conditions import ALWAYS, NEVER
from shared.platform.service.component import BackgroundTask

INFREQUENT_POLL_FACTOR: Final = 5
"""Infrequent tasks, and the conditions of a service that has been quiet for this many polls, wait this many."""

UNCONDITIONAL_POLL_FACTOR: Final = 150
"""A task runs once in this many polls regardless, so that work which its condition misses is only delayed."""

CheckConditions = Callable[[Collection[str]], Awaitable[Mapping[str, bool]]]

log = structlog.get_logger(__name__)


class TaskPoller:
    """Releases waiting tasks when they may have work."""

    def __init__(self, tasks: Sequence[BackgroundTask], check: CheckConditions, interval_seconds: float) -> None:
        self._tasks = tasks
        self._check = check
        self._interval_seconds = interval_seconds
        self._wakes = {task.name: asyncio.Event() for task in tasks}
        self._idle: set[str] = set()
        self._had_work = set(self._wakes)
        """These run once more when their condition no longer holds, to reset their gauges."""
        self._quiet_polls = 0

    def wake(self) -> None:
        """Release the prompt tasks and poll at full speed, because there may be new work."""
        self._quiet_polls = 0
        for task in self._tasks:
            if task.prompt:
                self._had_work.add(task.name)
                self._wakes[task.name].set()

    async def wait_for_work(self, task: BackgroundTask) -> None:
        """Wait until the task is released. A wake during its last run counts."""
        self._idle.add(task.name)
        try:
            await self._wakes[task.name].wait()
        finally:
            self._idle.discard(task.name)
        self._wakes[task.name].clear()

    async def run(self) -> None:
        """Poll until cancelled."""
        for number in itertools.count(1):
            await asyncio.sleep(self._interval_seconds)
            await self.poll(number)

    async def poll(self, number: int) -> None:
        """Release the idle tasks that are due in the poll with this number."""
        self._quiet_polls += 1
        is_slow_poll = number % INFREQUENT_POLL_FACTOR == 0
        conditions: dict[str, str] = {}
        for position, task in enumerate(self._tasks):
            if task.name not in self._idle:
                continue
            # The tasks take turns, so that they share one connection.
            is_turn = (number + position) % UNCONDITIONAL_POLL_FACTOR == 0
            condition = _get_condition(task) if is_slow_poll or not task.seldom else NEVER
            if is_turn or condition == ALWAYS:
                self._wakes[task.name].set()
            elif condition != NEVER and (is_slow_poll or self._quiet_polls <= INFREQUENT_POLL_FACTOR):
                conditions[task.name] = condition
        if conditions:
            await self._release_if_true(conditions)

    async def _release_if_true(self, conditions: Mapping[str, str]) -> None:
        try:
            answers = await self._check(conditions.values())
        except Exception as error:
            if not is_transient(error):
                log.exception("checking for work failed", code=get_error_code(error))
            answers = {}
        for name, condition in conditions.items():
            has_work = answers.get(condition, True)
            if has_work or name in self._had_work:
                self._wakes[name].set()
            (self._had_work.add if has_work else self._had_work.discard)(name)


def _get_condition(task: BackgroundTask) -> str:
    try:
        return task.get_condition()
    except OSError:  # a condition may look at files; the task then runs, and reports the storage as unavailable
        return ALWAYS
