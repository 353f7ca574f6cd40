"""Reads a trust's accounts and training in bulk, and stores them as the observed state."""

from collections.abc import Sequence

from services.outbound.model.keys import make_idnumber
from services.outbound.store.reconciliation import observed_store
from services.outbound.sync.context import SyncWorker
from shared.lms.writer_port import ListingUnsupportedError, SupportsAccountListing, SupportsTrainingListing


class SiteObserver(SyncWorker):
    """The base of the workers that compare the LMS with ESR."""

    @property
    def _lists_own_completions(self) -> bool:
        learning: object = self._site.learning
        return isinstance(learning, SupportsTrainingListing) and learning.lists_lms_completions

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
