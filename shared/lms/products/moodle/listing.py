"""Reads a trust's accounts from Moodle in bulk.

Moodle cannot search by the start of an idnumber, so the listings ask for the accounts that the bridge has written to.
"""

from collections.abc import AsyncIterator, Sequence
from typing import Final

from shared.lms.account_limits import PROTECTED_USERNAMES
from shared.lms.contexts import WriterRecords
from shared.lms.products.moodle.accounts.rows import to_candidate
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.writer_port import Candidate, ListingUnsupportedError

ACCOUNTS_PER_PAGE: Final = 500

MAX_ID_GAP: Final = 5_000
"""The number of consecutive unused IDs, such as those of deleted accounts, that is taken for the end of the site."""


class MoodleListing:
    """Lists one site. Methods can raise LmsUnavailableError, LmsBusyError or LmsMisconfiguredError."""

    def __init__(self, search: MoodleSearch, records: WriterRecords | None) -> None:
        self._search = search
        self._records = records

    async def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of accounts. If several have the same idnumber, only the oldest is listed."""
        idnumbers = await self._list_idnumbers(prefix)
        for first in range(0, len(idnumbers), ACCOUNTS_PER_PAGE):
            batch = idnumbers[first : first + ACCOUNTS_PER_PAGE]
            users = await self._search.by_idnumbers(batch)
            yield [to_candidate(users[idnumber][0]) for idnumber in batch if idnumber in users]

    async def list_site_accounts(self) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of all accounts except the site's own.

        Moodle's search has no paging, so the accounts are fetched by ranges of IDs.
        """
        known_user, own_id = self._search.known_user, await self._search.own_id()
        known = (await self._search.by_idnumbers([known_user]))[known_user]  # fails if accounts are hidden
        first, highest = 1, max(own_id, *(user.id for user in known))
        while first <= highest + MAX_ID_GAP:
            users = await self._search.by_ids(range(first, first + ACCOUNTS_PER_PAGE))
            highest = max([highest, *(user.id for user in users)])
            first += ACCOUNTS_PER_PAGE
            yield [
                to_candidate(user) for user in users if user.id != own_id and user.username not in PROTECTED_USERNAMES
            ]

    async def _list_idnumbers(self, prefix: str) -> list[str]:
        return [idnumber for idnumber in await self._get_records().list_idnumbers() if idnumber.startswith(prefix)]

    def _get_records(self) -> WriterRecords:
        if self._records is None:
            raise ListingUnsupportedError("The Moodle driver was created without the bridge's records of the trust.")
        return self._records
