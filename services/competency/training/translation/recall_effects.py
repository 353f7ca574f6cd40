"""What recalls do to decisions that a person's facts alone would not bring back. No I/O."""

from collections.abc import Iterator

from msgspec.structs import replace

from services.competency.training.translation.decision import Decision, PreviousDecisions
from services.competency.training.translation.provenance import Provenance
from services.competency.training.translation.recall_rulings import RecallRulings


def revive_completions(before: PreviousDecisions, recalls: RecallRulings) -> PreviousDecisions:
    """Count a completion as sent when its recall is undone, so that it returns even if its mapping has ended."""
    revived = {}
    for ruling in recalls.list_due():
        withdrawn = before.get((ruling.record.source, ruling.record.key))
        if ruling.is_undone and withdrawn and withdrawn.verdict == "removed" and withdrawn.was_sent:
            provenance = replace(withdrawn.provenance, seen_in_esr=False)
            revived[withdrawn.identity] = replace(withdrawn, verdict="to_esr", provenance=provenance)
    if not revived:
        return before
    return {**before, **revived}


def retire_orphaned_copies(
    decided: PreviousDecisions, before: PreviousDecisions, recalls: RecallRulings
) -> Iterator[Decision]:
    """Yield a decision for the recalled copies of each achievement that ESR has deleted, whatever ``on_removal`` is."""
    for ruling in recalls.rulings:
        earlier = before.get((ruling.record.source, ruling.record.key))
        if ruling.is_undone or earlier is None or earlier.identity in decided:
            continue
        provenance = earlier.provenance
        copies = {copy.reference for copy in provenance.copies}
        remaining = {(copy.certification, copy.completed_on) for copy in copies - set(provenance.retired)}
        recalled = {(copy.certification, copy.day) for copy in ruling.record.copies}
        if copies and remaining <= recalled:
            yield Decision(
                "esr",
                earlier.key,
                "older",
                earlier.version,
                why="no_longer_mapped",
                reason="ESR has deleted it, and its copies were recalled",
                provenance=Provenance(copies=provenance.copies, retired=tuple(sorted(copies)), basis=provenance.basis),
            )


def is_caused_by_recall(decision: Decision, recalls: RecallRulings) -> bool:
    """Whether a change to a decision follows from an approval or undo that is being applied now.

    That includes other training of the same kind, which the recalled record had displaced.
    """
    for ruling in recalls.list_due():
        if decision.competence_id and decision.competence_id == ruling.record.competence_id:
            return True
        if decision.certification and decision.certification == ruling.record.certification:
            return True
    return False
