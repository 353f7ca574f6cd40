"""The bridge's side of the comparison. No I/O.

Each requirement is evaluated once, for both the figure and its differences. Counting by ward and subject, as the
compliance reports do, would take longer than finding the differences.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import date

import msgspec

from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.post_gaps import find_post_gaps
from services.competency.reporting.requirements.requirements import Requirements, list_limits
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.status import status_on
from services.competency.reporting.requirements.versions import limit_holdings
from services.competency.reporting.statistics.figures import (
    Counts,
    extract_rules,
    list_organisations,
    list_subject_titles,
)
from services.competency.reporting.statistics.notes import describe_report
from services.competency.reporting.statistics.scope import ComplianceScope, Member, select_members
from services.competency.training.translation.holdings import Holding, latest_expiries
from shared.contracts.reporting.compliance import ComplianceReport


class Assessment(msgspec.Struct, frozen=True, gc=False):
    """A member of staff with their training."""

    member: Member
    holdings: Sequence[Holding]
    valid_until: Sequence[date | None]
    """For each of their needs."""


class Workforce:
    """Everyone in the trust, and the assessments of the current staff in a scope, by ``Individual.human``."""

    def __init__(
        self,
        individuals: Sequence[Individual],
        holdings: Mapping[str, Sequence[Holding]],
        requirements: Requirements,
        scope: ComplianceScope,
    ) -> None:
        self.individuals = individuals
        self.requirements = requirements
        started = [person for person in individuals if person.has_started(scope.day)]
        members = select_members(started, requirements, scope, keep_all=True)
        self.assessments = {member.individual.human: _assess(member, holdings, scope.day) for member in members}
        self.total = _count(self.assessments.values(), scope.day)
        self.description: ComplianceReport = describe_report(
            scope,
            extract_rules(requirements),
            self.total,
            OrganisationTree(list_organisations(requirements.organisations, members)),
            list_subject_titles(requirements),
            basis="current",
            gaps=find_post_gaps(started, requirements),
        )


def _assess(member: Member, holdings: Mapping[str, Sequence[Holding]], day: date) -> Assessment:
    own = limit_holdings(holdings.get(member.individual.human, ()), list_limits(member.needs))
    expiries = latest_expiries(own, day)
    return Assessment(member, own, [need.valid_until(expiries) for need in member.needs])


def _count(assessments: Iterable[Assessment], day: date) -> Counts:
    """Return the counts that a figure and its notes need, which are all but ``people`` and ``lacking_people``."""
    counts: Counter[str] = Counter()
    dates: list[date | None] = []
    for assessment in assessments:
        member = assessment.member
        if not member.needs:
            counts["without_requirements"] += 1
        elif member.exclusion == "absent":
            counts["left_out_absent"] += 1
        elif member.exclusion == "starter":
            counts["left_out_starters"] += 1
        elif member.individual.is_absent:
            counts["absent_people"] += 1
        if not member.exclusion:
            counts["exempt"] += len(member.exempt)
            dates += assessment.valid_until
    for until, number in Counter(dates).items():
        counts[status_on(day, until)] += number
    return Counts(**counts)
