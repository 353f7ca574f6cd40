"""Carries out a requested reconciliation: read, compare, repair, and read again to verify the repairs.

It runs between sync passes, under the LMS lease, so the bridge writes nothing while the LMS is read and compared.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Final

import msgspec
import structlog

from services.outbound.matching.stray_accounts import SearchResult
from services.outbound.model.accounts import AccountRow
from services.outbound.model.drift import Difference, DifferenceCode, Drift, PersonRecords, Run, RunResult
from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.model.keys import make_idnumber
from services.outbound.rules.drift import ObservedState, decide_drift
from services.outbound.rules.tracking import track
from services.outbound.store.accounts import account_store, people_store
from services.outbound.store.reconciliation import difference_store, observed_store, run_store
from services.outbound.store.reports import entry_store
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.reader import search_lost_accounts
from services.outbound.sync.repairs import Repairer
from services.outbound.sync.survey import SecondAccountFinder
from shared.common.transient_errors import get_error_code
from shared.lms.writer_port import (
    ListingUnsupportedError,
    SupportsAccountListing,
    SupportsDeferredResults,
    SupportsDeletedAccounts,
    SupportsTrainingListing,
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

log = structlog.get_logger(__name__)


class Reconciler(SyncWorker):
    """Reconciles one trust's LMS on request."""

    _reads_jobs = False
    """Whether this round compares jobs. Those of an import may not have arrived yet."""

    async def run_next(self, *, is_dry_run: bool) -> int:
        """Take the next step of the oldest open run of this kind. Return 1, or 0 if there is none."""
        async with self._work.engine.begin() as connection:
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
        result = await self._compare_all(read, active_run)
        started = 0 if run.is_dry_run or self._trust.is_planning else await self._repair(run, result)
        if not (started or run.is_dry_run):  # in the last round, when changed idnumbers have been restored
            await SecondAccountFinder(self._context).check_site()
        async with self._work.engine.begin() as connection:
            await entry_store.prune_acceptances(connection, self._vpd, self._work.clock.today())
            states, codes = await difference_store.count(connection, self._vpd, run.number)
            result = msgspec.structs.replace(result, states=states, codes=codes)
            finished_at = None if started else self._work.clock.now()
            await run_store.save_result(connection, self._vpd, run.number, result, finished_at)
        if not started:
            await self._context.holds.drop_unneeded()
            log.info("reconciliation finished", vpd=self._vpd, count=states.get("repaired", 0))

    async def _repair(self, run: Run, result: RunResult) -> int:
        if not result.accounts_reason:
            await account_store.remember_lms_ids(self._work.engine, self._vpd)
        if run.rounds >= MAX_REPAIR_ROUNDS:
            return 0
        checks = {"accounts", "account details"} if not result.accounts_reason else set()
        checks |= {"training", "expiry"} if not result.training_reason else set()
        checks |= {"jobs"} if self._reads_jobs else set()
        async with self._work.engine.begin() as connection:
            first_checks = checks - await difference_store.list_checks(connection, self._vpd)
            if not await difference_store.has_any(connection, self._vpd):
                await difference_store.add_checks(connection, self._vpd, first_checks)
                return 0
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

    async def _read_accounts(self) -> str:
        """Store the LMS's accounts. Return why they cannot be read, or an empty string."""
        driver = self._site.accounts
        if not isinstance(driver, SupportsAccountListing):
            return f"driver '{self._trust.lms.accounts_driver}' cannot read accounts"
        try:
            pages = driver.list_accounts(make_idnumber(self._vpd, ""))
            await observed_store.store_listing(self._work.engine, self._vpd, "accounts", pages)
        except ListingUnsupportedError as error:
            return str(error)
        return ""

    async def _read_training(self, people: Sequence[str] | None = None) -> str:
        """Store everyone's training, or that of ``people``. Return why it cannot be read, or an empty string."""
        driver: object = self._site.learning
        if not isinstance(driver, SupportsTrainingListing):
            return f"driver '{self._trust.lms.learning_driver}' cannot read training"
        try:
            idnumbers = [make_idnumber(self._vpd, person_id) for person_id in people or ()]
            pages = driver.list_training(make_idnumber(self._vpd, ""), idnumbers)
            await observed_store.store_listing(self._work.engine, self._vpd, "training", pages, people)
        except ListingUnsupportedError as error:
            return str(error)
        return ""

    async def _compare_all(self, read: RunResult, active_run: int) -> RunResult:
        """Compare everyone, store the differences, and return the numbers checked."""
        learning: object = self._site.learning
        has_own = isinstance(learning, SupportsTrainingListing) and learning.lists_lms_completions
        blank = ObservedState(
            not read.accounts_reason, training=None if read.training_reason else (), has_lms_completions=has_own
        )
        accounts = training = 0
        async for rows in people_store.iter_accounts(self._work, self._trust, PAGE_SIZE):
            people = [row.person_id for row in rows]
            async with self._work.reading() as connection:
                records = await people_store.load_records(connection, self._vpd, people)
            page = [(row, records[row.person_id]) for row in rows if row.person_id in records]
            drifts = await self._compare_page(page, blank)
            async with self._work.engine.begin() as connection:
                previous = await difference_store.lock_with_rejections(connection, self._vpd, people)
                if read.accounts_reason:
                    drifts += _list_open_renamings(previous.values())
                current = track(previous, drifts, self._work.clock.now(), active_run)
                await difference_store.replace_all(connection, self._vpd, previous, current)
            accounts += sum(row.seen is not None for row in rows)
            training += sum(_count_training(own, has_own=has_own) for row, own in page if row.seen)
        checked = (None if read.accounts_reason else accounts, None if read.training_reason else training)
        limit = self._trust.reconciliation.get_daily_limit(sum(filter(None, checked)))
        return msgspec.structs.replace(read, limit=limit, accounts=checked[0], training=checked[1])

    async def _compare_page(
        self, page: Sequence[tuple[AccountRow, PersonRecords]], blank: ObservedState
    ) -> list[Drift]:
        lost = {
            row.person_id: row.seen
            for row, own in page
            if blank.has_accounts and row.seen and not (own.observed_account or own.is_disputed)
        }
        searches = dict(zip(lost, await search_lost_accounts(self._accounts, list(lost.values())), strict=True))
        deleted = await self._find_deleted([account.lms_id for account in lost.values() if account.lms_id])
        employed = [row.seen.idnumber for row, own in page if row.seen and not row.seen.suspended and own.jobs]
        jobs = await self._context.read_jobs(employed) if self._reads_jobs else None
        self._reads_jobs, day = jobs is not None, self._work.clock.today()

        def compare_person(row: AccountRow, own: PersonRecords) -> list[Drift]:
            search = searches.get(row.person_id) or SearchResult()
            observed = ObservedState(
                blank.has_accounts,
                own.observed_account if blank.has_accounts else None,
                search.renamed,
                search.lookalikes,
                None if blank.training is None else own.observed_training,
                blank.has_lms_completions,
                row.person_id in lost and lost[row.person_id].lms_id in deleted,
                jobs.get(row.seen.idnumber) if jobs and row.seen else None,
            )
            return decide_drift(self._trust, row, own, observed, day)

        drifts = {row.person_id: compare_person(row, own) for row, own in page}
        doubtful = [
            key
            for key, found in drifts.items()
            if key not in lost and any(drift.code in _NEEDS_FRESH_READ for drift in found)
        ]
        if doubtful:
            await self._read_training(doubtful)
            async with self._work.reading() as connection:
                fresh = await observed_store.load_observed_training(connection, self._vpd, doubtful)
            for row, own in (item for item in page if item[0].person_id in doubtful):
                own.observed_training = fresh.get(row.person_id, [])
                drifts[row.person_id] = compare_person(row, own)
        return [drift for found in drifts.values() for drift in found]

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
