"""Reads the accounts that open questions offer, because people go on using them until someone answers."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from services.outbound.model.keys import make_idnumber
from services.outbound.model.outcomes import UnlinkedAccounts
from services.outbound.store.accounts import match_store
from services.outbound.sync.context import SyncWorker
from shared.lms.writer_port import (
    AccountSearchCriteria,
    Candidate,
    ListingUnsupportedError,
    ObservedTraining,
    SupportsTrainingListing,
)

_Training = Mapping[str, Sequence[ObservedTraining]]


class UnlinkedAccountReader(SyncWorker):
    """Stores nothing, because the accounts may be other people's."""

    async def read(self, passes: Mapping[str, int], *, has_training: bool) -> dict[str, UnlinkedAccounts]:
        """Return what the offered accounts hold now, by person ID. Those that the bridge manages are left out.

        ``passes`` has the LMS's own count for the accounts that have a recent pass.
        """
        async with self._work.reading() as connection:
            questions = await match_store.list_by_state(connection, self._vpd, "asked", None)
        prefix = make_idnumber(self._vpd, "")
        offered = {account.lms_id: account for question in questions for account in question.options}
        current = await self._read_again([item for item in offered.values() if not item.idnumber.startswith(prefix)])
        training = await self._read_training(list(current.values())) if has_training else {}
        unlinked = {}
        for question in questions:
            accounts = [current[account.lms_id] for account in question.options if account.lms_id in current]
            if accounts:
                unlinked[question.person_id] = _describe(accounts, training, passes)
        return unlinked

    async def _read_again(self, accounts: Sequence[Candidate]) -> dict[str, Candidate]:
        if not accounts:
            return {}
        criteria = [AccountSearchCriteria(item.idnumber, item.username, lms_id=item.lms_id) for item in accounts]
        found = await self._accounts.find_candidates(criteria)
        return {
            candidate.lms_id: candidate
            for account, candidates in zip(accounts, found, strict=True)
            for candidate in candidates
            if candidate.lms_id == account.lms_id
        }

    async def _read_training(self, accounts: Sequence[Candidate]) -> _Training:
        """Return the training by ID number. Accounts without one are left out, as are all of Moodle's."""
        driver: object = self._site.learning
        idnumbers = sorted({account.idnumber for account in accounts} - {""})
        if not (idnumbers and isinstance(driver, SupportsTrainingListing) and driver.lists_lms_completions):
            return {}
        training = defaultdict(list)
        try:
            async for page in driver.list_training(make_idnumber(self._vpd, ""), idnumbers):
                for record in page:
                    training[record.idnumber].append(record)
        except ListingUnsupportedError:
            return {}
        return training


def _describe(accounts: Sequence[Candidate], training: _Training, passes: Mapping[str, int]) -> UnlinkedAccounts:
    return UnlinkedAccounts(
        is_in_use=any(not account.suspended and account.last_login != "" for account in accounts),
        training=[record for account in accounts for record in training.get(account.idnumber, ())],
        has_unread_training=any(account.learning_records for account in accounts if account.idnumber not in training),
        passes=sum(passes.get(account.lms_id, 0) for account in accounts),
    )
