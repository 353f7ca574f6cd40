"""Works out from a service's tasks which trusts' marks may move, and why the others may not."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import timedelta
from time import monotonic
from typing import Final, NamedTuple

from shared.config import TrustConfig
from shared.db.conditions import ALWAYS, NEVER
from shared.messaging.consumer import Progress
from shared.platform.progress.model import BOTH, Direction
from shared.platform.progress.store import MarkKey, save_marks
from shared.platform.service.component import BackgroundTask, Component

JOB: Final = "progress"

POLLS_PER_CHECK: Final = 30
"""The first check waits too, because a task that has not been tried has not failed."""

QUIET_CHECKS: Final = 3
"""A failure ends when no replica has reported it for this many checks."""

_WAITING_KEY: Final = re.compile(r"(?P<vpd>\d*)(?:/(?P<folder>[a-z-]+)$)?")


class _Failure(NamedTuple):
    vpd: str
    """Empty if it may concern any trust."""
    directions: Sequence[Direction]
    cause: str


def list_causes(
    component: Component, trusts: Sequence[TrustConfig], errors: Mapping[str, str]
) -> dict[MarkKey, set[str]]:
    """Return what is failing for each trust and direction. ``errors`` has the code that each failed loop raised."""
    causes = {MarkKey(trust.vpd, component.name, direction): set[str]() for trust in trusts for direction in BOTH}
    for failure in _list_failures(component, errors):
        for key, found in causes.items():
            if failure.vpd in ("", key.vpd) and key.direction in failure.directions:
                found.add(failure.cause)
    return causes


def _list_failures(component: Component, errors: Mapping[str, str]) -> Iterator[_Failure]:
    """An error that a task has also reported for particular trusts is theirs alone."""
    unattributed = dict(errors)
    for task in (*component.jobs, *component.when_idle):
        for key, code in task.waiting().items():
            if unattributed.get(task.name) == code:
                del unattributed[task.name]
            if not task.has_own_issue:
                yield _describe_wait(task, key, code)
    for name, code in unattributed.items():
        yield _Failure("", BOTH, f"{name} {code}")


def _describe_wait(task: BackgroundTask, key: str, code: str) -> _Failure:
    match = _WAITING_KEY.match(key)
    parts = match.groupdict("") if match else {}
    folder = parts.get("folder", "")
    direction = task.direction.get(folder) if isinstance(task.direction, Mapping) else task.direction
    name = f"{task.name}/{folder}" if folder else task.name
    return _Failure(parts.get("vpd", ""), (direction,) if direction else BOTH, f"{name} {code}")


class MarkWriter:
    """Renews a running service's marks.

    A replica without failures proves nothing, because it may only have skipped the work that another has locked.
    """

    def __init__(self, component: Component, trusts: Sequence[TrustConfig], poll_seconds: float) -> None:
        self._component = component
        self._trusts = trusts
        self._interval_seconds = POLLS_PER_CHECK * poll_seconds
        self._due_at = monotonic() + self._interval_seconds

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` is due."""
        return ALWAYS if monotonic() >= self._due_at else NEVER

    async def run(self, loops: Iterable[Progress]) -> int:
        """Store the marks if that is due, given the state of the service's loops."""
        if monotonic() < self._due_at:
            return 0
        errors = {loop.name: loop.waiting_for or "stuck" for loop in loops if loop.waiting_for or loop.stuck}
        work = self._component.work
        causes = list_causes(self._component, self._trusts, errors)
        quiet_period = timedelta(seconds=QUIET_CHECKS * self._interval_seconds)
        async with work.reading() as connection:  # one statement needs no transaction
            await save_marks(connection, causes, work.clock.now(), is_final=False, quiet_period=quiet_period)
        self._due_at = monotonic() + self._interval_seconds
        return 0
