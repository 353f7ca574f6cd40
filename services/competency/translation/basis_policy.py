"""Applies a trust's choice about completions that may not be training, such as waivers. No I/O.

Such a completion counts once ESR has it, which takes an approval. A basis or a choice that comes later never withdraws
anything: that takes a recall.
"""

from collections.abc import Mapping
from typing import Final

from msgspec.structs import replace

from services.competency.translation.decision import Decision, PreviousDecisions
from shared.common.basis import DOUBTS
from shared.config.mappings import BasisRules

KEPT_BACK: Final = "kept_back"


def apply_basis_rules(
    decision: Decision, rules: BasisRules, before: PreviousDecisions, confirmed: Mapping[str, str]
) -> Decision:
    """Return a completion's decision under the rules. ``confirmed`` has the days that ESR loaded, by decision key."""
    basis = decision.provenance.completion_basis
    choice = rules.get_choice(basis)
    if choice == "send":
        return decision
    previous = before.get(decision.identity)
    was_published = previous is not None and previous.verdict == "to_esr"
    is_confirmed = confirmed.get(decision.key) == decision.achieved_on
    is_in_esr = was_published and (is_confirmed or decision.provenance.seen_in_esr)
    decision = replace(decision, provenance=replace(decision.provenance, is_doubted=True, is_uncounted=not is_in_esr))
    if choice == "keep-back" and decision.verdict == "to_esr" and not was_published:
        return replace(decision, verdict="not_for_esr", why=KEPT_BACK, reason=DOUBTS[basis])
    return decision
