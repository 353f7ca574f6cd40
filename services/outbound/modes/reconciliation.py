"""Carries out a requested reconciliation: read, compare, repair, and read again to verify the repairs.

It runs between sync passes, under the LMS lease, so the bridge writes nothing while the LMS is read and compared.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import date
from typing import Final

import msgspec
import structlog

from services.outbound.model.accounts import AccountRow
from services.outbound.model.drift import Difference, DifferenceCode, Drift, PersonRecords, Run, RunResult
from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.model.idnumbers import IdnumberConvention
from services.outbound.model.keys import make_idnumber
from services.outbound.modes.outcomes import OutcomeJudge
from services.outbound.rules.accounts.idnumber_convention import IdnumberTally
from services.outbound.rules.accounts.idnumbers import get_site_idnumber, is_renamed_by_import, observe_idnumber
from services.outbound.rules.accounts.login_emails import (
    has_edited_address,
    has_former_address_again,
    has_reclaimed_address,
    keeps_edited_address,
    may_have_lost_password,
)
from services.outbound.rules.outcomes.tally import OutcomeTally
from services.outbound.rules.reconciliation.drift import ObservedState, decide_drift
from services.outbound.rules.reconciliation.tracking import track
from services.outbound.store.accounts import account_store, convention_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.reconciliation import agreement_store, difference_store, observed_store, run_store
from services.outbound.store.reports import entry_store
from services.outbound.store.to_lms import pending
from services.outbound.sync import second_accounts
from services.outbound.sync.observer import SiteObserver
from services.outbound.sync.reader import search_lost_accounts
from services.outbound.sync.repairs import Repairer
from shared.common.transient_errors import get_error_code
from shared.config import TrustConfig
from shared.db.conditions import check_conditions
from shared.db.engine import autocommit
from shared.db.unit_of_work import UnitOfWork
from shared.events import LmsChecked
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import (
    ListingUnsupportedError,
    SupportsDeferredResults,
    SupportsDeletedAccounts,
)

PAGE_SIZE: Final = 500
"""People compared at a time."""

MAX_REPAIR_ROUNDS: Final = 3
"""An account is restored, then its training; one more round covers what that reveals."""

_NEEDS_FRESH_READ: Final = (
    DifferenceCode.COMPLETION_MISSING,
    DifferenceCode.COMPLETION_RESTORED,
    DifferenceCode.COMPLETION_BACK,
)
"""Learners and administrators work during the read, so the LMS's feed can be ahead of it."""

_OBSERVED_VALUES: Final = ("own_idnumber", "is_imported", "awaits_idnumber")

_CONDITIONS: Final = (
    pending.HAS_DIFFERENCES,
    pending.HAS_ACCEPTANCES,
    pending.HAS_HELD_CHANGES,
    *second_accounts.CONDITIONS,
)

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class _Subject:
    """A person with what they should have, and what the LMS has shown of them so far."""

    row: AccountRow
    records: PersonRecords
    observed: ObservedState

    @property
    def is_lost(self) -> bool:
        """Whether the listing lacks an account that was written."""
        is_absent = self.observed.has_accounts and self.observed.account is None
        return is_absent and self.row.seen is not None and not self.records.is_disputed

    def is_dormant(self, day: date) -> bool:
        """Whether the account is there, but its values and jobs are not compared until it is in use again."""
        if self.row.seen is None or self.is_lost:
            return False
        return self.row.seen.suspended or self.row.is_leaver(day) or self.records.is_disputed


class Reconciler(SiteObserver):
    """Reconciles one trust's LMS on request."""

    _reads_jobs = False
    """Whether this round compares jobs. Those of an import may not have arrived yet."""
    _has_differences = False
    """Whether any difference was stored before this round, or has been found in it."""

    async def run_requested(self) -> int:
        """Take the next step of a run that repairs, or else judge the outcomes again. Return 1, or 0 if idle."""
        return await self.run_next(is_dry_run=False) or await OutcomeJudge(self._context).judge_again()

    async def run_next(self, *, is_dry_run: bool) -> int:
        """Take the next step of the oldest open run of this kind. Return 1, or 0 if there is none."""
        async with autocommit(self._work.engine) as connection:
            run = await run_store.get_open(connection, self._vpd, is_dry_run=is_dry_run)
            if run is None:
                return 0
            if not await run_store.start_attempt(connection, self._vpd, run.number, self._work.clock.now()):
                log.warning("reconciliation abandoned", vpd=self._vpd, code=run.code)
                return 1
            active = await run_store.get_open(connection, self._vpd, is_dry_run=False) if is_dry_run else run
        try:
            await self._run_round(run, active.number if active else 0)
        except Exception as error:
            async with self._work.engine.begin() as connection:
                await run_store.record_failure(connection, self._vpd, run.number, get_error_code(error))
            raise
        return 1

    async def _run_round(self, run: Run, active_run: int) -> None:
        read = RunResult(accounts_reason=await self._read_accounts(), training_reason=await self._read_training())
        self._reads_jobs = self._trust.syncs_jobs and not (
            read.accounts_reason or isinstance(self._site.jobs, SupportsDeferredResults)
        )
        async with self._work.reading() as connection:
            holds = await check_conditions(connection, _CONDITIONS, self._work.clock.now(), self._vpd)
        self._has_differences = holds[pending.HAS_DIFFERENCES]
        may_write = not (run.is_dry_run or self._trust.is_planning)
        judge = OutcomeJudge(self._context)
        outcomes = await judge.begin(read) if may_write else None
        result = await self._compare_all(read, active_run, outcomes, may_write=may_write)
        started = 0
        if may_write:
            started = await self._repair(run, result)
        if outcomes and not started:
            await judge.finish(outcomes)
        if not (started or run.is_dry_run):  # in the last round, when changed idnumbers have been restored
            await second_accounts.SecondAccountFinder(self._context).check_site(holds)
        async with self._work.unit() as uow:
            connection = uow.connection
            if holds[pending.HAS_ACCEPTANCES]:
                await entry_store.prune_acceptances(connection, self._vpd, self._work.clock.today())
            if self._has_differences:
                states, codes = await difference_store.count(connection, self._vpd, run.number)
                result = msgspec.structs.replace(result, states=states, codes=codes)
            finished_at = None if started else self._work.clock.now()
            await run_store.save_result(connection, self._vpd, run.number, result, finished_at)
            if finished_at:
                await self._publish_check(uow, run, result)
        if not started:
            if self._has_differences or holds[pending.HAS_HELD_CHANGES]:
                await self._context.holds.drop_unneeded()
            log.info("reconciliation finished", vpd=self._vpd, count=result.states.get("repaired", 0))

    async def _publish_check(self, uow: UnitOfWork, run: Run, result: RunResult) -> None:
        if result.accounts is None or result.training is None:
            return
        backlog = await agreement_store.count_backlog(uow.connection, self._vpd, self._work.clock.today())
        event = LmsChecked(
            vpd=self._vpd,
            cause=NO_CAUSE,
            at=self._work.clock.now().isoformat(),
            number=run.number,
            accounts=result.accounts,
            training_records=result.training,
            differences=result.outstanding,
            undelivered=backlog.undelivered,
            unconfirmed=backlog.unconfirmed,
        )
        uow.emit(event, run.number)

    async def _repair(self, run: Run, result: RunResult) -> int:
        if not result.accounts_reason:
            await account_store.remember_lms_ids(self._work.engine, self._vpd)
        if run.rounds >= MAX_REPAIR_ROUNDS:
            return 0
        checks = self._list_checks(result)
        async with autocommit(self._work.engine) as connection:
            first_checks = checks - await difference_store.list_checks(connection, self._vpd)
            if not (self._has_differences and await difference_store.has_any(connection, self._vpd)):
                await difference_store.add_checks(connection, self._vpd, first_checks)
                return 0
        async with self._work.engine.begin() as connection:
            await difference_store.approve_follow_ups(connection, self._vpd, run.number)
            proposed = [
                item.drift.describe("held" if item.state == "held" or item.drift.check in first_checks else "new")
                for item in await difference_store.load_unapproved(connection, self._vpd)
            ]
        holds = self._context.holds
        changes = await holds.apply_limits(HoldKind.REPAIRS, proposed, result.limit)
        is_held = any(map(_puts_site_in_doubt, changes))
        await holds.apply_limits(HoldKind.PURGED_TRAINING)
        async with self._work.engine.begin() as connection:
            await difference_store.add_checks(connection, self._vpd, first_checks)
        return await Repairer(self._context, run, has_read_jobs=self._reads_jobs).repair(forgets_accounts=not is_held)

    def _list_checks(self, result: RunResult) -> set[str]:
        checks = set()
        if not result.accounts_reason:
            checks |= {"accounts", "account details"}
        if not result.training_reason:
            checks |= {"training", "expiry", "waivers"}
        if self._reads_jobs:
            checks.add("jobs")
        return checks

    async def _compare_all(
        self, read: RunResult, active_run: int, outcomes: OutcomeTally | None, *, may_write: bool
    ) -> RunResult:
        """Compare everyone, store the differences, and return the numbers checked."""
        has_own = self._lists_own_completions
        accounts = training = 0
        tally = IdnumberTally()
        convention = None
        async for rows in people_store.iter_accounts(self._work, self._trust, PAGE_SIZE):
            people = [row.person_id for row in rows]
            async with self._work.reading() as connection:
                records = await people_store.load_records(connection, self._vpd, people)
            page = [
                _observe(self._trust, row, records[row.person_id], read, has_own=has_own)
                for row in rows
                if row.person_id in records
            ]
            convention = rows[0].convention
            if may_write:
                await self._note_identifiers(page, tally)
            drifts = await self._compare_page(page)
            if outcomes:
                for subject in page:
                    outcomes.add(subject.row, subject.records)
            if drifts or self._has_differences:
                self._has_differences = True
                await self._save_differences(people, page, drifts, read, active_run)
            accounts += sum(row.seen is not None for row in rows)
            training += sum(_count_training(subject.records, has_own=has_own) for subject in page if subject.row.seen)
        if may_write:
            await self._update_convention(tally, convention)
        result = read
        if not read.accounts_reason:
            result = msgspec.structs.replace(result, accounts=accounts)
        if not read.training_reason:
            result = msgspec.structs.replace(result, training=training)
        return msgspec.structs.replace(result, limit=self._trust.reconciliation.get_daily_limit(result.records))

    async def _note_identifiers(self, page: Sequence[_Subject], tally: IdnumberTally) -> None:
        """Count the accounts' idnumbers, and store the idnumbers, user names and addresses that the LMS has changed."""
        changed = {}
        usernames = {}
        addresses = {}
        reclaimed = {}
        locked_out = {}
        today = self._work.clock.today()
        for subject in page:
            row = subject.row
            observed = subject.observed.account
            tally.add(row.person, get_site_idnumber(row))
            if row.is_refreshed:
                changed[row.person_id] = {name: getattr(row.seen, name) for name in _OBSERVED_VALUES}
            if observed and has_former_address_again(row, observed):
                changed[row.person_id] = {**changed.get(row.person_id, {}), "email": observed.email}
            if observed and is_renamed_by_import(self._trust, row, observed):
                usernames[row.person_id] = observed.username
            is_edited = observed and has_edited_address(self._trust, row, observed, today)
            if observed and is_edited and keeps_edited_address(self._trust, row):
                addresses[row.person_id] = observed.email
            if observed and has_reclaimed_address(row, observed):
                reclaimed[row.person_id] = row.has_been_used(observed.last_login)
            if observed and may_have_lost_password(self._trust, row, observed, today):
                locked_out[row.person_id] = True
        if changed or usernames or addresses or reclaimed or locked_out:
            async with self._work.engine.begin() as connection:
                await account_store.apply(connection, self._vpd, Transition.OBSERVE, changed)
                await account_store.apply(connection, self._vpd, Transition.TELL_USERNAME, usernames)
                await account_store.apply(connection, self._vpd, Transition.INVITE_AT_ADDRESS, addresses)
                await account_store.apply(connection, self._vpd, Transition.INVITE_AGAIN, locked_out)
                await account_store.forget_shared_addresses(connection, self._vpd, reclaimed)

    async def _update_convention(self, tally: IdnumberTally, stored: IdnumberConvention | None) -> None:
        convention = tally.find_convention(make_idnumber(self._vpd, ""))
        if convention != stored:
            async with self._work.engine.begin() as connection:
                await convention_store.save_convention(connection, self._vpd, convention)

    async def _save_differences(
        self, people: Sequence[str], page: Sequence[_Subject], drifts: list[Drift], read: RunResult, active_run: int
    ) -> None:
        today = self._work.clock.today()
        dormant = {subject.row.person_id for subject in page if subject.is_dormant(today)}
        async with self._work.engine.begin() as connection:
            previous = await difference_store.lock_with_rejections(connection, self._vpd, people)
            if read.accounts_reason:
                drifts += _list_open_renamings(previous.values())
            current = track(previous, drifts, self._work.clock.now(), active_run, dormant)
            await difference_store.replace_all(connection, self._vpd, previous, current)

    async def _compare_page(self, page: Sequence[_Subject]) -> list[Drift]:
        await self._search_for_lost([subject for subject in page if subject.is_lost])
        await self._read_jobs(page)
        day = self._work.clock.today()
        drifts, doubtful = [], []
        for subject in page:
            found = decide_drift(self._trust, subject.row, subject.records, subject.observed, day)
            if not subject.is_lost and any(drift.code in _NEEDS_FRESH_READ for drift in found):
                doubtful.append(subject)
            else:
                drifts += found
        await self._read_training_again(doubtful)
        for subject in doubtful:
            drifts += decide_drift(self._trust, subject.row, subject.records, subject.observed, day)
        return drifts

    async def _search_for_lost(self, lost: Sequence[_Subject]) -> None:
        accounts = [subject.row.seen for subject in lost if subject.row.seen]
        searches = await search_lost_accounts(self._accounts, accounts)
        deleted = await self._find_deleted([account.lms_id for account in accounts if account.lms_id])
        for subject, account, search in zip(lost, accounts, searches, strict=True):
            subject.observed.renamed = search.renamed
            subject.observed.lookalikes = search.lookalikes
            subject.observed.is_deleted = account.lms_id in deleted

    async def _read_jobs(self, page: Sequence[_Subject]) -> None:
        if not self._reads_jobs:
            return
        employed = {}
        for subject in page:
            account = subject.row.seen
            if account and not account.suspended and subject.records.jobs:
                employed[account.idnumber] = subject
        jobs = await self._context.read_jobs(list(employed))
        self._reads_jobs = jobs is not None
        for idnumber, existing in (jobs or {}).items():
            employed[idnumber].observed.jobs = existing

    async def _read_training_again(self, subjects: Sequence[_Subject]) -> None:
        if not subjects:
            return
        people = [subject.row.person_id for subject in subjects]
        await self._read_training(people)
        async with self._work.reading() as connection:
            fresh = await observed_store.load_observed_training(connection, self._vpd, people)
        for subject in subjects:
            subject.records.observed_training = fresh.get(subject.row.person_id, [])
            subject.observed.training = subject.records.observed_training

    async def _find_deleted(self, lms_ids: Sequence[str]) -> set[str]:
        """Return the accounts that someone deleted. Without the plugin, those that are older than one that survives."""
        if not lms_ids:
            return set()
        if isinstance(self._accounts, SupportsDeletedAccounts):
            with suppress(ListingUnsupportedError):
                return await self._accounts.find_deleted_accounts(lms_ids)
        async with self._work.reading() as connection:
            newest = await people_store.find_newest_survivor(connection, self._vpd)
        return {lms_id for lms_id in lms_ids if lms_id.isdecimal() and int(lms_id) < newest}


def _observe(
    trust: TrustConfig, row: AccountRow, records: PersonRecords, read: RunResult, *, has_own: bool
) -> _Subject:
    observed = ObservedState(has_accounts=not read.accounts_reason, has_lms_completions=has_own)
    if not read.accounts_reason:
        observed.account = records.observed_account
    if not read.training_reason:
        observed.training = records.observed_training
    return _Subject(observe_idnumber(trust, row, observed.account), records, observed)


def _puts_site_in_doubt(repair: HeldChange) -> bool:
    """Whether this may be the wrong site, so that its lack of a leaver's account proves nothing."""
    is_missing_account = repair.subject == DifferenceCode.ACCOUNT_MISSING
    return repair.state == "held" or (repair.state == "rejected" and is_missing_account)


def _list_open_renamings(differences: Iterable[Difference]) -> list[Drift]:
    """A sync pass finds changed idnumbers even on a site whose accounts cannot be listed."""
    drifts = [difference.drift for difference in differences if difference.state in ("found", "held")]
    return [drift for drift in drifts if drift.code is DifferenceCode.IDNUMBER_CHANGED]


def _count_training(records: PersonRecords, *, has_own: bool) -> int:
    copies = sum(delivery.status == "written" for delivery in records.deliveries)
    return copies + (len(records.completions) if has_own else 0)
