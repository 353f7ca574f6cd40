"""Follows an achievement whose ID includes its competence's name, when ESR renames the competence. No I/O."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.lineage import Lineage
from shared.esr.translation.vocabulary import ID_WITHOUT_NAME
from shared.facts import Fact

DELETION_ENTITY: Final = "deleted_element"
"""Such an achievement's deletion is also a fact of its person, because it may arrive before the new name does."""


def list_elements(facts: Sequence[Fact], catalogue: Catalogue, lineage: Lineage) -> list[Fact]:
    """Return a person's elements. Of those that differ only by a competence's names, the newest counts."""
    elements = []
    versions: dict[tuple[str, str], list[Fact]] = defaultdict(list)
    for fact in facts:
        if ID_WITHOUT_NAME in fact.data:
            name = fact.data["competency_name"]
            definition = catalogue.find("", name)
            current_name = definition.competence_name if definition else name
            versions[current_name, fact.data[ID_WITHOUT_NAME]].append(fact)
        elif fact.entity == "competency_element":
            elements.append(fact)
    for same in versions.values():
        same.sort(key=lambda fact: fact.version.order)
        newest = same[-1]
        if newest.entity != DELETION_ENTITY:
            key = _choose_key(same, lineage)
            elements.append(replace(newest, key=key, data=newest.data | {"competency_element_id": key}))
    return elements


def _choose_key(versions: Sequence[Fact], lineage: Lineage) -> str:
    """Keep the ID that the LMS's copy has, so that the copy is neither withdrawn nor written again."""
    for fact in versions:
        if any(decision.achieved_on for decision in lineage.by_element.get(fact.key, {}).values()):
            return fact.key
    return versions[0].key
