"""Carries out a requested reconciliation: read, compare, repair, and read again to verify the repairs.

It runs between sync passes, under the LMS lease, so the bridge writes nothing while the LMS is read and compared.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import msgspec
import structlog

from services.outbound.accounts.second_accounts import SecondAccountFinder
from services.outbound.accounts.steps import build_desired_account, list_lms_owned
from services.outbound.desired_state import make_idnumber
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.reconciliation import (
    difference_store,
    entries,
    guard,
    lost_accounts,
    observed_store,
    runs,
    state_store,
)
from services.outbound.reconciliation.changes import Change, DifferenceCode
from services.outbound.reconciliation.comparison import DesiredState, ObservedState, WrittenState, compare
from services.outbound.reconciliation.lost_accounts import SearchResult
from services.outbound.reconciliation.repairs import Repairer
from services.outbound.reconciliation.runs import Run, RunResult
from services.outbound.reconciliation.state_store import PersonRecords
from services.outbound.reconciliation.tracking import track
from shared.common.transient_errors import get_error_code
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.writer_port import ListingUnsupportedError, SupportsAccountListing, SupportsTrainingListing

PAGE_SIZE: Final = 250
"""People compared at a time."""

MAX_REPAIR_ROUNDS: Final = 3
"""An account is restored, then its training; one more round covers what that reveals."""

_NEEDS_FRESH_READ: Final = (
    DifferenceCode.COMPLETION_MISSING,
    DifferenceCode.COMPLETION_RESTORED,
    DifferenceCode.COMPLETION_BACK,
)
"""Learners and administrators work during the read, so the LMS's feed can be ahead of it."""

_NOT_SEARCHED: Final = SearchResult()

log = structlog.get_logger(__name__)


class LmsChecker:
    """Reconciles one trust's LMS on request."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig, site: LmsDrivers) -> None:
        self._work = work
        self._trust = trust
        self._vpd = trust.vpd
        self._site = site

    async def run_next(self, *, is_dry_run: bool) -> int:
        """Take the next step of the oldest open run of this kind. Return 1, or 0 if there is none."""
        async with self._work.engine.begin() as connection:
            run = await runs.get_open(connection, self._vpd, is_dry_run=is_dry_run)
            if run is None:
                return 0
            if not await runs.start_attempt(connection, self._vpd, run.number, self._work.clock.now()):
                log.warning("reconciliation abandoned", vpd=self._vpd, code=run.code)
                return 1
            active = await runs.get_open(connection, self._vpd, is_dry_run=False) if is_dry_run else run
        try:
            await self._run_round(run, active.number if active else 0)
        except Exception as error:
            async with self._work.engine.begin() as connection:
                await runs.record_failure(connection, self._vpd, run.number, get_error_code(error))
            raise
        return 1

    async def _run_round(self, run: Run, active_run: int) -> None:
        read = RunResult(accounts_reason=await self._read_accounts(), training_reason=await self._read_training())
        result = await self._compare_all(read, active_run)
        started = 0 if run.is_dry_run or self._trust.is_planning else await self._repair(run, result)
        if not (started or run.is_dry_run):  # in the last round, when changed idnumbers have been restored
            await SecondAccountFinder(self._work, self._trust, self._site.accounts).check_site()
        async with self._work.engine.begin() as connection:
            await entries.prune_acceptances(connection, self._vpd, self._work.clock.today())
            states, codes = await difference_store.count(connection, self._vpd, run.number)
            result = msgspec.structs.replace(result, states=states, codes=codes)
            await runs.save_result(
                connection, self._vpd, run.number, result, None if started else self._work.clock.now()
            )
        if not started:
            log.info("reconciliation finished", vpd=self._vpd, count=states.get("repaired", 0))

    async def _repair(self, run: Run, result: RunResult) -> int:
        if not result.accounts_reason:
            await observed_store.remember_lms_ids(self._work.engine, self._vpd)
        if run.rounds >= MAX_REPAIR_ROUNDS:
            return 0
        async with self._work.engine.begin() as connection:
            if not await difference_store.has_any(connection, self._vpd):
                return 0
            day = self._work.clock.today()
            is_admitted = await guard.admit_repairs(connection, self._vpd, run.number, day, result.limit)
        repairer = Repairer(self._work, self._trust, self._site, run.number)
        if is_admitted:
            await repairer.forget_unneeded_accounts()
        return await repairer.repair(is_first_round=not run.rounds)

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
        accounts, training, after = 0, 0, ""
        while True:
            async with self._work.reading() as connection:
                page = await state_store.load_page(connection, self._vpd, after, PAGE_SIZE)
            if not page:
                break
            changes = await self._compare_page(page, blank)
            async with self._work.engine.begin() as connection:
                people = [records.row.person_id for records in page]
                previous = await difference_store.lock_for_people(connection, self._vpd, people)
                current = track(previous, changes, self._work.clock.now(), active_run)
                await difference_store.replace_all(connection, self._vpd, previous, current)
            written = [records for records in page if records.row.seen is not None]
            accounts += len(written)
            training += sum(_count_training(records, has_own=has_own) for records in written)
            if len(page) < PAGE_SIZE:
                break
            after = people[-1]
        checked = {
            "accounts": None if read.accounts_reason else accounts,
            "training": None if read.training_reason else training,
        }
        limit = self._trust.reconciliation.get_daily_limit(sum(filter(None, checked.values())))
        return msgspec.structs.replace(read, limit=limit, **checked)

    async def _compare_page(self, page: Sequence[PersonRecords], blank: ObservedState) -> list[Change]:
        lost = {
            records.row.person_id: records.row.seen
            for records in page
            if blank.has_accounts and records.row.seen and not records.observed_account and not records.is_disputed
        }
        searches = dict(zip(lost, await lost_accounts.search(self._site.accounts, list(lost.values())), strict=True))
        changes = {
            records.row.person_id: self._compare(records, blank, searches.get(records.row.person_id, _NOT_SEARCHED))
            for records in page
        }
        doubtful = [
            person_id
            for person_id, found in changes.items()
            if person_id not in lost and any(change.code in _NEEDS_FRESH_READ for change in found)
        ]
        if doubtful:
            await self._read_training(doubtful)
            async with self._work.reading() as connection:
                fresh = await state_store.load_observed_training(connection, self._vpd, doubtful)
            for records in page:
                if (person_id := records.row.person_id) in doubtful:
                    reread = replace(records, observed_training=fresh.get(person_id, []))
                    changes[person_id] = self._compare(reread, blank, _NOT_SEARCHED)
        return [change for found in changes.values() for change in found]

    def _compare(self, records: PersonRecords, blank: ObservedState, search: SearchResult) -> list[Change]:
        row = records.row
        account, _ = build_desired_account(self._trust, row, row.directory_name, self._work.clock.today())
        lms_owned = set(list_lms_owned(self._trust, row))
        if not row.person.email or row.person.has_home_email or account.email != row.person.email:
            lms_owned.add("email")  # whatever an administrator enters may be better than what ESR has
        return compare(
            DesiredState(row.person_id, account, records.deliveries, records.completions, records.removed),
            WrittenState(row.seen, lms_owned, row.closed_on is not None, records.is_disputed),
            ObservedState(
                blank.has_accounts,
                records.observed_account if blank.has_accounts else None,
                search.renamed,
                search.lookalikes,
                None if blank.training is None else records.observed_training,
                blank.has_lms_completions,
            ),
        )


def _count_training(records: PersonRecords, *, has_own: bool) -> int:
    copies = sum(delivery.status == "written" for delivery in records.deliveries)
    return copies + (len(records.completions) if has_own else 0)
