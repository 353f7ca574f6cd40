"""The counts of requirements for each combination of organisations and staff group.

Every person is in exactly one group, so any total is a sum of groups. Groups hold no personal data, which lets a month
end be stored in this form and then filtered and grouped like current figures.
"""

from collections.abc import Iterable

import msgspec

from services.competency.reporting.requirements.organisations import Organisation, OrganisationTree
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.rule_warnings import find_unresolved_esr_requirements
from services.competency.reporting.requirements.subject_targets import resolve_targets
from services.competency.reporting.requirements.targets import split_level_key
from services.competency.reporting.statistics.scope import ComplianceScope, Member
from shared.common.counts import format_count
from shared.common.json_types import Json


class Counts(msgspec.Struct, frozen=True, array_like=True, gc=False):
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
    without_requirements: int = 0
    exempt: int = 0
    """Requirements that an exemption lifts. They are in no status."""
    held: int = 0
    """Of the expired and never met requirements, those that training on hold would meet."""

    @property
    def valid(self) -> int:
        """The number of requirements that are met."""
        return self.compliant + self.due_30 + self.due_60 + self.due_90

    @property
    def required(self) -> int:
        """The number of requirements."""
        return self.valid + self.expired + self.never


class Group(msgspec.Struct, frozen=True, gc=False):
    """People who have the same organisations and staff group, and are all counted or all left out."""

    organisation_id: str
    organisation_ids: tuple[str, ...]
    staff_group: str
    total: Counts
    subjects: dict[str, Counts]
    levels: dict[str, Counts] = {}
    """The counts of those subjects that have levels, by level."""

    def split_by_level(self) -> dict[str, Counts]:
        """Return the counts of each level, and of each subject that has none."""
        split = {split_level_key(key)[0] for key in self.levels}
        return {key: counts for key, counts in self.subjects.items() if key not in split} | self.levels


class StarterCounts(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The figures of docs/reference/compliance.md for some starters. Add new fields at the end, as in ``Counts``."""

    starters: int = 0
    with_requirements: int = 0
    fully_trained: int = 0
    records_transferred: int = 0
    repeated: int = 0
    minutes_saved: int = 0
    without_duration: int = 0
    """Requirements that transferred training met, but which add nothing to ``minutes_saved``."""
    minutes_assumed: int = 0
    """What those are assumed to take. It is stored, so that a month that was closed without it stays as reported."""


class StarterGroup(msgspec.Struct, frozen=True, gc=False):
    """A month's starters who have the same organisations and staff group."""

    organisation_id: str
    organisation_ids: tuple[str, ...]
    staff_group: str
    counts: StarterCounts


class ReportRules(msgspec.Struct, frozen=True):
    """The settings that decide who and what a report counts."""

    exclude_absent: bool
    starter_grace_days: int
    target_percent: float
    esr_requirements: str
    higher_levels: bool
    unresolved_esr_requirements: int = 0
    targets: dict[str, float] = {}
    """Of the subjects and levels that have their own."""
    source: str = "rules"
    is_assumed: bool = False
    is_lms_unread: bool = False


class Figures(msgspec.Struct, frozen=True):
    """A day's counts, with the names and structure needed to present them."""

    rules: ReportRules
    groups: list[Group]
    organisations: list[Organisation]
    subject_titles: dict[str, str]
    """Of subjects and their levels."""
    has_levels: bool = True
    """False if a stored month has only whole subjects. It then also lacks the people without requirements."""
    estimated_people: int = 0
    """In a month end, the people for whom ESR's records begin only after that day."""
    remarks: list[str] = []
    """Caveats about how a stored month was counted."""
    lacks: list[str] = []
    """What was missing or in doubt when the month was counted."""
    had_holds: bool = False
    """Whether held or rejected changes bore on the month, so that their end may alter it."""
    starters: list[StarterGroup] | None = None
    """Those who started in the month. None if they were not counted, like ``verification``."""
    verification: Json | None = None
    """A ``shared.contracts.reporting.month_ends.Verification``."""
    post_gaps: Json = {}
    """A ``shared.contracts.staff.post_gaps.PostGaps``."""
    rows_stamp: str = ""
    """Identifies a stored month's rows for the warehouse. Empty if it has none."""

    def list_caveats(self) -> list[str]:
        """Return what a reader of a stored month end needs to know about it."""
        caveats = [*self.lacks, *self.remarks]
        if self.estimated_people:
            people = format_count(self.estimated_people, "person", "people")
            caveats.append(f"For {people} in the trust, ESR's records begin after this day, so later ones were used.")
        return caveats


def extract_rules(requirements: Requirements) -> ReportRules:
    """Return what a report states about its rules."""
    settings = requirements.settings
    return ReportRules(
        exclude_absent=settings.exclude_absent,
        starter_grace_days=settings.starter_grace_days,
        target_percent=settings.target_percent,
        esr_requirements=settings.esr_requirements,
        higher_levels=settings.higher_levels,
        unresolved_esr_requirements=len(find_unresolved_esr_requirements(requirements)),
        targets=resolve_targets(requirements),
        source=settings.source or "rules",
        is_assumed=settings.is_assumed,
        is_lms_unread=requirements.is_lms_unread,
    )


def add_counts(counts: Iterable[Counts]) -> Counts:
    """Return the sum."""
    totals = _add_fields(counts, Counts.__struct_fields__)
    return Counts(**totals)


def add_starter_counts(counts: Iterable[StarterCounts]) -> StarterCounts:
    """Return the sum."""
    totals = _add_fields(counts, StarterCounts.__struct_fields__)
    return StarterCounts(**totals)


def _add_fields(items: Iterable[msgspec.Struct], names: Iterable[str]) -> dict[str, int]:
    """Return each field's total, or nothing without items. Summing columns is faster than reading each attribute."""
    rows = map(msgspec.structs.astuple, items)
    columns = zip(*rows, strict=True)
    totals = map(sum, columns)
    return dict(zip(names, totals, strict=False))


def compute_percent(valid: int, required: int) -> float:
    """Return the share of requirements that are met, which is 100 if there are none."""
    return round(100 * valid / required, 1) if required else 100.0


def compute_share(part: int, whole: int) -> float | None:
    """Return a percentage, or None if there is nothing to take it of."""
    return compute_percent(part, whole) if whole else None


def select_groups(figures: Figures, tree: OrganisationTree, scope: ComplianceScope) -> list[Group]:
    """Return the groups in scope, reduced to the scope's subject if it has one."""
    groups = [
        group
        for group in figures.groups
        if scope.includes(tree, group.organisation_id, group.organisation_ids, group.staff_group)
    ]
    if scope.subject is None:
        return groups
    reduced = [_reduce_to_subject(group, scope.subject) for group in groups]
    return [group for group in reduced if group]


def _reduce_to_subject(group: Group, key: str) -> Group | None:
    if key in group.subjects:
        counts = group.subjects[key]
        levels = {level: item for level, item in group.levels.items() if split_level_key(level)[0] == key}
    elif key in group.levels:
        counts = group.levels[key]
        levels = {key: counts}
    else:
        return None
    return msgspec.structs.replace(group, total=counts, subjects={key: counts}, levels=levels)


def list_subject_titles(requirements: Requirements) -> dict[str, str]:
    """Return the title of each subject and level that anyone can need."""
    needs = requirements.by_target.values()
    return {need.subject: need.subject_title for need in needs} | {need.level: need.level_title for need in needs}


def list_organisations(tree: OrganisationTree, members: Iterable[Member]) -> list[Organisation]:
    """Return the tree's organisations, and those known only from the members' assignments."""
    names = {key: tree.name(key) for key in tree.ids}
    for member in members:
        key = member.individual.organisation_id
        if key and not names.get(key):
            names[key] = member.individual.organisation_name
    return [Organisation(key, name, *tree.ancestors(key)[1:2]) for key, name in names.items()]
