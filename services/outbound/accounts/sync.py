"""One sync pass over a trust's accounts: each out-of-date account takes its next step."""

import time
from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import groupby
from typing import Final

from services.outbound.accounts import guard, pending, swaps, uncleared
from services.outbound.accounts.directory import Directory
from services.outbound.accounts.linking import CONFLICT_REASONS, NO_CAUSE, NOT_FOUND_CODES, AccountLinker
from services.outbound.accounts.pending import AccountResult, AccountRow
from services.outbound.accounts.substitutes import substitute_refused_values
from services.outbound.accounts.swaps import PlannedStep
from services.outbound.desired_state import desired_account, needs_directory_lookup, preserve_ownership
from services.outbound.domain import AccountStep, next_step
from services.outbound.learning import pending as due_learning
from services.outbound.lms import refusals
from shared import events
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Accounts, OperationResult
from shared.messaging.tracing.tracer import TRACER

_EVENTS: Final = {"suspend": events.AccountSuspended, "reactivate": events.AccountReactivated}


class AccountSync:
    """Synchronises one trust's accounts with their desired state."""

    def __init__(
        self, work: UnitOfWorkFactory, trust: TrustConfig, accounts: Accounts, directory: Directory | None
    ) -> None:
        self._work = work
        self._trust = trust
        self._accounts = accounts
        self._directory = directory
        self._linker = AccountLinker(work, trust, accounts)
        self._followers = refusals.RefusalRetrier(trust.vpd, "accounts", accounts)
        self.held_on: date | None = None
        """The day on which the guard held suspensions, as of the last check."""

    async def run(self) -> int:
        """Process one batch. Return the amount done, or zero if nothing is pending."""
        unlinked = await self._linker.process_unlinks()
        day, now = self._work.clock.today(), self._work.clock.now()
        vpd = self._trust.vpd
        async with self._work.engine.connect() as connection:
            # Count and select from one snapshot, so that a file completing in between cannot bypass the guard.
            await connection.execution_options(isolation_level="REPEATABLE READ")
            suspensions = await guard.count_suspensions(connection, vpd, day)
            held = guard.should_hold(suspensions, self._trust.accounts)
            self.held_on = day if held else None
            rows = await pending.load_pending_accounts(
                connection, vpd, day, now, self._trust.lms.rows, suspensions_held=held
            )
        if held:
            async with self._work.unit() as uow:
                await guard.hold(uow, vpd, day)
        rows = await self._refresh_external_suspensions(
            [row for row in rows if row.person_id not in self._linker.unlinking]
        )
        names = await self._look_up_usernames(rows, day)
        steps, up_to_date = self._plan_steps(rows, names, day)
        if up_to_date:
            async with self._work.engine.begin() as connection:
                await pending.save_results(connection, self._trust.vpd, up_to_date)
        steps = await self._link_existing(await self._free_unique_values(steps, names, day), names)
        steps.sort(key=lambda planned: (planned[1].operation, planned[0].person_id))
        for operation, group in groupby(steps, key=lambda planned: planned[1].operation):
            members = list(group)
            started = time.time_ns()
            results = await self._call_lms(operation, [step.account for _, step in members])
            traces = (TRACER.for_person(self._trust.vpd, row.stream, row.file_no, row.person_id) for row, _ in members)
            TRACER.record_operation(operation, traces, started)
            await self._record_results(members, results, names, day)
        return unlinked + len(rows)

    async def _refresh_external_suspensions(self, rows: Sequence[AccountRow]) -> list[AccountRow]:
        """Check whether externally suspended accounts are active again. The bridge never reactivates them."""
        refreshed = []
        for row in rows:
            if row.seen is not None and row.is_suspended_externally:
                current = await self._accounts.find_account(row.seen.idnumber)
                if current is not None and not current.suspended:
                    row = replace(row, seen=replace(row.seen, suspended=False))  # noqa: PLW2901
            refreshed.append(row)
        return refreshed

    async def _look_up_usernames(self, rows: Sequence[AccountRow], day: date) -> dict[str, str]:
        """Return directory user names by person ID. A name that was found is not looked up again."""
        needing_lookup = [row for row in rows if needs_directory_lookup(row.person, self._trust.accounts)]
        names = {row.person_id: row.directory_name for row in needing_lookup if row.directory_name}
        missing = [row for row in needing_lookup if not row.directory_name]
        if missing and self._directory is not None:
            usernames = await self._directory.find_usernames([row.person.employee_number for row in missing])
            new_names = {row.person_id: usernames[row.person.employee_number] for row in missing
                     if row.person.employee_number in usernames}  # fmt: skip
            updates = [
                AccountResult(row.person_id, row.revision, done=False, directory_name=new_names[row.person_id])
                for row in missing
                if row.person_id in new_names
            ]
            async with self._work.engine.begin() as connection:
                await pending.save_results(connection, self._trust.vpd, updates)
            names |= new_names
        return names

    def _plan_steps(
        self, rows: Sequence[AccountRow], names: dict[str, str], day: date
    ) -> tuple[list[PlannedStep], list[AccountResult]]:
        policy = self._trust.accounts
        steps: list[PlannedStep] = []
        up_to_date: list[AccountResult] = []
        for row in rows:
            name = names.get(row.person_id, "")
            desired, warnings = build_desired_account(self._trust, row, name, day)
            reactivates = policy.reactivate_on_rehire and not row.is_suspended_externally
            step = next_step(desired, row.seen, reactivates=reactivates)
            if step is None and row.refused in NOT_FOUND_CODES and row.seen is not None and not row.seen.suspended:
                step = AccountStep("update_account", desired)  # another operation could not find it, so search for it
            if step is None or (step.operation == "ensure_account" and row.matched == "asked"):
                closed_on = day if desired.suspended and row.is_suspended_externally else None
                look_on = self._next_check_day(row, name, day)
                up_to_date.append(
                    AccountResult(row.person_id, row.revision, look_on=look_on, closed_on=closed_on, warnings=warnings)
                )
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
            rows, refused = await pending.load_holders(connection, self._trust.vpd, self._work.clock.now(), claims)
        rows = [row for row in rows if row.person_id not in self._linker.unlinking]
        names |= await self._look_up_usernames(rows, day)
        planned, _ = self._plan_steps(rows, names, day)
        return [item for item in planned if swaps.list_releases([item]) & claims], refused

    def _next_check_day(self, row: AccountRow, name: str, day: date) -> date | None:
        """Return the next day on which the account may need to change without any new event."""
        if (needs_directory_lookup(row.person, self._trust.accounts) and not name) or row.is_suspended_externally:
            return day + timedelta(days=1)
        return row.closes_on if row.closes_on is not None and row.closes_on > day else None

    async def _link_existing(self, steps: list[PlannedStep], names: dict[str, str]) -> list[PlannedStep]:
        """Before creating accounts, search for existing ones and adopt those that match."""
        no_account = [row for row, _ in steps if row.seen is None]
        if not no_account:
            return steps
        groups = await self._linker.classify(no_account, names)
        for row, match_record in groups.linked:
            result, updates = await self._linker.adopt(row, match_record)
            async with self._work.unit() as uow:
                look_on = self._next_check_day(row, names.get(row.person_id, ""), self._work.clock.today())
                outcome = self._handle_refused(uow, row, None, result, look_on) if updates is None else updates
                await pending.save_results(uow.connection, self._trust.vpd, [outcome])
        new = {row.person_id for row in groups.new}
        return [(row, step) for row, step in steps if row.seen is not None or row.person_id in new]

    async def _call_lms(self, operation: str, accounts: Sequence[Account]) -> list[OperationResult]:
        if operation == "suspend":
            return await self._accounts.suspend([account.idnumber for account in accounts])
        if operation == "reactivate":
            return await self._accounts.reactivate([account.idnumber for account in accounts])
        if operation == "ensure_account":
            return await self._accounts.ensure_account(accounts)
        return await self._accounts.update_account(accounts)

    async def _record_results(
        self, members: Sequence[PlannedStep], results: Sequence[OperationResult], names: dict[str, str], day: date
    ) -> None:
        conflicts = [
            (row, step.account, result)
            for (row, step), result in zip(members, results, strict=True)
            if step.operation == "ensure_account" and result.status == "rejected" and result.code in CONFLICT_REASONS
        ]
        referred = await self._linker.refer_conflicts(conflicts) if conflicts else set()
        lost = [
            (row, step)
            for (row, step), result in zip(members, results, strict=True)
            if row.seen is not None and result.status == "rejected" and result.code in NOT_FOUND_CODES
        ]
        updates = await self._linker.recover_missing(lost) if lost else []
        referred |= {row.person_id for row, _ in lost}
        async with self._work.unit() as uow:
            for (row, step), result in zip(members, results, strict=True):
                if result.is_successful:
                    updates.append(self._handle_accepted(uow, row, step, result, names, day))
                elif row.person_id not in referred:
                    look_on = self._next_check_day(row, names.get(row.person_id, ""), day)
                    updates.append(self._handle_refused(uow, row, step, result, look_on))
            await pending.save_results(uow.connection, self._trust.vpd, updates)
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
        return AccountResult(
            row.person_id,
            row.revision,
            replace(step.account, lms_id=lms_id),
            done=step.is_final,
            closed_on=day if step.operation == "suspend" else None,
            matched="new" if row.seen is None and row.matched != "own" else None,
            look_on=self._next_check_day(row, names.get(row.person_id, ""), day) if step.is_final else None,
            warnings=build_desired_account(self._trust, row, names.get(row.person_id, ""), day)[1],
        )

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
            created = replace(step.account, email="", fields=(), lms_id=result.lms_id)
        is_suspension = step is not None and step.operation == "suspend"
        if is_suspension:
            look_on = self._work.clock.today() + timedelta(days=1)
        return AccountResult(
            row.person_id, row.revision, created, refused=code, look_on=look_on, released=is_suspension
        )


def build_desired_account(trust: TrustConfig, row: AccountRow, directory_name: str, day: date) -> tuple[Account, str]:
    """Return the desired account and its warning codes."""
    desired = desired_account(trust.vpd, row.person, trust.accounts, day, directory_name)
    owned = preserve_ownership(desired, row.seen, row.matched)
    capabilities = trust.lms.accounts_capabilities
    account, warnings = substitute_refused_values(owned, row.seen, row.person.preferred_name, capabilities)
    return account, " ".join(warnings)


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
