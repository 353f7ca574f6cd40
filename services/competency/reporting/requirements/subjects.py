"""The subjects and levels that a trust can require, and the competences that meet them. No I/O.

The framework gives each competence its meaning, and may name further competences that meet a level.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

import msgspec

from services.competency.reporting.requirements.targets import Target, meets_target
from services.competency.training.translation.catalogue import Definition
from shared.config.compliance import ComplianceRule, RequirementSet
from shared.formats.cstf import CoreSkill
from shared.formats.framework.document import FrameworkLevel
from shared.formats.framework.spellings import fold_text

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
        self.framework = settings.framework
        self._base = settings.base_framework
        self._definitions = {
            key: msgspec.structs.replace(item, read_by=self._base) for key, item in definitions.items()
        }
        self._ordered = sorted(self._definitions.values(), key=lambda item: (item.date_from, item.competence_id))
        self._by_name = {fold_text(name): item for item in self._ordered for name in item.names}
        self._by_name |= {name: item for item in self._ordered for name in item.names}
        self.titles = self.framework.titles
        self.qualifications = [
            Qualification(definition.skill, (frozenset({definition.competence_id}),))
            for definition in self._ordered
            if definition.skill
        ]
        self._included: dict[tuple[str, str], set[str]] = defaultdict(set)
        for subject, entry in self.framework.list_parts():
            self.qualifications.append(Qualification(CoreSkill(subject, entry.key), self._resolve_parts(entry)))
        for key, described in self.framework.subjects.items():
            for entry in described.levels:
                self._included[key, entry.key].update(level.casefold() for level in entry.includes)

    def read_name(self, name: str) -> CoreSkill | None:
        """Return the meaning of the competence that has or had a name, or else that of the name itself."""
        definition = self._by_name.get(name)
        return definition.skill if definition else self._base.read_name(name)

    def find_versions(self, reference: str) -> frozenset[str]:
        """Return the IDs of a competence given by ID or name. In the framework, that is every version of it."""
        definition = self._definitions.get(reference)
        skill = definition.skill if definition else self.read_name(reference)
        if skill:
            return frozenset(
                item.competence_id for item in self._ordered if item.skill and item.skill.kind == skill.kind
            )
        if definition:
            return frozenset({reference})
        name = fold_text(reference)
        return frozenset(item.competence_id for item in self._ordered if name in map(fold_text, item.names))

    def resolve_rule(self, rule: ComplianceRule) -> Target:
        """Return what a rule requires."""
        if rule.subject:
            level = self.framework.normalise_level(rule.subject, rule.level)
            return Target(rule.subject, level, self.framework.normalise_topic(rule.topic))
        return self.resolve_competence(rule.competence_id, rule.competence)

    def find_definition(self, competence_id: str, name: str) -> Definition | None:
        """Return the competence with an ID, or else the latest with a name."""
        return self._definitions.get(competence_id) if competence_id else self._by_name.get(name)

    def resolve_competence(self, competence_id: str, name: str) -> Target:
        """Return the target. One in the framework maps to its subject, level and topic, so any version meets it."""
        definition = self.find_definition(competence_id, name)
        known_id = competence_id
        if definition:
            name, known_id = definition.competence_name, definition.competence_id
        skill = definition.skill if definition else self._base.read_name(name)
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
            meets_target(replace(skill, level=level), target, self.framework, higher_levels=self._higher_levels)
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

    def _resolve_parts(self, entry: FrameworkLevel) -> Parts:
        parts = [self.find_versions(reference) for reference in entry.all_of]
        if entry.any_of:
            alternatives = [self.find_versions(reference) for reference in entry.any_of]
            parts.append(frozenset[str]().union(*alternatives))
        return tuple(parts)
