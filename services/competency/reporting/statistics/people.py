"""Lists the people behind the figures: a row for each requirement, or a matrix of person by subject."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import date
from functools import cache, cached_property
from itertools import chain
from operator import attrgetter, itemgetter

from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.post_gaps import find_post_gaps
from services.competency.reporting.requirements.requirements import Requirement, Requirements
from services.competency.reporting.requirements.staff import Individual, index_by_record
from services.competency.reporting.requirements.status import STATUS_FILTERS, status_on, to_shown_expiry
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.figures import (
    Counts,
    extract_rules,
    list_organisations,
    list_subject_titles,
)
from services.competency.reporting.statistics.notes import Basis, copy_header, describe_report
from services.competency.reporting.statistics.scope import ComplianceScope, Member, select_members
from services.competency.reporting.statistics.tables import list_columns
from shared.common.json_types import Json
from shared.contracts.choices import ComplianceStatus
from shared.contracts.reporting.compliance import (
    CompliancePeople,
    PeopleMatrix,
    PeopleMatrixRow,
    PersonRequirement,
    RequirementStatus,
)


class PeopleTables:
    """The people in one scope. Names, e-mail addresses and managers are included only with ``reveal``."""

    def __init__(
        self,
        individuals: Sequence[Individual],
        requirements: Requirements,
        scope: ComplianceScope,
        basis: Basis,
        *,
        reveal: bool,
    ) -> None:
        self._individuals = individuals
        self._requirements = requirements
        self._day = scope.day
        self._reveal = reveal
        self._titles = list_subject_titles(requirements)
        members = select_members(individuals, requirements, scope)
        counted = [member for member in members if member.needs and member.exclusion is None]
        self.members = sorted(counted, key=self._sort_key)
        """The people who count, in the order of the matrix."""
        people = Counts(
            absent_people=sum(member.individual.is_absent for member in self.members),
            left_out_absent=sum(member.exclusion == "absent" for member in members if member.needs),
            left_out_starters=sum(member.exclusion == "starter" for member in members if member.needs),
            exempt=sum(len(member.exempt) for member in members if member.exclusion is None),
        )
        tree = OrganisationTree(list_organisations(requirements.organisations, members))
        rules = extract_rules(requirements)
        gaps = find_post_gaps(individuals, requirements, ["positions", "managers"] if reveal else [])
        self._description = describe_report(scope, rules, people, tree, self._titles, basis=basis, gaps=gaps)

    def build_list(self, expiries: ExpiryTable, status: ComplianceStatus, page: slice) -> CompliancePeople:
        """Return a row for each person and requirement with a status: never achieved first, then by expiry."""
        is_wanted = cache(lambda until: status_on(self._day, until) in STATUS_FILTERS[status])
        members = sorted(self.members, key=lambda member: member.individual.person_id)
        matches = [
            (until or date.min, member.individual, need, until)
            for member, dates in _evaluate(members, expiries)
            for need, until in zip(member.needs, dates, strict=True)
            if is_wanted(until)
        ]
        matches.sort(key=itemgetter(0))
        describe, shown = cache(self._describe_status), matches[page]
        people = {person.person_id: person for _, person, _, _ in shown}
        fields = {key: self._describe_person(person) for key, person in people.items()}
        uses_lms = self._requirements.settings.uses_lms
        rows = []
        for _, person, need, until in shown:
            cell = describe(need, until)
            row = PersonRequirement(
                **fields[person.person_id],
                status=cell.status,
                expires_on=cell.expires_on,
                requirement=cell.requirement,
                subject=need.subject,
            )
            if uses_lms:
                row.due_on = self._requirements.find_due_date(person, need.target)
            rows.append(row)
        return CompliancePeople(**copy_header(self._description), status=status, total=len(matches), rows=rows)

    def build_matrix(self, expiries: ExpiryTable, page: slice, *, levels: bool = False) -> PeopleMatrix:
        """Return a row for each person, with ``cells``: one for each of ``subjects``, None where it is not required."""
        get_column = attrgetter("level" if levels else "subject")
        combinations = {member.needs for member in self.members}
        needed = {get_column(need) for need in chain.from_iterable(combinations)}
        subjects = list_columns(needed, self._titles)
        rows, describe = [], cache(self._describe_status)
        for member, dates in _evaluate(self.members[page], expiries):
            # A subject is met only if all its levels are, so the one that was never met or ends first is written last.
            dated = sorted(zip(member.needs, dates, strict=True), key=lambda item: item[1] or date.min, reverse=True)
            worst = {get_column(need): describe(need, until) for need, until in dated}
            cells = [worst.get(subject.key) for subject in subjects]
            rows.append(PeopleMatrixRow(**self._describe_person(member.individual), cells=cells))
        return PeopleMatrix(**copy_header(self._description), subjects=subjects, total=len(self.members), rows=rows)

    def _sort_key(self, member: Member) -> tuple[str, ...]:
        """Sort by organisation, then by surname if names are shown."""
        person = member.individual
        name = person.name.casefold() if self._reveal else ""
        return person.organisation_name.casefold(), name.rpartition(" ")[2], name, person.person_id

    def _describe_status(self, need: Requirement, until: date | None) -> RequirementStatus:
        expires_on = to_shown_expiry(until)
        return RequirementStatus(status=status_on(self._day, until), expires_on=expires_on, requirement=need.title)

    def _describe_person(self, person: Individual) -> Json:
        """Return the fields of ``ReportedPerson``, which all of a person's rows share."""
        row = {
            "person_id": person.person_id,
            "employee_number": person.employee_number,
            "organisation_id": person.organisation_id,
            "organisation": person.organisation_name,
            "staff_group": person.staff_group,
            "position": person.position_name,
            "absent": person.is_absent,
        }
        if self._reveal:
            manager = self._by_person_id.get(person.manager_person_id)
            row |= {"name": person.name, "email": person.email, "manager": "", "manager_email": ""}
            if manager:
                row |= {"manager": manager.name, "manager_email": manager.email, "manager_person_id": manager.person_id}
        return row

    @cached_property
    def _by_person_id(self) -> dict[str, Individual]:
        return index_by_record(self._individuals)


def _evaluate(members: Sequence[Member], expiries: ExpiryTable) -> Iterator[tuple[Member, tuple[date | None, ...]]]:
    """Return each member with the last valid day of each of their requirements."""
    by_needs: dict[tuple[Requirement, ...], list[Individual]] = defaultdict(list)
    for member in members:
        by_needs[member.needs].append(member.individual)
    dates = {needs: zip(*expiries.list_valid_until(needs, people), strict=True) for needs, people in by_needs.items()}
    return ((member, next(dates[member.needs])) for member in members)
