"""Decides who a report covers, and who the trust's rules leave out."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from datetime import date
from typing import Literal

import msgspec

from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.requirements import Requirement, Requirements
from services.competency.reporting.requirements.staff import Individual
from shared.config.compliance import ComplianceSettings

Exclusion = Literal["absent", "starter"]


@dataclass(frozen=True, slots=True)
class ComplianceScope:
    """The date, people and requirements to report on. None matches all; empty matches those with no value."""

    day: date
    organisation: str | None = None
    """The ID of the organisation of a person's main assignment, or of one above it."""
    staff_group: str | None = None
    subject: str | None = None
    """The key of a subject or of one of its levels, or a competence name."""
    direct: bool = False
    """Whether ``organisation`` excludes those beneath it."""
    within: Collection[str] | None = None
    """A manager's organisations. Any assignment in or beneath them is enough; an empty collection matches nobody."""

    @property
    def is_whole_trust(self) -> bool:
        """Whether everyone is covered."""
        return self.organisation is None and self.staff_group is None and self.within is None

    def includes(self, tree: OrganisationTree, main: str, assigned: Iterable[str], staff_group: str) -> bool:
        """Whether people with this main organisation, organisations of all assignments and staff group are covered."""
        if self.staff_group is not None and staff_group != self.staff_group:
            return False
        if self.organisation is not None and self.organisation not in (
            (main,) if self.direct else tree.ancestors(main)
        ):
            return False
        return self.within is None or tree.is_within(assigned, self.within)


class Member(msgspec.Struct, frozen=True, gc=False):
    """A person in a report's scope."""

    individual: Individual
    needs: tuple[Requirement, ...]
    """Empty only with ``keep_all`` or ``exempt``."""
    exclusion: Exclusion | None
    """Why the person is left out; None if they count."""
    exempt: tuple[Requirement, ...] = ()


def select_members(
    individuals: Iterable[Individual], requirements: Requirements, scope: ComplianceScope, *, keep_all: bool = False
) -> list[Member]:
    """Return the people in scope who need any training in scope, or with ``keep_all`` any or none."""
    members = []
    for individual in individuals:
        if not individual.traits or not scope.includes(
            requirements.organisations, individual.organisation_id, individual.organisation_ids, individual.staff_group
        ):
            continue
        personal = requirements.for_person(individual)
        needs, exempt = personal.needs, personal.exempt
        if scope.subject is not None:
            needs = tuple(need for need in needs if scope.subject in (need.subject, need.level))
            exempt = tuple(need for need in exempt if scope.subject in (need.subject, need.level))
        if needs or exempt or keep_all:
            exclusion = find_exclusion(individual, requirements.settings, scope.day)
            members.append(Member(individual, needs, exclusion, exempt))
    return members


def find_exclusion(individual: Individual, settings: ComplianceSettings, day: date) -> Exclusion | None:
    """Return why a person is left out on a day. An absent starter is left out once, as absent."""
    if settings.exclude_absent and individual.is_absent:
        return "absent"
    grace_days, starts_on = settings.starter_grace_days, individual.starts_on
    return "starter" if grace_days and starts_on and (day - starts_on).days < grace_days else None
