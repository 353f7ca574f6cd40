"""Creates, approves, starts, pauses, resumes, stops and undoes bulk operations.

A plan lists its exact dead letters, each in the version that was seen. They are collected in chunks with a stored
cursor, so a restart does not lose the request.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any

import msgspec
from sqlalchemy import insert, select, update

from services.console import store
from services.console.dead_letters.history import DeadLetterAction, record_actions
from services.console.dead_letters.search import Selection
from services.console.dead_letters.validation import RecordValidator
from services.console.domain import (
    DeadLetterError,
    OperationKind,
    check_approve,
    check_decide,
    check_pause,
    check_resume,
    check_reverse,
    check_start,
    check_stop,
    needs_approval,
)
from services.console.runs.collecting import CHUNK_SIZE, NO_SEARCH, PlanCollector
from services.console.runs.operations import (
    build_update,
    count_items,
    lock_operation,
    match_items,
    match_positions,
    to_domain,
)
from services.console.schema import ITEMS, OPERATIONS
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory

if TYPE_CHECKING:
    from services.console.limits import DeadLetterLimits
    from shared.contracts.administration.dead_letter_runs import RunDetail
    from shared.contracts.lms.approvals import Verdict


@dataclass(frozen=True, slots=True)
class RunOptions:
    """A run's limits; None uses the settings. With ``insist``, records expected to fail are sent too."""

    canary: int | None = None
    per_second: int | None = None
    allowed_percent: int | None = None
    insist: bool = False


class BulkPlanner:
    """Creates plans and applies operators' decisions on them."""

    def __init__(
        self, work: UnitOfWorkFactory, schemas: RecordValidator | None = None, limits: DeadLetterLimits | None = None
    ) -> None:
        self._work = work
        self.schemas = schemas or RecordValidator()
        self._collector = PlanCollector(work.clock, self.schemas)
        self._given_limits = limits

    @cached_property
    def limits(self) -> DeadLetterLimits:
        """The process's settings, which a quiet night does not load."""
        from services.console.limits import DeadLetterLimits  # noqa: PLC0415

        return self._given_limits or DeadLetterLimits()

    async def plan(
        self,
        vpd: str,
        kind: OperationKind,
        selection: Selection,
        who: str,
        why: str,
        options: RunOptions | None = None,
        *,
        at_once: bool = True,
    ) -> RunDetail:
        """Select the dead letters of a replay or discard, and predict each result. Nothing is sent or closed yet.

        Without ``at_once`` a large plan is returned while it is still collecting, and the runner does the rest. Raises
        DeadLetterError if nothing matches or the reason is missing.
        """
        if not why.strip():
            raise DeadLetterError("a reason is required")
        options = options or RunOptions()
        allowed_percent = options.allowed_percent
        if allowed_percent is None:
            allowed_percent = self.limits.allowed_percent
        async with self._work.unit() as uow:
            values = {
                "vpd": vpd,
                "kind": kind,
                "state": "collecting",
                "who": who,
                "why": why,
                "created_at": self._work.clock.now(),
                "changed_at": self._work.clock.now(),
                "selection": msgspec.to_builtins(selection.search) if selection.search else NO_SEARCH,
                "ids": sorted(set(selection.ids)),
                "canary": options.canary or self.limits.canary,
                "per_second": options.per_second or self.limits.per_second,
                "allowed_percent": allowed_percent,
                "insist": options.insist,
            }
            inserted_id = await uow.connection.scalar(insert(OPERATIONS).values(values).returning(OPERATIONS.c.id))
            number = int(inserted_id or 0)
            more = await self._collect_chunk(uow, await lock_operation(uow, vpd, number))
            if not more and not await uow.connection.scalar(
                select(ITEMS.c.place).where(match_items(vpd, number)).limit(1)
            ):
                raise DeadLetterError(f"no dead letters match in trust {vpd}")
            entry = DeadLetterAction(who, f"plan {kind}", why, number)
            await record_actions(uow.connection, vpd, self._work.clock.now(), [("", entry)])
        while at_once and await self.collect(vpd, number):
            pass
        return await self.show(vpd, number)

    async def collect(self, vpd: str, number: int) -> bool:
        """Collect the next batch of dead letters for a plan and return whether more may remain."""
        async with self._work.unit() as uow:
            row = await lock_operation(uow, vpd, number)
            return row.state == "collecting" and await self._collect_chunk(uow, row)

    async def decide(self, vpd: str, number: int, verdict: Verdict, who: str, why: str, checksum: str) -> RunDetail:
        """Approve or reject a large plan. Raises DeadLetterError, also if its proposer approves it."""
        async with self._work.unit() as uow:
            row = await lock_operation(uow, vpd, number)
            check_decide(to_domain(row), checksum)
            if verdict == "approve":
                check_approve(to_domain(row), who)
                await self.change_state(uow, row, verdict, who, why, state="planned", approver=who)
            else:
                await self.change_state(uow, row, verdict, who, why, state="stopped", reason=f"rejected by {who}")
        return await self.show(vpd, number)

    async def start(self, vpd: str, number: int, who: str, why: str) -> RunDetail:
        """Start a plan. Raises DeadLetterError if it still needs approval."""
        async with self._work.unit() as uow:
            row = await lock_operation(uow, vpd, number)
            check_start(to_domain(row))
            await self.change_state(uow, row, "start", who, why, state="running", starter=who)
        return await self.show(vpd, number)

    async def pause(self, vpd: str, number: int, who: str, why: str) -> RunDetail:
        """Pause a run until it is resumed."""
        async with self._work.unit() as uow:
            row = await lock_operation(uow, vpd, number)
            check_pause(to_domain(row))
            await self.change_state(uow, row, "pause", who, why, state="paused", reason=f"paused by {who}")
        return await self.show(vpd, number)

    async def resume(self, vpd: str, number: int, who: str, why: str) -> RunDetail:
        """Resume a paused or halted run. After a halt, earlier failures no longer count."""
        async with self._work.unit() as uow:
            row = await lock_operation(uow, vpd, number)
            check_resume(to_domain(row))
            failed = (await count_items(uow.connection, vpd, number)).get("failed", 0)
            forgiven = failed if row.state == "halted" else row.forgiven
            await self.change_state(uow, row, "resume", who, why, state="running", reason="", forgiven=forgiven)
        return await self.show(vpd, number)

    async def stop(self, vpd: str, number: int, who: str, why: str) -> RunDetail:
        """End a plan or run permanently. Records already sent are not recalled."""
        async with self._work.unit() as uow:
            row = await lock_operation(uow, vpd, number)
            check_stop(to_domain(row))
            await self.change_state(uow, row, "stop", who, why, state="stopped", reason=f"stopped by {who}")
        return await self.show(vpd, number)

    async def undo(self, vpd: str, number: int, who: str, why: str) -> RunDetail:
        """Reopen every dead letter that a discard closed and that is still closed."""
        while await self._reopen_chunk(vpd, number, who, why):
            pass
        return await self.show(vpd, number)

    async def show(self, vpd: str, number: int) -> RunDetail:
        """Return the current state of a plan or run. Raises DeadLetterError."""
        from services.console.runs.views import get_operation  # noqa: PLC0415 - a quiet night needs no API models

        async with self._work.reading() as connection:
            return await get_operation(connection, vpd, number)

    async def _collect_chunk(self, uow: UnitOfWork, row: store.AnyRow) -> bool:
        """Add the next batch of dead letters to a plan and return whether more may remain."""
        progress = await self._collector.add_chunk(uow.connection, row)
        values: dict[str, Any] = {"total": progress.total, "collected": progress.seen, "after": progress.last}
        values["expected"] = progress.expected
        if progress.ended:
            thresholds = {"replays_alone": self.limits.replays_alone, "discards_alone": self.limits.discards_alone}
            state = "proposed" if needs_approval(row.kind, progress.total, **thresholds) else "planned"
            values |= {"state": state, "stage_end": min(row.canary, progress.total)}
        await uow.connection.execute(build_update(row).values(values))
        return not progress.ended

    async def _reopen_chunk(self, vpd: str, number: int, who: str, why: str) -> int:
        async with self._work.unit() as uow:
            row = await lock_operation(uow, vpd, number)
            check_reverse(to_domain(row))
            query = select(ITEMS.c.letter, ITEMS.c.place).where(match_items(vpd, number), ITEMS.c.state == "discarded")
            items = (await uow.connection.execute(query.order_by(ITEMS.c.place).limit(CHUNK_SIZE))).all()
            letters = [item.letter for item in items]
            rows = await store.lock_letters(uow.connection, vpd, letters)
            opened = [letter_id for letter_id, letter in rows.items() if letter.state == "discarded"]
            await store.update_letters(uow.connection, vpd, opened, {"state": "open", "closed_at": None})
            entry = DeadLetterAction(who, "undo", why, number, (), {"state": "discarded"}, {"state": "open"})
            await record_actions(
                uow.connection, vpd, self._work.clock.now(), [(letter_id, entry) for letter_id in opened]
            )
            if items:
                statement = update(ITEMS).where(match_positions(vpd, number, [item.place for item in items]))
                await uow.connection.execute(statement.values(state="undone", at=self._work.clock.now()))
        return len(letters)

    async def change_state(
        self,
        uow: UnitOfWork,
        row: store.AnyRow,
        action: str,
        who: str,
        why: str,
        **values: Any,  # noqa: ANN401 - columns
    ) -> None:
        """Update a locked operation, and audit its change of state."""
        now = self._work.clock.now()
        await uow.connection.execute(build_update(row).values(changed_at=now, **values))
        entry = DeadLetterAction(who, action, why, row.id, (), {"state": row.state}, {"state": values["state"]})
        await record_actions(uow.connection, row.vpd, now, [("", entry)])
