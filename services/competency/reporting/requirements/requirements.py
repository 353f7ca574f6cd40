"""Works out who needs which training and which competences meet each requirement. No I/O.

Requirements come from ESR (``REQUIREMENT`` competency elements for a position, an organisation, a person or everyone)
and from the trust's rules and the LMS's assignments. An exemption lifts one, whatever its source.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import date
from itertools import count, permutations
from typing import Final, NamedTuple

import msgspec

from services.competency.reporting.requirements.audiences import TraitExpander, list_conditions
from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.personal import ActiveExemption, LmsRequirements, map_certifications
from services.competency.reporting.requirements.staff import EVERYONE, Individual, make_trait
from services.competency.reporting.requirements.subjects import Parts, SubjectCatalogue
from services.competency.reporting.requirements.targets import ANY_LEVEL, Target, make_level_key
from services.competency.reporting.requirements.unit_names import UnitNames
from services.competency.reporting.requirements.versions import Limit, Limits, VersionLimits, rank_strictness
from services.competency.training.translation.catalogue import Catalogue, Definition
from services.competency.training.translation.holdings import NEVER_EXPIRES
from shared.config.compliance import ComplianceRule, ComplianceSettings

_FALSE_FLAGS: Final = ("N", "NO")


class EsrRequirement(msgspec.Struct, frozen=True, kw_only=True):
    """An ESR requirement (``CM`` record). An ``essential_flag`` of N means it is optional."""

    competency_name: str = ""
    competence_id: str = ""
    person_id: str = ""
    position_id: str = ""
    organisation_id: str = ""
    job_id: str = ""
    date_from: date | None = None
    date_to: date | None = None
    essential_flag: str = ""

    def applies_on(self, day: date) -> bool:
        """Whether the requirement is essential and in force on ``day``. Both end dates are inclusive."""
        is_active = (self.date_from or date.min) <= day <= (self.date_to or date.max)
        return is_active and self.essential_flag.upper() not in _FALSE_FLAGS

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


class _Demand(NamedTuple):
    """A target as one source requires it. Different posts may need the same subject with different periods."""

    target: Target
    limits: Limits


@dataclass(frozen=True, slots=True)
class TraitRequirement:
    """What is required of everyone with a trait. ``by_esr`` means it replaces the trust's rules for them."""

    trait: str
    demand: _Demand
    by_esr: bool = False


@dataclass(frozen=True, slots=True, eq=False)
class Requirement:
    """One thing that a person needs. ``Requirements`` makes one instance for each target and set of limits."""

    target: Target
    subject: str
    subject_title: str
    level: str
    """The key of its subject and level, such as ``resuscitation:2``. It is the subject's key if that has no levels."""
    level_title: str
    title: str
    options: tuple[Parts, ...]
    """The ways to meet it. Empty if ESR has defined nothing that does."""
    competence_ids: frozenset[str]
    """All competences that can contribute."""
    limits: Limits = ()
    """The competences that count for less than their own period."""

    def valid_until(self, expiries: Mapping[str, date]) -> date | None:
        """Return the last valid day, given each held competence's latest expiry; None if it was never met.

        Training in several parts lasts until the first part expires. The expiries must be within the ``limits``.
        """
        # Plain comparisons: min, max and comprehensions would triple the time of a report on a large trust.
        best = None
        for parts in self.options:
            until = NEVER_EXPIRES
            for part in parts:
                latest = None
                for competence in part:
                    if competence in expiries and (latest is None or expiries[competence] > latest):
                        latest = expiries[competence]
                if latest is None:
                    break
                if latest < until:  # noqa: PLR1730
                    until = latest
            else:
                if best is None or until > best:
                    best = until
        return best


def list_limits(needs: Iterable[Requirement]) -> set[Limit]:
    """Return the limits of some requirements, such as one person's."""
    return {limit for need in needs for limit in need.limits}


class PersonalNeeds(msgspec.Struct, frozen=True, gc=False):
    """What one person needs, and what they would need but for an exemption, in order of subject and level."""

    needs: tuple[Requirement, ...] = ()
    exempt: tuple[Requirement, ...] = ()


class _ResolvedRule(NamedTuple):
    """What a rule requires of the people who have a trait from each of its conditions."""

    demand: _Demand
    conditions: list[list[str]]


class Requirements:
    """A trust's requirements on a date."""

    def __init__(
        self,
        settings: ComplianceSettings,
        required: Iterable[EsrRequirement],
        definitions: Mapping[str, Definition],
        day: date,
        organisations: OrganisationTree | None = None,
        names: UnitNames | None = None,
        *,
        lms: LmsRequirements | None = None,
        exemptions: Iterable[ActiveExemption] = (),
        catalogue: Catalogue | None = None,
    ) -> None:
        """Combine the sources according to the trust's settings. Without a ``catalogue``, no version is limited."""
        self.settings = settings
        self.definitions = definitions
        self.organisations = organisations or OrganisationTree()
        self.subjects = SubjectCatalogue(settings, definitions)
        self._versions = VersionLimits(catalogue, day) if catalogue else None
        self.period_sources = (catalogue.mapping_set, catalogue.listed) if catalogue else None
        """What the limits depend on, besides the definitions."""
        self.expander = TraitExpander(self.organisations, names)
        self.from_esr = [requirement for requirement in required if settings.uses_esr and requirement.applies_on(day)]
        self.rules = () if settings.esr_requirements == "only" else settings.effective_rules
        ruled = [_ResolvedRule(self._resolve_rule(rule), list_conditions(rule)) for rule in self.rules]
        self.needs = sorted({*self._list_esr_needs(), *_list_simple_needs(ruled)}, key=lambda need: need.trait)
        self.lms = lms if lms and settings.uses_lms else LmsRequirements()
        self.is_lms_unread = settings.uses_lms and not self.lms.is_read
        self._assigned_through = self._index_certifications(day)
        assigned = self._resolve_certifications()
        demands = {need.demand for need in self.needs} | {rule.demand for rule in ruled} | assigned.keys()
        ordered = sorted(demands, key=lambda demand: (demand.target, rank_strictness(demand.limits)))
        self.targets = sorted({demand.target for demand in demands})
        self._subjects_with_levels = {target.subject for target in self.targets if target.level}
        self.by_target = {target: self.build_requirement(target) for target in self.targets}
        """Without limits, so only for what a target is called and what meets it."""
        self.variants = [replace(self.by_target[target], limits=limits) for target, limits in ordered]
        """Each requirement that somebody can need. Of those with one target, the strictest is first."""
        self._implied = self._find_implied()
        # A set of variants is a bit mask, with a second set of bits for those by which ESR replaces the rules. People
        # with the same mask share one result, which keeps a trust of 20,000 within a few hundredths of a second.
        self._masks: dict[str, int] = defaultdict(int)
        bits = {demand: bit for bit, demand in enumerate(ordered)}
        for need in self.needs:
            self._masks[need.trait] |= 1 << (bits[need.demand] + need.by_esr * len(bits))
        self._compound_rules: list[tuple[int, int]] = []
        self._add_compound_rules([rule for rule in ruled if len(rule.conditions) > 1], bits)
        self._target_bits = (1 << 2 * len(bits)) - 1
        self._expanded_masks: dict[str, int] = {}
        self._by_mask: dict[int, tuple[Requirement, ...]] = {}
        self._assigned_masks = self._index_assignments(assigned, bits)
        self._exemptions: dict[str, list[ActiveExemption]] = {}
        for exemption in exemptions:
            self._exemptions.setdefault(exemption.person_id, []).append(exemption)

    def for_traits(self, traits: Iterable[str]) -> tuple[Requirement, ...]:
        """Return what ESR and the rules require of anyone with these traits, in order of subject and level."""
        return self._list_needs(self._find_trait_mask(traits))

    def for_person(self, person: Individual) -> PersonalNeeds:
        """Return what a person needs from all sources, or will need once they are hired.

        Until a chosen LMS has been read, that is not known, and a figure from the other sources alone would mislead.
        """
        traits = person.traits or person.expected_traits
        if not traits or self.is_lms_unread:
            return PersonalNeeds()
        mask = self._find_trait_mask(traits)
        for person_id in person.person_ids:
            mask |= self._assigned_masks.get(person_id, 0)
        needs = self._list_needs(mask)
        if self._exemptions.keys().isdisjoint(person.person_ids):
            return PersonalNeeds(needs)
        # Someone who is exempt from one level still needs any lower one that it had covered.
        for bit, variant in enumerate(self.variants):
            if self.find_exemption_end(person, variant.target):
                mask &= ~(1 << bit)
        remaining = self._list_needs(mask)
        return PersonalNeeds(remaining, tuple(need for need in needs if need not in remaining))

    def find_exemption_end(self, person: Individual, target: Target) -> date | None:
        """Return the last day of a person's exemption from a target; None if they have none."""
        own = (exemption for key in person.person_ids for exemption in self._exemptions.get(key, ()))
        return max((exemption.ends_on for exemption in own if exemption.covers(target)), default=None)

    def find_due_date(self, person: Individual, target: Target) -> date | None:
        """Return the earliest day by which the LMS asks a person to meet a target."""
        certifications = self._assigned_through.get(target)
        if not certifications:
            return None
        days = (self.lms.due_dates[name].get(key) for name in certifications for key in person.person_ids)
        return min(filter(None, days), default=None)

    def list_assigned(self, person: Individual, target: Target) -> list[str]:
        """Return the certifications for a target to which the LMS assigns a person."""
        names = self._assigned_through.get(target, ())
        return [name for name in names if not self.lms.due_dates[name].keys().isdisjoint(person.person_ids)]

    def are_rules_replaced(self, traits: Iterable[str]) -> bool:
        """Whether ESR's requirements replace the trust's rules for a person with these traits."""
        return self.settings.esr_requirements == "only" or bool(self._combine_masks(traits) >> len(self.variants))

    def resolve_esr_requirement(self, requirement: EsrRequirement) -> Target:
        """Return what an ESR requirement requires."""
        return self.subjects.resolve_competence(requirement.competence_id, requirement.competency_name)

    def build_requirement(self, target: Target) -> Requirement:
        """Return the requirement for any target, whether or not somebody needs it."""
        options = self.subjects.list_options(target)
        level, level_title = target.subject, Target(target.subject, target.level).describe(self.subjects.titles)
        if target.level:
            level = make_level_key(target.subject, target.level)
        elif target.subject in self._subjects_with_levels:
            level, level_title = make_level_key(target.subject, ANY_LEVEL), f"{level_title}, any level"
        return Requirement(
            target=target,
            subject=target.subject,
            subject_title=self.subjects.titles.get(target.subject, target.subject),
            level=level,
            level_title=level_title,
            title=target.describe(self.subjects.titles),
            options=options,
            competence_ids=frozenset(competence for parts in options for part in parts for competence in part),
        )

    def _add_compound_rules(self, rules: Iterable[_ResolvedRule], bits: Mapping[_Demand, int]) -> None:
        """Give each condition of these rules a further bit. A rule applies to those who have all of its bits."""
        free_bits = count(2 * len(bits))
        for rule in rules:
            all_conditions = 0
            for traits in rule.conditions:
                condition_bit = 1 << next(free_bits)
                all_conditions |= condition_bit
                for trait in traits:
                    self._masks[trait] |= condition_bit
            self._compound_rules.append((all_conditions, 1 << bits[rule.demand]))

    def _index_certifications(self, day: date) -> dict[Target, list[str]]:
        """Return the assigned certifications that stand for each target."""
        mapped = map_certifications(self.lms.mappings, self.subjects, day)
        certifications: dict[Target, list[str]] = {}
        for certification in self.lms.due_dates:
            for target in mapped.get(certification, ()):
                certifications.setdefault(target, []).append(certification)
        return certifications

    def _resolve_certifications(self) -> dict[_Demand, list[str]]:
        assigned = defaultdict(list)
        for target, certifications in self._assigned_through.items():
            for name in certifications:
                limits = self._versions.for_certification(name, self._list_meeting(target)) if self._versions else ()
                assigned[_Demand(target, limits)].append(name)
        return assigned

    def _resolve_rule(self, rule: ComplianceRule) -> _Demand:
        return self._limit(self.subjects.resolve_rule(rule), rule.competence_id, rule.competence)

    def _limit(self, target: Target, competence_id: str, name: str) -> _Demand:
        """Add the limits of the competence by which a target is required, if there is one."""
        if self._versions is None:
            return _Demand(target, ())
        required = self.subjects.find_definition(competence_id, name)
        return _Demand(target, self._versions.for_competence(required, self._list_meeting(target)))

    def _list_meeting(self, target: Target) -> set[str]:
        return {competence for parts in self.subjects.list_options(target) for part in parts for competence in part}

    def _index_assignments(self, assigned: Mapping[_Demand, list[str]], bits: Mapping[_Demand, int]) -> dict[str, int]:
        masks: dict[str, int] = defaultdict(int)
        for demand, certifications in assigned.items():
            target_bit = 1 << bits[demand]
            for certification in certifications:
                for person_id in self.lms.due_dates[certification]:
                    masks[person_id] |= target_bit
        return masks

    def _find_trait_mask(self, traits: Iterable[str]) -> int:
        mask = self._combine_masks(traits)
        return mask >> len(self.variants) or mask

    def _list_needs(self, mask: int) -> tuple[Requirement, ...]:
        if mask not in self._by_mask:
            needed: dict[Target, Requirement] = {}
            for bit, variant in enumerate(self.variants):
                if mask >> bit & 1:
                    needed.setdefault(variant.target, variant)
            covered = {general for specific in needed for general in self._implied.get(specific, ())}
            self._by_mask[mask] = tuple(need for target, need in needed.items() if target not in covered)
        return self._by_mask[mask]

    def _combine_masks(self, traits: Iterable[str]) -> int:
        combined = 0
        for trait in traits:
            mask = self._expanded_masks.get(trait)
            if mask is None and trait.startswith("person:"):  # everyone has their own, and it implies no other
                mask = self._masks.get(trait, 0)
            elif mask is None:
                mask = 0
                for implied in self.expander.expand(trait):
                    mask |= self._masks.get(implied, 0)
                self._expanded_masks[trait] = mask
            combined |= mask
        for conditions, target_bit in self._compound_rules:
            if combined & conditions == conditions:
                combined |= target_bit
        return combined & self._target_bits

    def _find_implied(self) -> dict[Target, list[Target]]:
        """Return the more general targets that each one covers.

        A person who needs both is counted only for the specific one, so a subject required of everyone at any level is
        not counted twice for those who need level 2.
        """
        pairs = {
            (general, specific)
            for general, specific in permutations(self.targets, 2)
            if general.subject == specific.subject and self.subjects.implies(specific, general)
        }
        implied: dict[Target, list[Target]] = defaultdict(list)
        for general, specific in pairs:
            if (specific, general) not in pairs or general > specific:  # of two equivalent targets, one stays
                implied[specific].append(general)
        return implied

    def _list_esr_needs(self) -> list[TraitRequirement]:
        replaces_rules = self.settings.esr_requirements == "first"
        demands: dict[tuple[str, str], _Demand] = {}  # thousands of positions require the same few competences
        needs = []
        for requirement in self.from_esr:
            competence = (requirement.competence_id, requirement.competency_name)
            if competence not in demands:
                demands[competence] = self._limit(self.resolve_esr_requirement(requirement), *competence)
            if requirement.audience_trait:
                needs.append(TraitRequirement(requirement.audience_trait, demands[competence], replaces_rules))
        return needs


def _list_simple_needs(rules: Iterable[_ResolvedRule]) -> Iterator[TraitRequirement]:
    """Yield the needs from rules with one condition, for which a single trait is enough."""
    for rule in rules:
        if len(rule.conditions) == 1:
            for trait in rule.conditions[0]:
                yield TraitRequirement(trait, rule.demand)
