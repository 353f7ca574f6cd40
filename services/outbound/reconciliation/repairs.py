"""Makes the repairs that have passed the guard.

Accounts and copies of ESR's training are queued for the ordinary sync passes. What those passes do not know of, such as
the LMS's own completions, is sent from here.
"""

from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from typing import Final

from services.outbound.accounts.driver_calls import reattach
from services.outbound.accounts.linking import AccountLinker
from services.outbound.accounts.match_store import MatchAttempt
from services.outbound.accounts.matching import Match
from services.outbound.accounts.pending import load_last_accepted
from services.outbound.desired_state import make_idnumber
from services.outbound.learning.sync import EXPIRED_CODES
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.reconciliation import difference_store, lost_accounts, repair_store
from services.outbound.reconciliation.changes import Change, DifferenceCode
from services.outbound.reconciliation.tracking import Difference
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import LmsBusyError
from shared.lms.writer_port import Certification, Evidence, OperationResult, SupportsWithdrawal

PAGE_SIZE: Final = 500

_ACCOUNT_CODES: Final = (
    DifferenceCode.IDNUMBER_CHANGED,
    DifferenceCode.ACCOUNT_MISSING,
    DifferenceCode.ACCOUNT_OPEN,
    DifferenceCode.ACCOUNT_CHANGED,
    DifferenceCode.REHIRE_SUSPENDED,
)
_WITHDRAWAL_CODES: Final = (
    DifferenceCode.COPY_RETIRED,
    DifferenceCode.COPY_LEFT_OVER,
    DifferenceCode.COMPLETION_RESTORED,
    DifferenceCode.COMPLETION_BACK,
)
_WRITE_BACK_CODES: Final = (
    DifferenceCode.COMPLETION_MISSING,
    DifferenceCode.COMPLETION_REMOVED,
    DifferenceCode.COMPLETION_PURGED,
)
_COPY_CODES: Final = (
    DifferenceCode.COPY_MISSING,
    DifferenceCode.COPY_REMOVED,
    DifferenceCode.COPY_REDATED,
    DifferenceCode.COPY_PURGED,
)

_HARMLESS_REFUSALS: Final = (*EXPIRED_CODES, "account-suspended")
"""Refusals of a write-back that leave nothing to fix. It is tried again if the account is reactivated."""

_APPLIED: Final = OperationResult("applied")


class Repairer:
    """Makes one round of a run's repairs."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig, site: LmsDrivers, run: int) -> None:
        self._work = work
        self._trust = trust
        self._vpd = trust.vpd
        self._site = site
        self._run = run
        self._started = 0
        self._has_resent_jobs = False

    async def repair(self, *, is_first_round: bool) -> int:
        """Make or queue the approved repairs, and return their number."""
        self._has_resent_jobs = not is_first_round
        for code in _ACCOUNT_CODES:
            async for page in self._load(code):
                await self._repair_accounts(code, page)
        async for page in self._load(*_WITHDRAWAL_CODES):
            await self._record(page, await self._withdraw([difference.change for difference in page]))
        async for page in self._load(*_WRITE_BACK_CODES):
            await self._write_back(page)
        async for page in self._load(*_COPY_CODES):
            await self._rewrite_copies(page)
        return self._started

    async def forget_unneeded_accounts(self) -> None:
        """Record that suspended accounts have been deleted, so that a rehire creates a new one."""
        async for page in self._load(DifferenceCode.ACCOUNT_UNNEEDED):
            async with self._work.engine.begin() as connection:
                people = [difference.change.person_id for difference in page]
                await repair_store.requeue_accounts(connection, self._vpd, DifferenceCode.ACCOUNT_UNNEEDED, people)
                await difference_store.delete(connection, self._vpd, page)

    async def _load(self, *codes: DifferenceCode) -> AsyncIterator[list[Difference]]:
        after = None
        while True:
            async with self._work.reading() as connection:
                page = await difference_store.load_repairs(connection, self._vpd, self._run, codes, after, PAGE_SIZE)
            if not page:
                return
            await self._resend_jobs(page)
            yield page
            after = page[-1].change

    async def _resend_jobs(self, page: Sequence[Difference]) -> None:
        """Send job assignments again. They cannot be listed, so they are presumed lost with everything else."""
        if not self._trust.syncs_jobs:
            return
        drift = [item.change for item in page if item.state == "found" and item.change.code.treatment != "ask"]
        # Administrators edit accounts every day. Any other drift may come from a restore.
        may_be_restore = any(change.code is not DifferenceCode.ACCOUNT_CHANGED for change in drift)
        async with self._work.engine.begin() as connection:
            if may_be_restore and not self._has_resent_jobs:
                await repair_store.resend_jobs(connection, self._vpd)
            if people := [change.person_id for change in drift if change.kind == "account"]:
                await repair_store.resend_jobs(connection, self._vpd, people)
        self._has_resent_jobs |= may_be_restore

    async def _repair_accounts(self, code: DifferenceCode, page: Sequence[Difference]) -> None:
        if code is DifferenceCode.ACCOUNT_MISSING:
            await self._refer_lookalikes([difference for difference in page if difference.change.lms_id])
            page = [difference for difference in page if not difference.change.lms_id]
        results = [_APPLIED] * len(page)
        if code is DifferenceCode.IDNUMBER_CHANGED:
            results = [await self._reattach(difference.change) for difference in page]
        await self._record(page, results, requeue=code)

    async def _reattach(self, change: Change) -> OperationResult:
        async with self._work.reading() as connection:
            account = await load_last_accepted(connection, self._vpd, self._idnumber(change))
        return _APPLIED if account is None else await reattach(self._site.accounts, account, change.lms_id)

    async def _refer_lookalikes(self, page: Sequence[Difference]) -> None:
        """Ask an operator whether a similar account is the missing one, instead of creating a second."""
        for difference in page:
            async with self._work.reading() as connection:
                account = await load_last_accepted(connection, self._vpd, self._idnumber(difference.change))
                revision = await repair_store.get_revision(connection, self._vpd, difference.change.person_id)
            for found in await lost_accounts.search(self._site.accounts, [account] if account else []):
                match = Match("ask", "account-gone", among=tuple(candidate.lms_id for candidate in found.lookalikes))
                attempt = MatchAttempt(difference.change.person_id, revision, match, found.lookalikes)
                await AccountLinker(self._work, self._trust, self._site.accounts).save_matches([attempt])
        async with self._work.engine.begin() as connection:
            await difference_store.delete(connection, self._vpd, page)

    async def _withdraw(self, changes: Sequence[Change]) -> list[OperationResult]:
        learning: object = self._site.learning
        if not isinstance(learning, SupportsWithdrawal):
            return [OperationResult("rejected", "cannot-withdraw")] * len(changes)
        evidence = [
            Evidence(self._idnumber(change), change.reference, "", change.completed_on, "")
            for change in changes
            if change.kind == "evidence"
        ]
        certifications = [self._to_certification(change) for change in changes if change.kind != "evidence"]
        evidence_results = iter(await learning.withdraw_evidence(evidence) if evidence else ())
        certification_results = iter(await learning.withdraw_completion(certifications) if certifications else ())
        return [next(evidence_results if change.kind == "evidence" else certification_results) for change in changes]

    async def _write_back(self, page: Sequence[Difference]) -> None:
        """Write the LMS's own completions again. Those of an account that is being created wait for the next round."""
        async with self._work.reading() as connection:
            people = [difference.change.person_id for difference in page]
            with_accounts = await repair_store.find_people_with_accounts(connection, self._vpd, people)
        ready = [difference for difference in page if difference.change.person_id in with_accounts]
        if ready and self._site.learning is not None:
            certifications = [self._to_certification(difference.change) for difference in ready]
            await self._record(ready, await self._site.learning.record_completion(certifications))

    async def _rewrite_copies(self, page: Sequence[Difference]) -> None:
        """Queue copies to be written again, after withdrawing any to which a person gave another day."""
        moved = [item.change for item in page if item.change.lms_completed_on and item.change.kind != "evidence"]
        withdrawals = await self._withdraw([replace(change, completed_on=change.lms_completed_on) for change in moved])
        results = dict(zip(moved, withdrawals, strict=True))
        await self._record(
            page, [results.get(difference.change, _APPLIED) for difference in page], requeue=DifferenceCode.COPY_MISSING
        )

    async def _record(
        self, page: Sequence[Difference], results: Sequence[OperationResult], *, requeue: DifferenceCode | None = None
    ) -> None:
        """Store the results. ``requeue`` is the repair that the sync passes still have to make for the successes."""
        known = [(item, result) for item, result in zip(page, results, strict=True) if result.status != "unknown"]
        accepted = [difference.change for difference, result in known if result.is_successful]
        async with self._work.engine.begin() as connection:
            if requeue is DifferenceCode.COPY_MISSING:
                await repair_store.requeue_copies(connection, self._vpd, accepted)
            elif requeue is not None:
                people = [change.person_id for change in accepted]
                await repair_store.requeue_accounts(connection, self._vpd, requeue, people)
            await difference_store.save(connection, self._vpd, [self._apply_result(*pair) for pair in known])
        self._started += len(accepted)
        if len(known) < len(page):
            raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")

    def _apply_result(self, difference: Difference, result: OperationResult) -> Difference:
        if result.is_successful:
            return replace(difference, state="queued", run=self._run, refusal="")
        is_harmless = difference.change.code in _WRITE_BACK_CODES and result.code in _HARMLESS_REFUSALS
        return replace(
            difference, state="ignored" if is_harmless else "refused", run=self._run, refusal=result.code or "refused"
        )

    def _idnumber(self, change: Change) -> str:
        return make_idnumber(self._vpd, change.person_id)

    def _to_certification(self, change: Change) -> Certification:
        return Certification(self._idnumber(change), change.reference, change.completed_on, change.expires_on)
