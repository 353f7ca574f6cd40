"""Counts the people that each rule applies to, and finds rules and ESR requirements without effect. No I/O."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from services.competency.reporting.requirement_editing.population import Population
from services.competency.reporting.requirements.audiences import list_conditions, list_value_traits
from services.competency.reporting.requirements.post_gaps import list_rule_facts
from services.competency.reporting.requirements.renames import list_used_names
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.rule_warnings import RuleWarning, find_unresolved_esr_requirements
from shared.common.counts import format_count
from shared.config.compliance import AUDIENCE_FIELDS, ComplianceRule
from shared.config.requirements import RequirementCode
from shared.contracts.reporting.requirements import EsrRequirementEffect, RuleEffect
from shared.contracts.staff.post_gaps import name_facts


def measure_rules(requirements: Requirements, population: Population) -> list[RuleEffect]:
    """Return the effect of each rule."""
    needed = [{need.target for need in requirements.for_traits(person.traits)} for person in population.people]
    replaced = {
        index for index, person in enumerate(population.people) if requirements.are_rules_replaced(person.traits)
    }
    effects = []
    for number, rule in enumerate(requirements.settings.effective_rules, start=1):
        target = requirements.subjects.resolve_rule(rule)
        people = set.intersection(*map(population.find, list_conditions(rule)))
        requirement = requirements.by_target.get(target) or requirements.build_requirement(target)
        covered = sum(target not in needed[index] for index in people - replaced)
        effect = RuleEffect(
            number=number,
            requirement=requirement.title,
            people=len(people),
            replaced_by_esr=len(people & replaced),
            covered=covered,
        )
        effects.append(effect)
    return effects


def count_esr_requirements(requirements: Requirements, population: Population) -> list[EsrRequirementEffect]:
    """Return what ESR requires, each with the number of people that it applies to."""
    traits: dict[str, set[str]] = defaultdict(set)
    for required in requirements.from_esr:
        title = requirements.resolve_esr_requirement(required).describe(requirements.subjects.titles)
        traits[title].add(required.audience_trait)
    return [
        EsrRequirementEffect(requirement=title, people=len(population.find(traits[title]))) for title in sorted(traits)
    ]


def find_warnings(
    requirements: Requirements, population: Population, effects: Sequence[RuleEffect]
) -> list[RuleWarning]:
    """Return the warnings about the rules, the trust's subjects and ESR's requirements."""
    if not (population.people or requirements.definitions):
        return []  # before ESR's first full file, every rule would seem to be wrong
    warnings = list(_check_replaced(effects))
    for rule, effect in zip(requirements.settings.effective_rules, effects, strict=True):
        found = [*_check_audience(rule, effect, population), *_check_training(rule, requirements)]
        name = f"Rule {effect.number} ({effect.requirement})"
        warnings += [RuleWarning(code, f"{name} {text}.", (effect.number,)) for code, text in found]
    for used in list_used_names(requirements):
        if used.holders.renamed:
            warnings.append(RuleWarning(RequirementCode.QW12, used.describe_rename(), used.rules))
    return [*warnings, *_check_subjects(requirements), *find_unresolved_esr_requirements(requirements)]


def _check_replaced(effects: Sequence[RuleEffect]) -> Iterator[RuleWarning]:
    replaced = [effect for effect in effects if effect.replaced_by_esr]
    if not replaced:
        return
    most = max(effect.replaced_by_esr for effect in replaced)
    people = format_count(most, "person", "people")
    if len(replaced) > 1:
        people = f"up to {people}"
    message = f"ESR's requirements replace {format_count(len(replaced), 'rule')} for {people}."
    yield RuleWarning(RequirementCode.QW03, message, tuple(effect.number for effect in replaced))


def _list_unmatched(rule: ComplianceRule, population: Population) -> Iterator[str]:
    """Name the values in a rule that match nobody, in those lists whose facts are known."""
    for field in AUDIENCE_FIELDS:
        if field in population.missing_facts:
            continue
        for value in getattr(rule, field):
            if not population.find(list_value_traits(field, value)):
                yield f"'{value}' in {field.replace('_', ' ')}"


def _check_audience(
    rule: ComplianceRule, effect: RuleEffect, population: Population
) -> Iterator[tuple[RequirementCode, str]]:
    unmatched = ", ".join(_list_unmatched(rule, population))
    missing = list_rule_facts(rule) & population.missing_facts
    if missing:
        reach = "misses people" if effect.people else "applies to nobody"
        yield RequirementCode.QW11, f"{reach}, because no {name_facts(missing)} are known"
    if not effect.people and not missing:
        yield RequirementCode.QW01, f"applies to nobody: no one matches {unmatched or 'all of its lists'}"
    elif unmatched:
        yield RequirementCode.QW02, f"names something that matches nobody: {unmatched}"
    if effect.covered and effect.covered == effect.people - effect.replaced_by_esr:
        yield RequirementCode.QW04, "adds nothing, because everyone it applies to needs a more specific level or topic"


def _check_training(rule: ComplianceRule, requirements: Requirements) -> Iterator[tuple[RequirementCode, str]]:
    target = requirements.subjects.resolve_rule(rule)
    if not requirements.subjects.list_options(target):
        yield RequirementCode.QW05, "cannot be met by any competence that ESR has sent"
    find_patients = requirements.subjects.framework.find_patients
    groups = {find_patients(item.skill.topic) for item in requirements.subjects.list_qualifications(target)}
    if len(groups) > 1:
        yield RequirementCode.QW06, f"is met by {' or '.join(sorted(groups))} training alike"


def _check_subjects(requirements: Requirements) -> Iterator[RuleWarning]:
    for subject in requirements.subjects.framework.subjects.values():
        title = requirements.subjects.titles[subject.key]
        references = dict.fromkeys(
            name for level in subject.levels for name in (*level.all_of, *level.any_of, *level.competences)
        )
        for reference in references:
            if not requirements.subjects.find_versions(reference):
                yield RuleWarning(RequirementCode.QW09, f"{title} names '{reference}', which ESR has not sent.")
        skills = [item.skill for item in requirements.subjects.qualifications if item.skill.subject == subject.key]
        included = {name.casefold() for level in subject.levels for name in level.includes}
        for name in sorted(included - {skill.level for skill in skills} - {level.key for level in subject.levels}):
            yield RuleWarning(RequirementCode.QW09, f"{title} has a level that includes '{name}', which is no level.")
