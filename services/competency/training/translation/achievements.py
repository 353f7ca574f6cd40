"""Parses ESR's competency elements into achievements, with their provenance, acceptance and validity. No I/O."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date

import msgspec
from msgspec.structs import replace

from services.competency.training.renewal.esr_expiry import Expiry
from services.competency.training.translation.acceptance import (
    OWN_TRAINING,
    AcceptanceBasis,
    PersonState,
    choose_basis,
    determine_origin,
)
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.decision import Decision, Verdict
from services.competency.training.translation.lineage import Lineage
from services.competency.training.translation.lms_records import CertificationDay, LmsRecord
from services.competency.training.translation.provenance import NO_PROVENANCE, LmsCopy, Provenance
from services.competency.training.translation.training_records import Element
from services.competency.training.translation.validity import EARLY_RENEWAL_DAYS, determine_validity
from shared.config.mappings import MappingRow
from shared.facts import Fact
from shared.lms.files.plausible import is_in_future


@dataclass(frozen=True, slots=True)
class PersonContext:
    """The context for deciding on a person's training. ``day`` is the business day."""

    person: PersonState
    catalogue: Catalogue
    lineage: Lineage
    own_completions: Sequence[LmsRecord]
    """The LMS's live completions, without the bridge's copies."""
    identities: Mapping[str, str]
    """The identity of each live completion, by its key."""
    day: date
    shared_days: Collection[tuple[str, date]]
    """The competence and day of the training that the person's other records share."""
    refusals: Mapping[str, str]
    """The last item sent to ESR, by decision key, if ESR refused its content."""
    lms_expiries: Mapping[CertificationDay, date | None]
    """The expiry that the LMS shows for each completion. Empty unless the trust has ``SHORT_RECORDS_END``."""
    element_ids: Collection[str]
    """The IDs of the person's records in ESR."""

    def is_refused(self, sent: Decision) -> bool:
        """Whether ESR refused a completion as the competence that it has now."""
        return self.refusals.get(sent.key, "") not in ("", sent.provenance.refusal)

    def is_plausible_date(self, day: date) -> bool:
        """Whether ``day`` is not in the future; future dates outrank nothing. ``date.min`` means no business day."""
        return self.day == date.min or not is_in_future(day, self.day)

    def has_expired(self, validity: Expiry) -> bool:
        """Whether the last valid day has passed."""
        return validity.day is not None and validity.day < self.day

    def is_recalled(self, record: LmsRecord, competence_id: str = "") -> bool:
        """Whether a completion is false, or wrongly stands for this competence."""
        recalls = self.person.recalls
        if not recalls.rulings:
            return False
        certification, identity = record.completion.certification_idnumber, self.identities[record.completion.key]
        return recalls.covers_completion(certification, record.day.isoformat(), competence_id, identity)

    def was_completed_in_lms(self, competence_id: str, day: date) -> bool:
        """Whether one of the LMS's own completions on ``day`` stands for this competence."""
        for record in self.own_completions:
            if record.day != day:
                continue
            earlier = self.lineage.by_identity.get(self.identities[record.completion.key], {}).values()
            if self.is_recalled(record, competence_id):
                continue
            mapped = self.catalogue.competences_for(record.completion.certification_idnumber, day)
            was_sent = any(decision.was_sent and decision.competence_id == competence_id for decision in earlier)
            if was_sent or any(found and found.competence_id == competence_id for _, found in mapped):
                return True
        return False

    def was_remapped(self, definition: Definition, day: date) -> bool:
        """Whether the completions that were sent as this competence all stand for other training by now."""
        families = set()
        for record in self.own_completions:
            earlier = self.lineage.by_identity.get(self.identities[record.completion.key], {}).values()
            was_sent = any(item.was_sent and item.competence_id == definition.competence_id for item in earlier)
            if was_sent and record.day == day:
                mapped = self.catalogue.competences_for(record.completion.certification_idnumber, day)
                families |= {version_family(other) for _, other in mapped if other}
        return bool(families) and version_family(definition) not in families


class Achievement(msgspec.Struct, frozen=True, gc=False):
    """An ESR achievement. ``expiry`` is what ESR shows."""

    fact: Fact
    element: Element
    definition: Definition
    day: date
    expiry: Expiry
    basis: AcceptanceBasis
    rows: Sequence[MappingRow]
    """One mapping for each certification that it maps to."""
    accepted: Sequence[tuple[MappingRow, Expiry]]
    """The mappings that accept it, each with its validity."""
    previous: Mapping[str, Decision]
    """Its earlier decisions by key, including removed ones."""
    is_copy: bool = False
    """Whether it is ESR's copy of a completion that the bridge sent."""
    is_outdated_copy: bool = False
    """Whether the LMS has since removed that completion, or given it another date, or it was recalled."""
    is_recalled: bool = False
    outlasting_expiry: str = ""
    """The LMS's expiry, if *Date To* is far short of both that and ESR's own period."""

    @property
    def is_accepted(self) -> bool:
        """Whether the trust counts it: a mapping accepts it, or there is none to refuse it."""
        return bool(self.accepted) or not self.rows

    @property
    def lacks_validity(self) -> bool:
        """Whether it would certify someone for a period that nobody knows. It then waits, in the LMS and in compliance.

        What is already in the LMS stays, so that a mistyped definition removes nothing.
        """
        if self.expiry.known or self.is_copy or any(item.provenance.copies for item in self.previous.values()):
            return False
        return any(not validity.known for _, validity in self.accepted)

    @property
    def has_two_days(self) -> bool:
        """Whether ESR's own record has a Certification Date before its Date From."""
        return self.element.earlier_certification_day is not None and not self.is_copy

    def find_written_expiry(self) -> str:
        """Return the expiry with which it stands in the LMS, if ESR has an earlier *Date To*."""
        ends_on = self.element.date_to
        if ends_on is None or not self.previous:
            return ""
        day, latest = self.day.isoformat(), ""
        for copy in self.list_copies():
            if copy.certification and copy.day == day:
                latest = max(latest, copy.expires_on or date.max.isoformat(), self.outlasting_expiry)
        return latest if ends_on.isoformat() < latest else ""

    def list_copies(self) -> Iterator[LmsCopy]:
        """Yield every copy that its earlier decisions wrote to the LMS."""
        for decision in self.previous.values():
            yield from decision.provenance.copies


def parse_achievement(fact: Fact, element: Element, context: PersonContext) -> Achievement | Decision:
    """Parse an element. Return a decision instead if it is a requirement or has an unknown person or competence."""
    day, catalogue = element.date_from, context.catalogue
    previous = context.lineage.by_element.get(element.competency_element_id, {})
    if not element.achieved or day is None:
        return _undecided(fact, "requirement", previous)
    if not context.person.state:
        return _undecided(fact, "parked_person", previous)
    definition = catalogue.find_achieved(element.competence_id, element.competency_name, day)
    if definition is None:
        return _undecided(fact, "parked_competence", previous, element.competence_id or element.competency_name)
    certified = element.earlier_certification_day
    if certified and not _is_date_from_right(element, definition.competence_id, day, context):
        day = certified
    achievement = build_achievement(fact, element, definition, day, context)
    if achievement.lacks_validity:
        return _undecided(fact, "parked_competence", previous, definition.competence_id)
    return achievement


def _is_date_from_right(element: Element, competence_id: str, day: date, context: PersonContext) -> bool:
    """Whether the trust has chosen Date From, or a completion bears it out. Otherwise the earlier date holds."""
    choice = context.catalogue.mapping_set.dates.achieved
    if choice == "date-from" or _is_echo(element, competence_id, day.isoformat(), context):
        return True
    return not choice and context.was_completed_in_lms(competence_id, day)


def _is_echo(element: Element, competence_id: str, day: str, context: PersonContext) -> bool:
    """Whether a record is ESR's copy of one that the bridge sent. ESR does not say, so its day and history must."""
    lineage, element_id = context.lineage, element.competency_element_id
    if not lineage.was_sent_to_esr(competence_id, day):
        return False
    if lineage.was_entered_again(element_id, competence_id, day, context.element_ids):
        return False
    return bool(element.renews_in_place) or not lineage.was_esrs_own(element_id, competence_id, day)


def build_achievement(
    fact: Fact, element: Element, definition: Definition, day: date, context: PersonContext
) -> Achievement:
    """Return the achievement of a known person and competence."""
    catalogue, previous = context.catalogue, context.lineage.by_element.get(element.competency_element_id, {})
    stored = next((item.provenance.basis for item in previous.values() if item.provenance.basis), None)
    if element.misread_day and any(item.achieved_on == element.misread_day for item in previous.values()):
        stored = None  # its other dates were probably misread too
    basis = choose_basis(stored, context.person, fact.version.file_no, element.last_update)
    is_own = context.was_completed_in_lms(definition.competence_id, day)
    is_copy = _is_echo(element, definition.competence_id, day.isoformat(), context)
    # The profile that misread ESR's copy of a completion also miswrote its date. Nobody trained on the day it has.
    is_copy |= context.lineage.was_sent_to_esr(definition.competence_id, element.misread_day)
    is_outdated_copy = is_copy and not is_own and (definition.competence_id, day) not in context.shared_days
    origin = OWN_TRAINING if is_own or is_copy else determine_origin(day, basis)
    if element.date_to:
        expiry = Expiry(element.date_to, f"ESR shows {element.date_to}")
    else:
        expiry = catalogue.esr_expiry(definition, day)
    rows = catalogue.certifications_for(definition, day)
    # A course that has been replaced keeps the training that it has, and gets no more.
    known = {item.certification for item in previous.values()}
    rows = [row for row in rows if row.certification in known or not row.is_winding_down]
    if is_copy and context.was_remapped(definition, day):
        # Correcting a wrong mapping must not certify its people through ESR's echo. What was written needs a recall.
        written = {item.certification for item in previous.values() if item.verdict == "certification"}
        rows = [row for row in rows if row.certification in written]
    accepted = [
        (row, determine_validity(day, expiry, definition, row, catalogue))
        for row in rows
        if origin.meets(catalogue.acceptance_for(row, definition))
    ]
    achieved = Achievement(
        fact, element, definition, day, expiry, basis, rows, accepted, previous, is_copy, is_outdated_copy
    )
    outlasting = _find_outlasting_expiry(achieved, context)
    if outlasting:
        achieved = replace(achieved, outlasting_expiry=outlasting.isoformat())
    return apply_recalls(achieved, context)


def _find_outlasting_expiry(achieved: Achievement, context: PersonContext) -> date | None:
    """Return the LMS's expiry if *Date To* is far short of both that and ESR's own period.

    A record that was already short when it was written has ended early too. Periods that merely differ have not.
    """
    ends_on = achieved.element.date_to
    if ends_on is None or not context.lms_expiries:
        return None
    shown = [context.lms_expiries.get((row.certification, achieved.day)) for row in achieved.rows]
    in_lms = min(filter(None, shown), default=ends_on)
    if (in_lms - ends_on).days <= EARLY_RENEWAL_DAYS:
        return None
    by_period = context.catalogue.esr_expiry(achieved.definition, achieved.day).day or ends_on
    return in_lms if (by_period - ends_on).days > EARLY_RENEWAL_DAYS else None


def apply_recalls(achieved: Achievement, context: PersonContext) -> Achievement:
    """Take away an achievement's recalled mappings. After an undo, give them back even if they have ended."""
    recalls, definition = context.person.recalls, achieved.definition
    if not recalls.rulings:
        return achieved
    training = (achieved.element.competency_element_id, definition.competence_id, achieved.day.isoformat())
    if recalls.covers_achievement(*training):
        return replace(achieved, accepted=(), is_recalled=True)
    accepted = list(achieved.accepted)
    restored = recalls.list_restored_certifications(*training) - {row.certification for row in achieved.rows}
    if achieved.is_accepted:
        for certification in sorted(restored):
            row = MappingRow(competence_id=definition.competence_id, certification=certification)
            accepted.append(
                (row, determine_validity(achieved.day, achieved.expiry, definition, row, context.catalogue))
            )
    rows = [row for row in achieved.rows if not recalls.covers_achievement(*training, row.certification)]
    accepted = [pair for pair in accepted if not recalls.covers_achievement(*training, pair[0].certification)]
    return replace(achieved, rows=rows, accepted=accepted)


def _undecided(fact: Fact, verdict: Verdict, previous: Mapping[str, Decision], need: str = "") -> Decision:
    """Return a decision that writes nothing, but still knows of the copies written before."""
    earlier = previous[fact.key].provenance if fact.key in previous else NO_PROVENANCE
    provenance = Provenance(copies=earlier.copies, basis=earlier.basis)
    return Decision("esr", fact.key, verdict, fact.version, need=need, provenance=provenance)
