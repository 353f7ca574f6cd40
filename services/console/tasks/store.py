"""Stores when each task was first seen, and which were set aside."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import delete, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import ACKNOWLEDGEMENTS, TASK_MARKS
from services.console.tasks.rules import TaskMark, TaskSources, build_tasks
from shared.audit.entry import Entry
from shared.audit.hashes import get_or_create_staff_key
from shared.audit.people import find_people
from shared.audit.trail import record
from shared.contracts.attention.issues import GRACE_PERIOD
from shared.contracts.attention.tasks import OperatorTask, SetAside, SetAsideRequest, SetAsideResult
from shared.db.conditions import one_of
from shared.errors import DecisionError


async def load_tasks(connection: AsyncConnection, vpd: str, sources: TaskSources, now: datetime) -> list[OperatorTask]:
    """Return a trust's tasks, with their ages and whether they were set aside."""
    is_current = TASK_MARKS.c.ended_at.is_(None) | (TASK_MARKS.c.ended_at > now - GRACE_PERIOD)
    marks = {}
    for row in await connection.execute(select(TASK_MARKS).where(TASK_MARKS.c.vpd == vpd, is_current)):
        set_aside = SetAside(who=row.who, why=row.why, at=row.at) if row.at else None
        marks[row.key] = TaskMark(row.found_at, set_aside, row.number)
    return build_tasks(sources, marks, await get_or_create_staff_key(connection, vpd), now)


async def record_tasks(connection: AsyncConnection, vpd: str, tasks: Sequence[OperatorTask], now: datetime) -> None:
    """Record that these are all of a trust's tasks. One that is missing only during a retry keeps its mark."""
    keys = await _save_marks(connection, vpd, tasks, now)
    has_ended = TASK_MARKS.c.ended_at.is_(None) & ~one_of(TASK_MARKS.c.key, keys)
    await connection.execute(update(TASK_MARKS).where(TASK_MARKS.c.vpd == vpd, has_ended).values(ended_at=now))


async def set_task_aside(
    connection: AsyncConnection, vpd: str, tasks: Sequence[OperatorTask], request: SetAsideRequest, now: datetime
) -> SetAsideResult:
    """Set some of these tasks aside or bring them back, and audit that. Raises DecisionError."""
    chosen = _choose_tasks(tasks, request)
    await _save_marks(connection, vpd, chosen, now)
    is_chosen = (TASK_MARKS.c.vpd == vpd) & one_of(TASK_MARKS.c.key, [task.key for task in chosen])
    values = {"who": request.who, "why": request.why, "at": None if request.undo else now}
    await connection.execute(update(TASK_MARKS).where(is_chosen).values(values))
    first = chosen[0]
    if request.undo:  # an issue that was acknowledged has all its tasks set aside
        covers_task = (ACKNOWLEDGEMENTS.c.what == first.what) & ACKNOWLEDGEMENTS.c.code.in_(("", first.code))
        await connection.execute(delete(ACKNOWLEDGEMENTS).where(ACKNOWLEDGEMENTS.c.vpd == vpd, covers_task))
    entry = Entry(
        vpd=vpd,
        who=request.who,
        action="tasks: bring back" if request.undo else "tasks: set aside",
        subject=f"{first.what}: {first.text if len(chosen) == 1 else f'{len(chosen):,} tasks'}",  # no personal values
        why=request.why,
        person_ids=find_people(chosen, vpd),
    )
    await record(connection, entry)
    set_aside = None if request.undo else SetAside(who=request.who, why=request.why, at=now)
    return SetAsideResult.model_validate(dict(first) | {"set_aside": set_aside, "tasks": len(chosen)})


def _choose_tasks(tasks: Sequence[OperatorTask], request: SetAsideRequest) -> list[OperatorTask]:
    if not request.why.strip():
        raise DecisionError("a reason is required")
    named = [task for task in tasks if request.key in (task.key, task.what)]
    if not named:
        raise DecisionError("no task has this key or kind. It may have closed, so look at the list again")
    chosen = [task for task in named if task.set_aside or not request.undo]
    if not chosen:
        raise DecisionError("this task has not been set aside")
    return chosen


async def _save_marks(connection: AsyncConnection, vpd: str, tasks: Sequence[OperatorTask], now: datetime) -> list[str]:
    """Store the marks of these tasks, and of their entries that have their own ages. Return the keys."""
    await connection.execute(
        delete(TASK_MARKS).where(TASK_MARKS.c.vpd == vpd, TASK_MARKS.c.ended_at <= now - GRACE_PERIOD)
    )
    entries = [item for task in tasks for item in task.items if item.key]
    keys = [task.key for task in tasks] + [entry.key for entry in entries]
    times = [task.since for task in tasks] + [entry.since for entry in entries]
    numbers = [task.number for task in tasks] + [1] * len(entries)
    await connection.execute(_UPSERT, {"vpd": vpd, "key": keys, "since": times, "number": numbers})
    return keys


_UPSERT: Final = text("""
INSERT INTO console.task_marks AS held (vpd, key, found_at, number)
SELECT :vpd, key, min(since), max(number)
FROM unnest(CAST(:key AS text[]), CAST(:since AS timestamptz[]), CAST(:number AS int[])) AS t(key, since, number)
GROUP BY key ORDER BY key
ON CONFLICT (vpd, key) DO UPDATE SET ended_at = NULL, number = excluded.number,
    at = CASE WHEN excluded.number <= held.number THEN held.at END
WHERE held.ended_at IS NOT NULL OR held.number <> excluded.number
""")
"""A task that has grown is no longer set aside."""
