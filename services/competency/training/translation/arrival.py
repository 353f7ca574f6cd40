"""Remembers which file brought a training record, since its fact names only the last file to repeat it. No I/O."""

from msgspec.structs import replace

from services.competency.training.translation.decision import Decision, PreviousDecisions


def get_arrival(decision: Decision) -> int:
    """Return the number of the file, among those of its source, that first had the training on its present day."""
    provenance = decision.provenance
    if provenance.arrived_in:
        return provenance.arrived_in
    if provenance.basis:
        return provenance.basis.file_no
    return decision.version.file_no


def identify_origin(decision: Decision) -> tuple[str, ...]:
    """Return what all decisions on the same training at the same origin have in common."""
    if decision.source == "esr":
        return ("esr", decision.key.partition("|")[0], decision.competence_id, decision.achieved_on)
    return ("lms", decision.certification, decision.provenance.day or decision.achieved_on)


def keep_arrivals(decided: dict[tuple[str, str], Decision], before: PreviousDecisions) -> None:
    """Store the arrival in each decision whose other fields no longer show it."""
    if not before:
        return
    arrivals: dict[tuple[str, ...], int] = {}
    for earlier in before.values():
        origin, arrival = identify_origin(earlier), get_arrival(earlier)
        arrivals[origin] = min(arrival, arrivals.get(origin, arrival))
    for identity, decision in decided.items():
        arrival = arrivals.get(identify_origin(decision), decision.version.file_no)
        is_training = decision.achieved_on or decision.provenance.completion
        if is_training and arrival != get_arrival(decision):
            decided[identity] = replace(decision, provenance=replace(decision.provenance, arrived_in=arrival))
