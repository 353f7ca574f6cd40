"""SQL on a service's two scheduler tables."""

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any, Final

from sqlalchemy import MetaData, Row, Table, func, select, text, tuple_, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db import locks
from shared.db.bulk import build_bulk_insert, build_unnest, to_json
from shared.db.conditions import has_rows
from shared.platform.scheduler.schedule import Occurrence
from shared.platform.scheduler.tasks import IdleRule

StepKey = tuple[str, str]
"""(trust, step)."""

PENDING: Final = ("due", "running", "failed")

AnyRow = Row[*tuple[Any, ...]]


@dataclass(frozen=True, slots=True)
class AttemptResult:
    """The result of an attempt. ``code`` is empty on success."""

    at: datetime
    result: Mapping[str, int]
    code: str = ""


def _get_steps_table(metadata: MetaData) -> Table:
    """Return a service's table of planned runs."""
    # The console's table has another name, because its ``nights`` is older and holds something else.
    console_name = f"{metadata.schema}.scheduled_steps"
    return metadata.tables[console_name if console_name in metadata.tables else f"{metadata.schema}.nights"]


def has_due_runs(metadata: MetaData) -> str:
    """Return the SQL condition that a service has an unfinished run that is due."""
    return has_rows(_get_steps_table(metadata).fullname, f"state IN {PENDING} AND due_at <= :now")


def _to_columns(nights: Sequence[tuple[StepKey, Occurrence]]) -> dict[str, list[Any]]:
    return {
        "vpd": [vpd for (vpd, _), _ in nights],
        "step": [step for (_, step), _ in nights],
        "day": [occurrence.day for _, occurrence in nights],
        "due_at": [occurrence.due_at for _, occurrence in nights],
    }


_LOCK: Final = text(f"SELECT {locks.TRY_LOCK_SQL}")
_UNLOCK: Final = text(f"SELECT {locks.UNLOCK_SQL}")

_UNFINISHED: Final = """
SELECT *, (SELECT max(day) FROM {table} p WHERE (p.vpd, p.step) = (n.vpd, n.step)) AS last_planned
FROM {table} n WHERE state IN {pending} AND due_at <= :upto ORDER BY due_at, vpd, step
"""

_START: Final = """
WITH lock AS MATERIALIZED (SELECT {try_lock} AS is_held), started AS (
    UPDATE {table} SET state = 'running', started_at = :now, next_at = :next_at, attempts = attempts + 1
    WHERE (vpd, step, day) = (:vpd, :step, :day) AND (SELECT is_held FROM lock)
        AND state IN {pending} AND attempts = :attempts AND next_at <= :now
    RETURNING vpd, step
), covered AS (
    UPDATE {table} SET state = 'covered', covered_by = :day
    WHERE (vpd, step) IN (SELECT * FROM started) AND day = ANY(CAST(:covered AS date[])) AND state IN {pending}
), planned AS (
    INSERT INTO {table} (vpd, step, day, due_at, next_at, state)
    SELECT vpd, step, day, due_at, due_at, 'due'
    FROM started, unnest(CAST(:later_days AS date[]), CAST(:later_times AS timestamptz[])) AS t(day, due_at)
    ON CONFLICT DO NOTHING
)
SELECT is_held, EXISTS (SELECT FROM started) AS is_started FROM lock
"""
"""The run was read before the lock was taken, so it starts only if no other replica has tried it since."""

_FINISH: Final = """
INSERT INTO {table} AS stored (vpd, step, day, due_at, next_at, state, started_at, ended_at, result, late, attempts)
VALUES (:vpd, :step, :day, :due_at, :due_at, 'done', :started_at, :ended_at, CAST(CAST(:result AS text) AS jsonb),
    :late, 1)
ON CONFLICT (vpd, step, day) DO UPDATE SET state = 'done', started_at = excluded.started_at,
    ended_at = excluded.ended_at, result = excluded.result, code = '', covered_by = NULL,
    late = CASE WHEN stored.state = 'done' THEN stored.late ELSE excluded.late END
RETURNING {unlock}
"""
"""The row is locked before the step is unlocked, so a replica that starts meanwhile waits and then finds it done."""

_FINISH_IDLE: Final = """
WITH idle AS MATERIALIZED (
    SELECT t.* FROM {runs} JOIN {table} n USING (vpd, step, day)
    WHERE n.state = 'due' AND NOT (ARRAY[{conditions}])[t.condition] FOR UPDATE OF n SKIP LOCKED
), planned AS (
    INSERT INTO {table} (vpd, step, day, due_at, next_at, state)
    SELECT vpd, step, next_day, next_due_at, next_due_at, 'due' FROM idle ON CONFLICT DO NOTHING
)
UPDATE {table} n SET state = 'done', started_at = :now, ended_at = :now, attempts = 1, late = idle.late,
    result = CAST(idle.result AS jsonb)
FROM idle WHERE (n.vpd, n.step, n.day) = (idle.vpd, idle.step, idle.day) RETURNING n.vpd, n.step, n.day
"""
"""Needs no lock on the step: a run that another replica has started is no longer due."""

_IDLE_RUNS: Final = build_unnest(
    "vpd", "step", "result", day="date", late="boolean", condition="int", next_day="date", next_due_at="timestamptz"
)


@dataclass(frozen=True, slots=True)
class IdleCandidate:
    """A due run that may have nothing to do, and the occurrence that follows it."""

    row: AnyRow
    rule: IdleRule
    is_late: bool
    following: Occurrence


@dataclass(frozen=True, slots=True)
class RunStart:
    """A run to start, as it was read, with the missed days that it covers and the occurrences that follow it."""

    row: AnyRow
    covered: Sequence[date]
    later: Sequence[Occurrence]


class SchedulerStore:
    """Reads and writes one service's scheduled runs."""

    def __init__(self, metadata: MetaData) -> None:
        self._nights = nights = _get_steps_table(metadata)
        self._runs = metadata.tables[f"{metadata.schema}.night_runs"]
        self._schema = nights.schema or ""
        self._insert = build_bulk_insert(
            nights,
            ("vpd", "step", "day", "due_at"),
            expressions={"next_at": "t.due_at", "state": "'due'"},
            on_conflict="ignore",
        )
        parts = {
            "table": nights.fullname,
            "pending": PENDING,
            "try_lock": locks.TRY_LOCK_SQL,
            "unlock": locks.UNLOCK_SQL,
        }
        self._unfinished = text(_UNFINISHED.format(**parts))
        self._start = text(_START.format(**parts))
        self._finish = text(_FINISH.format(**parts))

    async def lock(self, connection: AsyncConnection, key: StepKey) -> bool:
        """Try to lock a trust's step until its result is recorded; return whether it was free."""
        return bool(await connection.scalar(_LOCK, self._describe_lock(connection, key)))

    async def list_unfinished(
        self, connection: AsyncConnection, keys: Container[StepKey], upto: datetime
    ) -> list[AnyRow]:
        """Return these steps' unfinished runs that are due by ``upto``, each with the step's ``last_planned`` day."""
        rows = await connection.execute(self._unfinished, {"upto": upto})
        return [row for row in rows if (row.vpd, row.step) in keys]

    async def get_last_planned(self, connection: AsyncConnection, keys: Sequence[StepKey]) -> dict[StepKey, date]:
        """Return the last planned day of each step, omitting steps that have never been planned."""
        if not keys:
            return {}
        table = self._nights
        query = select(table.c.vpd, table.c.step, func.max(table.c.day).label("day"))
        query = query.where(tuple_(table.c.vpd, table.c.step).in_(keys)).group_by(table.c.vpd, table.c.step)
        return {(row.vpd, row.step): row.day for row in await connection.execute(query)}

    async def add(self, connection: AsyncConnection, nights: Sequence[tuple[StepKey, Occurrence]]) -> None:
        """Add planned runs, leaving those that another replica has added."""
        if nights:
            await connection.execute(self._insert, _to_columns(nights))

    async def reschedule(self, connection: AsyncConnection, key: StepKey, day: date, due_at: datetime) -> None:
        """Change the due time of a future run, after its time was changed in ``bridge.yaml``."""
        values = {"due_at": due_at, "next_at": due_at}
        condition = self._match_run(*key, day) & (self._nights.c.state == "due")
        await connection.execute(update(self._nights).where(condition).values(values))

    async def start(self, connection: AsyncConnection, run: RunStart, now: datetime, next_at: datetime) -> bool:
        """Lock a step and mark its run as started. Return False, without the lock, if another replica was first.

        After ``next_at`` another replica may take the run over if it was abandoned.
        """
        row = run.row
        lock = self._describe_lock(connection, (row.vpd, row.step))
        params = {
            "vpd": row.vpd,
            "step": row.step,
            "day": row.day,
            "attempts": row.attempts,
            "now": now,
            "next_at": next_at,
            "covered": list(run.covered),
            "later_days": [occurrence.day for occurrence in run.later],
            "later_times": [occurrence.due_at for occurrence in run.later],
        }
        answer = (await connection.execute(self._start, params | lock)).one()
        if answer.is_held and not answer.is_started:
            await connection.execute(_UNLOCK, lock)
        return bool(answer.is_started)

    async def finish_idle(
        self, connection: AsyncConnection, runs: Sequence[IdleCandidate], now: datetime
    ) -> Sequence[AnyRow]:
        """Mark the runs that have no work as done, and plan the next ones. Return their trust, step and day."""
        if not runs:
            return []
        conditions = sorted({run.rule.unless for run in runs})
        statement = _FINISH_IDLE.format(table=self._nights.fullname, runs=_IDLE_RUNS, conditions=", ".join(conditions))
        params = {
            "vpd": [run.row.vpd for run in runs],
            "step": [run.row.step for run in runs],
            "day": [run.row.day for run in runs],
            "result": [to_json(run.rule.result) for run in runs],
            "late": [run.is_late for run in runs],
            "condition": [conditions.index(run.rule.unless) + 1 for run in runs],
            "next_day": [run.following.day for run in runs],
            "next_due_at": [run.following.due_at for run in runs],
            "now": now,
            "today": now.date(),
        }
        return (await connection.execute(text(statement), params)).all()

    async def mark_done(
        self,
        connection: AsyncConnection,
        key: StepKey,
        occurrence: Occurrence,
        started: datetime,
        result: AttemptResult,
        *,
        late: bool,
    ) -> None:
        """Mark a run as done and unlock its step. ``late`` is unchanged if it had been done before."""
        params = {
            "vpd": key[0],
            "step": key[1],
            "day": occurrence.day,
            "due_at": occurrence.due_at,
            "started_at": started,
            "ended_at": result.at,
            "result": to_json(dict(result.result)),
            "late": late,
        }
        await connection.execute(self._finish, params | self._describe_lock(connection, key))

    async def mark_failed(
        self, connection: AsyncConnection, key: StepKey, day: date, code: str, next_at: datetime
    ) -> None:
        """Record a run's error and its next attempt, and unlock its step. A finished run stays finished."""
        condition = self._match_run(*key, day) & self._nights.c.state.in_(PENDING)
        values = {"state": "failed", "code": code, "next_at": next_at}
        await connection.execute(update(self._nights).where(condition).values(values))
        await connection.execute(_UNLOCK, self._describe_lock(connection, key))

    async def add_manual_run(
        self, connection: AsyncConnection, key: StepKey, day: date, now: datetime, who: str, why: str
    ) -> int:
        """Record an operator's request to run a step; return its id."""
        values = {"vpd": key[0], "step": key[1], "day": day, "asked_at": now, "who": who, "why": why}
        row = insert(self._runs).values(values).returning(self._runs.c.id)
        return int((await connection.execute(row)).scalar_one())

    async def finish_manual_run(
        self, connection: AsyncConnection, vpd: str, number: int, result: AttemptResult
    ) -> None:
        """Record the result of a manual run."""
        condition = (self._runs.c.vpd == vpd) & (self._runs.c.id == number)
        values = {"ended_at": result.at, "result": dict(result.result), "code": result.code}
        await connection.execute(update(self._runs).where(condition).values(values))

    async def list_for_day(self, connection: AsyncConnection, vpd: str, day: date) -> Sequence[AnyRow]:
        """Return a trust's steps for one day, ordered by due time."""
        table = self._nights
        query = select(table).where(table.c.vpd == vpd, table.c.day == day)
        return (await connection.execute(query.order_by(table.c.due_at, table.c.step))).all()

    async def list_due(self, connection: AsyncConnection, vpd: str, upto: datetime) -> Sequence[AnyRow]:
        """Return a trust's unfinished runs that were due by ``upto``, oldest first."""
        table = self._nights
        query = select(table).where(table.c.vpd == vpd, table.c.state.in_(PENDING), table.c.due_at <= upto)
        return (await connection.execute(query.order_by(table.c.due_at, table.c.step))).all()

    async def list_manual_runs(self, connection: AsyncConnection, vpd: str, day: date) -> Sequence[AnyRow]:
        """Return one day's manual runs with who and why, oldest first."""
        query = select(self._runs).where(self._runs.c.vpd == vpd, self._runs.c.day == day)
        return (await connection.execute(query.order_by(self._runs.c.id))).all()

    def _describe_lock(self, connection: AsyncConnection, key: StepKey) -> dict[str, object]:
        vpd, step = key
        return locks.describe_lock(connection, locks.make_night_step_key(self._schema, step, vpd))

    def _match_run(self, vpd: str, step: str, day: date) -> Any:  # noqa: ANN401 - a SQL condition
        table = self._nights
        return (table.c.vpd == vpd) & (table.c.step == step) & (table.c.day == day)
