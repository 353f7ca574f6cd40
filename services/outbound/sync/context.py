"""One trust's LMS, as every step of a sync pass needs it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from services.outbound.lms.directory import Directory
from services.outbound.lms.drivers import LmsReaders
from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.mergers import NO_MERGER, MergerPartners
from services.outbound.store.accounts import handover_store
from services.outbound.store.holds import suspension_store
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.linking_port import ExistingJob, ReadsJobs, ReadsLinks
from shared.lms.writer_port import AccountSearchCriteria, Candidate, ListingUnsupportedError

if TYPE_CHECKING:
    from services.outbound.holds.trust_holds import TrustHolds


@dataclass(frozen=True, slots=True)
class SyncContext:
    """A trust with its database and its drivers."""

    work: UnitOfWorkFactory
    trust: TrustConfig
    site: LmsReaders
    directory: Directory | None = None
    partners: MergerPartners = NO_MERGER

    @property
    def holds(self) -> TrustHolds:
        """The trust's holds."""
        from services.outbound.holds.trust_holds import TrustHolds  # noqa: PLC0415

        return TrustHolds(self.work, self.trust)

    async def keep_accounts_open(self) -> int:
        """Put off the suspensions that wait for a merger, and return their number."""
        return await handover_store.keep_accounts_open(self.work, self.trust, self.partners.new_trusts)

    async def note_leaving_dates(self, rows: Sequence[AccountRow]) -> None:
        """Store the leaving dates that these people have in good time."""
        people = [row.person_id for row in rows if row.has_notice or row.person.leaving or row.person.termination_date]
        if people:
            async with self.work.engine.begin() as connection:
                await suspension_store.save_notices(connection, self.trust, self.work.clock.today(), people)

    async def fetch_abilities(self) -> SiteAbilities:
        """Return what the site can do. Messages take the same plugin as links."""
        driver: object = self.site.accounts
        can_link = isinstance(driver, ReadsLinks) and await driver.can_link()
        return SiteAbilities(can_link, can_link and self.site.can_send_messages)

    async def fetch_abilities_for(self, rows: Iterable[AccountRow]) -> SiteAbilities:
        """Save the call if none of these people has an account yet, as only existing accounts depend on it."""
        return await self.fetch_abilities() if any(row.seen for row in rows) else SiteAbilities()

    async def read_accounts(self, keys: Sequence[str]) -> dict[str, Candidate]:
        """Return the accounts with these keys as the LMS holds them now. A driver that cannot read returns none."""
        if not keys:
            return {}
        found = await self.site.accounts.find_candidates([AccountSearchCriteria(key) for key in keys])
        accounts: dict[str, Candidate] = {}
        for key, candidates in zip(keys, found, strict=True):
            for candidate in candidates:
                if candidate.idnumber == key:
                    accounts.setdefault(key, candidate)
        return accounts

    async def read_jobs(self, keys: Sequence[str]) -> dict[str, list[ExistingJob]] | None:
        """Return the jobs of the accounts with these keys, or None if the site cannot list them."""
        driver: object = self.site.jobs
        if isinstance(driver, ReadsJobs):
            with suppress(ListingUnsupportedError):
                jobs: dict[str, list[ExistingJob]] = {key: [] for key in keys}
                for existing in await driver.list_jobs(keys):
                    jobs.get(existing.job.account, []).append(existing)
                return jobs
        return None


class SyncWorker:
    """The base of the classes that work on one trust's LMS."""

    def __init__(self, context: SyncContext) -> None:
        self._context = context
        self._work = context.work
        self._trust = context.trust
        self._site = context.site
        self._vpd, self._accounts = context.trust.vpd, context.site.accounts
