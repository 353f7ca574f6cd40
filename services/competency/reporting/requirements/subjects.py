"""The subjects and levels that a trust can require, and the competences that meet them. No I/O.

The CSTF's come from the names of ESR's competences. A trust adds its own in ``subjects``.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from services.competency.reporting.requirements.targets import Target, meets_target
from services.competency.training.translation.catalogue import Definition
from shared.config.compliance import ComplianceRule, RequirementSet, SubjectLevel
from shared.formats.cstf import SUBJECT_TITLES, CoreSkill, parse_core_skill

Parts = tuple[frozenset[str], ...]
"""One way to meet a target: a valid competence from each of these sets of IDs."""


@dataclass(frozen=True, slots=True)
class Qualification:
    """A subject, level and topic, and one way to reach it."""

    skill: CoreSkill
    parts: Parts


class SubjectCatalogue:
    """Resolves what rules and ESR require into targets, and targets into competences."""

    def __init__(self, settings: RequirementSet, definitions: Mapping[str, Definition]) -> None:
        self._higher_levels = settings.higher_levels
        self._definitions = definitions
        self._ordered = sorted(definitions.values(), key=lambda item: (item.date_from, item.competence_id))
        self._by_name = {name: definition for definition in self._ordered for name in definition.names}
        self.titles = dict(SUBJECT_TITLES)
        self.qualifications = [
            Qualification(definition.skill, (frozenset({definition.competence_id}),))
            for definition in self._ordered
            if definition.skill
        ]
        self._included: dict[tuple[str, str], set[str]] = defaultdict(set)
        for subject in settings.subjects:
            default_title = self.titles.get(subject.key, subject.key.replace("_", " ").capitalize())
            self.titles[subject.key] = subject.title or default_title
            for entry in subject.levels:
                skill = CoreSkill(subject.key, entry.level.casefold())
                self.qualifications.append(Qualification(skill, self._resolve_parts(entry)))
                self._included[subject.key, skill.level].update(level.casefold() for level in entry.includes)

    def find_versions(self, reference: str) -> frozenset[str]:
        """Return the IDs of a competence given by ID or name. For the CSTF, that is every version of it."""
        definition = self._definitions.get(reference)
        skill = definition.skill if definition else parse_core_skill(reference)
        if skill:
            return frozenset(
                item.competence_id for item in self._ordered if item.skill and item.skill.kind == skill.kind
            )
        if definition:
            return frozenset({reference})
        return frozenset(item.competence_id for item in self._ordered if reference in item.names)

    def resolve_rule(self, rule: ComplianceRule) -> Target:
        """Return what a rule requires."""
        if rule.subject:
            return Target(rule.subject, rule.level.strip().casefold(), rule.topic.strip().casefold())
        return self.resolve_competence(rule.competence_id, rule.competence)

    def resolve_competence(self, competence_id: str, name: str) -> Target:
        """Return the target. A CSTF competence maps to its subject, level and topic, so any version meets it."""
        definition = self._definitions.get(competence_id) if competence_id else self._by_name.get(name)
        known_id = competence_id
        if definition:
            name, known_id = definition.competence_name, definition.competence_id
        skill = parse_core_skill(name)
        if skill:
            return Target(*skill.kind)
        return Target(name or competence_id, competence_id=known_id)

    def list_options(self, target: Target) -> tuple[Parts, ...]:
        """Return the ways to meet a target with competences that ESR has defined, including ended versions."""
        if target.competence_id:
            if target.competence_id not in self._definitions:
                return ()
            return ((frozenset({target.competence_id}),),)
        enough_alone: set[str] = set()
        options = []
        for item in self.list_qualifications(target):
            if len(item.parts) == 1:
                enough_alone |= item.parts[0]
            elif item.parts and all(item.parts):
                options.append(item.parts)
        if enough_alone:
            options.insert(0, (frozenset(enough_alone),))
        return tuple(options)

    def list_qualifications(self, target: Target) -> list[Qualification]:
        """Return the qualifications that meet a target."""
        return [item for item in self.qualifications if self._meets(item.skill, target)]

    def implies(self, specific: Target, general: Target) -> bool:
        """Whether everyone who meets ``specific`` also meets ``general``."""
        return (
            bool(specific.level)
            and self._meets(CoreSkill(specific.subject, specific.level, specific.topic), general)
            and all(self._meets(item.skill, general) for item in self.list_qualifications(specific))
        )

    def _meets(self, skill: CoreSkill, target: Target) -> bool:
        return skill.subject == target.subject and any(
            meets_target(replace(skill, level=level), target, higher_levels=self._higher_levels)
            for level in self._iter_included_levels(skill)
        )

    def _iter_included_levels(self, skill: CoreSkill) -> Iterator[str]:
        seen, pending = set[str](), [skill.level]
        while pending:
            level = pending.pop()
            if level not in seen:
                seen.add(level)
                pending += self._included.get((skill.subject, level), ())
                yield level

    def _resolve_parts(self, entry: SubjectLevel) -> Parts:
        parts = [self.find_versions(reference) for reference in entry.all_of]
        if entry.any_of:
            alternatives = [self.find_versions(reference) for reference in entry.any_of]
            parts.append(frozenset[str]().union(*alternatives))
        return tuple(parts)
