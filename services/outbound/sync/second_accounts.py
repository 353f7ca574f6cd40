"""Finds the second accounts that people have got by signing in, by registering, or from an administrator."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from services.outbound.matching.matcher import get_link_settings
from services.outbound.matching.second_questions import OtherAccounts, SecondAccountQuestions
from services.outbound.matching.stray_accounts import AccountOwner, SecondAccountIndex
from services.outbound.model.accounts import AccountRow
from services.outbound.model.matches import OTHER_ACCOUNT_REASONS, SECOND_ACCOUNT
from services.outbound.rules.accounts.account_values import build_desired_account
from services.outbound.store.accounts import match_store, people_store
from services.outbound.store.outcomes import judgements, news
from services.outbound.store.to_lms import pending
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.survey import publish_match
from shared.db.conditions import check_conditions
from shared.lms.linking_port import SupportsSiteListing
from shared.lms.writer_port import AccountSearchCriteria, ListingUnsupportedError

CONDITIONS: Final = (pending.HAS_CREATED_ACCOUNTS, pending.HAS_WRITTEN_ACCOUNTS, pending.HAS_QUESTIONS)


class SecondAccountFinder(SyncWorker):
    """Asks an operator about people's second accounts. It writes nothing to the LMS.

    Unlike other questions, this holds nothing back: the first account is still maintained, so a leaver is suspended.
    Someone whose account is older than the bridge is asked about only if another account has their number, or their
    name and a recent pass.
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
                reasons = (SECOND_ACCOUNT, *OTHER_ACCOUNT_REASONS)
                asked = set(await match_store.list_asked(connection, self._vpd, reasons))
        index = SecondAccountIndex()
        with suppress(ListingUnsupportedError):
            async for page in self._accounts.list_site_accounts():
                index.add(page)
            if index.trained:
                async with self._work.reading() as connection:
                    index.add_namesakes(await judgements.load_unlinked_passes(connection, self._vpd))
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
        today = self._work.clock.today()
        rows = [row for row in rows if row.seen is not None]
        owners = {owner.row.person_id: owner for owner in self._list_owners(rows)}
        found = {row.person_id: self._find_others(row, owners.get(row.person_id), index) for row in rows}
        concerned = {person_id for person_id, others in found.items() if others.lms_ids} | (asked or set())
        if not concerned:
            return set()
        async with self._work.unit() as uow:
            people = await people_store.lock_people(uow.connection, vpd, sorted(concerned))
            stored = await match_store.load_matches(uow.connection, vpd, sorted(people))
            lms_ids = [lms_id for others in found.values() for lms_id in others.lms_ids]
            linked = await match_store.find_owners(uow.connection, vpd, lms_ids)
            questions = SecondAccountQuestions(get_link_settings(self._trust.accounts), linked, today)
            changes = []
            for row in (row for row in rows if row.person_id in people):
                match, change = stored.get(row.person_id), None
                if match and match.is_linked:
                    change = questions.review_link(row, match, found[row.person_id])
                elif row.person_id in owners:
                    change = questions.review_owner(owners[row.person_id], match, found[row.person_id])
                if change and (asked is not None or change.state == "asked"):
                    changes.append(change)
            await match_store.save_matches(uow.connection, vpd, changes, self._work.clock.now())
            for change in changes:
                if not change.is_linked:
                    # With ``own``, the account does without the values that another holds, and checks them daily.
                    matched = "own" if change.state == "asked" or change.excluded else "new"
                    await match_store.requeue_account(uow.connection, vpd, change.person_id, matched, reset=False)
                publish_match(uow, vpd, change)
            if changes:  # whoever is asked about is not verified
                await news.note_news(uow.connection, vpd, today)
                await news.end_rest(uow.connection, vpd)
        return {change.person_id for change in changes if change.state == "asked"}

    def _find_others(self, row: AccountRow, owner: AccountOwner | None, index: SecondAccountIndex) -> OtherAccounts:
        identified = index.list_accounts(owner) if owner else []
        if self._trust.lms.stores_links:
            identified += index.list_holders(self._vpd, row)
        return OtherAccounts(identified, index.list_by_last_name(self._vpd, row))
