"""Finds the training that a settled change of the catalogue releases. Its approver has seen that in the preview."""

from collections.abc import Iterable
from datetime import date

from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.decision import Decision, PreviousDecisions


def list_awaited(
    decided: PreviousDecisions, active: PreviousDecisions, approved: Iterable[Decision], catalogue: Catalogue
) -> set[tuple[str, str]]:
    """Return the decisions that carry known training across for the first time, under a settled mapping.

    Add those for ESR's copies of ``approved`` passes, which all arrive on one day and may count for other courses.
    """
    released = {(item.competence_id, item.achieved_on) for item in approved if item.verdict == "to_esr"}
    if not active or not (released or any(row.settled for row in catalogue.mapping_set.mappings)):
        return set()
    known = {_identify_training(decision) for decision in active.values() if not decision.verdict.startswith("parked")}
    carried = {
        (_identify_training(decision), decision.certification) for decision in active.values() if _is_carried(decision)
    }
    awaited = set()
    for identity, decision in decided.items():
        training = _identify_training(decision)
        is_new_echo = decision.verdict == "certification" and decision.provenance.is_copy and training not in known
        if is_new_echo and (decision.competence_id, decision.achieved_on) in released:
            awaited.add(identity)
        if not _is_carried(decision) or training not in known or (training, decision.certification) in carried:
            continue
        definition = catalogue.definitions.get(decision.competence_id)
        if definition is None:  # another trust's, which has shared the training
            continue
        day = date.fromisoformat(decision.achieved_on)
        rows = [row for row in catalogue.rows_for(definition) if row.certification == decision.certification]
        if any(row.settled and row.covers(day) for row in rows):
            awaited.add(identity)
    return awaited


def _is_carried(decision: Decision) -> bool:
    return decision.verdict in ("certification", "to_esr")


def _identify_training(decision: Decision) -> tuple[str, str]:
    if decision.source == "esr":
        return (decision.key.partition("|")[0], decision.achieved_on)
    return (decision.provenance.identity, decision.provenance.day)
