"""Checks the account that an operator has chosen before the person's present one is given up.

Otherwise a mistyped ID would withdraw the person's training from the LMS and from ESR.
"""

from collections.abc import Sequence
from dataclasses import replace

from services.outbound.accounts import match_store, pending
from services.outbound.accounts.linking import has_unconfirmed
from services.outbound.accounts.match_store import StoredMatch
from services.outbound.accounts.match_survey import SiteSurvey
from services.outbound.decision_log import AuditedDecision, record_decision
from services.outbound.lms import refusals
from services.outbound.reverting import state_store
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.writer_port import Accounts


async def cancel_impossible_relinks(
    work: UnitOfWorkFactory,
    trust: TrustConfig,
    driver: Accounts,
    matches: Sequence[StoredMatch],
    old_trusts: Sequence[str],
) -> int:
    """Cancel the changes of account whose new account is missing or may be someone else's, and return their number."""
    relinks = {match.person_id: match for match in matches if match.next_lms_id and match.reason == "decided"}
    if not relinks:
        return 0
    async with work.reading() as connection:
        rows = [row for row in await pending.load_accounts(connection, trust.vpd, relinks) if row.seen]
    survey = SiteSurvey(work, trust, driver, old_trusts=old_trusts)
    is_listed = bool(rows) and await survey.read_accounts(rows, {})
    cancelled = 0
    for row in rows:
        match, now = relinks[row.person_id], work.clock.now()
        account = survey.accounts.get(match.next_lms_id) or (None if is_listed else match.candidate(match.next_lms_id))
        if account is None or not survey.is_claimable(account):
            code = "account-not-found" if account is None else "belongs-to-another"
        elif has_unconfirmed(match, account.lms_id, evidence := survey.explain(row, account)):
            # The evidence is kept, so that the next attempt shows it and can confirm it.
            code, match = "not-confirmed", replace(match, evidence={**match.evidence, account.lms_id: evidence})
        else:
            continue
        async with work.unit() as uow:
            await state_store.save_refusals(uow.connection, trust.vpd, {row.person_id: code})
            if await match_store.cancel_relink(uow.connection, trust.vpd, match, now):
                refusals.publish_refusal(uow, trust.vpd, row.person_id, row.revision, code, row.refused)
                decision = AuditedDecision(row.person_id, "cancel", "rule", code, {"lms_id": match.next_lms_id})
                await record_decision(uow.connection, trust.vpd, decision, now)
        cancelled += 1
    return cancelled
