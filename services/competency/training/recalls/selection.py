"""Picks the training that a recall covers from one person's decisions. No I/O."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date

from services.competency.training.translation.arrival import get_arrival, identify_origin
from services.competency.training.translation.basis_policy import KEPT_BACK, was_sent_unasked
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.provenance import LmsCopy
from services.competency.training.translation.recall_rulings import RECALLED, RecalledCopy, RecalledRecord
from shared.common.basis import Basis

CompletionKey = tuple[str, str]
"""A person ID and a decision's key."""


@dataclass(frozen=True, slots=True)
class Criteria:
    """A selection with its names resolved. Training must meet every part that is given."""

    competence_ids: Collection[str] = ()
    certification: str = ""
    """With ``competence_ids``, a mapping."""
    course: str = ""
    basis: str = ""
    is_sent_unasked: bool = False
    origin: str = ""
    files: Mapping[str, Collection[int]] | None = None
    """The numbers of the files that brought it, by source."""
    sent: Collection[CompletionKey] | None = None
    """The contents of the file that took it to ESR."""
    placements: Collection[str] = ()
    """The keys of other trusts' records that are linked for a placement."""


def select_records(person_id: str, decisions: Sequence[Decision], criteria: Criteria) -> Iterator[RecalledRecord]:
    """Yield a record for each selected decision. ``decisions`` includes the removed ones."""
    arrivals = _find_arrivals(decisions)
    for decision in decisions:
        if decision.why == RECALLED or criteria.origin not in ("", decision.source):
            continue
        if criteria.sent is not None and (decision.source == "esr" or (person_id, decision.key) not in criteria.sent):
            continue
        if criteria.basis and (decision.provenance.completion_basis != criteria.basis or decision.why == KEPT_BACK):
            continue
        if criteria.is_sent_unasked and not was_sent_unasked(decision):
            continue
        arrival = arrivals.get(identify_origin(decision))
        if criteria.files is not None and arrival not in criteria.files[decision.source]:
            continue
        if decision.source == "esr":
            record = _select_achievement(decision, criteria)
        else:
            record = _select_completion(decision, decisions, criteria)
        if record is not None:
            yield record


def select_shared_copies(
    decisions: Sequence[Decision], selected: Mapping[str, Sequence[RecalledRecord]]
) -> Iterator[RecalledRecord]:
    """Yield what a record has made of false training on the person's other records, which ``selected`` has by key."""
    for decision in decisions:
        origins = selected.get(decision.provenance.shared_from, ())
        if decision.verdict == "removed" or not any(_is_shared_as(origin, decision) for origin in origins):
            continue
        if decision.source == "esr":
            record = _select_achievement(decision, Criteria())
        else:
            record = _select_completion(decision, decisions, Criteria())
        if record is not None:
            yield record


def is_still_mapped(record: RecalledRecord, catalogue: Catalogue, today: date) -> bool:
    """Whether the record's mapping is in force in its direction, both for its own day and for new training."""
    return _is_mapped_on(date.fromisoformat(record.day), record, catalogue) and _is_mapped_on(today, record, catalogue)


def _is_mapped_on(day: date, record: RecalledRecord, catalogue: Catalogue) -> bool:
    definition = catalogue.definitions.get(record.competence_id)
    if definition is None:
        return False
    if record.source == "esr":
        return any(row.certification == record.certification for row in catalogue.certifications_for(definition, day))
    return any(mapped == definition for _, mapped in catalogue.competences_for(record.certification, day))


def _is_shared_as(origin: RecalledRecord, decision: Decision) -> bool:
    if origin.is_mapping or origin.day != decision.achieved_on:
        return False
    if origin.competence_id:
        return origin.competence_id == decision.competence_id
    return origin.certification == decision.certification


def _find_arrivals(decisions: Sequence[Decision]) -> dict[tuple[str, ...], int]:
    """Return the first file of each origin, so that a file which only repeats training does not select it."""
    arrivals: dict[tuple[str, ...], int] = {}
    for decision in decisions:
        if decision.provenance.shared_from:
            continue
        origin = identify_origin(decision)
        arrival = get_arrival(decision)
        arrivals[origin] = min(arrival, arrivals.get(origin, arrival))
    return arrivals


def _select_completion(decision: Decision, others: Sequence[Decision], criteria: Criteria) -> RecalledRecord | None:
    day = decision.provenance.day or decision.achieved_on
    if not day or decision.provenance.is_copy or decision.verdict in ("removed", "withdrawn"):
        return None
    if (criteria.course or criteria.certification) and _was_shared_as_competence(decision, criteria):
        return None
    if criteria.course and criteria.course not in (decision.certification, decision.course):
        return None
    if criteria.certification and not _is_of_mapping(decision, criteria):
        return None
    # ESR's echo of it may have been copied to other certifications.
    copies: list[RecalledCopy] = []
    for other in others:
        if other.provenance.is_copy and (other.competence_id, other.achieved_on) == (decision.competence_id, day):
            copies += [RecalledCopy(other.key, copy.certification, copy.day) for copy in _list_live_copies(other)]
    return RecalledRecord(
        source="lms",
        key=decision.key,
        day=day,
        certification=decision.certification,
        competence_id=decision.competence_id,
        competence_name=decision.competence_name,
        is_mapping=bool(criteria.certification),
        is_prior_learning=decision.provenance.completion_basis == Basis.PRIOR_LEARNING,
        copies=tuple(copies),
    )


def _select_achievement(decision: Decision, criteria: Criteria) -> RecalledRecord | None:
    if criteria.course or not decision.achieved_on:
        return None
    copies = _list_live_copies(decision)
    is_deleted = decision.verdict == "removed"  # its copies stay in the LMS under ``on_removal: report``
    if criteria.certification:
        mapped = [copy for copy in copies if _is_of_mapping(copy, criteria)]
        if not mapped and (is_deleted or decision.provenance.is_copy or not _is_of_mapping(decision, criteria)):
            return None
        if not is_deleted:
            copies = mapped
    else:
        copies = [copy for copy in copies if copy.day == decision.achieved_on]
        if decision.provenance.is_copy or (is_deleted and not copies):
            return None
    return RecalledRecord(
        source="esr",
        key=decision.key,
        day=decision.achieved_on,
        certification=criteria.certification or decision.certification,
        competence_id=decision.competence_id,
        competence_name=decision.competence_name,
        is_mapping=bool(criteria.certification) and not is_deleted,
        copies=tuple(RecalledCopy(decision.key, copy.certification, copy.day) for copy in copies),
    )


def _was_shared_as_competence(decision: Decision, criteria: Criteria) -> bool:
    """Whether it owes nothing to this trust's courses and mappings, although it names a certification."""
    source = decision.provenance.shared_from
    return bool(source) and (not decision.completed_at or source in criteria.placements)


def _is_of_mapping(item: Decision | LmsCopy, criteria: Criteria) -> bool:
    return item.certification == criteria.certification and item.competence_id in criteria.competence_ids


def _list_live_copies(decision: Decision) -> list[LmsCopy]:
    return [copy for copy in decision.provenance.copies if copy.reference not in decision.provenance.retired]
