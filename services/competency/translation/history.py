"""Summarises a person's decisions as the LMS's own training and the open conflicts. No I/O."""

from collections.abc import Iterable

import msgspec

from services.competency.translation.decision import Decision
from shared.events import LmsCompletion, TrainingConflict


class TrainingHistory(msgspec.Struct, frozen=True, gc=False):
    """The content of ``TrainingHistoryChanged``."""

    completions: tuple[LmsCompletion, ...] = ()
    removed: tuple[LmsCompletion, ...] = ()
    conflicts: tuple[TrainingConflict, ...] = ()


def summarise_history(decisions: Iterable[Decision]) -> TrainingHistory:
    """Return the history for a person's active decisions."""
    completions: dict[tuple[str, str], LmsCompletion] = {}
    removed: set[LmsCompletion] = set()
    conflicts: set[TrainingConflict] = set()
    for decision in decisions:
        provenance, name = decision.provenance, decision.certification
        if provenance.conflict:
            code, message = provenance.conflict
            day = decision.achieved_on or provenance.day
            conflicts.add(TrainingConflict(code, decision.key, name, decision.competence_id, day, message))
        if not provenance.day or provenance.is_copy:
            continue
        if decision.verdict != "withdrawn":
            completion = LmsCompletion(name, provenance.day, provenance.lms_expiry, provenance.is_mapped)
            completions[name, provenance.day] = max(completion, completions.get((name, provenance.day), completion))
        elif decision.why == "removed":
            removed.add(LmsCompletion(name, provenance.day))
    return TrainingHistory(tuple(sorted(completions.values())), tuple(sorted(removed)), tuple(sorted(conflicts)))
