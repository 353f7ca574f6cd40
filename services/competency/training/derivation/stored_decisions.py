"""Reads a person's stored decisions as the next derivation needs them. No I/O."""

from collections.abc import Mapping

from msgspec.structs import replace

from services.competency.training.store.people import StoredDecision
from services.competency.training.translation.copy_statuses import UNSENT, note_copy_status
from services.competency.training.translation.domain import Catalogue, Decision

StoredDecisions = Mapping[tuple[str, str], StoredDecision]
"""A person's stored decisions by identity, including removed ones."""


def all_decisions(stored: StoredDecisions) -> dict[tuple[str, str], Decision]:
    """Return the decisions to derive the next ones from, including removed ones."""
    decisions = {}
    for identity, entry in stored.items():
        decision = _as_unseen(entry.decision) if entry.is_withdrawn_from_esr else entry.decision
        decisions[identity] = note_copy_status(decision, entry.copy_status, entry.revision)
    return decisions


def stop_unconfirmed(
    stored: StoredDecisions, catalogue: Catalogue, *, is_planning: bool
) -> dict[tuple[str, str], Decision]:
    """Return as never sent the completions that wait for a plan or an approval, under a mapping that is in doubt."""
    definitions = [(row, catalogue.definition_for(row)) for row in catalogue.unconfirmed]
    doubted = {(row.certification, found.competence_id) for row, found in definitions if found}
    stopped = {}
    for identity, entry in stored.items():
        decision = entry.decision
        is_waiting = is_planning or (entry.copy_status is not None and entry.copy_status.hold == "held")
        is_unsent = decision.verdict == "to_esr" and not (entry.answer or decision.provenance.seen_in_esr)
        if is_waiting and is_unsent and (decision.certification, decision.competence_id) in doubted:
            stopped[identity] = replace(decision, verdict="removed", why=UNSENT)
    return stopped


def list_refusals(stored: StoredDecisions) -> dict[str, str]:
    """Return the items whose content ESR refused, by decision key."""
    return {entry.decision.key: entry.refusal for entry in stored.values() if entry.refusal}


def _as_unseen(decision: Decision) -> Decision:
    """Forget that ESR has shown a completion, so that its absence is not taken for someone else's change."""
    was_seen = decision.provenance.seen_in_esr
    provenance = replace(decision.provenance, seen_in_esr=False, seen_before_withdrawal=was_seen)
    return replace(decision, provenance=provenance)


def active_decisions(stored: StoredDecisions) -> dict[tuple[str, str], Decision]:
    """Return the decisions that have not been removed."""
    return {identity: entry.decision for identity, entry in stored.items() if entry.decision.verdict != "removed"}
