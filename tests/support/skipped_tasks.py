"""Tests the conditions under which a run skips work: a task's ``when``, and a nightly step's ``IdleRule``.

A condition that is too narrow would leave work undone without any error. So once a bridge is idle, what it would skip
is run anyway, and must find nothing to do. The histories check everything after each night. Every other in-process run
is part of a sweep: on some nights, some of the skipped tasks and steps run.
"""

import re
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from functools import partial
from typing import NamedTuple

import pytest
from sqlalchemy import text
from sqlalchemy.dialects.postgresql.asyncpg import PGDialect_asyncpg

from esrbridge.embedded import Bridge
from services.outbound.store.accounts import people_store
from shared.db import conditions
from shared.db.engine import autocommit
from shared.platform.scheduler.tasks import StepRun
from shared.platform.service.component import Phase
from tests.support.sweeps import choose_part, is_in_part

NIGHT_PARTS = 3
TASK_PARTS = 5
_WRITE = re.compile(r"\s*(INSERT|DELETE|UPDATE(?! outbound.sites SET kept_until))")  # renewing a lease is not work
_ADVICE = "has work that its condition does not cover. Widen its `when` or `IdleRule` in the service's features/."
_WRITES = ContextVar("writes", default=None)
_TABLES = text("""
SELECT schemaname || '.' || tablename FROM pg_tables
WHERE schemaname = ANY(:services) AND tablename NOT IN ('sites', 'alembic_version') ORDER BY 1""")
_DIGEST = "SELECT '{table}', sum(hashtext(CAST(t AS text))) FROM {table} t"
run_until_idle = Bridge.until_idle


class Work(NamedTuple):
    name: str
    get_condition: Callable[[], str]
    run: Callable[[], Awaitable[object]]
    """Returns a true value if it found something to do."""


@pytest.fixture(autouse=True, scope="session")
def _checked_conditions():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Bridge, "until_idle", _run_and_check)
        yield


async def check_nothing_was_skipped(bridge):
    """Run every task after a whole night, also ignoring the conditions with which a task skips its own parts."""
    tasks = _list_tasks(bridge, set(Phase) - {Phase.RECOVER})
    idle_steps = await _find_skipped(bridge, _list_steps(bridge))  # a busy one reports its figures whenever it runs
    before = await _digest_tables(bridge)  # a task that runs may store the same values again
    build_query = conditions._build_query
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(conditions, "_build_query", lambda asked: build_query((conditions.ALWAYS,) * len(asked)))
        patch.setattr(people_store, "find_trusts_with_work", _find_all_trusts)
        for work in (*tasks, *idle_steps):
            assert not await work.run(), f"{work.name} {_ADVICE}"
    changed = {table for table, _ in before ^ await _digest_tables(bridge)}
    assert not changed, f"a run that skips nothing changed {sorted(changed)}"


async def _run_and_check(bridge, on_progress=None, *, at_once=True):
    await run_until_idle(bridge, on_progress, at_once=at_once)
    night = f"{bridge.clock.today()} {bridge._count_handled()}"
    if not is_in_part(night, NIGHT_PARTS):
        return
    tasks = _list_tasks(bridge, set(Phase) - {Phase.RECOVER, Phase.SEND_EARLY})
    chosen = choose_part([*tasks, *_list_steps(bridge)], TASK_PARTS, night)
    before = {work.name: work.get_condition() for work in chosen}
    for work in await _find_skipped(bridge, chosen):
        if work.get_condition() == before[work.name]:  # a timer may have run out since
            await _check_has_nothing_to_do(work)


def _list_tasks(bridge, phases):
    return [
        Work(f"{part.name}'s task {task.name}", task.get_condition, task.run)
        for part in bridge.components.values()
        for task in part.tasks
        if task.phase in phases
    ]


def _list_steps(bridge):
    steps = []
    for part in bridge.components.values():
        scheduled = part.nights._tasks if part.nights else {}
        for (vpd, name), task in scheduled.items():
            if task.idle:
                run = partial(_run_step, task, StepRun(vpd, bridge.clock.today()))
                steps.append(Work(f"{part.name}'s step {name} for {vpd}", partial(str, task.idle.unless), run))
    return steps


async def _run_step(task, night):
    return await task.work(night) != task.idle.result


async def _find_skipped(bridge, candidates):
    asked = [_widen(work.get_condition()) for work in candidates]
    async with autocommit(bridge.database) as connection:
        holds = await conditions.check_conditions(connection, asked, bridge.clock.now())
    return [work for work, condition in zip(candidates, asked, strict=True) if not holds[condition]]


async def _check_has_nothing_to_do(work):
    token = _WRITES.set(writes := [])
    try:
        with pytest.MonkeyPatch.context() as patch:  # a listener on ``Engine`` would slow every later statement down
            patch.setattr(PGDialect_asyncpg, "do_execute", _execute_and_record)
            has_worked = await work.run()
    finally:
        _WRITES.reset(token)
    if has_worked or writes:
        # Not an assertion, whose text a command would hide as it does for any internal error.
        pytest.fail(f"{work.name} {_ADVICE} It wrote: {writes}")


async def _digest_tables(bridge):
    async with autocommit(bridge.database) as connection:
        tables = await connection.scalars(_TABLES, {"services": list(bridge.components)})
        digests = [_DIGEST.format(table=table) for table in tables]
        return set(await connection.execute(text(" UNION ALL ".join(digests))))


async def _find_all_trusts(_connection, trusts, _now):
    return {trust.vpd for trust in trusts}


def _widen(condition):
    """Also hold if a timer in the database is about to run out, as it may before the task's turn."""
    soon = condition.replace("now()", "(now() + interval '30 seconds')")
    return condition if soon == condition else f"(({condition}) OR ({soon}))"


def _execute_and_record(_dialect, cursor, statement, parameters, _context=None):
    cursor.execute(statement, parameters)
    _record_write(cursor, statement)


def _record_write(cursor, statement):
    writes = _WRITES.get()
    if writes is not None and cursor.rowcount > 0 and _WRITE.match(statement):
        writes.append(statement)
