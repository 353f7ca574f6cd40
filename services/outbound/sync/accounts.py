"""One sync pass over a trust's accounts: load, decide, admit, execute and record the next step of each."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import groupby
from typing import Final

import structlog

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.accounts import NOT_FOUND_CODES, AccountResult, AccountRow
from services.outbound.model.changes import AccountChange, Change
from services.outbound.model.holds import HoldKind
from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import CONFLICT_REASONS
from services.outbound.rules.accounts import (
    AccountDecision,
    build_result,
    find_next_check_day,
    record_accepted,
    record_no_change,
    record_refused,
)
from services.outbound.rules.uncleared import compare_values, keeps_old_values, list_account_values
from services.outbound.rules.unique_values import (
    can_replace,
    has_unique_values,
    list_claims,
    list_releases,
    list_unique_values,
    move_holders_first,
)
from services.outbound.store.accounts import account_store, handover_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.accounts.people_store import AccountSelection
from services.outbound.store.to_lms import delivery_store, retry_store
from services.outbound.store.to_lms.retry_store import RefusalRetrier
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import execute
from services.outbound.sync.linking import AccountLinker
from services.outbound.sync.reader import AccountReader
from services.outbound.sync.survey import SecondAccountFinder
from services.outbound.sync.takeover import AccountTakeover, Outcome
from shared import events
from shared.common.json_types import Json
from shared.db.unit_of_work import UnitOfWork
from shared.events.terms import NO_CAUSE
from shared.lms.linking_port import LoginMessage
from shared.lms.writer_port import OperationResult, SupportsMissingAccountCheck

_EVENTS: Final = {"suspend": events.AccountSuspended, "reactivate": events.AccountReactivated}

log = structlog.get_logger(__name__)

Decisions = dict[str, AccountDecision]


class AccountSync(SyncWorker):
    """Brings one trust's accounts to their desired state."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._reader = AccountReader(context)
        self._linker = AccountLinker(context)
        self._are_addresses_checked = self._is_admitted = False
        self._followers = RefusalRetrier(self._vpd, "accounts", self._accounts)

    async def run(self) -> int:
        """Process one batch. Return the amount done, or zero if nothing is pending.

        All existing accounts are matched and taken over first, because the limit on suspensions is a share of them.
        """
        if done := await self._linker.run() or await self._take_over_links():
            self._are_addresses_checked = self._is_admitted = False
            return done
        if not (rows := await self._load(AccountSelection.PENDING)):
            return await self._check_addresses()
        if kept_open := await self.keep_open():  # the rows may include leavers who have arrived during this pass
            return kept_open
        self._are_addresses_checked = False
        if any(row.admission == "new" or not (row.seen or self._is_admitted) for row in rows):
            self._is_admitted = True  # before the first new account, so that the limit does not depend on their order
            await TrustHolds(self._work, self._trust).admit(HoldKind.SUSPENSIONS)
            rows = [row for row in await self._load(AccountSelection.PENDING) if row.admission != "new"]
        decisions = await self._write_idnumbers(await self._reader.decide(await self._reader.add_usernames(rows)))
        day = self._work.clock.today()
        resting = [item for item in decisions.values() if item.row.admission or not item.steps]
        steps = await self._free_unique_values(_list_next_steps(decisions), decisions)
        if (closing := [step.person_id for step in steps if step.operation == "suspend"]) or resting:
            async with self._work.engine.begin() as connection:
                results = [record_no_change(self._trust, item, day) for item in resting]
                await account_store.save_results(connection, self._vpd, results)
                await account_store.apply(connection, self._vpd, Transition.START_SUSPENSION, closing, day=day)
        steps.sort(key=lambda step: (step.operation, step.person_id))
        for _, group in groupby(steps, lambda step: step.operation):
            batch = list(group)
            await self._record(decisions, list(zip(batch, await execute(self._context, batch), strict=True)), day)
        return len(rows) or 1

    async def keep_open(self) -> int:
        """Put off the suspensions that wait for a merger, and return their number."""
        return await handover_store.keep_accounts_open(self._work, self._trust, self._context.partners.new_trusts)

    async def send_messages(self) -> int:
        """Have the LMS tell people how to sign in, once it shows their change. Return the number of people."""
        rows, after = [], ""
        while page := await self._load(AccountSelection.WITH_MESSAGES, after):
            rows += [(row, row.seen) for row in page if row.seen]
            after = page[-1].person_id
        if not rows or not (await self._context.fetch_abilities()).can_send:
            return 0
        current = await self._context.read_accounts([account.idnumber for _, account in rows])
        changes = [
            Change(row.person_id, "send_login_messages", LoginMessage(account.idnumber, kind))  # type: ignore[arg-type]
            for row, account in rows
            if list_unique_values(current.get(account.idnumber)) == list_unique_values(account)
            for kind in sorted(set(row.login_messages))
        ]
        is_sent: dict[str, bool] = {}
        for change, result in zip(changes, await execute(self._context, changes), strict=True):
            is_sent[change.person_id] = is_sent.get(change.person_id, True) and result.is_successful
            if result.status == "rejected":
                log.warning("login message not sent", vpd=self._vpd, code=result.code)
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.FINISH_MESSAGES, is_sent)
        return len(is_sent)

    async def check_for_missing(self) -> int:
        """Schedule a search for the accounts that the site cannot find, if asking takes only a call or two.

        Otherwise a changed idnumber is noticed only when the account next needs updating, and until then its owner's
        completions do not reach ESR.
        """
        if not isinstance(self._accounts, SupportsMissingAccountCheck):
            return 0
        async with self._work.reading() as connection:
            people = await people_store.list_written(connection, self._vpd, only_active=True)
        keys = {make_idnumber(self._vpd, person_id): person_id for person_id in people}
        missing = [keys[key] for key in await self._accounts.find_missing_accounts(sorted(keys))]
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.SEARCH, missing, day=self._work.clock.today())
        return len(missing)

    async def _load(self, selection: AccountSelection, after: str = "") -> list[AccountRow]:
        async with self._work.reading() as connection:
            return await people_store.load_page(connection, self._trust, self._work.clock.now(), selection, after)

    async def _check_addresses(self) -> int:
        """Queue those whose address is newly shared or their own. It reads everyone, so it follows the last batch."""
        if self._are_addresses_checked:
            return 0
        async with self._work.engine.begin() as connection:
            requeued = await account_store.requeue_changed_addresses(connection, self._vpd)
        self._are_addresses_checked, self._is_admitted = True, False
        return requeued

    async def _take_over_links(self) -> int:
        if rows := await self._load(AccountSelection.UNTOUCHED_LINKS):
            await self._save_outcomes(rows, await AccountTakeover(self._context).take_over(rows))
        return len(rows)

    async def _write_idnumbers(self, decisions: Decisions) -> Decisions:
        """Give linked accounts the idnumber that they should have, and return the decisions that can go on."""
        changes = [item.idnumber for item in decisions.values() if item.idnumber]
        if not changes:
            return decisions
        rows = [decisions[change.person_id].row for change in changes]
        results = await execute(self._context, changes)
        failures = {
            row.person_id: result for row, result in zip(rows, results, strict=True) if not result.is_successful
        }
        await self._save_outcomes(rows, {**{row.person_id: row.seen for row in rows if row.seen}, **failures})
        return {person_id: item for person_id, item in decisions.items() if person_id not in failures}

    async def _save_outcomes(self, rows: Sequence[AccountRow], outcomes: Mapping[str, Outcome]) -> None:
        async with self._work.unit() as uow:
            results = [
                self._record_failure(uow, row, None, outcome, None)
                if isinstance(outcome := outcomes[row.person_id], OperationResult)
                else build_result(self._trust, row, outcome, done=False)
                for row in rows
            ]
            await account_store.save_results(uow.connection, self._vpd, results)
            await account_store.restore_erased_suspensions(uow.connection, self._trust, rows, self._work.clock.today())

    async def _free_unique_values(self, steps: list[AccountChange], decisions: Decisions) -> list[AccountChange]:
        """Put the accounts that give up a user name or e-mail address before those that take it."""
        if not has_unique_values(self._trust) or not (holders := await self._decide_holders(steps, decisions)):
            return steps
        refused = {step.person_id for step in holders if not decisions[step.person_id].row.is_pending}
        ordered = move_holders_first(steps, holders, await self._decide_holders(holders, decisions), refused)
        async with self._work.engine.begin() as connection:
            moved = refused & {step.person_id for step in ordered}
            await account_store.apply(connection, self._vpd, Transition.REQUEUE, moved)
        return ordered

    async def _decide_holders(self, steps: Sequence[AccountChange], decisions: Decisions) -> list[AccountChange]:
        """Return the steps that release a value which ``steps`` claim. Adds to ``decisions``."""
        if not (claims := list_claims(steps)):
            return []
        async with self._work.reading() as connection:
            rows = await people_store.load_holders(connection, self._trust, self._work.clock.now(), claims)
        holders = await self._reader.decide(await self._reader.add_usernames(rows))
        decisions |= holders
        return [step for step in _list_next_steps(holders) if list_releases([step]) & claims]

    async def _record(
        self, decisions: Decisions, outcomes: Sequence[tuple[AccountChange, OperationResult]], day: date
    ) -> None:
        rows = {step.person_id: decisions[step.person_id].row for step, _ in outcomes}
        failures = [(rows[step.person_id], step, result) for step, result in outcomes if not result.is_successful]
        accepted = [(rows[step.person_id], step, result) for step, result in outcomes if result.is_successful]
        referred = await self._refer_conflicts(failures)
        lost = [
            (row, step)
            for row, step, result in failures
            if row.seen and result.status == "rejected" and result.code in NOT_FOUND_CODES
        ]
        updates = await self._linker.recover_missing(lost) if lost else []
        referred |= {row.person_id for row, _ in lost}
        abilities = await self._context.fetch_abilities_for(rows.values())
        async with self._work.unit() as uow:
            for row, step, result in accepted:
                _publish_change(uow, self._vpd, row, step)
                decision = decisions[row.person_id]
                updates.append(record_accepted(self._trust, decision, step, result.lms_id, abilities, day))
            for row, step, result in failures:
                if can_replace(row, result.code):
                    updates.append(replace(build_result(self._trust, row, None, done=False), refused=result.code))
                elif _may_be_given_up(row, result):
                    updates.append(self._record_failure(uow, row, step, result, day + timedelta(days=1)))
                elif row.person_id not in referred:
                    look_on = find_next_check_day(self._trust, row, day)
                    updates.append(self._record_failure(uow, row, step, result, look_on))
            await account_store.save_results(uow.connection, self._vpd, updates)
            await account_store.restore_erased_suspensions(uow.connection, self._trust, list(rows.values()), day)
            if keeps_old_values(self._accounts, "accounts"):
                values = [
                    (row.person_id, list_account_values(row.seen), list_account_values(step.written))
                    for row, step, _ in accepted
                ]
                uncleared = compare_values(values, day)
                await account_store.apply(uow.connection, self._vpd, Transition.NOTE_UNCLEARED, uncleared)
            await self._followers.retry_resolved(uow.connection, [row.refused for row, *_ in accepted], day)
            reopened = [row.person_id for row, step, _ in accepted if step.operation == "reactivate"]
            if reopened := reopened + [row.person_id for row in rows.values() if row.refused in NOT_FOUND_CODES]:
                await delivery_store.requeue_for_accounts(uow.connection, self._vpd, reopened)

    async def _refer_conflicts(self, failures: Sequence[tuple[AccountRow, AccountChange, OperationResult]]) -> set[str]:
        """Ask about the accounts that hold a refused user name or address, and return the people dealt with."""
        conflicts = [
            (row, step, result)
            for row, step, result in failures
            if result.status == "rejected" and result.code in CONFLICT_REASONS and step.purpose != "frees-values"
            if not _may_be_given_up(row, result)
        ]
        new = [(row, step.written, result) for row, step, result in conflicts if step.operation == "ensure_account"]
        referred = await self._linker.refer_conflicts(new) if new else set()
        return referred | await SecondAccountFinder(self._context).check_refused([row for row, *_ in conflicts])

    def _record_failure(
        self,
        uow: UnitOfWork,
        row: AccountRow,
        step: AccountChange | None,
        result: OperationResult,
        look_on: date | None,
    ) -> AccountResult:
        """Record a refusal for a later retry, or schedule a look-up if the outcome is unknown."""
        if result.status == "unknown":
            delay = timedelta(seconds=self._accounts.commit_delay_seconds)
            return AccountResult(row.person_id, row.revision, done=False, not_before=self._work.clock.now() + delay)
        refusal = record_refused(row, step, result, look_on, self._work.clock.today())
        retry_store.publish_refusal(uow, self._vpd, row.person_id, row.revision, refusal.refused, row.refused)
        return refusal


def _list_next_steps(decisions: Decisions) -> list[AccountChange]:
    """An account whose suspension has not been admitted takes no step."""
    return [item.steps[0] for item in decisions.values() if item.steps and not item.row.admission]


def _may_be_given_up(row: AccountRow, result: OperationResult) -> bool:
    """Whether a new account's address may still be on an account that the person shared, so it is worth one retry.

    If that account is another trust's, it gives the address up in that trust's pass, which may come after this one.
    """
    return row.has_been_grouped and row.seen is None and result.code == "email-taken" and row.refused != result.code


def _publish_change(uow: UnitOfWork, vpd: str, row: AccountRow, step: AccountChange) -> None:
    about: Json = {"vpd": vpd, "cause": NO_CAUSE, "person_id": row.person_id, "revision": row.revision}
    event: events.Event
    if step.operation in _EVENTS:
        event = _EVENTS[step.operation](**about)
    elif row.seen is None:
        event = events.AccountProvisioned(**about, account_type=step.written.account_type)
    elif (row.seen.account_type, step.written.account_type) == ("TEMP", "PERM"):
        event = events.AccountPromoted(**about, account_type=step.written.account_type)
    else:
        return
    uow.emit(event, row.person_id, row.revision)
