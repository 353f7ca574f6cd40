"""Groups a person's decisions into training: one item for each kind and day, whichever systems have it. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Literal

from services.competency.training.translation.acceptance import determine_origin
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.holdings import Holding
from services.competency.training.translation.training_records import Element
from shared.contracts.reporting.training_record import RecordDecision, Training, TrainingState
from shared.formats.cstf import shorten_competence_name

Family = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class PersonDecision:
    """A decision with its record's person ID. A parked achievement has its element, as the decision has no details."""

    person_id: str
    decision: Decision
    element: Element | None = None

    @property
    def day(self) -> str:
        """The ISO day of the training; empty if it is not known."""
        parked_day = self.element.date_from if self.element else None
        return self.decision.achieved_on or self.decision.provenance.day or (str(parked_day) if parked_day else "")


@dataclass(frozen=True, slots=True)
class PlacedTraining:
    """Training with the competence that it stands for, if that is known."""

    training: Training
    family: Family
    definition: Definition | None


def group_trainings(
    decisions: Sequence[PersonDecision], holdings: Iterable[Holding], catalogue: Catalogue, today: date
) -> list[PlacedTraining]:
    """Return a person's training, newest first."""
    groups: dict[tuple[Family, str], list[PersonDecision]] = defaultdict(list)
    described: dict[tuple[Family, str], tuple[Definition | None, str]] = {}
    for item in _drop_bookkeeping(decisions):
        for definition, name in _identify(item, catalogue):
            key = (version_family(definition) if definition else ("", name), item.day)
            groups[key].append(item)
            described.setdefault(key, (definition, name))
    held: dict[tuple[Family, str], Holding] = {}
    for holding in sorted(holdings, key=lambda holding: holding.expires_on or date.max):
        if definition := catalogue.definitions.get(holding.competence_id):
            held[version_family(definition), holding.achieved_on.isoformat()] = holding
    placed = []
    for key, members in groups.items():
        definition, name = described[key]
        training = _build_training(shorten_competence_name(name), members, held.get(key), catalogue, today)
        placed.append(PlacedTraining(training, key[0], definition))
    return sorted(placed, key=lambda item: (item.training.achieved_on, item.training.title), reverse=True)


def _drop_bookkeeping(decisions: Sequence[PersonDecision]) -> Iterator[PersonDecision]:
    """Skip what stands for no training, such as a decision that was removed only because its mapping changed."""
    live_elements = {
        (item.person_id, item.decision.key.partition("|")[0])
        for item in decisions
        if item.decision.source == "esr" and item.decision.verdict not in ("removed", "requirement")
    }
    for item in decisions:
        decision = item.decision
        if decision.verdict == "removed":
            is_deleted = (item.person_id, decision.key.partition("|")[0]) not in live_elements
            if decision.source == "esr" and decision.achieved_on and is_deleted and not decision.provenance.shared_from:
                yield item
        elif decision.verdict != "requirement" and decision.why not in ("unmatched", "no_longer_mapped"):
            yield item


def _identify(item: PersonDecision, catalogue: Catalogue) -> list[tuple[Definition | None, str]]:
    """Return each competence that a decision is about, with its name."""
    decision = item.decision
    if decision.competence_name:
        return [(catalogue.find(decision.competence_id, decision.competence_name), decision.competence_name)]
    if element := item.element:
        named = catalogue.find(element.competence_id, "") or catalogue.find("", element.competency_name)
        return [(named, element.competency_name)]
    # The key of a completion is account|certification|time, and a parked one has nothing else.
    certification = decision.certification or "".join(decision.key.split("|")[1:2])
    mapped = {
        version_family(definition): definition
        for row in catalogue.mapping_set.mappings
        if row.certification == certification and (definition := catalogue.definition_for(row))
    }
    listed = (catalogue.listed or {}).get(certification)
    name = listed.name if listed and listed.name else certification
    return [(definition, definition.competence_name) for definition in mapped.values()] or [(None, name)]


def _build_training(
    title: str, members: Sequence[PersonDecision], holding: Holding | None, catalogue: Catalogue, today: date
) -> Training:
    decisions = [item.decision for item in members]
    expires_on = max(decision.valid_until or decision.provenance.lms_expiry for decision in decisions)
    if holding is not None:
        expires_on = holding.expires_on.isoformat() if holding.expires_on else ""
    state: TrainingState = "counts" if holding else _explain_uncounted(decisions, expires_on, catalogue)
    return Training(
        title=title,
        achieved_on=members[0].day,
        expires_on=expires_on,
        state="future" if state == "counts" and members[0].day > today.isoformat() else state,
        origin=_determine_origin(decisions),
        decisions=[
            RecordDecision(
                person_id=item.person_id,
                source=item.decision.source,
                key=item.decision.key,
                verdict=item.decision.verdict,
                why=item.decision.why,
                is_shared=bool(item.decision.provenance.shared_from),
                conflict=str((item.decision.provenance.conflict or ("",))[0]),
            )
            for item in members
        ],
    )


_STATES: Mapping[str, TrainingState] = {
    "parked_person": "parked_person",
    "parked_competence": "parked_competence",
    "not_accepted": "not_accepted",
    "recalled": "recalled",
    "taken_back": "removed_in_lms",
    "withdrawn": "removed_in_lms",
}
"""The verdicts and reasons that by themselves explain why training does not count."""


def _explain_uncounted(decisions: Sequence[Decision], expires_on: str, catalogue: Catalogue) -> TrainingState:
    codes = {code for decision in decisions for code in (decision.verdict, decision.why)}
    if state := next((state for code, state in _STATES.items() if code in codes), None):
        return state
    originals = [item for item in decisions if item.verdict != "removed" and not item.provenance.is_copy]
    if not originals:  # at most the LMS's copy is left, and a copy never counts by itself
        return "removed_in_esr"
    if all(item.provenance.is_uncounted for item in originals) and originals[0].provenance.is_mapped:
        return "doubted"
    if all(item.source == "lms" and not item.competence_id for item in originals):
        rows = [row for row in catalogue.mapping_set.mappings if row.certification == originals[0].certification]
        if not originals[0].provenance.is_mapped:
            return "unmapped"
        if not any(row.to_esr for row in rows):
            return "one_way"
    is_undated = not expires_on or all(item.provenance.is_undated for item in originals)
    return "undated" if is_undated else "replaced"


def _determine_origin(decisions: Sequence[Decision]) -> Literal["esr", "lms", "transfer", "other_record"]:
    own = [item for item in decisions if not item.provenance.shared_from and not item.provenance.is_copy]
    if any(item.source == "lms" for item in own):
        return "lms"
    if not own and any(item.provenance.shared_from for item in decisions):
        return "other_record"
    if not own:
        return "lms" if decisions[0].source == "esr" else "esr"
    is_brought = any(
        determine_origin(date.fromisoformat(item.achieved_on), item.provenance.basis).source != "own"
        for item in own
        if item.achieved_on and item.provenance.basis
    )
    return "transfer" if is_brought else "esr"
