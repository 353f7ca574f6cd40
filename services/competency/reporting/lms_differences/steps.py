"""Finds a scope's differences, and adds them up by cause. No I/O."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Final, NamedTuple

from services.competency.reporting.lms_assignments.history import LmsAccount, LmsAssignment
from services.competency.reporting.lms_differences.causes import CauseFinder, Difference, subtract_assignments
from services.competency.reporting.lms_differences.workforce import Workforce
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.status import to_shown_expiry
from services.competency.reporting.statistics.figures import compute_share
from services.competency.reporting.statistics.scope import ComplianceScope
from shared.config.mappings import MappingSet
from shared.contracts.reporting.lms_comparison import CAUSES, Cause, ComparedFigure, ComparisonRow, ComparisonStep

_NOBODY: Final = Individual(person_id="", human="", traits=())
_NO_ASSIGNMENT: Final = LmsAssignment(user_id="", name="", person_id="", certification="", title="")


@dataclass(slots=True)
class _CauseTotal:
    """The sum of one cause's differences, and the first of them."""

    count: int = 0
    required: int = 0
    valid: int = 0
    owners: set[str] = field(default_factory=set)
    first: list[Difference] = field(default_factory=list)


class DifferenceTally:
    """Adds up differences by cause. A large trust has 100,000, so it keeps only those that a page may need."""

    def __init__(self, page: slice, cause: Cause | None) -> None:
        self._page = page
        self._totals = {name: _CauseTotal() for name in CAUSES}
        self._listed = [cause] if cause else list(CAUSES)

    @property
    def listed_count(self) -> int:
        """The number of differences on all pages."""
        return sum(self._totals[cause].count for cause in self._listed)

    def add(self, difference: Difference) -> None:
        """Count a difference. Those of one cause are listed in the order in which they were added."""
        total = self._totals[difference.cause]
        total.count += 1
        total.required += difference.required
        total.valid += difference.valid
        if difference.person:
            total.owners.add(difference.person.human)
        elif difference.assignment:
            total.owners.add(difference.assignment.user_id)
        if total.count <= self._page.stop:
            total.first.append(difference)

    def list_steps(self, figure: ComparedFigure) -> list[ComparisonStep]:
        """Return a step for each cause that occurs, starting from the LMS's figure."""
        steps = []
        for cause, text in CAUSES.items():
            total = self._totals[cause]
            if not total.count:
                continue
            figure = make_figure(figure.required + total.required, figure.valid + total.valid)
            step = ComparisonStep(
                cause=cause,
                **text._asdict(),
                people=len(total.owners),
                required=total.required,
                valid=total.valid,
                percent=figure.percent,
            )
            steps.append(step)
        return steps

    def list_rows(self, *, reveal: bool) -> list[ComparisonRow]:
        """Return the page's rows."""
        listed = []
        for cause in self._listed:
            listed += self._totals[cause].first
        return [_to_row(difference, reveal=reveal) for difference in listed[self._page]]


class Findings(NamedTuple):
    """The LMS's figure, and the differences whose cause depends on whether a completion was received."""

    lms: ComparedFigure
    uncounted: list[Difference]


def find_differences(
    workforce: Workforce,
    accounts: Iterable[LmsAccount],
    mappings: MappingSet,
    scope: ComplianceScope,
    tally: DifferenceTally,
) -> Findings:
    """Add the differences whose cause is known to the tally. An account without a person is in no part of the trust."""
    individuals = workforce.individuals
    requirements = workforce.requirements
    humans = {key: person.human for person in individuals for key in person.person_ids}
    by_human: dict[str | None, list[LmsAccount]] = defaultdict(list)
    for account in accounts:
        by_human[humans.get(account.person_id)].append(account)
    finder = CauseFinder(requirements, mappings, scope.day)
    ownerless = _list_assignments(by_human[None]) if scope.is_whole_trust else []
    verdicts = _list_verdicts(ownerless)
    for difference in subtract_assignments("no_person", None, ownerless):
        tally.add(difference)
    uncounted = []
    tree = requirements.organisations
    for person in sorted(individuals, key=attrgetter("organisation_name", "person_id")):
        if not scope.includes(tree, person.organisation_id, person.organisation_ids, person.staff_group):
            continue
        own = _list_assignments(by_human.get(person.human, ()))
        verdicts += _list_verdicts(own)
        if person.human in workforce.assessments:
            differences = finder.compare(workforce.assessments[person.human], own)
        else:
            differences = subtract_assignments("not_staff", person, own)
        for difference in differences:
            if difference.cause == "not_counted":
                uncounted.append(difference)
            else:
                tally.add(difference)
    return Findings(make_figure(len(verdicts), sum(verdicts)), uncounted)


def _list_assignments(accounts: Iterable[LmsAccount]) -> list[LmsAssignment]:
    assignments = []
    for account in accounts:
        assignments += account.list_assignments()
    return assignments


def _list_verdicts(assignments: Iterable[LmsAssignment]) -> list[bool]:
    """Return whether each assignment is certified. The LMS's figure leaves out suspended accounts."""
    return [assignment.is_certified for assignment in assignments if not assignment.is_suspended]


def make_figure(required: int, valid: int) -> ComparedFigure:
    """Return a figure with its percentage."""
    return ComparedFigure(required=required, valid=valid, percent=compute_share(valid, required))


def _to_row(difference: Difference, *, reveal: bool) -> ComparisonRow:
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
        expires_on=to_shown_expiry(difference.valid_until),
    )
