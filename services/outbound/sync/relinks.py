"""Checks a change of account before the old link is undone."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from services.outbound.matching.stray_accounts import list_numbers
from services.outbound.model.accounts import AccountRow
from services.outbound.model.matches import OWN_ACCOUNT, RELINK_REASONS, WRONG_LINK, StoredMatch
from services.outbound.store import decision_store
from services.outbound.store.accounts import account_store, match_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.to_lms import refusal_store
from services.outbound.sync.context import SyncContext
from services.outbound.sync.linking import has_unconfirmed
from services.outbound.sync.survey import SiteSurvey
from shared.config import TrustConfig
from shared.identity import Evidence, list_to_confirm
from shared.lms.writer_port import Candidate


@dataclass(slots=True)
class CheckedRelinks:
    """The number of changes that were cancelled, and the new accounts of those that were checked, by person ID."""

    cancelled: int = 0
    next_accounts: dict[str, Candidate] = field(default_factory=dict)


def is_own_account(trust: TrustConfig, row: AccountRow, match: StoredMatch, next_account: Candidate | None) -> bool:
    """Whether the account that is being given up was the person's, so that its completions stay theirs."""
    if match.reason in (OWN_ACCOUNT, WRONG_LINK):
        return match.reason == OWN_ACCOUNT
    if not match.lms_id:
        return True  # the bridge created it
    if match.reason != "decided" or next_account is None:
        return False
    # The operator has been quicker than the nightly question, and gets the same result.
    has_moved = next_account.lms_idnumber.lower() in list_numbers(trust.vpd, row)
    return has_moved and not list_to_confirm(match.evidence.get(match.lms_id, Evidence()))


async def check_relinks(context: SyncContext, matches: Sequence[StoredMatch]) -> CheckedRelinks:
    """Cancel the changes of account whose new account is missing or may be someone else's."""
    checked = CheckedRelinks()
    relinks = {match.person_id: match for match in matches if match.next_lms_id and match.reason in RELINK_REASONS}
    if not relinks:
        return checked
    work, trust = context.work, context.trust
    async with work.reading() as connection:
        rows = [row for row in await people_store.load_accounts(connection, trust.vpd, relinks) if row.seen]
    survey = SiteSurvey(context)
    is_listed = bool(rows) and await survey.read_accounts(rows)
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
                checked.next_accounts[row.person_id] = account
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
        checked.cancelled += 1
    return checked
