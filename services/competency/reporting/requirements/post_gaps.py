"""Finds the facts about posts that nobody has, because the trust has no source for them. No I/O."""

from collections.abc import Collection, Iterable, Sequence
from typing import Final

from services.competency.reporting.requirements.audiences import TRAIT_KINDS
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.staff import EVERYONE, Individual
from shared.config.compliance import ComplianceRule
from shared.contracts.staff.post_gaps import FACT_LABELS, GROUPING_FACTS, PostGaps

_FACTS_BY_TRAIT_KIND: Final = {kinds[0]: fact for fact, kinds in TRAIT_KINDS.items() if fact in FACT_LABELS}
_POST_PREFIXES: Final = tuple(f"{kind}:" for kind in _FACTS_BY_TRAIT_KIND)


def find_missing_facts(individuals: Sequence[Individual]) -> set[str]:
    """Return the facts that no employee has. Before the first employee arrives, nothing counts as missing."""
    employees = [person for person in individuals if EVERYONE in person.traits]
    if not employees:
        return set()
    missing = set()
    for kind, fact in _FACTS_BY_TRAIT_KIND.items():
        prefix = f"{kind}:"
        if not any(trait.startswith(prefix) for person in employees for trait in person.traits):
            missing.add(fact)
    if not any(person.manager_person_id for person in employees):
        missing.add("managers")
    return missing


def list_rule_facts(rule: ComplianceRule) -> set[str]:
    """Return the facts about posts by which a rule selects people."""
    return {fact for fact in _FACTS_BY_TRAIT_KIND.values() if getattr(rule, fact)}


def find_post_gaps(
    individuals: Sequence[Individual],
    requirements: Requirements,
    shown: Collection[str] = (),
    counted: Iterable[Collection[str]] | None = None,
) -> PostGaps:
    """Return a report's gaps, given the whole trust.

    ``shown`` is what it shows besides wards and staff groups. ``counted`` has the traits of each person that it counts,
    if those are not the current staff.
    """
    missing = find_missing_facts(individuals)
    required = _list_required_facts(requirements)
    affected = [facts for facts in required if facts & missing]
    used = set(GROUPING_FACTS.values()).union(shown, *affected)
    has_posts = not missing.issuperset(_FACTS_BY_TRAIT_KIND.values())
    if counted is None:
        counted = (person.traits for person in individuals)
    without_post = sum(map(_lacks_post, counted)) if has_posts and any(required) else 0
    return PostGaps(missing=sorted(missing & used), rules=len(affected), has_posts=has_posts, without_post=without_post)


def _lacks_post(traits: Collection[str]) -> bool:
    for trait in traits:
        if trait.startswith(_POST_PREFIXES):
            return False
    return EVERYONE in traits


def _list_required_facts(requirements: Requirements) -> list[set[str]]:
    """Return the facts that each rule in use, and each of ESR's requirements, selects people by."""
    facts = []
    if requirements.settings.esr_requirements != "only":
        facts += [list_rule_facts(rule) for rule in requirements.settings.effective_rules]
    for required in requirements.from_esr:
        kind = required.audience_trait.partition(":")[0]
        if kind in _FACTS_BY_TRAIT_KIND:
            facts.append({_FACTS_BY_TRAIT_KIND[kind]})
    return facts
