"""Says what was decided about sending some training to ESR and to the LMS. No I/O."""

from collections.abc import Sequence
from typing import Final

from services.competency.training.translation.decision import Decision
from shared.contracts.reporting.training_record import Destination, DestinationState, TrainingState
from shared.events import ConflictCode

OwnedDecision = tuple[str, Decision]
"""A decision with its record's person ID."""

_ENDED: Final = ("removed", "withdrawn")
_OTHER_DATE: Final = ("newer_in_lms", "newer_in_esr", "kept_by_lms")


def decide_for_esr(members: Sequence[OwnedDecision], state: TrainingState) -> Destination:
    """Return how some training stands with ESR."""
    records = [(person_id, item.key) for person_id, item in members if item.source == "lms"]
    live = [decision for _, decision in members if decision.verdict not in _ENDED]
    return Destination(state=_find_esr_state(live, state), records=records)


def _find_esr_state(live: Sequence[Decision], state: TrainingState) -> DestinationState:
    shown = [item for item in live if item.source == "esr" and not item.provenance.shared_from]
    if shown:
        return "copy" if all(item.provenance.is_copy for item in shown) else "has"
    if sent := next((item for item in live if item.verdict == "to_esr"), None):
        conflict, _ = sent.provenance.conflict or ("", "")
        return "changed_in_esr" if conflict == ConflictCode.CHANGED_IN_ESR else "bound"
    if state != "counts":
        return "lacks"
    verdicts = {item.verdict for item in live}
    if "held_by_esr" in verdicts:
        return "has" if any(item.why in ("same", "told") for item in live) else "other_date"
    if "not_staff" in verdicts:
        return "not_staff"
    is_elsewhere = any(item.provenance.shared_from or item.why == "other_record" for item in live)
    return "other_record" if is_elsewhere else "not_for_esr"


def decide_for_lms(members: Sequence[OwnedDecision], state: TrainingState) -> Destination:
    """Return how some training stands with the LMS."""
    live = [decision for _, decision in members if decision.verdict not in _ENDED]
    found = "lacks" if state == "removed_in_lms" else _find_lms_state(live)
    verdict = {"bound": "certification", "evidence": "evidence"}.get(found)
    sent = [
        (person_id, item) for person_id, item in members if item.source == "esr" and verdict in (None, item.verdict)
    ]
    why = sent[0][1].why if found == "evidence" else ""
    return Destination(state=found, why=why, records=[(person_id, item.key) for person_id, item in sent])


def _find_lms_state(live: Sequence[Decision]) -> DestinationState:
    shown = [item for item in live if item.source == "lms" and not item.provenance.shared_from]
    is_mirrored = any(item.verdict == "mirror" and item.why != "taken_back" for item in live)
    if is_mirrored or not all(item.provenance.is_copy for item in shown):
        return "has"
    if any(item.source == "esr" and item.why in _OTHER_DATE for item in live):
        return "other_date"
    verdicts = {item.verdict for item in live}
    if "certification" in verdicts:
        return "bound"
    if "evidence" in verdicts:
        return "evidence"
    if shown:
        return "copy"
    return "unconfirmed" if any(item.why == "unconfirmed" for item in live) else "lacks"
