"""Counts requirements for each combination of organisations and staff group.

Every person is in exactly one group, so any total is a sum of groups. Groups hold no personal data, which lets a month
end be stored in this form and then filtered and grouped like current figures.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from functools import cache
from typing import Final, NamedTuple

import msgspec

from services.competency.compliance.holdings import Holding, latest_expiries
from services.competency.compliance.organisations import Organisation, OrganisationTree
from services.competency.compliance.reporting.scope import ComplianceScope, Member
from services.competency.compliance.requirements import Requirement, Requirements
from services.competency.compliance.status import STATUSES, status_on
from services.competency.rules.checks import find_unresolved_esr_requirements


class Counts(NamedTuple):
    """Requirements by status, then people. It is stored as an array, so add new fields at the end, with a default."""

    compliant: int = 0
    due_30: int = 0
    due_60: int = 0
    due_90: int = 0
    expired: int = 0
    never: int = 0
    people: int = 0
    lacking_people: int = 0
    absent_people: int = 0
    """Absent, and counted."""
    left_out_absent: int = 0
    left_out_starters: int = 0

    @property
    def valid(self) -> int:
        """The number of requirements that are met."""
        return self.compliant + self.due_30 + self.due_60 + self.due_90

    @property
    def required(self) -> int:
        """The number of requirements."""
        return self.valid + self.expired + self.never


_EXPIRED, _PEOPLE, _LACKING, _ABSENT = map(
    Counts._fields.index, ("expired", "people", "lacking_people", "absent_people")
)
_LEFT_OUT: Final = {
    "absent": Counts._fields.index("left_out_absent"),
    "starter": Counts._fields.index("left_out_starters"),
}


class Group(msgspec.Struct, frozen=True, gc=False):
    """The people who have the same organisations and staff group."""

    organisation_id: str
    organisation_ids: tuple[str, ...]
    staff_group: str
    total: Counts
    subjects: dict[str, Counts]


class ReportRules(msgspec.Struct, frozen=True):
    """The settings that decide who and what a report counts."""

    exclude_absent: bool
    starter_grace_days: int
    target_percent: float
    esr_requirements: str
    higher_levels: bool
    unresolved_esr_requirements: int = 0


class Figures(msgspec.Struct, frozen=True):
    """A day's counts, with the names and structure needed to present them."""

    rules: ReportRules
    groups: list[Group]
    organisations: list[Organisation]
    subject_titles: dict[str, str]


def extract_rules(requirements: Requirements) -> ReportRules:
    """Return what a report states about its rules."""
    settings = requirements.settings
    return ReportRules(
        settings.exclude_absent,
        settings.starter_grace_days,
        settings.target_percent,
        settings.esr_requirements,
        settings.higher_levels,
        len(find_unresolved_esr_requirements(requirements)),
    )


def add_counts(counts: Iterable[Counts]) -> Counts:
    """Return the sum."""
    return Counts(*map(sum, zip(*counts, strict=True)))


def compute_percent(valid: int, required: int) -> float:
    """Return the share of requirements that are met, which is 100 if there are none."""
    return round(100 * valid / required, 1) if required else 100.0


def count_members(
    members: Iterable[Member], holdings: Mapping[str, Sequence[Holding]], requirements: Requirements, day: date
) -> Figures:
    """Count the members' requirements on a day."""
    by_group: dict[tuple[str, tuple[str, ...], str], list[Member]] = defaultdict(list)
    for member in members:
        person = member.individual
        by_group[person.organisation_id, person.organisation_ids, person.staff_group].append(member)
    counter = _GroupCounter(holdings, day)
    return Figures(
        extract_rules(requirements),
        [Group(*key, *counter.count(group)) for key, group in by_group.items()],
        list_organisations(requirements.organisations, (group[0] for group in by_group.values())),
        list_subject_titles(requirements),
    )


def select_groups(figures: Figures, tree: OrganisationTree, scope: ComplianceScope) -> list[Group]:
    """Return the groups in scope, reduced to the scope's subject if it has one."""
    groups = [
        group
        for group in figures.groups
        if scope.includes(tree, group.organisation_id, group.organisation_ids, group.staff_group)
    ]
    if (subject := scope.subject) is None:
        return groups
    return [
        msgspec.structs.replace(group, total=counts, subjects={subject: counts})
        for group in groups
        if (counts := group.subjects.get(subject))
    ]


def list_subject_titles(requirements: Requirements) -> dict[str, str]:
    """Return the title of each subject that anyone can need."""
    return {need.subject: need.subject_title for need in requirements.by_target.values()}


def list_organisations(tree: OrganisationTree, members: Iterable[Member]) -> list[Organisation]:
    """Return the tree's organisations, and those known only from the members' assignments."""
    names = {key: tree.name(key) for key in tree.ids}
    for member in members:
        key = member.individual.organisation_id
        if key and not names.get(key):
            names[key] = member.individual.organisation_name
    return [Organisation(key, name, *tree.ancestors(key)[1:2]) for key, name in names.items()]


def group_by_subject(needs: Iterable[Requirement]) -> dict[str, list[Requirement]]:
    """Return a person's requirements by subject. Some need a subject at several levels."""
    by_subject: dict[str, list[Requirement]] = {}
    for need in needs:
        by_subject.setdefault(need.subject, []).append(need)
    return by_subject


class _GroupCounter:
    """Counts in plain lists that are laid out like ``Counts``, because a large trust has 200,000 requirements."""

    def __init__(self, holdings: Mapping[str, Sequence[Holding]], day: date) -> None:
        self._holdings = holdings
        self._day = day
        self._status_index = cache(lambda until: STATUSES.index(status_on(day, until)))
        self._by_subject = cache(group_by_subject)

    def count(self, members: Iterable[Member]) -> tuple[Counts, dict[str, Counts]]:
        """Return the members' counts in total and by subject."""
        total = [0] * len(Counts._fields)
        subjects: dict[str, list[int]] = defaultdict(total.copy().copy)
        for individual, needs, exclusion in members:
            by_subject = self._by_subject(needs)
            if exclusion is None:
                total[_PEOPLE] += 1
                total[_LACKING] += self._count_statuses(individual.human, by_subject, subjects)
            if exclusion or individual.is_absent:
                for counts in (total, *(subjects[subject] for subject in by_subject)):
                    counts[_LEFT_OUT[exclusion] if exclusion else _ABSENT] += 1
        total[:_PEOPLE] = list(map(sum, zip(*subjects.values(), strict=True)))[:_PEOPLE]
        return Counts._make(total), {subject: Counts._make(counts) for subject, counts in subjects.items()}

    def _count_statuses(
        self, human: str, by_subject: Mapping[str, Sequence[Requirement]], subjects: Mapping[str, list[int]]
    ) -> bool:
        """Add a person to the counts of their subjects, and return whether they lack any."""
        expiries = latest_expiries(self._holdings.get(human, ()), self._day)
        lacks_any = False
        for subject, needs in by_subject.items():
            counts, lacks = subjects[subject], False
            for need in needs:
                index = self._status_index(need.valid_until(expiries))
                counts[index] += 1
                if index >= _EXPIRED:
                    lacks = lacks_any = True
            counts[_PEOPLE] += 1
            counts[_LACKING] += lacks
        return lacks_any
