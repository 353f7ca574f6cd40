"""Summarises a person's decisions as the LMS's own training and the open conflicts. No I/O."""

from collections.abc import Collection, Iterable
from operator import attrgetter
from typing import Final

import msgspec
from msgspec.structs import replace

from services.competency.training.translation.decision import Decision
from shared.events import EsrRecord, LmsCompletion, TrainingConflict, UncountedWork
from shared.events.fates import FULL_COVERAGE, TrainingCoverage

_HELD_BY_ESR: Final = ("certification", "evidence", "mirror", "older")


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
    decisions = list(decisions)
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
            hold = provenance.hold if provenance.is_uncounted else ""
            completion = replace(completion, hold=hold, is_rejected_waiver=provenance.is_rejected_waiver)
            in_esr = _find_record_in_esr(decision, decisions)
            if in_esr:
                completion = replace(completion, esr_achieved_on=in_esr.achieved_on, esr_expires_on=in_esr.valid_until)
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


def _find_record_in_esr(completion: Decision, decisions: Iterable[Decision]) -> Decision | None:
    """Return ESR's newest record of an outgoing completion's training, under any competence that is mapped to it."""
    if completion.verdict != "to_esr" or completion.provenance.seen_in_esr:
        return None
    records = []
    for other in decisions:
        is_in_esr = other.source == "esr" and other.verdict in _HELD_BY_ESR and not other.provenance.shared_from
        is_same = other.competence_id == completion.competence_id or other.certification == completion.certification
        if is_in_esr and is_same:
            records.append(other)
    return max(records, key=attrgetter("achieved_on", "valid_until"), default=None)
