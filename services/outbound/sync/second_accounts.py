"""Finds the second accounts that people have got by signing in, by registering, or from an administrator."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from services.outbound.matching.matcher import explain_candidates, get_link_settings
from services.outbound.matching.stray_accounts import AccountOwner, SecondAccountIndex
from services.outbound.model.accounts import AccountRow
from services.outbound.model.matches import DOUBTFUL_LINK, NUMBER_MOVED, SECOND_ACCOUNT, StoredMatch
from services.outbound.rules.accounts.account_values import build_desired_account
from services.outbound.store.accounts import match_store, people_store
from services.outbound.store.to_lms import pending
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.survey import publish_match
from shared.db.conditions import check_conditions
from shared.lms.linking_port import SupportsSiteListing
from shared.lms.writer_port import AccountSearchCriteria, Candidate, ListingUnsupportedError

CONDITIONS: Final = (pending.HAS_CREATED_ACCOUNTS, pending.HAS_WRITTEN_ACCOUNTS, pending.HAS_QUESTIONS)

_NAMES: Final = frozenset({"first_name", "last_name"})


class SecondAccountFinder(SyncWorker):
    """Asks an operator about people's second accounts. It writes nothing to the LMS.

    Unlike other questions, this holds nothing back: the first account is still maintained, so a leaver is suspended.
    Someone whose account is older than the bridge is asked about only if another account has their number.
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
        return await self._save([owner.row for owner in owners], index, None)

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
            if not holds[
                pending.HAS_WRITTEN_ACCOUNTS if self._trust.lms.stores_links else pending.HAS_CREATED_ACCOUNTS
            ]:
                return
            if holds[pending.HAS_QUESTIONS]:
                asked = set(await match_store.list_asked(connection, self._vpd, (SECOND_ACCOUNT, NUMBER_MOVED)))
        index = SecondAccountIndex()
        with suppress(ListingUnsupportedError):
            async for page in self._accounts.list_site_accounts():
                index.add(page)
            if index.strays or asked:
                async for rows in people_store.iter_accounts(self._work, self._trust):
                    await self._save(rows, index, asked & {row.person_id for row in rows})

    def _list_owners(self, rows: Sequence[AccountRow]) -> list[AccountOwner]:
        """Return the people whose account the bridge created."""
        day = self._work.clock.today()
        return [
            AccountOwner(row, row.seen, build_desired_account(self._trust, replace(row, taken={}), day)[0])
            for row in rows
            if row.seen is not None and not row.is_linked
        ]

    async def _save(self, rows: Sequence[AccountRow], index: SecondAccountIndex, asked: set[str] | None) -> set[str]:
        """The open questions in ``asked`` may be withdrawn. Without it, questions are only added."""
        vpd = self._vpd
        rows = [row for row in rows if row.seen is not None]
        owners = {owner.row.person_id: owner for owner in self._list_owners(rows)}
        holders = {row.person_id: index.list_holders(vpd, row) if self._trust.lms.stores_links else [] for row in rows}
        found = holders | {
            person_id: list({item.lms_id: item for item in (*index.list_accounts(owner), *holders[person_id])}.values())
            for person_id, owner in owners.items()
        }
        concerned = {person_id for person_id, accounts in found.items() if accounts} | (asked or set())
        if not concerned:
            return set()
        async with self._work.unit() as uow:
            people = await people_store.lock_people(uow.connection, vpd, sorted(concerned))
            stored = await match_store.load_matches(uow.connection, vpd, sorted(people))
            lms_ids = [account.lms_id for accounts in found.values() for account in accounts]
            linked = await match_store.find_owners(uow.connection, vpd, lms_ids)
            changes = []
            for row in (row for row in rows if row.person_id in people):
                match, change = stored.get(row.person_id), None
                if match and match.is_linked:
                    change = self._plan_moved_number(row, match, holders[row.person_id], linked)
                elif row.person_id in owners:
                    change = self._plan_match(owners[row.person_id], match, found[row.person_id], linked)
                if change and (asked is not None or change.state == "asked"):
                    changes.append(change)
            await match_store.save_matches(uow.connection, vpd, changes, self._work.clock.now())
            for change in changes:
                if not change.is_linked:
                    # With ``own``, the account does without the values that another holds, and checks them daily.
                    matched = "own" if change.state == "asked" or change.excluded else "new"
                    await match_store.requeue_account(uow.connection, vpd, change.person_id, matched, reset=False)
                publish_match(uow, vpd, change)
        return {change.person_id for change in changes if change.state == "asked"}

    def _plan_moved_number(
        self, row: AccountRow, match: StoredMatch, holders: Sequence[Candidate], linked: Mapping[str, str]
    ) -> StoredMatch | None:
        """Return a linked person's match if it has to change."""
        is_open = match.reason == NUMBER_MOVED
        if not is_open and (match.reason == DOUBTFUL_LINK or row.is_leaver(self._work.clock.today())):
            return None
        # An operator who chose the present account has seen the others that had the number then.
        shown = {} if is_open else {item.lms_id: item.lms_idnumber for item in match.candidates}
        excluded = {*match.excluded, *(item.lms_id for item in holders if shown.get(item.lms_id) == item.lms_idnumber)}
        others = [item for item in holders if item.lms_id not in excluded and item.lms_id not in linked]
        evidence = explain_candidates(row, others, get_link_settings(self._trust.accounts))
        accounts = [item for item in others if not _NAMES.issubset(evidence[item.lms_id].differs)]
        if not accounts:
            return match.drop_question("") if is_open else None
        if is_open and {item.lms_id for item in accounts} == {item.lms_id for item in match.options}:
            return None
        link = match.drop_question(NUMBER_MOVED)
        return replace(
            link,
            state="asked",
            candidates=(*link.candidates, *accounts),
            excluded=tuple(sorted(excluded)),
            evidence={**match.evidence, **evidence},
        )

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
