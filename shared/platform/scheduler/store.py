"""SQL on a service's two scheduler tables."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from functools import cache
from typing import Any, Final

from sqlalchemy import Executable, MetaData, Row, Table, bindparam, case, func, select, text, tuple_, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db import locks
from shared.db.bulk import build_bulk_insert
from shared.db.conditions import has_rows
from shared.platform.scheduler.schedule import Occurrence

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


@cache
def _select_pending(table: Table) -> Executable:
    """Every poll runs this query, and building it takes longer than running it."""
    query = select(table).where(table.c.state.in_(PENDING), table.c.due_at <= bindparam("upto"))
    return query.order_by(table.c.due_at, table.c.vpd, table.c.step)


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


_START: Final = """
WITH planned AS ({insert})
UPDATE {table} SET state = 'running', started_at = :now, next_at = :next_at, attempts = attempts + 1
WHERE (vpd, step, day) = (:run_vpd, :run_step, :run_day)
"""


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
        self._start = text(_START.format(insert=self._insert.text, table=nights.fullname))

    async def lock(self, connection: AsyncConnection, vpd: str, step: str) -> bool:
        """Try to lock a trust's step until the transaction ends; return whether it was free."""
        return await locks.try_lock_for_transaction(connection, locks.make_night_step_key(self._schema, step, vpd))

    async def list_pending(
        self, connection: AsyncConnection, keys: Iterable[StepKey], upto: datetime
    ) -> Sequence[AnyRow]:
        """Return the unfinished runs of these steps that were due by ``upto``."""
        selected = set(keys)
        rows = await connection.execute(_select_pending(self._nights), {"upto": upto})
        return [row for row in rows if (row.vpd, row.step) in selected]

    async def list_unfinished(self, connection: AsyncConnection) -> dict[StepKey, list[AnyRow]]:
        """Return every unfinished run, due or not. Each step that was ever planned has one."""
        table = self._nights
        by_step: dict[StepKey, list[AnyRow]] = {}
        for row in await connection.execute(select(table).where(table.c.state.in_(PENDING))):
            by_step.setdefault((row.vpd, row.step), []).append(row)
        return by_step

    async def lock_unfinished(self, connection: AsyncConnection, key: StepKey) -> Sequence[AnyRow]:
        """Lock and return one step's unfinished runs, each with the step's ``last_planned`` day."""
        table, planned = self._nights, self._nights.alias()
        last = select(func.max(planned.c.day)).where(planned.c.vpd == key[0], planned.c.step == key[1])
        query = select(table, last.scalar_subquery().label("last_planned"))
        query = query.where(table.c.vpd == key[0], table.c.step == key[1], table.c.state.in_(PENDING))
        return (await connection.execute(query.with_for_update(of=table))).all()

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

    async def mark_covered(self, connection: AsyncConnection, key: StepKey, days: Sequence[date], by: date) -> None:
        """Mark missed runs as covered by a later one."""
        if not days:
            return
        table = self._nights
        condition = (table.c.vpd == key[0]) & (table.c.step == key[1]) & table.c.day.in_(days)
        await connection.execute(update(table).where(condition).values(state="covered", covered_by=by))

    async def mark_running(
        self,
        connection: AsyncConnection,
        key: StepKey,
        day: date,
        now: datetime,
        next_at: datetime,
        later: Sequence[Occurrence],
    ) -> None:
        """Mark a run as started, and add the step's ``later`` runs.

        After ``next_at`` another replica may take the run over if it was abandoned.
        """
        run = {"run_vpd": key[0], "run_step": key[1], "run_day": day, "now": now, "next_at": next_at}
        await connection.execute(self._start, run | _to_columns([(key, occurrence) for occurrence in later]))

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
        """Mark a run as done. ``late`` is unchanged if it had been done before."""
        table = self._nights
        done = {"state": "done", "started_at": started, "ended_at": result.at, "result": dict(result.result)}
        identity = {
            "vpd": key[0],
            "step": key[1],
            "day": occurrence.day,
            "due_at": occurrence.due_at,
            "next_at": occurrence.due_at,
        }
        row = insert(table).values(**identity, **done, late=late, attempts=1)
        was_late = case((table.c.state == "done", table.c.late), else_=row.excluded.late)
        changed = done | {"late": was_late, "code": "", "covered_by": None}
        await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "step", "day"], set_=changed))

    async def mark_failed(
        self, connection: AsyncConnection, key: StepKey, day: date, code: str, next_at: datetime
    ) -> None:
        """Record a run's error and its next attempt. A finished run stays finished."""
        condition = self._match_run(*key, day) & self._nights.c.state.in_(PENDING)
        values = {"state": "failed", "code": code, "next_at": next_at}
        await connection.execute(update(self._nights).where(condition).values(values))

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

    def _match_run(self, vpd: str, step: str, day: date) -> Any:  # noqa: ANN401 - a SQL condition
        table = self._nights
        return (table.c.vpd == vpd) & (table.c.step == step) & (table.c.day == day)
