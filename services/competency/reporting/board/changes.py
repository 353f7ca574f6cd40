"""Finds the charts that measure something else than they did the month before. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, NamedTuple

from services.competency.reporting.requirements.audiences import list_conditions
from services.competency.reporting.requirements.subjects import SubjectCatalogue
from services.competency.reporting.requirements.targets import make_level_key, split_level_key
from services.competency.reporting.statistics.figures import Counts, Figures, Group
from services.competency.training.translation.catalogue import Definition
from shared.config.compliance import ComplianceSettings, RequirementSet
from shared.contracts.reporting.board import OVERALL

MIN_CHANGED_SHARE: Final = 0.05
"""Of what a chart counts. It is below the share of one of the eleven subjects."""
MIN_UNEXPLAINED_SHARE: Final = 0.25
MIN_UNEXPLAINED_COUNT: Final = 20
"""With the same settings, a smaller change to a level is taken for people changing jobs."""


class _Part(NamedTuple):
    """A subject and its level, which is empty if any level will do."""

    subject: str
    level: str = ""

    @property
    def key(self) -> str:
        """The key by which reports name it."""
        return make_level_key(self.subject, self.level) if self.level else self.subject


@dataclass(slots=True)
class _ChartChange:
    """The requirements that a chart gained and lost, and all that it had in each month."""

    gained: float = 0
    lost: float = 0
    old_size: int = 0
    new_size: int = 0

    @property
    def is_sizeable(self) -> bool:
        """Whether the chart now measures something else."""
        threshold = MIN_CHANGED_SHARE * max(self.old_size, self.new_size)
        return 0 < threshold <= max(self.gained, self.lost)


@dataclass(slots=True)
class _Team:
    """The people of one organisation and staff group."""

    people: int = 0
    counted: dict[_Part, int] = field(default_factory=lambda: defaultdict(int))
    left_out: dict[_Part, int] = field(default_factory=lambda: defaultdict(int))


class Coverage:
    """Who needed what in a month. ``names`` has the current name of each renamed competence."""

    def __init__(
        self,
        figures: Figures,
        settings: ComplianceSettings,
        groups: Sequence[Group],
        totals: Mapping[str, Counts],
        names: Mapping[str, str],
    ) -> None:
        self.settings = settings
        self.has_levels = figures.has_levels
        self.keys = {names.get(key, key) for key in figures.subject_titles}
        self._groups = groups
        self._names = names
        levels = set[str]().union(*(group.levels for group in groups))
        self._parts = {key: _Part(*split_level_key(key.removesuffix(":any"))) for key in levels}
        with_levels = {subject for subject, _ in self._parts.values()}
        self._parts |= {key: _Part(key) for key in totals.keys() - levels - with_levels - {OVERALL}}
        self.sizes = {part: totals[key].required for key, part in self._parts.items()}

    @cached_property
    def teams(self) -> dict[tuple[str, str], _Team]:
        """Each team's requirements. Most months do not need them, which saves a large trust's pack a second."""
        teams: dict[tuple[str, str], _Team] = defaultdict(_Team)
        for group in self._groups:
            team, total = teams[group.organisation_id, group.staff_group], group.total
            left_out = total.left_out_absent + total.left_out_starters
            team.people += total.people + left_out + total.without_requirements
            for key, counts in group.split_by_level().items():
                part = self._parts.get(key) or _Part(self._names.get(key, key))
                team.counted[part] += counts.required
                team.left_out[part] += left_out
        return teams


def find_changed_charts(before: Coverage, after: Coverage, definitions: Mapping[str, Definition]) -> set[str]:
    """Return the keys of the charts of which a sizeable share has changed."""
    edits = _SettingsEdits(before.settings, after.settings, definitions)
    is_detailed = before.has_levels and after.has_levels
    if is_detailed:
        old, new = Counter(before.sizes), Counter(after.sizes)
    else:
        old, new = _add_levels(before.sizes), _add_levels(after.sizes)
    charts: dict[str, _ChartChange] = defaultdict(_ChartChange)
    for part in {*old, *new}:
        size = max(old[part], new[part])
        difference = new[part] - old[part]
        is_large = abs(difference) >= max(MIN_UNEXPLAINED_COUNT, MIN_UNEXPLAINED_SHARE * size)
        changes: list[float] = []
        if edits.redefines(part) or (part.key in before.keys) != (part.key in after.keys):
            changes = [new[part], -old[part]]
        elif edits.affects(part) or is_large:
            changes = list(_compare_teams(before, after, part, edits)) if is_detailed else [difference]
        for key in (OVERALL, part.subject, make_level_key(part.subject, part.level or "any")):
            chart = charts[key]
            chart.gained += sum(change for change in changes if change > 0)
            chart.lost -= sum(change for change in changes if change < 0)
            chart.old_size += old[part]
            chart.new_size += new[part]
    return {key for key, chart in charts.items() if chart.is_sizeable}


class _SettingsEdits:
    """The differences between two months' settings. The order of rules, titles and targets make none."""

    def __init__(
        self, before: ComplianceSettings, after: ComplianceSettings, definitions: Mapping[str, Definition]
    ) -> None:
        edited = {name for name, value in before if value != getattr(after, name)}
        self.has_other_exclusions = bool(edited & {"exclude_absent", "starter_grace_days"})
        self._has_other_sources = bool(edited.intersection(RequirementSet.model_fields) - {"rules", "subjects"})
        self._has_other_ranking = "higher_levels" in edited
        self._subjects: set[str] = set()
        self._redefined = {part for part, _ in _list_ways(before) ^ _list_ways(after)}
        if edited & {"rules", "loaded_framework"}:
            old, new = _index_rules(before, definitions), _index_rules(after, definitions)
            for part in {*old, *new}:
                if old[part] != new[part]:
                    self._subjects.add(part.subject)
                if old[part] and new[part] and old[part].keys().isdisjoint(new[part]):
                    self._redefined.add(part)

    def affects(self, part: _Part) -> bool:
        """Whether other people may be counted for it."""
        return self.has_other_exclusions or self._has_other_sources or part.subject in self._subjects

    def redefines(self, part: _Part) -> bool:
        """Whether other training meets it, which no count shows."""
        return part in self._redefined or (self._has_other_ranking and bool(part.level))


def _index_rules(
    settings: ComplianceSettings, definitions: Mapping[str, Definition]
) -> dict[_Part, dict[str, set[object]]]:
    """Return the audiences of each topic of each part."""
    audiences: dict[_Part, dict[str, set[object]]] = defaultdict(lambda: defaultdict(set))
    if settings.esr_requirements == "only":
        return audiences
    catalogue = SubjectCatalogue(settings, definitions)
    for rule in settings.effective_rules:
        target = catalogue.resolve_rule(rule)
        audience = frozenset(frozenset(traits) for traits in list_conditions(rule))
        audiences[_Part(target.subject, target.level)][target.topic].add(audience)
    return audiences


def _list_ways(settings: ComplianceSettings) -> set[tuple[_Part, object]]:
    """Return the trust's own ways to meet each part."""
    ways: set[tuple[_Part, object]] = set()
    for subject in settings.framework.subjects.values():
        for entry in subject.levels:
            competences = (frozenset(entry.all_of), frozenset(entry.any_of), frozenset(entry.competences))
            if any(competences):
                for level in ("", entry.level, *entry.includes):
                    ways.add((_Part(subject.key, level.casefold()), competences))
    return ways


def _add_levels(sizes: Mapping[_Part, int]) -> Counter[_Part]:
    totals = Counter[_Part]()
    for (subject, _), size in sizes.items():
        totals[_Part(subject)] += size
    return totals


def _compare_teams(before: Coverage, after: Coverage, part: _Part, edits: _SettingsEdits) -> Iterator[float]:
    """Yield the requirements that each team gained or lost, apart from those of people who came or went.

    The teams that exist in only one of the months are compared as one, because that is a reorganisation.
    """

    def compare(old: list[_Team], new: list[_Team]) -> float:
        people = min(sum(team.people for team in old), sum(team.people for team in new))
        return people * (compute_share(new) - compute_share(old)) if people else 0

    def compute_share(teams: list[_Team]) -> float:
        needed = sum(team.counted.get(part, 0) for team in teams)
        if not edits.has_other_exclusions:
            needed += sum(team.left_out.get(part, 0) for team in teams)
        return needed / sum(team.people for team in teams)

    for key, team in before.teams.items():
        if key in after.teams:
            yield compare([team], [after.teams[key]])
    ended = [team for key, team in before.teams.items() if key not in after.teams]
    begun = [team for key, team in after.teams.items() if key not in before.teams]
    yield compare(ended, begun)
