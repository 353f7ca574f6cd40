"""One sync pass over a trust's accounts: load, decide, admit, execute and record the next step of each."""

from collections.abc import Sequence
from datetime import date
from itertools import groupby
from operator import attrgetter

from services.outbound.holds.gate import admit
from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import AccountChange
from services.outbound.model.holds import HoldKind
from services.outbound.rules.accounts.account_changes import AccountDecision, AccountOutcome, record_no_change
from services.outbound.rules.accounts.unique_values import (
    has_unique_values,
    list_claims,
    list_releases,
    move_holders_first,
)
from services.outbound.store.accounts import account_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.accounts.people_store import AccountSelection
from services.outbound.sync.account_results import AccountRecorder
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import execute
from services.outbound.sync.idnumbers import IdnumberWriter
from services.outbound.sync.linking import AccountLinker
from services.outbound.sync.reader import AccountReader
from services.outbound.sync.takeover import AccountTakeover
from shared.db.engine import autocommit

Decisions = dict[str, AccountDecision]


class AccountSync(SyncWorker):
    """Brings one trust's accounts to their desired state."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._reader = AccountReader(context)
        self.linker = AccountLinker(context)
        self._recorder = AccountRecorder(context)
        self._are_addresses_checked = False
        self._are_suspensions_judged = False
        self._is_convention_known = False

    async def run(self) -> int:
        """Process one batch. Return the amount done, or zero if nothing is pending.

        All existing accounts are matched and taken over first, because the limit on suspensions is a share of them.
        """
        linked = await self.linker.run() or await self._take_over_links()
        if linked:
            self._are_addresses_checked = False
            self._are_suspensions_judged = False
            self._is_convention_known = False
            return linked
        rows = await self._load(AccountSelection.PENDING)
        if not rows:
            return 0
        kept_open = await self._context.keep_accounts_open()  # leavers may have arrived during this pass
        if kept_open:
            return kept_open
        self._are_addresses_checked = False
        if await self._find_convention_first(rows):
            rows = await self._load(AccountSelection.PENDING)
        await self._judge_suspensions_first(rows)
        await self._context.note_leaving_dates(rows)
        await self._sync(rows)
        return len(rows)

    async def _sync(self, rows: Sequence[AccountRow]) -> None:
        day = self._work.clock.today()
        decisions = await self._decide(rows)
        if any(decision.idnumber for decision in decisions.values()):
            decisions = await IdnumberWriter(self._context).write(decisions)
        await self._record_resting(decisions, day)
        steps = await self._free_unique_values(_list_next_steps(decisions), decisions)
        steps.sort(key=attrgetter("operation", "person_id"))
        for _, batch in groupby(steps, attrgetter("operation")):
            # A step that waits stays pending, and the next pass decides it without what is now on hold.
            admitted = await admit(self._context.holds, list(batch))
            await self._start_suspensions(admitted.changes, day)
            outcomes = [
                AccountOutcome(decisions[outcome.change.person_id], outcome.change, outcome.result)
                for outcome in await execute(self._context, admitted)
            ]
            await self._recorder.record_steps(outcomes, day)

    async def _load(self, selection: AccountSelection) -> list[AccountRow]:
        async with self._work.reading() as connection:
            return await people_store.load_page(connection, self._trust, self._work.clock.now(), selection)

    async def _decide(self, rows: Sequence[AccountRow]) -> Decisions:
        return await self._reader.decide(await self._reader.add_usernames(rows))

    async def _find_convention_first(self, rows: Sequence[AccountRow]) -> bool:
        """Look for the site's convention before the first starter, who cannot wait for the nightly check to find it."""
        if self._is_convention_known or not self._trust.lms.stores_links:
            return False
        if not any(row.seen is None and row.convention is None for row in rows):
            return False
        await IdnumberWriter(self._context).update_convention()
        self._is_convention_known = True
        return True

    async def _judge_suspensions_first(self, rows: Sequence[AccountRow]) -> None:
        """Apply the limit before the first new account, so that it does not depend on their order."""
        if not self._are_suspensions_judged and any(row.seen is None for row in rows):
            self._are_suspensions_judged = True
            await self._context.holds.apply_limits(HoldKind.SUSPENSIONS)

    async def _record_resting(self, decisions: Decisions, day: date) -> None:
        resting = [decision for decision in decisions.values() if decision.row.is_held or not decision.steps]
        if resting:
            results = [record_no_change(self._trust, decision, day) for decision in resting]
            async with self._work.engine.begin() as connection:
                await account_store.save_results(connection, self._vpd, results)

    async def _start_suspensions(self, steps: Sequence[AccountChange], day: date) -> None:
        closing = [step.person_id for step in steps if step.operation == "suspend"]
        if closing:
            async with self._work.engine.begin() as connection:
                await account_store.apply(connection, self._vpd, Transition.START_SUSPENSION, closing, day=day)

    async def check_addresses(self) -> int:
        """Queue those whose address is newly shared or their own. It reads everyone, so it follows the last batch."""
        if self._are_addresses_checked:
            return 0
        async with autocommit(self._work.engine) as connection:
            requeued = await account_store.requeue_changed_addresses(connection, self._vpd)
        self._are_addresses_checked = True
        self._are_suspensions_judged = False
        return requeued

    async def _take_over_links(self) -> int:
        rows = await self._load(AccountSelection.UNTOUCHED_LINKS)
        if rows:
            outcomes = await AccountTakeover(self._context).take_over(rows)
            await self._recorder.record_preparations(rows, outcomes)
        return len(rows)

    async def _free_unique_values(self, steps: list[AccountChange], decisions: Decisions) -> list[AccountChange]:
        """Put the accounts that give up a user name or e-mail address before those that take it."""
        if not has_unique_values(self._trust):
            return steps
        holders = await self._decide_holders(steps, decisions)
        if not holders:
            return steps
        refused = {step.person_id for step in holders if not decisions[step.person_id].row.is_pending}
        next_holders = await self._decide_holders(holders, decisions)
        ordered = move_holders_first(steps, holders, next_holders, refused)
        moved = refused & {step.person_id for step in ordered}
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.REQUEUE, moved)
        return ordered

    async def _decide_holders(self, steps: Sequence[AccountChange], decisions: Decisions) -> list[AccountChange]:
        """Return the steps that release a value which ``steps`` claim. Adds to ``decisions``."""
        claims = list_claims(steps)
        if not claims:
            return []
        async with self._work.reading() as connection:
            rows = await people_store.load_holders(connection, self._trust, self._work.clock.now(), claims)
        holders = await self._decide(rows)
        decisions |= holders
        return [step for step in _list_next_steps(holders) if list_releases([step]) & claims]


def _list_next_steps(decisions: Decisions) -> list[AccountChange]:
    return [decision.steps[0] for decision in decisions.values() if decision.steps and not decision.row.is_held]
