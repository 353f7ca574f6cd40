"""Summarises a person's decisions as the LMS's own training and the open conflicts. No I/O."""

from collections.abc import Collection, Iterable

import msgspec

from services.competency.training.translation.decision import Decision
from shared.events import EsrRecord, LmsCompletion, TrainingConflict, UncountedWork
from shared.events.fates import FULL_COVERAGE, TrainingCoverage


class TrainingHistory(msgspec.Struct, frozen=True, gc=False):
    """The content of ``TrainingHistoryChanged``."""

    completions: tuple[LmsCompletion, ...] = ()
    removed: tuple[LmsCompletion, ...] = ()
    conflicts: tuple[TrainingConflict, ...] = ()
    esr_records: tuple[EsrRecord, ...] | None = None
    left_over: tuple[LmsCompletion, ...] = ()
    uncounted: tuple[UncountedWork, ...] = ()
    coverage: TrainingCoverage = FULL_COVERAGE


def list_sent_competences(decisions: Iterable[Decision]) -> set[str]:
    """Return the competences that any of these decisions, even a removed one, was published for ESR as."""
    return {
        competence_id
        for decision in decisions
        if decision.was_sent
        for competence_id in (decision.competence_id, *decision.provenance.earlier_competences)
    }


def summarise_history(decisions: Iterable[Decision], sent_competences: Collection[str] = ()) -> TrainingHistory:
    """Return the history for a person's active decisions, with ESR's records of ``sent_competences``."""
    completions: dict[tuple[str, str], LmsCompletion] = {}
    removed: set[LmsCompletion] = set()
    left_over: set[LmsCompletion] = set()
    uncounted: set[UncountedWork] = set()
    conflicts: set[TrainingConflict] = set()
    records: set[EsrRecord] = set()
    for decision in decisions:
        if (
            decision.source == "esr"
            and decision.competence_id in sent_competences
            and not decision.provenance.shared_from
        ):
            record_id = decision.key.partition("|")[0]
            records.add(EsrRecord(record_id, decision.competence_id, decision.achieved_on, decision.expires_on))
        provenance, name = decision.provenance, decision.certification
        if provenance.conflict:
            code, message = provenance.conflict
            day = decision.achieved_on or provenance.day
            conflicts.add(TrainingConflict(code, decision.key, name, decision.competence_id, day, message))
        if provenance.is_left_over:
            left_over.add(LmsCompletion(name, provenance.day, provenance.lms_expiry))
        if provenance.uncounted_work:
            uncounted.add(provenance.uncounted_work)
        if not provenance.day or provenance.is_copy:
            continue
        if decision.verdict != "withdrawn":
            is_restorable = provenance.is_mapped and not provenance.is_uncounted
            is_parked = decision.verdict == "parked_competence"
            completion = LmsCompletion(name, provenance.day, provenance.lms_expiry, is_restorable, is_parked)
            completions[name, provenance.day] = max(completion, completions.get((name, provenance.day), completion))
        elif decision.why == "removed":
            removed.add(LmsCompletion(name, provenance.day))
    return TrainingHistory(
        tuple(sorted(completions.values())),
        tuple(sorted(removed)),
        tuple(sorted(conflicts)),
        tuple(sorted(records)) if sent_competences else None,
        tuple(sorted(left_over)),
        tuple(sorted(uncounted)),
    )
