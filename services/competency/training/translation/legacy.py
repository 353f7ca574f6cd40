"""Gives provenance to decisions stored by a release that recorded none. No I/O.

It is inferred on loading, not by a migration, because the earlier release may still write during an upgrade. Nothing
inferred here is part of a decision's content, so nothing is published again.
"""

from collections.abc import Iterable, Mapping
from typing import Final

from msgspec.structs import replace

from services.competency.training.translation.acceptance import AcceptanceBasis, PersonState
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.provenance import NO_PROVENANCE, LmsCopy, Provenance
from shared.facts import Fact

_EVIDENCE_CODES: Final = ("unmapped", "not_accepted", "run_out", "window_open")


def add_missing_provenance(
    decisions: Mapping[tuple[str, str], Decision], person: PersonState, facts: Iterable[Fact]
) -> Mapping[tuple[str, str], Decision]:
    """Return the decisions, with provenance inferred for those that have none."""
    legacy = [item for item in decisions.values() if item.achieved_on and item.provenance == NO_PROVENANCE]
    if not legacy:
        return decisions
    saved_on = {fact.key: fact.data.get("last_update", "")[:10] for fact in facts}
    inferred = {}
    for decision in legacy:
        if decision.source == "esr":
            element_id = decision.key.partition("|")[0]
            provenance = _infer_for_achievement(decision, person, saved_on.get(element_id, ""))
        else:
            provenance = _infer_for_completion(decision)
        inferred[decision.identity] = replace(decision, provenance=provenance)
    return {**decisions, **_adopt_orphaned_copies(inferred)}


def _adopt_orphaned_copies(decisions: dict[tuple[str, str], Decision]) -> dict[tuple[str, str], Decision]:
    """Give a known copy whose day no achievement has any more to the one that was probably corrected."""
    copied = {(copy.certification, copy.day) for item in decisions.values() for copy in item.provenance.copies}
    for orphan in [item for item in decisions.values() if item.why == "brought"]:
        name, day = orphan.certification, orphan.achieved_on
        candidates = [
            item
            for item in decisions.values()
            if item.source == "esr" and item.certification == name and item.verdict not in ("removed", "mirror")
        ]
        if candidates and (name, day) not in copied:
            owner = max(candidates, key=lambda item: item.achieved_on)
            copies = (*owner.provenance.copies, LmsCopy(name, day, owner.competence_id, orphan.expires_on))
            decisions[owner.identity] = replace(owner, provenance=replace(owner.provenance, copies=copies))
            copied.add((name, day))
    return decisions


def _infer_for_achievement(decision: Decision, person: PersonState, saved_on: str) -> Provenance:
    """Infer an achievement's copy and its basis of acceptance.

    A removed decision has lost its verdict, but its other fields still show what it was.
    """
    is_evidence = decision.why in _EVIDENCE_CODES
    is_certification = bool(decision.certification) and not decision.why and not decision.completed_at
    name = decision.certification if is_certification else ""
    copy = LmsCopy(name, decision.achieved_on, decision.competence_id, decision.expires_on)
    basis = None
    if decision.certification and person.state == "applicant":  # accepted with no regard to age, and it stays so
        basis = AcceptanceBasis(-1, "", "", is_applicant=True)
    elif person.state != "applicant":
        basis = AcceptanceBasis(decision.version.file_no, saved_on, person.hire_date)
    return Provenance(copies=(copy,) if is_evidence or is_certification else (), basis=basis)


def _infer_for_completion(decision: Decision) -> Provenance:
    """Infer whether a completion is the LMS's own or a copy.

    Only a completion that was sent, or recognised as a copy, is known to be one or the other.
    """
    if not decision.was_sent and decision.why != "brought":
        return NO_PROVENANCE
    account, separator, rest = decision.key.partition(f"|{decision.certification}|")
    key = f"{account}{separator}{rest.partition('|')[0]}"
    return Provenance(is_copy=decision.why == "brought", identity=key, completion=key, day=decision.achieved_on)
