"""One sync pass over a trust's accounts: each out-of-date account takes its next step."""

import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import groupby
from typing import Final

from services.outbound.accounts import (
    approval_store,
    erased_suspensions,
    guard,
    pending,
    shared_addresses,
    swaps,
    taken_values,
    uncleared,
)
from services.outbound.accounts.directory import Directory
from services.outbound.accounts.driver_calls import call_driver
from services.outbound.accounts.linking import CONFLICT_REASONS, NOT_FOUND_CODES, AccountLinker
from services.outbound.accounts.login_messages import get_message_driver
from services.outbound.accounts.pending import AccountResult, AccountRow
from services.outbound.accounts.reader import AccountReader
from services.outbound.accounts.second_accounts import SecondAccountFinder
from services.outbound.accounts.steps import (
    build_desired_account,
    choose_step,
    is_suspended_by_lms,
    list_lms_owned,
    list_login_messages,
)
from services.outbound.accounts.swaps import PlannedStep
from services.outbound.accounts.takeover import AccountTakeover, Outcome
from services.outbound.desired_state import needs_directory_lookup
from services.outbound.domain import AccountStep
from services.outbound.learning import pending as due_learning
from services.outbound.lms import refusals
from services.outbound.mergers.handover import AccountHandover
from shared import events
from shared.codes import AccountCode
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events.terms import NO_CAUSE
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Accounts, OperationResult
from shared.messaging.tracing.tracer import TRACER

KEPT_ACCOUNT_SUSPENDED: Final = "kept-account-suspended"

_EVENTS: Final = {"suspend": events.AccountSuspended, "reactivate": events.AccountReactivated}


class AccountSync:
    """Synchronises one trust's accounts with their desired state."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trust: TrustConfig,
        accounts: Accounts,
        directory: Directory | None,
        handover: AccountHandover,
        keep_open: Callable[[], Awaitable[int]],
    ) -> None:
        """``keep_open`` puts off the suspensions that wait for a merger, and returns their number."""
        self._keep_open = keep_open
        self._work = work
        self._trust = trust
        self._accounts = accounts
        self._reader = AccountReader(work, trust, accounts, directory)
        self._linker = AccountLinker(work, trust, accounts, handover.old_trusts)
        self._takeover = AccountTakeover(work, trust, accounts, handover)
        self._second_accounts = SecondAccountFinder(work, trust, accounts)
        self._are_addresses_checked = False
        self._followers = refusals.RefusalRetrier(trust.vpd, "accounts", accounts)
        self.held_on: date | None = None
        """The day on which the guard held suspensions, as of the last check."""

    async def run(self) -> int:
        """Process one batch. Return the amount done, or zero if nothing is pending.

        All existing accounts are matched and taken over first, so that the guard knows how many accounts there are.
        """
        if done := await self._linker.run(self._reader.look_up_usernames) or await self._take_over_links():
            self._are_addresses_checked = False
            return done
        day = self._work.clock.today()
        rows = await self._load_pending(day)
        if not rows:
            return await self._check_addresses()
        if kept_open := await self._keep_open():  # the rows may include leavers who have arrived during this pass
            return kept_open
        self._are_addresses_checked = False
        names = await self._reader.look_up_usernames(rows)
        refreshed = await self._write_idnumbers(await self._reader.refresh(rows, names, day))
        steps, up_to_date = self._plan_steps(refreshed, names, day)
        if up_to_date:
            async with self._work.engine.begin() as connection:
                await pending.save_results(connection, self._trust.vpd, up_to_date)
        steps = await self._free_unique_values(steps, names, day)
        await self._takeover.record_for_rollback({row.person_id: row.seen for row, _ in steps})
        steps.sort(key=lambda planned: (planned[1].operation, planned[0].person_id))
        for operation, group in groupby(steps, key=lambda planned: planned[1].operation):
            members = list(group)
            started = time.time_ns()
            results = await call_driver(self._accounts, operation, [step.account for _, step in members])
            traces = (TRACER.for_person(self._trust.vpd, row.stream, row.file_no, row.person_id) for row, _ in members)
            TRACER.record_operation(operation, traces, started)
            await self._record_results(members, results, names, day)
        return len(rows)

    async def refresh_matches(self) -> None:
        """Read the site and the directory again, so that a plan shows the matches and user names of today."""
        await self._reader.look_up_all_usernames()
        await self._linker.refresh(self._reader.look_up_usernames)
        await self._second_accounts.check_site()

    async def _check_addresses(self) -> int:
        """Queue those whose address is newly shared or their own. It reads everyone, so it follows the last batch."""
        if self._are_addresses_checked:
            return 0
        async with self._work.engine.begin() as connection:
            requeued = await shared_addresses.requeue_changed(connection, self._trust.vpd)
        self._are_addresses_checked = True
        return requeued

    async def _load_pending(self, day: date) -> list[AccountRow]:
        vpd = self._trust.vpd
        async with self._work.engine.begin() as connection:
            await approval_store.delete_lapsed(connection, vpd, day)
        async with self._work.engine.connect() as connection:
            # Count and select from one snapshot, so that a file completing in between cannot bypass the guard.
            await connection.execution_options(isolation_level="REPEATABLE READ")
            suspensions = await guard.count_suspensions(connection, vpd, day)
            held = guard.should_hold(suspensions, self._trust.accounts)
            self.held_on = day if held else None
            now = self._work.clock.now()
            rows = await pending.load_pending_accounts(connection, self._trust, day, now, suspensions_held=held)
        if held:
            async with self._work.unit() as uow:
                await guard.hold(uow, vpd, day)
        return rows

    async def _take_over_links(self) -> int:
        async with self._work.reading() as connection:
            rows = await pending.load_untouched_links(connection, self._trust, self._work.clock.now())
        if rows:
            await self._save_outcomes(rows, await self._takeover.take_over(rows))
        return len(rows)

    async def _write_idnumbers(self, rows: Sequence[AccountRow]) -> list[AccountRow]:
        """Give linked accounts the idnumber that they should have, and return the rows that can go on."""
        outcomes = await self._takeover.write_idnumbers({row.person_id: row.seen for row in rows if row.seen})
        if outcomes:
            await self._save_outcomes([row for row in rows if row.person_id in outcomes], outcomes)
        return [
            replace(row, seen=outcome)
            for row in rows
            if not isinstance(outcome := outcomes.get(row.person_id, row.seen), OperationResult)
        ]

    async def _save_outcomes(self, rows: Sequence[AccountRow], outcomes: Mapping[str, Outcome]) -> None:
        async with self._work.unit() as uow:
            results = [
                self._handle_refused(uow, row, None, outcome, None)
                if isinstance(outcome := outcomes[row.person_id], OperationResult)
                else self._build_result(row, outcome, done=False)
                for row in rows
            ]
            await pending.save_results(uow.connection, self._trust.vpd, results)
            await erased_suspensions.restore(uow.connection, self._trust, rows, self._work.clock.today())

    def _build_result(self, row: AccountRow, account: Account | None, *, done: bool) -> AccountResult:
        lms_suspends = "suspended" in list_lms_owned(self._trust, replace(row, seen=account or row.seen))
        return AccountResult(
            row.person_id, row.revision, account, done=done, taken=row.taken, lms_suspends=lms_suspends
        )

    def _plan_steps(
        self, rows: Sequence[AccountRow], names: dict[str, str], day: date
    ) -> tuple[list[PlannedStep], list[AccountResult]]:
        steps: list[PlannedStep] = []
        up_to_date: list[AccountResult] = []
        for row in rows:
            name = names.get(row.person_id, "")
            desired, warnings = build_desired_account(self._trust, row, name, day)
            step = choose_step(self._trust, row, desired)
            if step is None and row.refused in NOT_FOUND_CODES and row.seen is not None and not desired.suspended:
                # Another operation could not find it, so search for it.
                step = None if row.seen.suspended else AccountStep("update_account", desired)
            if step is None or (step.operation == "ensure_account" and row.matched not in ("new", "own")):
                result = replace(
                    self._build_result(row, row.seen if row.is_refreshed else None, done=True),
                    look_on=self._next_check_day(row, name, day),
                    closed_on=day if desired.suspended and row.is_suspended_externally else None,
                    warnings=warnings,
                    refused=KEPT_ACCOUNT_SUSPENDED if row.is_only_open_account else "",
                )
                up_to_date.append(result)
            else:
                steps.append((row, step))
        return steps, up_to_date

    async def _free_unique_values(
        self, steps: list[PlannedStep], names: dict[str, str], day: date
    ) -> list[PlannedStep]:
        """Put the accounts that give up a user name or e-mail address before those that take it."""
        if not self._trust.lms.accounts_capabilities & (Capability.NEEDS_URL | Capability.VALIDATES_ACCOUNTS):
            return steps  # plain files, whose reader is unknown
        holders, already_refused = await self._plan_holders(steps, names, day)
        if not holders:
            return steps
        next_holders, _ = await self._plan_holders(holders, names, day)
        ordered = swaps.move_holders_first(steps, holders, next_holders, already_refused)
        async with self._work.engine.begin() as connection:
            await pending.mark_dirty(
                connection, self._trust.vpd, already_refused & {row.person_id for row, _ in ordered}
            )
        return ordered

    async def _plan_holders(
        self, steps: Sequence[PlannedStep], names: dict[str, str], day: date
    ) -> tuple[list[PlannedStep], set[str]]:
        """Return the steps that release a value which ``steps`` claim, and whose were refused. Adds to ``names``."""
        claims = swaps.list_claims(steps)
        if not claims:
            return [], set()
        async with self._work.reading() as connection:
            rows, refused = await pending.load_holders(connection, self._trust, self._work.clock.now(), claims)
        names |= await self._reader.look_up_usernames(rows)
        planned, _ = self._plan_steps(await self._reader.refresh(rows, names, day), names, day)
        return [item for item in planned if swaps.list_releases([item]) & claims], refused

    def _next_check_day(self, row: AccountRow, name: str, day: date) -> date | None:
        """Return the next day on which the account may need to change without any new event."""
        is_leaver = row.closes_on is not None and row.closes_on <= day
        awaits_directory = needs_directory_lookup(row.person, self._trust.accounts) and not name
        awaits_reactivation = is_suspended_by_lms(self._trust, row) and not is_leaver
        if awaits_directory or awaits_reactivation or row.is_only_open_account or (row.taken and not is_leaver):
            return day + timedelta(days=1)
        return None if is_leaver else row.closes_on

    async def _record_results(
        self, members: Sequence[PlannedStep], results: Sequence[OperationResult], names: dict[str, str], day: date
    ) -> None:
        referred = await self._refer_conflicts(members, results, names)
        lost = [
            (row, step)
            for (row, step), result in zip(members, results, strict=True)
            if row.seen is not None and result.status == "rejected" and result.code in NOT_FOUND_CODES
        ]
        updates = await self._linker.recover_missing(lost) if lost else []
        referred |= {row.person_id for row, _ in lost}
        can_send = await get_message_driver(self._accounts) is not None
        async with self._work.unit() as uow:
            for (row, step), result in zip(members, results, strict=True):
                if result.is_successful:
                    accepted = self._handle_accepted(uow, row, step, result, names, day)
                    updates.append(self._add_login_messages(accepted, row, step, can_send=can_send))
                elif taken_values.can_replace(row, result.code):
                    updates.append(replace(self._build_result(row, None, done=False), refused=result.code))
                elif _may_be_given_up(row, result):
                    updates.append(self._handle_refused(uow, row, step, result, day + timedelta(days=1)))
                elif row.person_id not in referred:
                    look_on = self._next_check_day(row, names.get(row.person_id, ""), day)
                    updates.append(self._handle_refused(uow, row, step, result, look_on))
            await pending.save_results(uow.connection, self._trust.vpd, updates)
            await erased_suspensions.restore(uow.connection, self._trust, [row for row, _ in members], day)
            if uncleared.keeps_old_values(self._accounts, "accounts"):
                changes = [
                    (
                        row.person_id,
                        uncleared.list_account_values(row.seen),
                        uncleared.list_account_values(step.account),
                    )
                    for (row, step), result in zip(members, results, strict=True)
                    if result.is_successful
                ]
                await uncleared.record_changes(uow.connection, self._trust.vpd, day, changes)
            previous_codes = [
                row.refused for (row, _), result in zip(members, results, strict=True) if result.is_successful
            ]
            await self._followers.retry_resolved(uow.connection, previous_codes, day)
            reactivated = [row.person_id for (row, step), result in zip(members, results, strict=True)
                      if step.operation == "reactivate" and result.is_successful]  # fmt: skip
            reactivated += [row.person_id for row, _ in members if row.refused in NOT_FOUND_CODES]
            if reactivated:
                await due_learning.requeue_for_accounts(uow.connection, self._trust.vpd, reactivated)

    async def _refer_conflicts(
        self, members: Sequence[PlannedStep], results: Sequence[OperationResult], names: Mapping[str, str]
    ) -> set[str]:
        """Ask about the accounts that hold a refused user name or address, and return the people dealt with."""
        conflicts = [
            (row, step, result)
            for (row, step), result in zip(members, results, strict=True)
            if result.status == "rejected" and result.code in CONFLICT_REASONS and not step.is_temporary
            if not _may_be_given_up(row, result)
        ]
        new = [(row, step.account, result) for row, step, result in conflicts if step.operation == "ensure_account"]
        referred = await self._linker.refer_conflicts(new) if new else set()
        rows = [replace(row, directory_name=names.get(row.person_id, "")) for row, *_ in conflicts]
        return referred | await self._second_accounts.check_refused(rows)

    def _handle_accepted(
        self,
        uow: UnitOfWork,
        row: AccountRow,
        step: AccountStep,
        result: OperationResult,
        names: dict[str, str],
        day: date,
    ) -> AccountResult:
        _publish_change(uow, self._trust.vpd, row, step)
        lms_id = result.lms_id or (row.seen.lms_id if row.seen else "")
        # A suspension after a refusal has skipped giving up the values that another record's account needs.
        has_values_to_free = step.operation == "suspend" and row.has_been_grouped and bool(row.refused)
        return replace(
            self._build_result(
                row, replace(step.account, lms_id=lms_id), done=step.is_final and not has_values_to_free
            ),
            closed_on=day if step.operation == "suspend" else None,
            look_on=self._next_check_day(row, names.get(row.person_id, ""), day) if step.is_final else None,
            warnings=build_desired_account(self._trust, row, names.get(row.person_id, ""), day)[1],
        )

    def _add_login_messages(
        self, result: AccountResult, row: AccountRow, step: AccountStep, *, can_send: bool
    ) -> AccountResult:
        """Queue the messages that a change calls for, or list the person if the LMS cannot send them."""
        messages = [] if step.is_temporary or step.precedes_suspension else list_login_messages(row, step.account)
        if can_send:
            return replace(result, login_messages=messages)
        if messages and Capability.VALIDATES_ACCOUNTS in self._trust.lms.accounts_capabilities:
            return replace(result, warnings=f"{result.warnings} {AccountCode.A106}".strip())
        return result

    def _handle_refused(
        self, uow: UnitOfWork, row: AccountRow, step: AccountStep | None, result: OperationResult, look_on: date | None
    ) -> AccountResult:
        """Record a refusal for a later retry, or schedule a look-up if the outcome is unknown.

        An account that exists is recorded despite any error, or it would never be suspended. A failed suspension is
        retried daily and is no longer held by the guard.
        """
        if result.status == "unknown":
            delay = timedelta(seconds=self._accounts.commit_delay_seconds)
            return AccountResult(row.person_id, row.revision, done=False, not_before=self._work.clock.now() + delay)
        code = result.code or "refused"
        if step is not None and step.is_temporary and code in CONFLICT_REASONS:
            code = swaps.TEMPORARY_VALUE_REFUSED  # or it would be moved again at once
        refusals.publish_refusal(uow, self._trust.vpd, row.person_id, row.revision, code, row.refused)
        created = None
        if step and result.account_exists and row.seen is None:
            created = replace(step.account, email="", has_work_email=False, fields=(), lms_id=result.lms_id)
        is_suspension = step is not None and (step.operation == "suspend" or step.precedes_suspension)
        if is_suspension:
            look_on = self._work.clock.today() + timedelta(days=1)
        return AccountResult(
            row.person_id, row.revision, created, refused=code, look_on=look_on, released=is_suspension
        )


def _may_be_given_up(row: AccountRow, result: OperationResult) -> bool:
    """Whether a new account's address may still be on an account that the person shared, so it is worth one retry.

    If that account is another trust's, it gives the address up in that trust's pass, which may come after this one.
    """
    return row.has_been_grouped and row.seen is None and result.code == "email-taken" and row.refused != result.code


def _publish_change(uow: UnitOfWork, vpd: str, row: AccountRow, step: AccountStep) -> None:
    before, account, person_id, revision = row.seen, step.account, row.person_id, row.revision
    event: events.Event
    if step.operation in _EVENTS:
        event = _EVENTS[step.operation](vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=revision)
    elif before is None:
        event = events.AccountProvisioned(
            vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=revision, account_type=account.account_type
        )
    elif before.account_type == "TEMP" and account.account_type == "PERM":
        event = events.AccountPromoted(
            vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=revision, account_type=account.account_type
        )
    else:
        return
    uow.emit(event, person_id, revision)
