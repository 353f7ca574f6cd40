"""Says which rule, record in ESR or assignment in the LMS requires some training of a person. No I/O."""

from collections.abc import Iterator, Set

from services.competency.reporting.requirements.audiences import list_conditions
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.targets import Target
from shared.config.compliance import AUDIENCE_FIELDS, ComplianceRule


def list_sources(requirements: Requirements, person: Individual, target: Target) -> list[str]:
    """Return everything that requires a target of a person, in words."""
    own_traits = person.traits or person.expected_traits
    traits = {implied for trait in own_traits for implied in requirements.expander.expand(trait)}
    sources = list(_list_esr_sources(requirements, traits, target))
    if not requirements.are_rules_replaced(own_traits):
        sources += _list_rules(requirements, traits, target)
    sources += [f"their assignment to {name} in the LMS" for name in requirements.list_assigned(person, target)]
    return list(dict.fromkeys(sources))


def _list_esr_sources(requirements: Requirements, traits: Set[str], target: Target) -> Iterator[str]:
    for requirement in requirements.from_esr:
        if requirement.audience_trait in traits and requirements.resolve_esr_requirement(requirement) == target:
            kind = requirement.audience_trait.partition(":")[0]
            audience = {"person": "them", "everyone": "everyone"}.get(kind, f"their {kind}")
            yield f"ESR, for {audience}"


def _list_rules(requirements: Requirements, traits: Set[str], target: Target) -> Iterator[str]:
    for number, rule in enumerate(requirements.rules, 1):
        applies = all(not traits.isdisjoint(condition) for condition in list_conditions(rule))
        if applies and requirements.subjects.resolve_rule(rule) == target:
            yield f"rule {number}, for {_describe_audience(rule)}"


def _describe_audience(rule: ComplianceRule) -> str:
    lists = [field.replace("_", " ") for field in AUDIENCE_FIELDS if getattr(rule, field)]
    return f"certain {' and '.join(lists)}" if lists else "every employee"
