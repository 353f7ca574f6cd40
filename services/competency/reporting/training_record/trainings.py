"""Groups a person's decisions into training: one item for each kind and day, whichever systems have it. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final, Literal

from services.competency.reporting.training_record.destinations import decide_for_esr, decide_for_lms
from services.competency.training.renewal.periods import format_optional_day
from services.competency.training.translation.acceptance import determine_origin
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.decision import ONLY_FOR_A_COPY, Decision
from services.competency.training.translation.holdings import Holding
from services.competency.training.translation.provenance import Provenance
from services.competency.training.translation.training_records import Element
from shared.contracts.reporting.training_record import Training, TrainingState
from shared.formats.cstf import shorten_competence_name

Family = tuple[str, ...]

_REMOVED_OWN: Final = ("lms", "removed")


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
        return self.decision.achieved_on or self.decision.provenance.day or format_optional_day(parked_day)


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
            key = _make_key(definition, name, item.day)
            groups[key].append(item)
            described.setdefault(key, (definition, name))
    # Withdrawing a completion removes its decision, but `outbound` still knows it by that key.
    for item in decisions:
        if (item.decision.source, item.decision.verdict) == _REMOVED_OWN and item.decision.competence_id:
            for definition, name in _identify(item, catalogue):
                groups.get(_make_key(definition, name, item.day), []).append(item)
    held = _index_holdings(holdings, catalogue)
    placed = []
    for key, members in groups.items():
        definition, name = described[key]
        training = _build_training(shorten_competence_name(name), members, held.get(key), catalogue, today)
        placed.append(PlacedTraining(training, key[0], definition))
    return sorted(placed, key=lambda item: (item.training.achieved_on, item.training.title), reverse=True)


def _make_key(definition: Definition | None, name: str, day: str) -> tuple[Family, str]:
    return version_family(definition) if definition else ("", name), day


def _index_holdings(holdings: Iterable[Holding], catalogue: Catalogue) -> dict[tuple[Family, str], Holding]:
    """Return the holding that lasts longest for each family and ISO day."""
    held = {}
    for holding in sorted(holdings, key=lambda holding: holding.expires_on or date.max):
        definition = catalogue.definitions.get(holding.competence_id)
        if definition:
            held[version_family(definition), holding.achieved_on.isoformat()] = holding
    return held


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
        elif decision.verdict != "requirement" and decision.why not in ("unmatched", *ONLY_FOR_A_COPY):
            yield item


def _identify(item: PersonDecision, catalogue: Catalogue) -> list[tuple[Definition | None, str]]:
    """Return each competence that a decision is about, with its name."""
    decision = item.decision
    if decision.competence_name:
        return [(catalogue.find(decision.competence_id, decision.competence_name), decision.competence_name)]
    element = item.element
    if element:
        named = catalogue.find(element.competence_id, "") or catalogue.find("", element.competency_name)
        return [(named, element.competency_name)]
    # The key of a completion is account|certification|time, and a parked one has nothing else.
    certification = decision.certification or "".join(decision.key.split("|")[1:2])
    definitions = [
        catalogue.definition_for(row) for row in catalogue.mapping_set.mappings if row.certification == certification
    ]
    mapped = {version_family(definition): definition for definition in definitions if definition}
    if mapped:
        return [(definition, definition.competence_name) for definition in mapped.values()]
    listed = (catalogue.listed or {}).get(certification)
    name = listed.name if listed and listed.name else certification
    return [(None, name)]


def _build_training(
    title: str, members: Sequence[PersonDecision], holding: Holding | None, catalogue: Catalogue, today: date
) -> Training:
    decisions = [item.decision for item in members if (item.decision.source, item.decision.verdict) != _REMOVED_OWN]
    owned = [(item.person_id, item.decision) for item in members]
    achieved_on = members[0].day
    if holding is None:
        expires_on = max(decision.valid_until or decision.provenance.lms_expiry for decision in decisions)
        state = _explain_uncounted(decisions, expires_on, catalogue)
    else:
        expires_on = format_optional_day(holding.expires_on)
        state = "future" if achieved_on > today.isoformat() else "counts"
    return Training(
        title=title,
        achieved_on=achieved_on,
        expires_on=expires_on,
        state=state,
        origin=_determine_origin(decisions),
        in_esr=decide_for_esr(owned, state),
        in_lms=decide_for_lms(owned, state),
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
    codes = {decision.verdict for decision in decisions} | {decision.why for decision in decisions}
    for code, state in _STATES.items():
        if code in codes:
            return state
    originals = [item for item in decisions if item.verdict != "removed" and not item.provenance.is_copy]
    if not originals:  # at most the LMS's copy is left, and a copy never counts by itself
        return "removed_in_esr"
    if doubt := _find_doubt([item.provenance for item in originals]):
        return doubt
    if all(item.source == "lms" and not item.competence_id for item in originals):
        rows = [row for row in catalogue.mapping_set.mappings if row.certification == originals[0].certification]
        is_unconfirmed = any(row in catalogue.unconfirmed for row in rows)
        if is_unconfirmed or not originals[0].provenance.is_mapped:
            return "unmapped"
        if not any(row.to_esr for row in rows):
            return "one_way"
    is_undated = not expires_on or all(item.provenance.is_undated for item in originals)
    return "undated" if is_undated else "replaced"


def _find_doubt(originals: Sequence[Provenance]) -> TrainingState | None:
    holds = {item.hold for item in originals}
    if "rejected" in holds:
        return "rejected"
    if all(item.is_doubted and item.is_uncounted for item in originals) and originals[0].is_mapped:
        return "doubted"
    return "held" if "held" in holds else None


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
