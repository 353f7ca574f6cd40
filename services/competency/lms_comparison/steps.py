"""Finds a scope's differences, and adds them up by cause. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from services.competency.compliance.holdings import Holding
from services.competency.compliance.reporting.figures import compute_percent
from services.competency.compliance.reporting.scope import ComplianceScope, select_members
from services.competency.compliance.requirements import Requirements
from services.competency.compliance.staff import Individual
from services.competency.compliance.status import NEVER_EXPIRES
from services.competency.lms_assignments.history import LmsAssignment
from services.competency.lms_comparison.causes import CauseFinder, Difference, subtract_assignments
from shared.config.mappings import MappingSet
from shared.contracts.lms_comparison import CAUSES, ComparedFigure, ComparisonRow, ComparisonStep

_NOBODY: Final = Individual(person_id="", human="", traits=())
_NO_ASSIGNMENT: Final = LmsAssignment(user_id="", name="", person_id="", certification="", title="")


def find_differences(
    individuals: Sequence[Individual],
    assignments: Iterable[LmsAssignment],
    holdings: Mapping[str, Sequence[Holding]],
    requirements: Requirements,
    mappings: MappingSet,
    scope: ComplianceScope,
) -> tuple[ComparedFigure, list[Difference]]:
    """Return the LMS's figure, and the differences from it. An account without a person is in no part of the trust."""
    humans = {key: person.human for person in individuals for key in person.person_ids}
    by_human: dict[str | None, list[LmsAssignment]] = defaultdict(list)
    for assignment in assignments:
        by_human[humans.get(assignment.person_id)].append(assignment)
    started = [person for person in individuals if person.has_started(scope.day)]
    members = {
        member.individual.human: member for member in select_members(started, requirements, scope, keep_all=True)
    }
    finder = CauseFinder(requirements, mappings, scope.day)
    in_scope = list(by_human[None]) if scope.is_whole_trust else []
    differences = list(subtract_assignments("no_person", None, in_scope))
    tree = requirements.organisations
    for person in sorted(individuals, key=lambda person: (person.organisation_name, person.person_id)):
        if not scope.includes(tree, person.organisation_id, person.organisation_ids, person.staff_group):
            continue
        own = by_human[person.human]
        in_scope += own
        if person.human in members:
            differences += finder.compare(members[person.human], own, holdings.get(person.human, ()))
        else:
            differences += subtract_assignments("not_staff", person, own)
    verdicts = [assignment.is_certified for assignment in in_scope if not assignment.is_suspended]
    return make_figure(len(verdicts), sum(verdicts)), differences


def make_figure(required: int, valid: int) -> ComparedFigure:
    """Return a figure with its percentage."""
    return ComparedFigure(
        required=required, valid=valid, percent=compute_percent(valid, required) if required else None
    )


def list_steps(figure: ComparedFigure, differences: Sequence[Difference]) -> list[ComparisonStep]:
    """Return a step for each cause that occurs, starting from the LMS's figure."""
    steps = []
    for cause, text in CAUSES.items():
        own = [difference for difference in differences if difference.cause == cause]
        if not own:
            continue
        required = sum(difference.required for difference in own)
        valid = sum(difference.valid for difference in own)
        people = len(set(map(_identify_owner, own)))
        figure = make_figure(figure.required + required, figure.valid + valid)
        steps.append(
            ComparisonStep(
                cause=cause, **text._asdict(), people=people, required=required, valid=valid, percent=figure.percent
            )
        )
    return steps


def to_row(difference: Difference, *, reveal: bool) -> ComparisonRow:
    """Return a row of the list."""
    person = difference.person or _NOBODY
    assignment = difference.assignment or _NO_ASSIGNMENT
    return ComparisonRow(
        cause=difference.cause,
        person_id=person.person_id,
        lms_user_id=assignment.user_id,
        name=(person.name or assignment.name) if reveal else "",
        employee_number=person.employee_number,
        organisation=person.organisation_name,
        assignment=assignment.title or assignment.certification,
        requirement=difference.need.title if difference.need else "",
        required=difference.required,
        valid=difference.valid,
        due_on=assignment.due_on,
        lms_expires_on=assignment.expires_on,
        expires_on=None if difference.valid_until == NEVER_EXPIRES else difference.valid_until,
    )


def _identify_owner(difference: Difference) -> str:
    return difference.person.human if difference.person else (difference.assignment or _NO_ASSIGNMENT).user_id
