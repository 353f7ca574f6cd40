"""Runs plans under a rate limit: a canary, a ramp, then the rest. A run halts when too many records fail.

All of a run's state is in its tables. Each step is one transaction that locks the operation, so any replica can take
the next step and a process can stop at any time. A record is sent through the outbox in the transaction that marks it
as sent, and only if it is unchanged since planning. It keeps its id and version, so its owner applies it at most once.
"""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import structlog
from sqlalchemy import and_, func, select, text, update

from services.console import store
from services.console.dead_letters.actions import build_replay_message, replayed_values
from services.console.dead_letters.history import DeadLetterAction, record_actions
from services.console.domain import next_stage, should_halt
from services.console.runs.operations import build_update, match_items, match_positions
from services.console.runs.planning import BulkPlanner
from services.console.schema import ITEMS, LETTERS, OPERATIONS
from shared.db.conditions import ALWAYS, has_rows
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory

CHUNK_SIZE: Final = 2_000
"""Maximum dead letters discarded or sent in one transaction."""

MAX_SLEEP_SECONDS: Final = 1.0
"""A step sleeps up to this long for the rate limit. For a longer delay it returns and is run again."""

REPLAY_COLUMNS: Final = tuple(
    LETTERS.c[name]
    for name in ("id", "state", "replay", "edits", "hold_until", "queue", "message", "edited", "file_no", "line")
)
"""The columns needed for a replay, which a run reads for thousands of rows."""

ITEM_COLUMNS: Final = (ITEMS.c.place, ITEMS.c.letter, ITEMS.c.replay, ITEMS.c.edits, ITEMS.c.expected)


log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class RunCounts:
    """A run's progress: ``waiting`` records were sent and have no outcome yet; ``finished`` counts the others."""

    waiting: int
    failed: int
    finished: int


class BulkRunner:
    """Runs the next step of every collecting or running operation."""

    def __init__(self, work: UnitOfWorkFactory, planner: BulkPlanner) -> None:
        self._work = work
        self._planner = planner
        self.is_active = False
        """Whether any operation was collecting or running at the last poll."""

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` has a step to take, or has to reset ``is_active``."""
        return ALWAYS if self.is_active else has_rows(OPERATIONS.fullname, "state IN ('collecting', 'running')")

    async def run(self) -> int:
        """Run one step of each operation; return how many dead letters were handled, or 0 if none can be now."""
        query = select(OPERATIONS.c.vpd, OPERATIONS.c.id).where(OPERATIONS.c.state.in_(("collecting", "running")))
        async with self._work.reading() as connection:
            active = (await connection.execute(query.order_by(OPERATIONS.c.vpd, OPERATIONS.c.id))).all()
        self.is_active = bool(active)
        done, delays = 0, []
        for row in active:
            handled, delay = await self._step(row.vpd, row.id)
            done += handled
            if delay:
                delays.append(delay)
        if not done and delays and min(delays) <= MAX_SLEEP_SECONDS:
            await asyncio.sleep(min(delays))
            return 1
        return done

    async def _step(self, vpd: str, number: int) -> tuple[int, float]:
        """Run one step; return how many dead letters were handled, and the seconds until the rate limit allows more."""
        query = select(OPERATIONS).where(OPERATIONS.c.vpd == vpd, OPERATIONS.c.id == number)
        async with self._work.unit() as uow:
            row = (await uow.connection.execute(query.with_for_update(skip_locked=True))).first()
            if row is None:
                return 0, 0.0
            if row.state == "running" and row.kind == "discard":
                return await self._discard(uow, row), 0.0
            if row.state == "running":
                return await self._replay(uow, row)
        if row.state == "collecting":  # the request that was collecting it has ended
            await self._planner.collect(vpd, number)
            return 1, 0.0
        return 0, 0.0

    async def _replay(self, uow: UnitOfWork, row: store.AnyRow) -> tuple[int, float]:
        now: datetime = (await uow.connection.execute(select(func.clock_timestamp()))).scalar_one()
        progress = await self._count_results(uow, row, now)
        if self._should_halt(row, progress):
            await self._halt(uow, row, progress)
            return 1, 0.0
        if row.place >= row.stage_end:
            if progress.waiting:
                return 0, 0.0
            return await self._next_stage(uow, row, progress), 0.0
        if row.next_at and row.next_at > now:
            return 0, (row.next_at - now).total_seconds()
        capacity = min(
            row.stage_end - row.place, row.per_second, self._planner.limits.in_flight - progress.waiting, CHUNK_SIZE
        )
        if capacity <= 0:
            return 0, 0.0
        sent_count = await self._send(uow, row, capacity, now)
        next_at = now + timedelta(seconds=sent_count / row.per_second)
        values = {"place": row.place + capacity, "sent": row.sent + sent_count, "next_at": next_at}
        await uow.connection.execute(build_update(row).values(values))
        return capacity, 0.0

    async def _count_results(self, uow: UnitOfWork, row: store.AnyRow, now: datetime) -> RunCounts:
        """Count the sent records. One without a source line counts as successful if it has not failed after a while."""
        since = now - timedelta(seconds=self._planner.limits.quiet_seconds)
        params = {"vpd": row.vpd, "operation": row.id, "since": since}
        by_state = {count.state: count for count in await uow.connection.execute(_TALLY, params)}
        if by_state["sent"].at_rest:
            at_rest = and_(ITEMS.c.state == "sent", ITEMS.c.line == 0, ITEMS.c.at <= since)
            quiet = update(ITEMS).where(match_items(row.vpd, row.id), at_rest).values(state="quiet")
            await uow.connection.execute(quiet)
        waiting = by_state["sent"].letters - by_state["sent"].at_rest
        return RunCounts(waiting, by_state["failed"].letters, row.sent - waiting)

    def _should_halt(self, row: store.AnyRow, progress: RunCounts) -> bool:
        return should_halt(
            failed=progress.failed,
            finished=progress.finished,
            waiting=progress.waiting,
            forgiven=row.forgiven,
            allowed_percent=row.allowed_percent,
            canary=row.canary,
        )

    async def _halt(self, uow: UnitOfWork, row: store.AnyRow, progress: RunCounts) -> None:
        reason = (
            f"{progress.failed - row.forgiven} of {progress.finished - row.forgiven} failed again (stage: {row.stage})"
        )
        await self._planner.change_state(uow, row, "halt", "console", reason, state="halted", reason=reason)
        log.warning("replay halted automatically", vpd=row.vpd, count=progress.failed)

    async def _next_stage(self, uow: UnitOfWork, row: store.AnyRow, progress: RunCounts) -> int:
        if row.place >= row.total:
            reason = f"{row.sent} sent, {progress.failed} failed again"
            await self._planner.change_state(uow, row, "end", "console", reason, state="done", reason=reason)
            return 1
        stage, end = next_stage(row.stage, row.place, row.stage_end, row.total, row.canary)
        await uow.connection.execute(build_update(row).values(stage=stage, stage_end=end))
        return 1

    async def _send(self, uow: UnitOfWork, row: store.AnyRow, capacity: int, now: datetime) -> int:
        """Send the next dead letters that are unchanged since planning, in order; return how many."""
        items = await self._load_next_items(uow, row, capacity)
        letters = await store.lock_letters(uow.connection, row.vpd, [item.letter for item in items], REPLAY_COLUMNS)
        sent_positions, entries, skipped = [], [], defaultdict(list)
        for item in items:
            letter = letters.get(item.letter)
            if letter is None:  # erased
                skipped["CHANGED"].append(item.place)
                continue
            skip_code = self._get_skip_code(row, item, letter)
            if skip_code:
                skipped[skip_code].append(item.place)
                continue
            uow.messages.append(build_replay_message(letter, self._planner.schemas))
            before, after = (
                {"state": "open", "replay": letter.replay},
                {"state": "replayed", "replay": letter.replay + 1},
            )
            entries.append((letter.id, DeadLetterAction(row.starter, "replay", row.why, row.id, (), before, after)))
            sent_positions.append(item.place)
        await store.update_letters(
            uow.connection, row.vpd, [letter_id for letter_id, _ in entries], replayed_values(self._work.clock.now())
        )
        await self._mark_items(uow, row, sent_positions, "sent", now)
        for code, positions in skipped.items():
            await self._mark_items(uow, row, positions, "skipped", now, code)
        await record_actions(uow.connection, row.vpd, self._work.clock.now(), entries)
        return len(sent_positions)

    async def _discard(self, uow: UnitOfWork, row: store.AnyRow) -> int:
        """Discard the next dead letters that are unchanged since planning."""
        items = await self._load_next_items(uow, row, CHUNK_SIZE)
        letters = await store.lock_letters(uow.connection, row.vpd, [item.letter for item in items])
        now = self._work.clock.now()
        closed = [item for item in items if item.letter in letters and _is_unchanged(item, letters[item.letter])]
        ids = [item.letter for item in closed]
        await store.update_letters(uow.connection, row.vpd, ids, {"state": "discarded", "closed_at": now})
        await self._mark_items(uow, row, [item.place for item in closed], "discarded", now)
        left = [item.place for item in items if item not in closed]
        await self._mark_items(uow, row, left, "skipped", now, "CHANGED")
        entry = DeadLetterAction(row.starter, "discard", row.why, row.id, (), {"state": "open"}, {"state": "discarded"})
        await record_actions(uow.connection, row.vpd, now, [(letter_id, entry) for letter_id in ids])
        position, count = row.place + len(items), row.sent + len(closed)
        await uow.connection.execute(build_update(row).values(place=position, sent=count))
        if position >= row.total:
            reason = f"{count} discarded"
            await self._planner.change_state(uow, row, "end", "console", reason, state="done", reason=reason)
        return max(1, len(items))

    async def _load_next_items(self, uow: UnitOfWork, row: store.AnyRow, capacity: int) -> Sequence[store.AnyRow]:
        query = select(*ITEM_COLUMNS).where(match_items(row.vpd, row.id), ITEMS.c.place > row.place)
        items: Sequence[store.AnyRow] = (
            await uow.connection.execute(query.where(ITEMS.c.place <= row.place + capacity).order_by(ITEMS.c.place))
        ).all()
        return items

    def _get_skip_code(self, row: store.AnyRow, item: store.AnyRow, letter: store.AnyRow) -> str:
        """Return the code of the reason to skip a dead letter; empty if it is to be sent."""
        if not _is_unchanged(item, letter):
            return "CHANGED"
        if letter.hold_until and letter.hold_until > self._work.clock.now():
            return "HELD"
        if item.expected == "fail_again" and not row.insist:
            return "EXPECTED_TO_FAIL"
        return "" if letter.queue else "NO_QUEUE"

    async def _mark_items(
        self, uow: UnitOfWork, row: store.AnyRow, positions: Sequence[int], state: str, now: datetime, code: str = ""
    ) -> None:
        if positions:
            change = update(ITEMS).where(match_positions(row.vpd, row.id, positions))
            await uow.connection.execute(change.values(state=state, code=code, at=now))


def _is_unchanged(item: store.AnyRow, letter: store.AnyRow) -> bool:
    """Whether a dead letter is unchanged since it was planned."""
    return bool(letter.state == "open" and (letter.replay, letter.edits) == (item.replay, item.edits))


_IN_STATE: Final = (
    "SELECT '{0}' AS state, count(*) AS letters, count(*) FILTER (WHERE line = 0 AND at <= :since) AS at_rest "
    "FROM console.operation_letters WHERE vpd = :vpd AND operation = :operation AND state = '{0}'"
)

# Separate queries: with both states in one, a planner without statistics on the new plan's items reads all of them.
_TALLY: Final = text(" UNION ALL ".join(_IN_STATE.format(state) for state in ("sent", "failed")))
