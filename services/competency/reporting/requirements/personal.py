"""What is required of single people, and what they are exempt from. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import date

from services.competency.reporting.lms_assignments.history import LmsAssignment
from services.competency.reporting.requirements.subjects import SubjectCatalogue
from services.competency.reporting.requirements.targets import ANY_LEVEL, Target, make_level_key
from shared.config.mappings import MappingRow, MappingSet


@dataclass(frozen=True, slots=True)
class LmsRequirements:
    """The LMS's assignments on a day, without those that the bridge made, and that day's mappings."""

    due_dates: Mapping[str, Mapping[str, date | None]] = field(default_factory=dict)
    """By certification, then by the ID of each person who is assigned to it."""
    mappings: MappingSet = field(default_factory=MappingSet)
    is_read: bool = False


@dataclass(frozen=True, slots=True)
class ActiveExemption:
    """An exemption that is in force. It has no reason, so that no report can show one."""

    person_id: str
    subject: str
    """The key of a subject or of one of its levels."""
    competence_id: str
    """Set for a competence outside any subject, whose key is a name that ESR may change."""
    ends_on: date

    def covers(self, target: Target) -> bool:
        """Whether it lifts a requirement."""
        if self.competence_id:
            return self.competence_id == target.competence_id
        return self.subject in (target.subject, make_level_key(target.subject, target.level or ANY_LEVEL))


def index_due_dates(assignments: Iterable[LmsAssignment]) -> dict[str, dict[str, date | None]]:
    """Return ``LmsRequirements.due_dates``. Suspending an account does not excuse its owner from training."""
    due_dates: dict[str, dict[str, date | None]] = defaultdict(dict)
    for assignment in assignments:
        if assignment.person_id and assignment.is_requirement:
            assigned = due_dates[assignment.certification]
            other = assigned.get(assignment.person_id)
            if other is None or (assignment.due_on or other) < other:
                assigned[assignment.person_id] = assignment.due_on
    return dict(due_dates)


def map_certifications(mappings: MappingSet, subjects: SubjectCatalogue, day: date) -> dict[str, list[Target]]:
    """Return what an assignment to each mapped certification requires: the competences that completing it gives."""
    rows: dict[str, list[MappingRow]] = {}
    for row in mappings.mappings:
        if row.covers(day):
            rows.setdefault(row.certification, []).append(row)
    return {certification: _list_targets(own, subjects) for certification, own in rows.items()}


def _list_targets(rows: list[MappingRow], subjects: SubjectCatalogue) -> list[Target]:
    given = {subjects.resolve_competence(row.competence_id, row.competence) for row in rows if row.to_esr}
    if given:
        return sorted(given)
    # It only receives training from ESR. Any of the levels certifies a person, so only the lowest is required.
    lowest: dict[str, Target] = {}
    for target in sorted(subjects.resolve_competence(row.competence_id, row.competence) for row in rows):
        lowest.setdefault(target.subject, target)
    return list(lowest.values())
