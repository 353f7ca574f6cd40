"""Lists the training that a record shares with another record of the same person. No I/O.

Only training that began on this record is shared. A copy is not, so nothing can go round in a circle.
"""

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

from msgspec.structs import replace

from services.competency.training.renewal.periods import format_optional_day
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.decision import ONLY_FOR_A_COPY, Decision
from services.competency.training.translation.lms_records import LmsRecord
from services.competency.training.translation.recall_rulings import NO_RULINGS, RECALLED, RecallRulings
from services.competency.training.translation.shared_training import SharedTraining
from shared.config.mappings import MappingRow
from shared.events import RecordLink
from shared.formats.framework.meanings import load_built_in

_NO_LONGER_TRUE: Final = ("taken_back", *ONLY_FOR_A_COPY, RECALLED)


@dataclass(frozen=True, slots=True)
class TrainingSource:
    """A record with its decisions and its account's live completions. ``key`` is ``<trust>-<person ID>``."""

    key: str
    decisions: Sequence[Decision]
    completions: Sequence[LmsRecord]
    catalogue: Catalogue
    recalls: RecallRulings = NO_RULINGS


def list_exports(source: TrainingSource, link: RecordLink, earlier: Sequence[SharedTraining]) -> list[SharedTraining]:
    """Return what the linked record should have now. ``earlier`` is what it was given last time."""
    exports = list(_list_completions(source, link, earlier))
    if not link.is_host:
        exports += _list_achievements(source, link)
    return [training for training in exports if _is_covered(training, link)]


def _is_covered(training: SharedTraining, link: RecordLink) -> bool:
    """Whether a link carries this training.

    A host reports what was done during a placement, and is told what is valid at some time in it.
    """
    if link.purpose != "placement":
        return True
    if link.end and training.achieved_on > link.end:
        return False
    if link.is_host:
        return training.achieved_on >= link.start
    return training.is_accepted and (not training.expires_on or training.expires_on >= link.start)


def _list_achievements(source: TrainingSource, link: RecordLink) -> Iterable[SharedTraining]:
    by_element: dict[str, SharedTraining] = {}
    returned = _list_returned_passes(source, link)
    for decision in source.decisions:
        is_own = not (decision.provenance.is_copy or decision.provenance.shared_from) or decision.key in returned
        is_true = decision.why not in _NO_LONGER_TRUE and not _is_rejected(decision)
        if decision.source == "esr" and decision.achieved_on and is_own and is_true:
            element = decision.key.partition("|")[0]
            by_element[element] = SharedTraining(
                source=source.key,
                identity=element,
                # Within a trust the ID is unique, and the evidence in the LMS is identified by it.
                element_id=element if link.purpose == "duplicate" else make_element_id(source.key, element),
                competence_id=decision.competence_id,
                competence_name=decision.competence_name,
                achieved_on=decision.achieved_on,
                expires_on=decision.expires_on,
                is_accepted=decision.why != "not_accepted",
                meaning=_describe_meaning(source.catalogue.definitions.get(decision.competence_id)),
            )
    return by_element.values()


def _list_returned_passes(source: TrainingSource, link: RecordLink) -> set[str]:
    """Return the keys of ESR's records of the linked account's passes, where they count for a successor there.

    A returner's account stays with their old record, whose own ESR never shows those passes.
    """
    if link.purpose != "duplicate":
        return set()
    passed_in = {
        (decision.competence_id, decision.achieved_on): decision.certification
        for decision in source.decisions
        if decision.source == "lms" and decision.provenance.shared_from == link.key
    }
    keys = set()
    for decision in source.decisions:
        course = passed_in.get((decision.competence_id, decision.achieved_on), decision.certification)
        is_elsewhere = decision.source == "esr" and decision.verdict == "mirror" and course != decision.certification
        if is_elsewhere and any(row.settled for row in source.catalogue.list_rows(decision.certification)):
            keys.add(decision.key)
    return keys


def _list_completions(
    source: TrainingSource, link: RecordLink, earlier: Sequence[SharedTraining]
) -> Iterator[SharedTraining]:
    """Yield each of the account's own completions, once for each competence that it stands for."""
    identities = _find_shareable(source.decisions, earlier)
    for record in source.completions:
        identity = identities.get(record.completion.key)
        certification = record.completion.certification_idnumber
        if identity is None or source.recalls.covers_completion(certification, record.day.isoformat()):
            continue
        training = _describe_completion(source, link, record, identity)
        competences = _choose_competences(source, record, identity, earlier)
        if link.purpose == "shared-site" and not competences:
            yield training  # the other trust may map the certification
        for row, definition in competences:
            expiry = source.catalogue.expiry(row, definition, record.day, record.last_expiry)
            yield _as_competence(training, definition, expiry.day)


def _find_shareable(decisions: Sequence[Decision], earlier: Sequence[SharedTraining]) -> dict[str, str]:
    """Return the identity of each completion that may be shared, by the completion's key."""
    identities = {}
    uncounted = set()
    for decision in decisions:
        provenance = decision.provenance
        if provenance.completion and not (provenance.is_copy or provenance.is_undated or _is_rejected(decision)):
            identities[provenance.completion] = provenance.identity
        if provenance.is_uncounted:
            uncounted.add(provenance.identity)
    kept_back = uncounted - {training.identity for training in earlier}  # doubt alone takes nothing back
    return {key: identity for key, identity in identities.items() if identity not in kept_back}


def _is_rejected(decision: Decision) -> bool:
    status = decision.provenance.copy_status
    return status is not None and status.hold == "rejected" and not status.earlier_on


def _describe_completion(source: TrainingSource, link: RecordLink, record: LmsRecord, identity: str) -> SharedTraining:
    """Return what this kind of link is told of a completion, without a competence."""
    completion = record.completion
    training = SharedTraining(
        source=source.key,
        identity=identity,
        element_id=make_element_id(source.key, identity),
        competence_id="",
        competence_name="",
        achieved_on=record.day.isoformat(),
        certification=completion.certification_idnumber,
        lms_expiry="",
        completed_at=completion.local_time.isoformat(),
        method=completion.method,
        course=completion.course_idnumber,
    )
    if link.purpose == "placement":
        return replace(training, certification="")
    if link.purpose == "shared-site":
        return replace(training, lms_expiry=format_optional_day(record.last_expiry))
    return training


def _choose_competences(
    source: TrainingSource, record: LmsRecord, identity: str, earlier: Sequence[SharedTraining]
) -> list[tuple[MappingRow, Definition]]:
    """Return the competences that a completion is mapped to or was shared as, without recalled ones."""
    certification, day = record.completion.certification_idnumber, record.day.isoformat()
    shared_as = [item.competence_id for item in earlier if item.identity == identity]
    shared_as += source.recalls.list_restored_competences(certification, day)
    return [
        (row, definition)
        for row, definition in find_competences(certification, record.day, shared_as, source.catalogue)
        if not source.recalls.covers_completion(certification, day, definition.competence_id, identity)
    ]


def _as_competence(training: SharedTraining, definition: Definition, expires_on: date | None) -> SharedTraining:
    return replace(
        training,
        element_id=make_element_id(training.source, training.identity, definition.competence_id),
        competence_id=definition.competence_id,
        competence_name=definition.competence_name,
        expires_on=format_optional_day(expires_on),
        meaning=_describe_meaning(definition),
    )


def _describe_meaning(definition: Definition | None) -> tuple[str, ...]:
    """Return what the recipient could not tell from the name. A local competence means nothing to another trust."""
    if definition is None or definition.skill is None:
        return ()
    by_name = load_built_in().read_name(definition.competence_name)
    is_national = any(map(definition.read_by.is_national, definition.all_names))
    return definition.skill.kind if is_national and by_name != definition.skill else ()


def find_competences(
    certification: str, day: date, earlier_ids: Iterable[str], catalogue: Catalogue
) -> list[tuple[MappingRow, Definition]]:
    """Return a completion's competences. It keeps those that it had, so a changed mapping withdraws nothing."""
    targets = {
        version_family(definition): (row, definition)
        for row, definition in catalogue.competences_for(certification, day)
        if definition is not None
    }
    for competence_id in earlier_ids:
        definition = catalogue.definitions.get(competence_id)
        if definition is None:
            continue
        family = version_family(definition)
        if family in targets:
            row, _ = targets[family]
        else:
            row = MappingRow(competence_id=competence_id, certification=certification)
        targets[family] = (row, definition)
    return list(targets.values())


def make_element_id(*parts: str) -> str:
    """Return a stable ID for shared training, which cannot collide with one of ESR's."""
    return "shared-" + hashlib.blake2b("|".join(parts).encode(), digest_size=8).hexdigest()
