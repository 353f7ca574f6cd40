"""Runs the services' background tasks in the one-shot mode, skipping those that have nothing to do."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Final, NamedTuple

from sqlalchemy.ext.asyncio import AsyncEngine

from shared.common.backoff import compute_backoff
from shared.common.clock import Clock
from shared.common.transient_errors import get_error_code
from shared.db.conditions import ALWAYS, NEVER, check_conditions
from shared.errors import LmsUnavailableError, StorageUnavailableError
from shared.platform.service.component import BackgroundTask

LMS_ATTEMPTS: Final = 3
LMS_PAUSE: Final = 0.3
"""Retries of each trust's unavailable LMS before a one-shot run leaves its work for the next run."""

LMS_MAX_PAUSE_SECONDS: Final = 2.4


class TaskFailure(NamedTuple):
    """A task and what it raised."""

    task: BackgroundTask
    error: Exception


class TaskRunner:
    """Checks the conditions of all ``tasks`` in one statement, and relies on the answers until something is done.

    ``conditions`` are checked with them. Other tasks and conditions are checked only when they are asked for.
    """

    def __init__(
        self, database: AsyncEngine, clock: Clock, tasks: Sequence[BackgroundTask] = (), conditions: Sequence[str] = ()
    ) -> None:
        self._database = database.execution_options(isolation_level="AUTOCOMMIT")
        self._clock = clock
        self._tasks = tasks
        self._conditions = conditions
        self._answers: dict[str, bool] = {}
        self._has_run_since_check = False
        self._lms_retries: Counter[str] = Counter()
        self.failures: list[TaskFailure] = []
        """Tasks that a disk has stopped. They are not run again, and the others go on."""

    async def run(
        self,
        tasks: Sequence[BackgroundTask],
        group: Sequence[BackgroundTask] = (),
        drain: Callable[[], Awaitable[None]] | None = None,
    ) -> int:
        """Run each task in turn until it is idle, and return the amount of work done. See ``holds`` for ``group``.

        ``drain`` waits for the messages that a task has sent, so that the next check does not race their handlers.
        """
        total = 0
        for task in tasks:
            while await self.holds(task.get_condition(), group or tasks):
                self._has_run_since_check = True
                done = await self._try_task(task)
                if task.retries_lms:
                    self._note_outages(task)
                if done:
                    total += done
                    if drain:
                        await drain()
                    self.forget_answers()
                    if task.gives_way:
                        break
                elif task.retries_lms and self._has_lms_retries_left():
                    await self._wait_for_lms()
                else:
                    break
        return total

    def _note_outages(self, task: BackgroundTask) -> None:
        """Count retries for each outage. If every pass had its own, one LMS would delay all trusts for minutes."""
        down = [vpd for vpd, code in task.waiting().items() if code == LmsUnavailableError.code]
        self._lms_retries = Counter({vpd: self._lms_retries[vpd] for vpd in down})

    def _has_lms_retries_left(self) -> bool:
        return any(retries < LMS_ATTEMPTS for retries in self._lms_retries.values())

    async def _wait_for_lms(self) -> None:
        self._lms_retries.update(list(self._lms_retries))
        fewest = min(self._lms_retries.values())
        await asyncio.sleep(compute_backoff(fewest, LMS_PAUSE, LMS_MAX_PAUSE_SECONDS))

    async def _try_task(self, task: BackgroundTask) -> int:
        if any(failure.task is task for failure in self.failures):
            return 0
        try:
            return await task.run()
        except (OSError, StorageUnavailableError) as error:
            if get_error_code(error) != StorageUnavailableError.code:
                raise
            self.failures.append(TaskFailure(task, error))
            return 1  # it may have served other trusts

    def forget_answers(self) -> None:
        """Check the conditions again when they are next needed, because the tables have changed."""
        self._answers = {}

    async def has_new_work(self) -> bool:
        """Return whether a condition has come to hold. A task may change tables and still report no work."""
        if not self._has_run_since_check:
            return False
        before = self._answers
        await self._check(before)
        return any(holds and not before.get(condition) for condition, holds in self._answers.items())

    async def holds(self, condition: str, group: Sequence[BackgroundTask] = ()) -> bool:
        """Return whether an SQL condition holds. If it has to be checked, those of ``group`` are checked too."""
        if condition in (ALWAYS, NEVER):
            return condition == ALWAYS
        if condition not in self._answers:
            await self._check([condition, *(task.get_condition() for task in group)])
        return self._answers[condition]

    async def _check(self, others: Iterable[str]) -> None:
        self._has_run_since_check = False
        conditions = [*self._conditions, *(task.get_condition() for task in self._tasks), *others]
        async with self._database.connect() as connection:
            self._answers = await check_conditions(connection, conditions, self._clock.now())
