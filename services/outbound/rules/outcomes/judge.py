"""Decides which outcomes hold for a person."""

from services.outbound.model.accounts import MatchState
from services.outbound.model.outcomes import PersonFacts, SiteFacts, Verdict
from services.outbound.rules.outcomes.accounts import has_other_holder, judge_leaver, judge_starter
from services.outbound.rules.outcomes.to_esr import judge_lms_training
from services.outbound.rules.outcomes.to_lms import judge_esr_training, judge_unread_training


def judge_person(facts: PersonFacts, site: SiteFacts) -> list[Verdict]:
    """Return a verdict for each outcome that concerns a person and can be observed."""
    verdicts = [judge_lms_training(facts, site)]
    is_judged_elsewhere = has_other_holder(facts.row, site.vpd) or facts.row.matched == MatchState.HANDED_OVER
    if site.has_accounts and not is_judged_elsewhere:
        verdicts.append(judge_starter(facts, site))
        verdicts.append(judge_leaver(facts, site))
    if not is_judged_elsewhere:
        judge_training = judge_esr_training if site.has_training else judge_unread_training
        verdicts.append(judge_training(facts, site))
    return [verdict for verdict in verdicts if verdict]
