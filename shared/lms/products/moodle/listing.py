"""Reads a trust's accounts and the bridge's ratings from Moodle in bulk.

Moodle cannot search by the start of an idnumber, so the listings ask for the accounts and competencies that the bridge
has written to.
"""

from collections.abc import AsyncIterator, Iterator, Sequence
from itertools import islice, product
from typing import Final

from shared.errors import LmsUnavailableError
from shared.lms.account_limits import PROTECTED_USERNAMES
from shared.lms.contexts import WriterRecords
from shared.lms.products.moodle.accounts.rows import to_candidate
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.learning.notes import Note, drop_corrected, parse_notes
from shared.lms.products.moodle.plugin_client import FUNCTION, MoodlePlugin
from shared.lms.products.moodle.settings import MoodleSettings
from shared.lms.writer_port import Candidate, ListingUnsupportedError, ObservedTraining

ACCOUNTS_PER_PAGE: Final = 500

MAX_ID_GAP: Final = 5_000
"""The number of consecutive unused IDs, such as those of deleted accounts, that is taken for the end of the site."""

RATINGS_PER_PAGE: Final = 5_000
"""Pairs of account and competency in one call. Most have no rating, and cost Moodle no query of their own."""


class MoodleListing:
    """Lists one site. Methods can raise LmsUnavailableError, LmsBusyError or LmsMisconfiguredError."""

    def __init__(
        self, search: MoodleSearch, plugin: MoodlePlugin, settings: MoodleSettings, records: WriterRecords | None
    ) -> None:
        self._search = search
        self._plugin = plugin
        self._settings = settings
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

    async def list_training(self, prefix: str, idnumbers: Sequence[str]) -> AsyncIterator[Sequence[ObservedTraining]]:
        """Yield pages of the ratings that the bridge wrote. Raises ListingUnsupportedError without the plugin."""
        if not await self._plugin.is_available():
            raise ListingUnsupportedError(
                "Moodle's own web services return one rating per call. Install the ESR Bridge plugin for Moodle, and "
                f"add the function {FUNCTION} to the bridge's external service."
            )
        competencies = {*await self._get_records().list_certifications(), self._settings.evidence_competency} - {""}
        pairs = product(idnumbers or await self._list_idnumbers(prefix), sorted(competencies))
        while batch := list(islice(pairs, RATINGS_PER_PAGE)):
            queries = [{"user": idnumber, "competency": competency} for idnumber, competency in batch]
            rows = await self._plugin.request("ratings", queries, framework=self._settings.framework)
            if rows is None:
                raise LmsUnavailableError("Moodle did not respond to a ratings lookup")
            yield [
                record
                for (idnumber, competency), row in zip(batch, rows, strict=True)
                for record in _to_records(idnumber, competency, parse_notes(row["notes"]))
            ]

    async def _list_idnumbers(self, prefix: str) -> list[str]:
        return [idnumber for idnumber in await self._get_records().list_idnumbers() if idnumber.startswith(prefix)]

    def _get_records(self) -> WriterRecords:
        if self._records is None:
            raise ListingUnsupportedError("The Moodle driver was created without the bridge's records of the trust.")
        return self._records


def _to_records(idnumber: str, competency: str, notes: Sequence[Note]) -> Iterator[ObservedTraining]:
    """Yield a record for each day. ``notes`` are newest first, and the newest has the right expiry."""
    newest = {(note.reference, note.completed): note for note in reversed(notes)}
    # Only the latest certification can be written again, because an earlier one would hide it.
    latest = max((note.completed for note in drop_corrected(notes) if not note.reference), default="")
    for note in newest.values():
        yield ObservedTraining(
            idnumber,
            "evidence" if note.reference else "certification",
            note.reference or competency,
            note.completed,
            note.expires if note.reference or note.completed == latest else "",
            origin="bridge",
        )
