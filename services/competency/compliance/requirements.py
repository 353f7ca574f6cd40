"""Works out who needs which training and which competences meet each requirement. No I/O.

Requirements come from ESR (``REQUIREMENT`` competency elements for a position, an organisation, a person or everyone)
or from the trust's rules in ``bridge.yaml``. Without rules, the eleven CSTF subjects apply.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

import msgspec

from services.competency.compliance.staff import EVERYONE, make_trait
from services.competency.compliance.targets import Target, meets_target
from services.competency.translation.catalogue import Definition
from shared.config.compliance import ComplianceRule, ComplianceSettings
from shared.formats.cstf import SUBJECTS, CoreSkill, parse_core_skill

_FALSE_FLAGS: Final = ("N", "NO")


class EsrRequirement(msgspec.Struct, frozen=True, kw_only=True):
    """An ESR requirement (``CM`` record). An ``essential_flag`` of N means it is optional."""

    competency_name: str
    competence_id: str = ""
    person_id: str = ""
    position_id: str = ""
    organisation_id: str = ""
    job_id: str = ""
    date_from: date | None = None
    date_to: date | None = None
    essential_flag: str = ""

    def is_active_on(self, day: date) -> bool:
        """Whether the requirement applies on ``day``. Both end dates are inclusive."""
        return (self.date_from is None or self.date_from <= day) and (self.date_to is None or day <= self.date_to)

    @property
    def audience_trait(self) -> str:
        """The most specific trait that the requirement names.

        Empty for a job, because no record links people to jobs. A requirement with no audience applies to everyone
        (Oracle's core competences).
        """
        for kind, value in (
            ("person", self.person_id),
            ("position", self.position_id),
            ("organisation", self.organisation_id),
        ):
            if value:
                return make_trait(kind, value)
        return "" if self.job_id else EVERYONE


@dataclass(frozen=True, slots=True, order=True)
class TraitRequirement:
    """A target required of everyone with a trait. ``by_esr`` means it replaces the trust's rules for them."""

    trait: str
    target: Target
    by_esr: bool = False


class Requirements:
    """A trust's requirements on a date, and the competences that meet them."""

    def __init__(
        self,
        settings: ComplianceSettings,
        required: Iterable[EsrRequirement],
        definitions: Mapping[str, Definition],
        day: date,
    ) -> None:
        """Combine ESR's requirements and the trust's rules according to the trust's settings."""
        self._settings = settings
        self._definitions = definitions
        ordered = sorted(definitions.values(), key=lambda definition: (definition.date_from, definition.competence_id))
        self._by_name = {definition.competence_name: definition for definition in ordered}
        self.needs = sorted({*self._needs_from_esr(required, day), *self._needs_from_rules()})
        self.targets = sorted({need.target for need in self.needs})

    def met_by(self) -> list[tuple[Target, str]]:
        """Return (target, competence ID) pairs where the competence meets the target, including ended versions."""
        higher = self._settings.higher_levels
        known = [(definition.competence_id, definition.skill) for definition in self._definitions.values()]
        return sorted(
            (target, competence)
            for target in self.targets
            for competence, skill in known
            if competence == target.competence_id
            or (skill is not None and meets_target(skill, target, higher_levels=higher))
        )

    def implied(self) -> list[tuple[Target, Target]]:
        """Return (general, specific) pairs where meeting the second also meets the first.

        A person who needs both is counted only for the second, so a subject required of everyone at any level is not
        counted twice for those who need level 2.
        """
        pairs = {
            (general, specific)
            for general in self.targets
            for specific in self.targets
            if general != specific and self._is_met_by(general, specific)
        }
        return sorted(pair for pair in pairs if pair[::-1] not in pairs or pair[0] > pair[1])

    def _is_met_by(self, general: Target, specific: Target) -> bool:
        if not specific.level:
            return False
        return meets_target(
            CoreSkill(specific.subject, specific.level, specific.topic),
            general,
            higher_levels=self._settings.higher_levels,
        )

    def _needs_from_esr(self, required: Iterable[EsrRequirement], day: date) -> list[TraitRequirement]:
        mode = self._settings.esr_requirements
        if mode == "ignored":
            return []
        return [
            TraitRequirement(
                requirement.audience_trait,
                self._target_for_competence(requirement.competence_id, requirement.competency_name),
                by_esr=mode == "first",
            )
            for requirement in required
            if requirement.is_active_on(day)
            and requirement.audience_trait
            and requirement.essential_flag.upper() not in _FALSE_FLAGS
        ]

    def _needs_from_rules(self) -> list[TraitRequirement]:
        if self._settings.esr_requirements == "only":
            return []
        rules = self._settings.rules or [ComplianceRule(subject=subject) for subject in SUBJECTS.values()]
        return [
            TraitRequirement(audience, self._target_for_rule(rule)) for rule in rules for audience in rule_traits(rule)
        ]

    def _target_for_rule(self, rule: ComplianceRule) -> Target:
        if rule.subject:
            return Target(rule.subject, rule.level.strip().casefold())
        return self._target_for_competence(rule.competence_id, rule.competence)

    def _target_for_competence(self, competence_id: str, name: str) -> Target:
        """Return the target. A CSTF competence maps to its subject, level and topic, so any version meets it."""
        definition = self._definitions.get(competence_id) if competence_id else self._by_name.get(name)
        name = definition.competence_name if definition else name
        skill = parse_core_skill(name)
        if skill is not None:
            return Target(skill.subject, skill.level, skill.topic.casefold())
        return Target(name or competence_id, competence_id=definition.competence_id if definition else competence_id)


def rule_traits(rule: ComplianceRule) -> Sequence[str]:
    """Return the traits that a rule applies to. Any one of them matches."""
    lists = {
        "position": rule.positions,
        "organisation": rule.organisations,
        "staff_group": rule.staff_groups,
        "assignment_category": rule.assignment_categories,
        "non_staff": rule.non_staff,
    }
    return [make_trait(kind, value) for kind, values in lists.items() for value in values] or [EVERYONE]
