"""Makes every in-process run a test of its tasks' ``when`` conditions.

A condition that is too narrow would leave work undone without any error. So once a bridge is idle, the tasks that it
would skip are run anyway, and must find nothing to do. That is a sweep: on some nights, a part of them runs.
"""

import re
from contextvars import ContextVar

import pytest
from sqlalchemy import Engine, event

from esrbridge.embedded import Bridge
from shared.db.conditions import check_conditions
from shared.db.engine import autocommit
from tests.support.sweeps import choose_part, is_in_part

NIGHT_PARTS = 3
TASK_PARTS = 5
_WRITE = re.compile(r"\s*(INSERT|DELETE|UPDATE(?! outbound.sites SET kept_until))")  # renewing a lease is not work
_WRITES = ContextVar("writes", default=None)
run_until_idle = Bridge.until_idle


@pytest.fixture(autouse=True, scope="session")
def _checked_conditions():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Bridge, "until_idle", _run_and_check)
        event.listen(Engine, "after_cursor_execute", _record_write)
        yield
        event.remove(Engine, "after_cursor_execute", _record_write)


async def _run_and_check(bridge, on_progress=None, *, at_once=True):
    await run_until_idle(bridge, on_progress, at_once=at_once)
    night = f"{bridge.clock.today()} {bridge._count_handled()}"
    if not is_in_part(night, NIGHT_PARTS):
        return
    tasks = [
        (f"{part.name}'s task {task.name}", task, task.get_condition())
        for part in bridge.components.values()
        for task in (*part.jobs, *part.when_idle)
    ]
    tasks = choose_part(tasks, TASK_PARTS, night)
    async with autocommit(bridge.database) as connection:
        holds = await check_conditions(connection, [_widen(condition) for *_, condition in tasks], bridge.clock.now())
    token = _WRITES.set(writes := [])
    try:
        for name, task, condition in tasks:
            is_unchanged = task.get_condition() == condition  # a timer may have run out since
            is_skipped = is_unchanged and not holds[_widen(condition)]
            if is_skipped and (await task.run() or writes):
                # Not an assertion, whose text a command would hide as it does for any internal error.
                pytest.fail(f"{name} has work that its `when` does not cover. It wrote: {writes}")
    finally:
        _WRITES.reset(token)


def _widen(condition):
    """Also hold if a timer in the database is about to run out, as it may before the task's turn."""
    soon = condition.replace("now()", "(now() + interval '30 seconds')")
    return condition if soon == condition else f"(({condition}) OR ({soon}))"


def _record_write(_connection, cursor, statement, *_):
    writes = _WRITES.get()
    if writes is not None and cursor.rowcount > 0 and _WRITE.match(statement):
        writes.append(statement)
