"""Asks an operator about second accounts of people whose account the bridge created.

Unlike other questions, this one holds nothing back: the first account is still maintained, so a leaver is suspended.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from services.outbound.matching.matcher import explain_candidates, get_link_settings
from services.outbound.matching.second_accounts import AccountOwner, SecondAccountIndex
from services.outbound.model.accounts import AccountRow
from services.outbound.model.matches import SECOND_ACCOUNT, StoredMatch
from services.outbound.rules.account_values import build_desired_account
from services.outbound.store import match_store, people_store
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.linking import publish_match
from shared.lms.linking_port import SupportsSiteListing
from shared.lms.writer_port import AccountSearchCriteria, Candidate, ListingUnsupportedError


class SecondAccountFinder(SyncWorker):
    """Finds second accounts in one trust's LMS. It writes nothing there."""

    async def check_refused(self, rows: Sequence[AccountRow]) -> set[str]:
        """Look for the holders of a user name or address that was refused. Return the people with a new question."""
        owners = self._list_owners(rows)
        if not owners:
            return set()
        index = SecondAccountIndex(owners)
        criteria = [
            AccountSearchCriteria(owner.written.idnumber, owner.desired.username, owner.desired.email)
            for owner in owners
        ]
        for accounts in await self._accounts.find_candidates(criteria):
            index.add(accounts)
        return await self._save(owners, index, withdraws=False)

    async def check_site(self) -> None:
        """Compare everyone with all of the site's accounts. A question whose accounts have gone is withdrawn."""
        if not isinstance(self._accounts, SupportsSiteListing):
            return
        owners = [
            owner
            async for rows in people_store.iter_accounts(self._work, self._trust)
            for owner in self._list_owners(rows)
        ]
        if owners:
            index = SecondAccountIndex(owners)
            with suppress(ListingUnsupportedError):
                async for page in self._accounts.list_site_accounts():
                    index.add(page)
                await self._save(owners, index, withdraws=True)

    def _list_owners(self, rows: Sequence[AccountRow]) -> list[AccountOwner]:
        """Leave out linked accounts. Replacing one says that it was never the person's, and withdraws its training."""
        day = self._work.clock.today()
        return [
            AccountOwner(row, row.seen, build_desired_account(self._trust, replace(row, taken={}), day)[0])
            for row in rows
            if row.seen is not None and not row.is_linked
        ]

    async def _save(self, owners: Sequence[AccountOwner], index: SecondAccountIndex, *, withdraws: bool) -> set[str]:
        vpd = self._vpd
        found = {owner.row.person_id: accounts for owner in owners if (accounts := index.list_accounts(owner))}
        async with self._work.unit() as uow:
            open_questions = await match_store.list_asked(uow.connection, vpd, SECOND_ACCOUNT) if withdraws else []
            if not found and not open_questions:
                return set()
            people = await people_store.lock_people(uow.connection, vpd, [*found, *open_questions])
            stored = await match_store.load_matches(uow.connection, vpd, sorted(people))
            lms_ids = [account.lms_id for accounts in found.values() for account in accounts]
            linked = await match_store.find_owners(uow.connection, vpd, lms_ids)
            changes = [
                change
                for owner in owners
                if (key := owner.row.person_id) in people
                and (change := self._plan_match(owner, stored.get(key), found.get(key, ()), linked))
                and (withdraws or change.state == "asked")
            ]
            await match_store.save_matches(uow.connection, vpd, changes, self._work.clock.now())
            for change in changes:
                # With ``own``, the account does without the values that another holds, and checks them daily.
                matched = "own" if change.state == "asked" or change.excluded else "new"
                await match_store.requeue_account(uow.connection, vpd, change.person_id, matched, reset=False)
                publish_match(uow, vpd, change)
        return {change.person_id for change in changes if change.state == "asked"}

    def _plan_match(
        self, owner: AccountOwner, stored: StoredMatch | None, found: Sequence[Candidate], linked: Mapping[str, str]
    ) -> StoredMatch | None:
        """Return the person's match if it has to change."""
        row = owner.row
        match = stored or StoredMatch(row.person_id, row.revision, "new", "", ())
        is_open = (match.state, match.reason) == ("asked", SECOND_ACCOUNT)
        if not is_open and (match.state != "new" or owner.desired.suspended):
            return None
        accounts = tuple(item for item in found if item.lms_id not in match.excluded and item.lms_id not in linked)
        if not accounts:
            return replace(match, state="new", reason="no-candidate", candidates=(), evidence={}) if is_open else None
        if is_open and {item.lms_id for item in accounts} <= {item.lms_id for item in match.candidates}:
            return None
        evidence = explain_candidates(row, accounts, get_link_settings(self._trust.accounts))
        return StoredMatch(
            row.person_id, row.revision, "asked", SECOND_ACCOUNT, accounts, excluded=match.excluded, evidence=evidence
        )
