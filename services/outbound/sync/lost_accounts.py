"""Deals with accounts that a sync pass no longer finds by their idnumber."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import structlog

from services.outbound.holds.gate import Admitted, admit
from services.outbound.matching.stray_accounts import is_similar
from services.outbound.model.accounts import AccountResult, AccountRow
from services.outbound.model.changes import AccountChange, Change
from services.outbound.model.drift import DifferenceCode, Drift
from services.outbound.model.holds import HoldKind
from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import Match
from services.outbound.rules.accounts.account_changes import AccountOutcome
from services.outbound.rules.accounts.ownership import keeps_idnumber
from services.outbound.rules.reconciliation.drift import describe_renaming
from services.outbound.rules.reconciliation.repairs import decide_idnumber_repair
from services.outbound.store.accounts import account_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.reconciliation import difference_store
from services.outbound.store.to_lms import delivery_store
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.execute import execute
from services.outbound.sync.linking import AccountLinker
from services.outbound.sync.survey import build_criteria
from shared.lms.writer_port import Account, AccountSearchCriteria, Candidate, SupportsMissingAccountCheck

IDNUMBER_RESTORED: Final = "idnumber-changed"
"""Marks an account whose idnumber has just been restored, until its step is done."""

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class _LostAccount:
    """A step that found no account. ``renaming`` is set if it is among the ``similar`` ones."""

    row: AccountRow
    step: AccountChange
    similar: Sequence[Candidate]
    renaming: Drift | None


class LostAccountFinder(SyncWorker):
    """Searches for one trust's lost accounts."""

    async def check_for_missing(self) -> int:
        """Schedule a search for the accounts that the site cannot find, if asking takes only a call or two.

        Otherwise a changed idnumber is noticed only when the account next needs updating, and until then its owner's
        completions do not reach ESR.
        """
        if not isinstance(self._accounts, SupportsMissingAccountCheck):
            return 0
        async with self._work.reading() as connection:
            people = await people_store.list_written(connection, self._vpd, only_active=True)
        keys = {make_idnumber(self._vpd, person_id): person_id for person_id in people}
        missing = [keys[key] for key in await self._accounts.find_missing_accounts(sorted(keys))]
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.SEARCH, missing, day=self._work.clock.today())
        return len(missing)

    async def recover(self, outcomes: Sequence[AccountOutcome]) -> list[AccountResult]:
        """Restore changed idnumbers, so that the steps can be retried. Directory logins can change them.

        An account that is missing is referred to an operator, unless it only needed suspending.
        """
        if not outcomes:
            return []
        lost = await self._search(outcomes)
        admitted = await admit(self._context.holds, await self._decide_repairs(lost))
        waiting = {change.person_id for change in admitted.waiting}
        restored = await self._restore(admitted)
        linker = AccountLinker(self._context)
        results, questions = [], []
        for account in lost:
            row = account.row
            if row.person_id in restored:
                results.append(AccountResult(row.person_id, row.revision, refused=IDNUMBER_RESTORED, done=False))
            elif row.person_id in waiting or _is_repair_on_hold(row):
                results.append(AccountResult(row.person_id, row.revision, refused="unknown-account"))
            elif account.similar or not _is_closing(account.step):
                match = Match("ask", "account-gone", among=tuple(candidate.lms_id for candidate in account.similar))
                questions.append(linker.explain(row, match, account.similar))
            else:
                closed = replace(account.step.written, suspended=True)
                results.append(AccountResult(row.person_id, row.revision, closed))
        await linker.save_matches(questions)
        return results

    async def _search(self, outcomes: Sequence[AccountOutcome]) -> list[_LostAccount]:
        criteria = [_build_lost_criteria(self._vpd, outcome.row, outcome.last_account) for outcome in outcomes]
        lost = []
        for outcome, candidates in zip(outcomes, await self._accounts.find_candidates(criteria), strict=True):
            # The LMS ID alone is not enough: a restored or rebuilt site may have reassigned it.
            similar = [candidate for candidate in candidates if is_similar(outcome.last_account, candidate)]
            lost.append(_LostAccount(outcome.row, outcome.step, similar, _find_renaming(outcome, similar)))
        return lost

    async def _decide_repairs(self, lost: Sequence[_LostAccount]) -> list[Change[Any]]:
        """Store the renamings as differences and apply the limit of repairs to them, as a reconciliation would."""
        changes, renamings = [], []
        keeps = keeps_idnumber(self._trust, is_imported=False) and self._trust.lms.stores_links
        for account in lost:
            if account.renaming and account.row.seen:
                renamings.append(account.renaming)
                changes.append(decide_idnumber_repair(account.renaming, account.row.seen, keeps_idnumber=keeps))
        if not renamings:
            return []
        async with self._work.engine.begin() as connection:
            await difference_store.add_found(connection, self._vpd, renamings, self._work.clock.now())
            unapproved = await difference_store.load_unapproved(connection, self._vpd)
        proposed = []
        for difference in unapproved:
            if difference.state == "held":
                proposed.append(difference.drift.describe("held"))
            elif difference.drift in renamings:  # what a dry run has found is the next reconciliation's matter
                proposed.append(difference.drift.describe())
        await self._context.holds.apply_limits(HoldKind.REPAIRS, proposed)
        return changes

    async def _restore(self, admitted: Admitted[Change[Any]]) -> set[str]:
        """Return the people whose idnumber has been restored."""
        outcomes = await execute(self._context, admitted)
        restored = {outcome.change.person_id for outcome in outcomes if outcome.result.is_successful}
        attempted = [change.overwrites for change in admitted.changes if change.overwrites]
        async with self._work.engine.begin() as connection:
            await difference_store.delete_drifts(connection, self._vpd, attempted)
            await delivery_store.requeue_for_accounts(connection, self._vpd, sorted(restored))
        if restored:
            log.warning("account idnumber was changed in LMS, restored", vpd=self._vpd, count=len(restored))
        return restored


def _is_closing(step: AccountChange) -> bool:
    return step.written.suspended or step.purpose == "precedes-suspension"


def _find_renaming(outcome: AccountOutcome, similar: Sequence[Candidate]) -> Drift | None:
    row = outcome.row
    if row.refused == IDNUMBER_RESTORED or _is_repair_on_hold(row):  # only once, to avoid an endless loop
        return None
    for candidate in similar:
        if candidate.lms_id and candidate.lms_id == outcome.last_account.lms_id:
            return describe_renaming(row.person_id, outcome.last_account, candidate)
    return None


def _is_repair_on_hold(row: AccountRow) -> bool:
    return any(drift.code is DifferenceCode.IDNUMBER_CHANGED for drift in row.drift)


def _build_lost_criteria(vpd: str, row: AccountRow, seen: Account) -> AccountSearchCriteria:
    """Build search criteria from the account as last seen, ignoring later changes in ESR."""
    criteria = replace(build_criteria(vpd, row), username=seen.username, email=seen.email)
    return replace(criteria, first_name=seen.first_name, last_name=seen.last_name)
