"""Applies a trust's choice about completions that may not be training, such as waivers. No I/O.

Such a completion counts once ESR has it, which takes an approval. A basis or a choice that comes later never withdraws
anything: that takes a recall.
"""

from collections.abc import Mapping
from typing import Final

from msgspec.structs import replace

from services.competency.training.translation.decision import Decision, PreviousDecisions
from services.competency.training.translation.provenance import Provenance
from shared.common.basis import DOUBTS
from shared.config.mappings import BasisRules

KEPT_BACK: Final = "kept_back"


def apply_basis_rules(
    decision: Decision, rules: BasisRules, before: PreviousDecisions, confirmed: Mapping[str, str]
) -> Decision:
    """Return a completion's decision under the rules. ``confirmed`` has the days that ESR loaded, by decision key."""
    basis = decision.provenance.completion_basis
    if basis not in DOUBTS:
        return decision
    choice = rules.get_choice(basis, decision.certification)
    if choice == "send":
        return decision
    published = _find_published(decision, before)
    is_confirmed = confirmed.get(decision.key) == decision.achieved_on
    is_in_esr = published is not None and (is_confirmed or decision.provenance.seen_in_esr)
    provenance = replace(
        decision.provenance,
        is_doubted=True,
        is_uncounted=not is_in_esr,
        is_kept_back=choice == "keep-back",
        is_doubted_late=published is not None and (published.is_doubted_late or not published.is_doubted),
    )
    if provenance.is_kept_back and decision.verdict == "to_esr" and published is None:
        return replace(decision, verdict="not_for_esr", why=KEPT_BACK, reason=DOUBTS[basis], provenance=provenance)
    return replace(decision, provenance=provenance)


def was_sent_unasked(decision: Decision) -> bool:
    """Whether ESR has a completion that was doubted only after it had been published."""
    return decision.provenance.is_doubted_late and not decision.provenance.is_uncounted


def _find_published(decision: Decision, before: PreviousDecisions) -> Provenance | None:
    previous = before.get(decision.identity)
    if previous is None or previous.verdict != "to_esr":
        return None
    return previous.provenance
