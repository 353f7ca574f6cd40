"""Gives each difference between the two figures its cause. No I/O.

A person's assignments are paired with their requirements. Whatever stays single is in only one figure, and a pair can
differ only in its verdict, so the differences always add up.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from functools import cache
from operator import attrgetter
from typing import Final

import msgspec

from services.competency.reporting.lms_assignments.history import LmsAssignment
from services.competency.reporting.lms_differences.workforce import Assessment
from services.competency.reporting.requirements.personal import map_certifications
from services.competency.reporting.requirements.requirements import Requirement, Requirements
from services.competency.reporting.requirements.staff import EVERYONE, Individual
from services.competency.reporting.statistics.scope import Member
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.holdings import Holding
from shared.config.mappings import MappingSet
from shared.contracts.reporting.lms_comparison import Cause

_RANK: Final = attrgetter("is_requirement", "is_certified")
"""What the trust requires is paired first, and then what is certified."""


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
        self._competences: dict[str, set[str]] = {}
        for name, targets in self._targets.items():
            meeting = [requirements.build_requirement(target).competence_ids for target in targets]
            self._competences[name] = set[str]().union(*meeting)
        self._giving_competence = {
            row.certification for row in mappings.mappings if row.to_esr and self._catalogue.definition_for(row)
        }
        # A trust has few requirements and certifications, so their relations are worked out once for everyone.
        self._same: dict[str, list[Requirement]] = {}
        """By certification, the requirements that an assignment to it stands for."""
        self._served: dict[str, list[Requirement]] = {}
        """The same, with those to which its competences contribute."""
        needs = requirements.variants
        for name, targets in self._targets.items():
            competences = self._competences[name]
            self._same[name] = [need for need in needs if need.target in targets]
            self._served[name] = [need for need in needs if need.target in targets or need.competence_ids & competences]
        self._serving: dict[Requirement, set[str]] = {}
        for need in needs:
            self._serving[need] = {name for name, served in self._served.items() if need in served}
        self._list_written = cache(self._list_written_certifications)

    def compare(self, assessment: Assessment, assignments: Sequence[LmsAssignment]) -> Iterator[Difference]:
        """Yield one person's differences."""
        member = assessment.member
        person = member.individual
        if member.exclusion:
            yield from subtract_assignments("left_out", person, assignments)
            return
        if not assignments and not member.needs and EVERYONE in person.traits:
            yield Difference("no_account", 0, 0, person)  # in neither figure, which may hide an untrained employee
        pairs, single = self._pair(member.needs, assignments)
        for extra in single:
            yield Difference(self._explain_assignment(extra, member), -1, -extra.is_certified, person, extra)
        for need, until in zip(member.needs, assessment.valid_until, strict=True):
            is_valid = until is not None and until >= self._day
            assignment = pairs[need]
            if assignment is None:
                yield Difference(self._explain_need(need, assignments), 1, int(is_valid), person, None, need, until)
            elif is_valid != assignment.is_certified:
                competences = need.competence_ids
                own = [held for held in assessment.holdings if held.competence_id in competences]
                if is_valid:
                    yield Difference(self._explain_gain(assignment, own), 0, 1, person, assignment, need, until)
                else:
                    yield Difference(self._explain_loss(assignment, own), 0, -1, person, assignment, need, until)

    def _pair(
        self, needs: Sequence[Requirement], assignments: Sequence[LmsAssignment]
    ) -> tuple[dict[Requirement, LmsAssignment | None], list[LmsAssignment]]:
        """Return each requirement's assignment, and the assignments that are left over."""
        single = [assignment for assignment in assignments if not assignment.is_suspended]
        single.sort(key=_RANK, reverse=True)
        pairs: dict[Requirement, LmsAssignment | None] = dict.fromkeys(needs)
        for related in (self._same, self._served):
            left_over = []
            for assignment in single:
                for need in related.get(assignment.certification, ()):
                    if need in pairs and pairs[need] is None:
                        pairs[need] = assignment
                        break
                else:
                    left_over.append(assignment)
            single = left_over
        return pairs, single

    def _serves(self, assignment: LmsAssignment, needs: Sequence[Requirement]) -> bool:
        return any(need in needs for need in self._served[assignment.certification])

    def _explain_assignment(self, assignment: LmsAssignment, member: Member) -> Cause:
        """Why only the LMS counts it."""
        if not assignment.is_requirement:
            return "bridge_made" if assignment.is_bridge_made else "dismissed"
        if assignment.certification not in self._targets:
            return "unmapped"
        if member.exempt and self._serves(assignment, member.exempt):
            return "exempt"
        if self._uses_lms or self._serves(assignment, member.needs):
            return "counted_once"
        return "not_required"

    def _explain_need(self, need: Requirement, assignments: Sequence[LmsAssignment]) -> Cause:
        """Why only the bridge counts it."""
        if not assignments:
            return "no_account"
        certifications = self._serving[need]
        related = [assignment for assignment in assignments if assignment.certification in certifications]
        if not related:
            return "not_assigned"
        return "suspended" if all(assignment.is_suspended for assignment in related) else "several_subjects"

    def _explain_gain(self, assignment: LmsAssignment, holdings: Sequence[Holding]) -> Cause:
        """Why it is valid only in the bridge."""
        valid = list(filter(self._is_valid, holdings))
        if assignment.completed_on and all(held.achieved_on <= assignment.completed_on for held in valid):
            return "other_expiry"
        for held in valid:
            if assignment.certification in self._list_written(held.competence_id, held.achieved_on):
                return "not_written"
        return "other_training"

    def _list_written_certifications(self, competence_id: str, achieved_on: date) -> list[str]:
        rows = self._catalogue.certifications_for(self._catalogue.definitions[competence_id], achieved_on)
        return [row.certification for row in rows]

    def _explain_loss(self, assignment: LmsAssignment, holdings: Sequence[Holding]) -> Cause:
        """Why it is valid only in the LMS. Whether a completion was received is not known here."""
        competences = self._competences[assignment.certification]
        own = [held for held in holdings if held.competence_id in competences]
        if any(map(self._is_valid, own)):
            return "incomplete"
        completed_on = assignment.completed_on or date.min
        for held in own:
            if completed_on <= held.achieved_on <= self._day:
                return "other_expiry"
        return "not_counted" if assignment.certification in self._giving_competence else "one_way"

    def _is_valid(self, holding: Holding) -> bool:
        return holding.achieved_on <= self._day <= (holding.expires_on or date.max)
