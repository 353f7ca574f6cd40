"""Decides on the training that a record receives from the person's other records. No I/O.

For the LMS it is an achievement, and for ESR a completion. Both results are copies: they follow the source's
corrections, and are never shared again.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from operator import attrgetter

import msgspec
from msgspec.structs import replace

from services.competency.training.renewal.periods import format_optional_day, parse_optional_day
from services.competency.training.translation.acceptance import PersonState
from services.competency.training.translation.achievements import (
    Achievement,
    PersonContext,
    apply_recalls,
    build_achievement,
)
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.decision import Decision, PreviousDecisions
from services.competency.training.translation.provenance import Provenance
from services.competency.training.translation.shared_exports import find_competences, make_element_id
from services.competency.training.translation.shared_training import ENTITY, SharedTraining
from services.competency.training.translation.to_esr import (
    EsrAchievements,
    check_esr_copy,
    find_reason_not_to_send,
    may_change_version,
    track_versions,
)
from services.competency.training.translation.to_lms import CertificationContext, decide_achievement
from services.competency.training.translation.training_records import Element
from services.competency.training.translation.validity import (
    describe_mistyped_expiry,
    determine_validity,
    find_expiry_warnings,
)
from shared.events import NON_STAFF_PREFIX, ConflictCode, RecordLink
from shared.facts import Fact


@dataclass(frozen=True, slots=True)
class Import:
    """Shared training with the receiving trust's competence."""

    fact: Fact
    training: SharedTraining
    link: RecordLink
    definition: Definition

    @property
    def day(self) -> date:
        """The day on which it was achieved."""
        return date.fromisoformat(self.training.achieved_on)


def read_imports(
    facts: Iterable[Fact], person: PersonState, catalogue: Catalogue, before: PreviousDecisions
) -> list[Import]:
    """Return the shared training from records that this one links to, once for each competence that it stands for."""
    imports: dict[str, Import] = {}
    for fact in facts:
        if fact.entity != ENTITY:
            continue
        training = msgspec.convert(fact.data, SharedTraining)
        link = person.links.find(training.source)
        if link is None:
            continue
        if training.competence_id:
            definition = _find_definition(training, link, catalogue) or _make_foreign_definition(training, link)
            imports[training.element_id] = Import(fact, training, link, definition)
        if training.certification and link.purpose == "shared-site":
            for mapped, definition in _apply_own_mappings(training, catalogue, before):
                imports.setdefault(mapped.element_id, Import(fact, mapped, link, definition))
    return [item for item in imports.values() if not _is_recalled(item, person)]


def _is_recalled(item: Import, person: PersonState) -> bool:
    training, competence_id = item.training, item.definition.competence_id
    return person.recalls.covers_completion(
        training.certification, training.achieved_on, competence_id, training.element_id
    )


def parse_imports(
    imports: Sequence[Import], own: Sequence[Achievement], context: PersonContext
) -> list[tuple[Import, Achievement]]:
    """Return each import as an achievement. One that only repeats another record of that day is left out."""
    known = {(version_family(item.definition), item.day) for item in own if not item.is_copy}
    own_elements = {item.element.competency_element_id for item in own}

    def is_new(item: Import) -> bool:
        earlier = context.lineage.by_element.get(item.training.element_id, {}).values()
        return all(decision.verdict == "removed" for decision in earlier)

    parsed = []
    for item in sorted(imports, key=lambda item: (is_new(item), not item.training.certification, item.fact.key)):
        training = (version_family(item.definition), item.day)
        if item.training.element_id not in own_elements and not (training in known and is_new(item)):
            known.add(training)
            parsed.append((item, _to_achievement(item, context)))
    return parsed


def decide_for_lms(
    item: Import, achieved: Achievement, context: PersonContext, certifications: CertificationContext
) -> list[Decision]:
    """Return the decisions that copy an import to the record's account."""
    return [
        replace(
            decision,
            # A mirror would tell outbound that this record's ESR holds it.
            verdict="older" if decision.verdict == "mirror" else decision.verdict,
            completed_at="",
            reason=f"from record {item.training.source}; {decision.reason}",
            provenance=replace(decision.provenance, shared_from=item.training.source, conflict=None, review_on=""),
        )
        for decision in decide_achievement(achieved, context, certifications)
    ]


def decide_for_esr(
    parsed: Sequence[tuple[Import, Achievement]],
    context: PersonContext,
    in_esr: EsrAchievements,
    before: PreviousDecisions,
) -> list[Decision]:
    """Return the decisions that send imports to ESR: the newest of each competence, and those already sent."""
    catalogue = context.catalogue
    defined = [(item, achieved) for item, achieved in parsed if item.definition.competence_id in catalogue.definitions]
    counting = [item for item, achieved in defined if achieved.is_accepted and context.is_plausible_date(achieved.day)]
    newest = {version_family(item.definition): item.day for item in sorted(counting, key=attrgetter("day"))}
    decisions = []
    for item, achieved in defined:
        family = version_family(item.definition)
        previous = before.get(("lms", item.training.element_id))
        is_due = achieved.is_accepted and item.day == newest.get(family) and _is_for_esr(item, context)
        if previous is not None and previous.was_sent and (is_due or previous.verdict == "to_esr"):
            decisions.append(_follow_sent(item, achieved, previous, in_esr, context))
        elif is_due and not find_reason_not_to_send(item.day, in_esr.get(family, ()), catalogue):
            outgoing = _build_completion(item, achieved, previous)
            decisions.append(_doubt_expiry(outgoing, item, achieved, catalogue))
    return decisions


def _follow_sent(
    item: Import, achieved: Achievement, sent: Decision, in_esr: EsrAchievements, context: PersonContext
) -> Decision:
    """Return the decision for an import that has been sent to ESR before."""
    version = _choose_version(item, sent, in_esr, context)
    if version is item.definition:
        outgoing = _build_completion(item, achieved, sent)
    else:
        as_version = Import(item.fact, item.training, item.link, version)
        expiry = _to_achievement(as_version, context).expiry
        outgoing = _build_completion(as_version, replace(achieved, expiry=expiry), sent)
    outgoing = _doubt_expiry(outgoing, item, achieved, context.catalogue)
    outgoing = track_versions(outgoing, sent, context)
    return check_esr_copy(outgoing, sent, in_esr.get(version_family(item.definition), ()), context.day)


def _doubt_expiry(outgoing: Decision, item: Import, achieved: Achievement, catalogue: Catalogue) -> Decision:
    """Add a conflict if the expiry looks mistyped.

    An expiry that was mistyped in the LMS waits for approval on each of the person's records.
    """
    rows = achieved.rows or catalogue.rows_for(item.definition)
    if not (item.training.completed_at and rows):
        return outgoing
    message = describe_mistyped_expiry(item.day, achieved.expiry, item.definition, rows[0], catalogue)
    if not message:
        return outgoing
    warnings = find_expiry_warnings(item.day, achieved.expiry, item.definition, rows[0], catalogue, from_lms=True)
    provenance = replace(outgoing.provenance, conflict=(ConflictCode.IMPOSSIBLE_DATE, message))
    return replace(outgoing, warnings=warnings, provenance=provenance)


def list_shared_days(imports: Sequence[Import], before: PreviousDecisions) -> set[tuple[str, date]]:
    """Return the competence and day of each import, and the same for the version that it was sent to ESR as."""
    days = {(item.definition.competence_id, item.day) for item in imports}
    for item in imports:
        sent = before.get(("lms", item.training.element_id))
        if sent is not None and sent.verdict == "to_esr":
            days.add((sent.competence_id, item.day))
    return days


def _choose_version(item: Import, sent: Decision, in_esr: EsrAchievements, context: PersonContext) -> Definition:
    """Return the version to send an import as again. A changed mapping moves it only if ESR refused it."""
    catalogue, family = context.catalogue, version_family(item.definition)
    sent_as = catalogue.definitions.get(sent.competence_id)
    if sent_as is None or version_family(sent_as) != family:
        return item.definition
    if may_change_version(sent, item.day, sent_as, in_esr, context):
        versions = []
        for certification in {row.certification for row in catalogue.mapping_set.mappings}:
            mapped = catalogue.competences_for(certification, item.day)
            versions += [found for _, found in mapped if found and version_family(found) == family]
        return _pick_version(versions, item.day) or sent_as
    has_lost_mapping = item.link.purpose != "duplicate" and not catalogue.rows_for(sent_as)
    return sent_as if sent.provenance.refusal or has_lost_mapping else item.definition


def _find_definition(training: SharedTraining, link: RecordLink, catalogue: Catalogue) -> Definition | None:
    """Return this trust's competence for shared training.

    Competence IDs differ between trusts, and so may the versions of a national competence that each uses.
    """
    if link.purpose == "duplicate":
        return catalogue.find(training.competence_id, training.competence_name)
    day, skill = date.fromisoformat(training.achieved_on), catalogue.framework.read_name(training.competence_name)
    named = catalogue.find("", training.competence_name, day)
    family = training.meaning or (skill.kind if skill else ())
    if not family or (named and catalogue.rows_for(named)):
        return named
    versions = [item for item in catalogue.definitions.values() if version_family(item) == family]
    mapped = [item for item in versions if catalogue.rows_for(item)]
    renamed = versions if training.meaning else []
    return _pick_version(mapped, day) or named or _pick_version(renamed, day)


def _pick_version(versions: Iterable[Definition], day: date) -> Definition | None:
    return max(versions, key=lambda item: item.rank_as_version(day), default=None)


def _make_foreign_definition(training: SharedTraining, link: RecordLink) -> Definition:
    """Stand in for a competence that this trust's ESR does not define, so that the training becomes evidence."""
    competence_id = f"{link.vpd}:{training.competence_id}"
    return Definition(competence_id=competence_id, competence_name=training.competence_name, date_from=date.min)


def _apply_own_mappings(
    training: SharedTraining, catalogue: Catalogue, before: PreviousDecisions
) -> Iterator[tuple[SharedTraining, Definition]]:
    """Yield a completion from a shared site as each competence that this trust maps its certification to."""
    prefix, day = f"{make_element_id(training.source, training.identity)}-", date.fromisoformat(training.achieved_on)
    sent_as = [
        item.competence_id for item in before.values() if item.verdict == "to_esr" and item.key.startswith(prefix)
    ]
    lms_expiry = parse_optional_day(training.lms_expiry)
    for row, definition in find_competences(training.certification, day, sent_as, catalogue):
        expiry = catalogue.expiry(row, definition, day, lms_expiry).day
        expires_on = format_optional_day(expiry)
        yield replace(training, element_id=prefix + definition.competence_id, expires_on=expires_on), definition


def _to_achievement(item: Import, context: PersonContext) -> Achievement:
    training, catalogue = item.training, context.catalogue
    element = Element(
        competency_element_id=training.element_id,
        competency_type="PERSONAL",
        competency_name=item.definition.competence_name,
        competence_id=item.definition.competence_id,
        date_from=item.day,
        date_to=parse_optional_day(training.expires_on),
    )
    achieved = build_achievement(item.fact, element, item.definition, item.day, context)
    rows, accepted = achieved.rows, achieved.accepted
    if training.certification:  # the same course, even if ESR's achievements are not written to it
        rows = [row for row in catalogue.rows_for(item.definition) if row.certification == training.certification][:1]
        successors = [row for row in achieved.rows if row.settled and row.certification != training.certification]
        is_gone = bool(successors) and catalogue.lacks(training.certification)
        rows = [*rows, *successors] if rows and not is_gone else achieved.rows
    if item.link.purpose == "duplicate" or training.certification:  # not brought from elsewhere
        accepted = [
            (row, determine_validity(item.day, achieved.expiry, item.definition, row, catalogue)) for row in rows
        ]
    if not training.is_accepted:
        accepted = ()
    achieved = replace(achieved, rows=rows, accepted=accepted, is_copy=False, is_outdated_copy=False)
    return apply_recalls(achieved, context)


def _is_for_esr(item: Import, context: PersonContext) -> bool:
    person, catalogue = context.person, context.catalogue
    had_not_left = item.link.purpose != "shared-site" and item.training.achieved_on <= person.links.left_on
    is_employed = person.state in ("employee", "applicant") or (person.state == "leaver" and had_not_left)
    rows = catalogue.rows_for(item.definition)
    is_mapped = any(row.to_esr and catalogue.is_sent_to_esr(row, item.definition) for row in rows)
    return (
        is_employed
        and is_mapped
        and item.training.is_accepted
        and not person.awaits_file
        and not person.links.is_duplicate
        and not item.link.is_host
        and not item.fact.owner.startswith(NON_STAFF_PREFIX)
    )


def _build_completion(item: Import, achieved: Achievement, previous: Decision | None) -> Decision:
    training, earlier_days = item.training, set[str]()
    if previous is not None and previous.was_sent:
        earlier_days = {*previous.provenance.earlier_days, previous.achieved_on} - {training.achieved_on}
    return Decision(
        "lms",
        training.element_id,
        "to_esr",
        item.fact.version,
        certification=training.certification or next((row.certification for row in achieved.rows), ""),
        competence_id=item.definition.competence_id,
        competence_name=item.definition.competence_name,
        achieved_on=training.achieved_on,
        expires_on=format_optional_day(achieved.expiry.day),
        completed_at=training.completed_at,
        method=training.method,
        course=training.course,
        reason=f"from record {training.source}",
        provenance=Provenance(shared_from=training.source, earlier_days=tuple(sorted(earlier_days))),
    )
