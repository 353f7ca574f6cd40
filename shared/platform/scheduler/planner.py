"""Plans the upcoming runs of scheduled steps and chooses which to run now."""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.platform.scheduler.schedule import (
    PendingRun,
    Step,
    choose_run,
    compute_due_at,
    compute_retry_delay,
    plan_occurrences,
)
from shared.platform.scheduler.store import AnyRow, RunStart, SchedulerStore, StepKey

END_OF_TIME: Final = datetime.max.replace(tzinfo=UTC)


class RunPlanner:
    """Plans one service's runs. Every step that was ever planned has one unfinished row."""

    def __init__(self, store: SchedulerStore, steps: Mapping[StepKey, Step]) -> None:
        self._store = store
        self._steps = steps

    async def plan(self, connection: AsyncConnection, now: datetime) -> list[AnyRow]:
        """Ensure that each step has its next occurrence at the configured time, and return the runs that are due.

        Called at start-up and daily.
        """
        unfinished = await self._store.list_unfinished(connection, self._steps, END_OF_TIME)
        planned = {(row.vpd, row.step) for row in unfinished}
        missing = [key for key in self._steps if key not in planned]
        newest = await self._store.get_last_planned(connection, missing)
        new = [
            (key, occurrence)
            for key in missing
            for occurrence in plan_occurrences(self._steps[key], newest.get(key), now)
        ]
        await self._store.add(connection, new)
        is_changed = bool(new)
        for row in unfinished:
            key = (row.vpd, row.step)
            due_at = compute_due_at(row.day, self._steps[key].at)
            if row.due_at > now and row.due_at != due_at:
                await self._store.reschedule(connection, key, row.day, due_at)
                is_changed = True
        if is_changed:
            return await self._store.list_unfinished(connection, self._steps, now)
        return [row for row in unfinished if row.due_at <= now]

    async def plan_step(self, connection: AsyncConnection, key: StepKey, now: datetime) -> None:
        """Ensure that one step has its next occurrence."""
        newest = await self._store.get_last_planned(connection, [key])
        await self._store.add(
            connection, [(key, occurrence) for occurrence in plan_occurrences(self._steps[key], newest.get(key), now)]
        )

    async def claim(
        self, connection: AsyncConnection, key: StepKey, due: Sequence[AnyRow], now: datetime
    ) -> AnyRow | None:
        """Choose which of a step's ``due`` runs to do, lock the step, and record that the run has started.

        Returns the row as it was before, or None if nothing is to run now or another replica was first.
        """
        later = plan_occurrences(self._steps[key], due[0].last_planned, now)
        if any(occurrence.due_at <= now for occurrence in later):  # days were missed
            await self._store.add(connection, [(key, occurrence) for occurrence in later])
            due = await self._store.list_unfinished(connection, [key], now)
            later = []
        if not due:
            return None
        choice = choose_run(self._steps[key], [PendingRun(row.day, row.next_at) for row in due], now)
        if choice is None:
            return None
        row = next(row for row in due if row.day == choice.day)
        # After a crash, another replica takes over at once the first time, and with backoff after that.
        next_at = now + compute_retry_delay(row.attempts)
        is_started = await self._store.start(connection, RunStart(row, choice.covered, later), now, next_at)
        return row if is_started else None
