"""Finds the second accounts that people have got by signing in or registering."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from services.outbound.matching.matcher import explain_candidates, get_link_settings
from services.outbound.matching.stray_accounts import AccountOwner, SecondAccountIndex
from services.outbound.model.accounts import AccountRow
from services.outbound.model.matches import SECOND_ACCOUNT, StoredMatch
from services.outbound.rules.accounts.account_values import build_desired_account
from services.outbound.store.accounts import match_store, people_store
from services.outbound.store.to_lms import pending
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.survey import publish_match
from shared.db.conditions import check_conditions
from shared.lms.linking_port import SupportsSiteListing
from shared.lms.writer_port import AccountSearchCriteria, Candidate, ListingUnsupportedError

CONDITIONS: Final = (pending.HAS_CREATED_ACCOUNTS, pending.HAS_QUESTIONS)


class SecondAccountFinder(SyncWorker):
    """Asks an operator about second accounts of people whose account the bridge created. It writes nothing to the LMS.

    Unlike other questions, this holds nothing back: the first account is still maintained, so a leaver is suspended.
    """

    async def check_refused(self, rows: Sequence[AccountRow]) -> set[str]:
        """Look for the holders of a user name or address that was refused. Return the people with a new question."""
        owners = self._list_owners(rows)
        if not owners:
            return set()
        index = SecondAccountIndex()
        criteria = [
            AccountSearchCriteria(owner.written.idnumber, owner.desired.username, owner.desired.email)
            for owner in owners
        ]
        for accounts in await self._accounts.find_candidates(criteria):
            index.add(accounts)
        return await self._save(owners, index, None)

    async def check_site(self, holds: Mapping[str, bool] | None = None) -> None:
        """Compare everyone with all of the site's accounts. A question whose accounts have gone is withdrawn.

        ``holds`` answers ``CONDITIONS``, if the caller has just checked them.
        """
        if not isinstance(self._accounts, SupportsSiteListing):
            return
        asked: set[str] = set()
        async with self._work.reading() as connection:
            if holds is None:
                holds = await check_conditions(connection, CONDITIONS, self._work.clock.now(), self._vpd)
            if not holds[pending.HAS_CREATED_ACCOUNTS]:
                return
            if holds[pending.HAS_QUESTIONS]:
                asked = set(await match_store.list_asked(connection, self._vpd, SECOND_ACCOUNT))
        index = SecondAccountIndex()
        with suppress(ListingUnsupportedError):
            async for page in self._accounts.list_site_accounts():
                index.add(page)
            if index.strays or asked:
                async for rows in people_store.iter_accounts(self._work, self._trust):
                    await self._save(self._list_owners(rows), index, asked & {row.person_id for row in rows})

    def _list_owners(self, rows: Sequence[AccountRow]) -> list[AccountOwner]:
        """Leave out linked accounts. Replacing one says that it was never the person's, and withdraws its training."""
        day = self._work.clock.today()
        return [
            AccountOwner(row, row.seen, build_desired_account(self._trust, replace(row, taken={}), day)[0])
            for row in rows
            if row.seen is not None and not row.is_linked
        ]

    async def _save(
        self, owners: Sequence[AccountOwner], index: SecondAccountIndex, asked: set[str] | None
    ) -> set[str]:
        """The open questions in ``asked`` may be withdrawn. Without it, questions are only added."""
        vpd = self._vpd
        found = {}
        lms_ids = []
        for owner in owners:
            accounts = index.list_accounts(owner)
            if accounts:
                found[owner.row.person_id] = accounts
                lms_ids += [account.lms_id for account in accounts]
        if not (found or asked):
            return set()
        async with self._work.unit() as uow:
            people = await people_store.lock_people(uow.connection, vpd, [*found, *(asked or ())])
            stored = await match_store.load_matches(uow.connection, vpd, sorted(people))
            linked = await match_store.find_owners(uow.connection, vpd, lms_ids)
            changes = []
            for owner in owners:
                person_id = owner.row.person_id
                if person_id not in people:
                    continue
                change = self._plan_match(owner, stored.get(person_id), found.get(person_id, ()), linked)
                if change and (asked is not None or change.state == "asked"):
                    changes.append(change)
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
