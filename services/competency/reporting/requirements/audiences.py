"""Who a requirement applies to, as traits. No I/O."""

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final

from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.staff import EVERYONE, make_trait
from services.competency.reporting.requirements.unit_names import UnitNames, list_position_parts
from shared.config.compliance import AUDIENCE_FIELDS, ComplianceRule

TRAIT_KINDS: Final = {
    "staff_groups": ("staff_group",),
    "job_roles": ("job_role",),
    "organisations": ("organisation", "organisation_name"),
    "positions": ("position", "position_part"),
    "assignment_categories": ("assignment_category",),
    "non_staff": ("non_staff",),
}
"""The kinds of trait that the values of each list in a rule are compared with."""

UNIT_KINDS: Final = {"organisations": "organisation", "positions": "position"}
"""The lists whose values have an ID in ESR, so that a new name can be told from a new thing."""

GROUP_FIELDS: Final = ("staff_groups", "job_roles", "assignment_categories")
"""The lists whose values are only names."""


def list_value_traits(field: str, value: str) -> list[str]:
    """Return the traits that one value in a rule's list stands for."""
    return [make_trait(kind, value) for kind in TRAIT_KINDS[field]]


def list_conditions(rule: ComplianceRule) -> list[list[str]]:
    """Return who a rule applies to: people who have at least one trait from each of these lists."""
    conditions = []
    for field in AUDIENCE_FIELDS:
        traits = []
        for value in getattr(rule, field):
            traits += list_value_traits(field, value)
        if traits:
            conditions.append(traits)
    if not conditions:
        return [[EVERYONE]]
    if rule.match == "all":
        return conditions
    return [list(chain.from_iterable(conditions))]


def list_named_traits(rules: Iterable[ComplianceRule]) -> set[str]:
    """Return every trait that the rules select people by."""
    named: set[str] = set()
    for rule in rules:
        named.update(*list_conditions(rule))
    return named


class TraitExpander:
    """Adds what a stored trait implies. This is not stored, so a reorganisation needs no change to any person."""

    def __init__(self, organisations: OrganisationTree, names: UnitNames | None = None) -> None:
        self.names = names or UnitNames()
        self._organisations = organisations
        self._ids = {key.casefold(): key for key in organisations.ids}

    def expand(self, trait: str) -> Iterator[str]:
        """Yield the trait, the organisations above an organisation, the parts of a position's name, and other names."""
        yield trait
        yield from self.names.list_former_names(trait)
        kind, _, value = trait.partition(":")
        if kind == "organisation" and value in self._ids:
            for ancestor in self._organisations.ancestors(self._ids[value]):
                yield make_trait("organisation", ancestor)
                yield make_trait("organisation_name", self._organisations.name(ancestor))
                yield from self.names.list_aliases(make_trait("organisation", ancestor))
        elif kind == "position":
            yield from list_position_parts(value)
            yield from self.names.list_aliases(trait)
