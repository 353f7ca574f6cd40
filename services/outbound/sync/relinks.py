"""Checks a change of account before the old link is undone."""

from collections.abc import Sequence
from dataclasses import replace

from services.outbound.model.matches import StoredMatch
from services.outbound.store import decision_store
from services.outbound.store.accounts import account_store, match_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.to_lms import refusal_store
from services.outbound.sync.context import SyncContext
from services.outbound.sync.linking import has_unconfirmed
from services.outbound.sync.survey import SiteSurvey


async def cancel_impossible_relinks(context: SyncContext, matches: Sequence[StoredMatch]) -> int:
    """Cancel the changes of account whose new account is missing or may be someone else's, and return their number."""
    relinks = {match.person_id: match for match in matches if match.next_lms_id and match.reason == "decided"}
    if not relinks:
        return 0
    work, trust = context.work, context.trust
    async with work.reading() as connection:
        rows = [row for row in await people_store.load_accounts(connection, trust.vpd, relinks) if row.seen]
    survey = SiteSurvey(context)
    is_listed = bool(rows) and await survey.read_accounts(rows)
    cancelled = 0
    for row in rows:
        match = relinks[row.person_id]
        now = work.clock.now()
        account = survey.accounts.get(match.next_lms_id) or (None if is_listed else match.candidate(match.next_lms_id))
        if account is None:
            code = "account-not-found"
        elif not survey.is_claimable(account):
            code = "belongs-to-another"
        else:
            evidence = survey.explain(row, account)
            if not has_unconfirmed(match, account.lms_id, evidence):
                continue
            # The evidence is kept, so that the next attempt shows it and can confirm it.
            code = "not-confirmed"
            match = replace(match, evidence={**match.evidence, account.lms_id: evidence})
        async with work.unit() as uow:
            await account_store.apply(uow.connection, trust.vpd, Transition.REFUSE, {row.person_id: code})
            if await match_store.cancel_relink(uow.connection, trust.vpd, match, now):
                refusal_store.publish_refusal(uow, trust.vpd, row.person_id, row.revision, code, row.refused)
                decision = AuditedDecision(row.person_id, "cancel", "rule", code, {"lms_id": match.next_lms_id})
                await decision_store.record_decision(uow.connection, trust.vpd, decision, now)
        cancelled += 1
    return cancelled
