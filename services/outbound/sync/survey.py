"""Reads a site's accounts and a trust's people, to find each person's existing account."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from time import monotonic
from typing import Final

from services.outbound.matching.matcher import (
    Claimant,
    explain_candidates,
    get_link_settings,
    has_bridge_idnumber,
    match_people,
)
from services.outbound.model.accounts import AccountRow
from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import Match, StoredMatch
from services.outbound.store.accounts import handover_store, match_store, people_store
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.reader import AccountReader
from shared import events
from shared.common.json_types import Json
from shared.db.unit_of_work import UnitOfWork
from shared.events import Person
from shared.events.terms import NO_CAUSE
from shared.identity import Evidence
from shared.lms.linking_port import SupportsSiteListing
from shared.lms.writer_port import AccountSearchCriteria, Candidate, ListingUnsupportedError

MAX_AGE_SECONDS: Final = 600.0


class SiteSurvey(SyncWorker):
    """One reading of a site, and the matches made from it. It serves the batches of one burst of work.

    A site that cannot be listed is searched for each batch instead. The links of the people in ``reconsidered`` are
    ignored, so that they are matched afresh. The accounts of a merger's old trusts may be claimed too.
    """

    def __init__(self, context: SyncContext, reconsidered: Collection[str] = ()) -> None:
        super().__init__(context)
        self._reconsidered_keys = {make_idnumber(self._vpd, person_id) for person_id in reconsidered}
        self._started = monotonic()
        self._results: dict[tuple[str, int, tuple[str, ...]], Match] = {}
        """By person ID, revision and excluded accounts."""
        self._is_listed: bool | None = None
        self.accounts: dict[str, Candidate] = {}
        """The accounts read so far, by LMS ID."""
        self.former: dict[str, Person] = {}
        """The old trusts' people, by the keys of their accounts."""

    @property
    def is_expired(self) -> bool:
        """Whether the site should be read again."""
        return monotonic() - self._started > MAX_AGE_SECONDS

    def is_claimable(self, account: Candidate) -> bool:
        """Whether the account is nobody's yet, or belongs to a trust that is merging into this one."""
        return not has_bridge_idnumber(account) or account.idnumber in self.former

    def explain(self, row: AccountRow, account: Candidate) -> Evidence:
        """Return the evidence for and against one account."""
        return explain_candidates(row, [account], get_link_settings(self._trust.accounts), self.former)[account.lms_id]

    async def read_accounts(self, rows: Sequence[AccountRow]) -> bool:
        """Read the accounts that may belong to these people, and return whether the whole site has been read."""
        if self._is_listed is None:
            self._is_listed = await self._list_site()
            old_trusts = self._context.partners.old_trusts
            async with self._work.reading() as connection:
                owners = await handover_store.load_former_owners(connection, self._vpd, old_trusts)
            self.former = {key: owner.person for key, owner in owners.items()}
        if not self._is_listed and rows:
            criteria = [build_criteria(self._vpd, row) for row in rows]
            criteria += [
                replace(search, last_name=row.person.previous_last_name)
                for row, search in zip(rows, criteria, strict=True)
                if row.person.previous_last_name
            ]
            for found in await self._accounts.find_candidates(criteria):
                self.accounts |= {account.lms_id: account for account in found}
        return self._is_listed

    async def match(
        self, rows: Sequence[AccountRow], stored: Mapping[str, StoredMatch], *, is_forced: bool = False
    ) -> list[Match]:
        """Return the match of each of these people, taking everyone else's claims into account.

        With ``is_forced``, the site is read and its unmatched accounts are stored even if there are no people.
        """
        keys = [_to_result_key(row, stored) for row in rows]
        if is_forced or not all(key in self._results for key in keys):
            await self._match_everyone(rows, stored)
        return [self._results[key] for key in keys]

    async def _list_site(self) -> bool:
        if not isinstance(self._accounts, SupportsSiteListing):
            return False
        try:
            async for page in self._accounts.list_site_accounts():
                self.accounts |= {account.lms_id: account for account in page}
        except ListingUnsupportedError:
            return False
        return True

    async def _match_everyone(self, batch: Sequence[AccountRow], batch_matches: Mapping[str, StoredMatch]) -> None:
        vpd = self._vpd
        add_usernames = AccountReader(self._context).add_usernames
        batch = await add_usernames(batch)
        in_batch = {row.person_id: row for row in batch}
        is_listed = await self.read_accounts(batch)
        async with self._work.reading() as connection:
            stored = await match_store.load_claims(connection, vpd) | dict(batch_matches)
            holders = {match.lms_id: make_idnumber(vpd, match.person_id) for match in stored.values() if match.lms_id}
            has_rivals = any(key in holders or self.is_claimable(item) for key, item in self.accounts.items())
            everyone = await people_store.load_everyone(connection, vpd, in_batch) if has_rivals else {}
        waiting = [row for key, row in everyone.items() if is_listed and not row.matched and key not in in_batch]
        for first in range(0, len(waiting), self._trust.lms.rows):
            page = await add_usernames(waiting[first : first + self._trust.lms.rows])
            everyone |= {row.person_id: row for row in page}
        rows = list((everyone | in_batch).values())
        claimants = [
            Claimant(
                make_idnumber(vpd, row.person_id),
                row.person,
                row.directory_name,
                _to_result_key(row, stored)[2],
                _list_merged(row.person, everyone),
            )
            for row in rows
        ]
        holders = {lms_id: key for lms_id, key in holders.items() if key not in self._reconsidered_keys}
        accounts = [self._hide_reconsidered_link(account) for account in self.accounts.values()]
        settings = get_link_settings(self._trust.accounts)
        matches = await asyncio.to_thread(match_people, claimants, accounts, settings, holders, self.former)
        results = [(row, matches[claimant.key]) for row, claimant in zip(rows, claimants, strict=True)]
        self._results = {
            _to_result_key(row, stored): match for row, match in results if is_listed or row.person_id in in_batch
        }
        if is_listed:
            await self._save_unmatched(accounts, results, holders)

    def _hide_reconsidered_link(self, account: Candidate) -> Candidate:
        if account.idnumber in self._reconsidered_keys:
            return replace(account, idnumber=account.lms_idnumber, own_idnumber=None)
        return account

    async def _save_unmatched(
        self, accounts: Sequence[Candidate], results: Sequence[tuple[AccountRow, Match]], holders: Collection[str]
    ) -> None:
        taken = {*holders, *(match.lms_id for _, match in results)}
        leavers = {
            lms_id: row.person_id for row, match in results if row.person.state == "leaver" for lms_id in match.among
        }
        unmatched = [
            (account, leavers.get(account.lms_id, ""))
            for account in accounts
            if account.lms_id not in taken and not has_bridge_idnumber(account)
        ]
        async with self._work.engine.begin() as connection:
            await match_store.replace_unmatched(connection, self._vpd, unmatched)


def build_criteria(vpd: str, row: AccountRow) -> AccountSearchCriteria:
    """Return everything by which a driver can search for a person's account."""
    person = row.person
    return AccountSearchCriteria(
        idnumber=make_idnumber(vpd, row.person_id),
        username=row.directory_name,
        email=person.email,
        first_name=person.first_name,
        last_name=person.last_name,
        employee_number=person.employee_number,
        ni_number=person.ni_number,
        birth_date=person.birth_date,
    )


def _to_result_key(row: AccountRow, stored: Mapping[str, StoredMatch]) -> tuple[str, int, tuple[str, ...]]:
    return row.person_id, row.revision, stored[row.person_id].excluded if row.person_id in stored else ()


def publish_match(uow: UnitOfWork, vpd: str, match: StoredMatch) -> None:
    """Publish a question or a link."""
    about: Json = {"vpd": vpd, "cause": NO_CAUSE, "person_id": match.person_id, "revision": match.revision}
    if match.state == "asked":
        question = events.PersonMatchNeeded(**about, reason=match.reason, candidates=len(match.candidates))
        uow.emit(question, match.person_id, match.revision, match.reason)
    elif match.state == "chosen":
        uow.emit(events.PersonLinked(**about, decided_by=match.reason), match.person_id, match.revision)


def _list_merged(person: Person, everyone: Mapping[str, AccountRow]) -> tuple[Person, ...]:
    merged = [link.person_id for link in person.links if (link.purpose, link.state) == ("duplicate", "active")]
    return tuple(everyone[person_id].person for person_id in merged if person_id in everyone)
