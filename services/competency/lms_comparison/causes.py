"""Gives each difference between the two figures its cause. No I/O.

A person's assignments are paired with their requirements. Whatever stays single is in only one figure, and a pair can
differ only in its verdict, so the differences always add up.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date

import msgspec

from services.competency.compliance.holdings import Holding, latest_expiries
from services.competency.compliance.personal import map_certifications
from services.competency.compliance.reporting.scope import Member
from services.competency.compliance.requirements import Requirement, Requirements
from services.competency.compliance.staff import EVERYONE, Individual
from services.competency.lms_assignments.history import LmsAssignment
from services.competency.translation.catalogue import Catalogue
from shared.config.mappings import MappingSet
from shared.contracts.lms_comparison import Cause


class Difference(msgspec.Struct, frozen=True, gc=False):
    """What the bridge counts minus what the LMS counts, for one assignment or requirement."""

    cause: Cause
    required: int
    valid: int
    person: Individual | None
    assignment: LmsAssignment | None = None
    need: Requirement | None = None
    valid_until: date | None = None


def subtract_assignments(
    cause: Cause, person: Individual | None, assignments: Iterable[LmsAssignment]
) -> Iterator[Difference]:
    """Take assignments out of the LMS's figure, which does not have those of suspended accounts."""
    for assignment in assignments:
        if not assignment.is_suspended:
            yield Difference(cause, -1, -assignment.is_certified, person, assignment)


class CauseFinder:
    """Compares current staff with their assignments."""

    def __init__(self, requirements: Requirements, mappings: MappingSet, day: date) -> None:
        self._day = day
        self._uses_lms = requirements.settings.uses_lms
        self._catalogue = Catalogue(requirements.definitions, mappings)
        self._targets = map_certifications(mappings, requirements.subjects, day)
        self._competences = {
            name: {key for target in targets for key in requirements.build_requirement(target).competence_ids}
            for name, targets in self._targets.items()
        }
        self._giving_competence = {
            row.certification for row in mappings.mappings if row.to_esr and self._catalogue.definition_for(row)
        }

    def compare(
        self, member: Member, assignments: Sequence[LmsAssignment], holdings: Sequence[Holding]
    ) -> Iterator[Difference]:
        """Yield one person's differences."""
        person = member.individual
        if member.exclusion:
            yield from subtract_assignments("left_out", person, assignments)
            return
        if not assignments and not member.needs and EVERYONE in person.traits:
            yield Difference("no_account", 0, 0, person)  # in neither figure, which may hide an untrained employee
        pairs, single = self._pair(member.needs, assignments)
        for extra in single:
            yield from subtract_assignments(self._explain_assignment(extra, member), person, [extra])
        expiries = latest_expiries(holdings, self._day)
        for need in member.needs:
            until = need.valid_until(expiries)
            is_valid = until is not None and until >= self._day
            assignment = pairs.get(need)
            if assignment is None:
                yield Difference(self._explain_need(need, assignments), 1, int(is_valid), person, None, need, until)
            elif is_valid != assignment.is_certified:
                own = [held for held in holdings if held.competence_id in need.competence_ids]
                cause = self._explain_gain(assignment, own) if is_valid else self._explain_loss(assignment, own)
                yield Difference(cause, 0, 1 if is_valid else -1, person, assignment, need, until)

    def _pair(
        self, needs: Sequence[Requirement], assignments: Sequence[LmsAssignment]
    ) -> tuple[dict[Requirement, LmsAssignment], list[LmsAssignment]]:
        """Return each requirement's assignment, and the assignments that are left over."""
        single = [assignment for assignment in assignments if not assignment.is_suspended]
        single.sort(key=lambda assignment: (not assignment.is_requirement, not assignment.is_certified))
        pairs: dict[Requirement, LmsAssignment] = {}
        for matches in (self._is_same, self._contributes):
            for need in (need for need in needs if need not in pairs):
                for index, assignment in enumerate(single):
                    if matches(assignment, need):
                        pairs[need] = single.pop(index)
                        break
        return pairs, single

    def _is_same(self, assignment: LmsAssignment, need: Requirement) -> bool:
        return need.target in self._targets.get(assignment.certification, ())

    def _contributes(self, assignment: LmsAssignment, need: Requirement) -> bool:
        competences = self._competences.get(assignment.certification, ())
        return not need.competence_ids.isdisjoint(competences) or self._is_same(assignment, need)

    def _explain_assignment(self, assignment: LmsAssignment, member: Member) -> Cause:
        """Why only the LMS counts it."""
        if not assignment.is_requirement:
            return "bridge_made" if assignment.is_bridge_made else "dismissed"
        if assignment.certification not in self._targets:
            return "unmapped"
        if any(self._contributes(assignment, need) for need in member.exempt):
            return "exempt"
        if self._uses_lms or any(self._contributes(assignment, need) for need in member.needs):
            return "counted_once"
        return "not_required"

    def _explain_need(self, need: Requirement, assignments: Sequence[LmsAssignment]) -> Cause:
        """Why only the bridge counts it."""
        if not assignments:
            return "no_account"
        related = [assignment for assignment in assignments if self._contributes(assignment, need)]
        if not related:
            return "not_assigned"
        return "suspended" if all(assignment.is_suspended for assignment in related) else "several_subjects"

    def _explain_gain(self, assignment: LmsAssignment, holdings: Sequence[Holding]) -> Cause:
        """Why it is valid only in the bridge."""
        valid = [held for held in holdings if self._is_valid(held)]
        if assignment.completed_on and all(held.achieved_on <= assignment.completed_on for held in valid):
            return "other_expiry"
        for held in valid:
            rows = self._catalogue.certifications_for(self._catalogue.definitions[held.competence_id], held.achieved_on)
            if any(row.certification == assignment.certification for row in rows):
                return "not_written"
        return "other_training"

    def _explain_loss(self, assignment: LmsAssignment, holdings: Sequence[Holding]) -> Cause:
        """Why it is valid only in the LMS. Whether a completion was received is not known here."""
        own = [held for held in holdings if held.competence_id in self._competences[assignment.certification]]
        if any(map(self._is_valid, own)):
            return "incomplete"
        if any((assignment.completed_on or date.min) <= held.achieved_on <= self._day for held in own):
            return "other_expiry"
        return "not_counted" if assignment.certification in self._giving_competence else "one_way"

    def _is_valid(self, holding: Holding) -> bool:
        return holding.achieved_on <= self._day <= (holding.expires_on or date.max)
