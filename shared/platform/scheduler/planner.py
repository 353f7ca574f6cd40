"""Plans the upcoming runs of scheduled steps and chooses which to run now."""

from collections.abc import Mapping, Sequence
from datetime import datetime

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.platform.scheduler.schedule import (
    PendingRun,
    Step,
    choose_run,
    compute_due_at,
    compute_retry_delay,
    plan_occurrences,
)
from shared.platform.scheduler.store import AnyRow, SchedulerStore, StepKey


class RunPlanner:
    """Plans one service's runs. Every step that was ever planned has one unfinished row."""

    def __init__(self, store: SchedulerStore, steps: Mapping[StepKey, Step]) -> None:
        self._store = store
        self._steps = steps

    async def plan(self, connection: AsyncConnection, now: datetime) -> Sequence[AnyRow]:
        """Ensure that each step has its next occurrence at the configured time, and return the runs that are due.

        Called at start-up and daily.
        """
        unfinished = await self._store.list_unfinished(connection)
        missing = [key for key in self._steps if key not in unfinished]
        newest = await self._store.get_last_planned(connection, missing)
        new = [
            (key, occurrence)
            for key in missing
            for occurrence in plan_occurrences(self._steps[key], newest.get(key), now)
        ]
        await self._store.add(connection, new)
        is_changed = bool(new)
        for key, step in self._steps.items():
            for row in unfinished.get(key, ()):
                if row.due_at > now and row.due_at != compute_due_at(row.day, step.at):
                    await self._store.reschedule(connection, key, row.day, compute_due_at(row.day, step.at))
                    is_changed = True
        if is_changed:
            return await self._store.list_pending(connection, self._steps, now)
        due = (row for key in self._steps for row in unfinished.get(key, ()) if row.due_at <= now)
        return sorted(due, key=lambda row: (row.due_at, row.vpd, row.step))

    async def plan_step(self, connection: AsyncConnection, key: StepKey, now: datetime) -> None:
        """Ensure that one step has its next occurrence."""
        newest = await self._store.get_last_planned(connection, [key])
        await self._store.add(
            connection, [(key, occurrence) for occurrence in plan_occurrences(self._steps[key], newest.get(key), now)]
        )

    async def claim(self, connection: AsyncConnection, key: StepKey, now: datetime) -> AnyRow | None:
        """Choose the day to run, mark the missed days that it covers, and record that it is running.

        The caller holds the step's lock. Returns the row as it was before, or None if nothing is to run now.
        """
        unfinished = await self._store.lock_unfinished(connection, key)
        if not unfinished:
            return None
        later = plan_occurrences(self._steps[key], unfinished[0].last_planned, now)
        if any(occurrence.due_at <= now for occurrence in later):  # days were missed
            await self._store.add(connection, [(key, occurrence) for occurrence in later])
            unfinished, later = await self._store.lock_unfinished(connection, key), []
        rows = {row.day: row for row in unfinished if row.due_at <= now}
        pending = [PendingRun(row.day, row.next_at) for row in rows.values()]
        choice = choose_run(self._steps[key], pending, now) if pending else None
        if choice is None:
            return None
        row = rows[choice.day]
        await self._store.mark_covered(connection, key, choice.covered, choice.day)
        # After a crash, another replica takes over at once the first time, and with backoff after that.
        await self._store.mark_running(connection, key, choice.day, now, now + compute_retry_delay(row.attempts), later)
        return row
