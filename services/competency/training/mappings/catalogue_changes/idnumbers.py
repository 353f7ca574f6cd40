"""Lets a mapping name a certification by an ID number that it was given later. No I/O."""

from collections.abc import Mapping
from typing import TypeVar

from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory
from shared.config.mappings import CourseBasisRules, MappingRow, MappingSet, Renewal
from shared.events import ListedCertification

Rule = TypeVar("Rule", MappingRow, Renewal, CourseBasisRules)


def list_other_idnumbers(listed: Mapping[str, ListedCertification] | None, memory: CatalogueMemory) -> dict[str, str]:
    """Return the certification for each ID number that one has, or has had, besides its first."""
    listed = listed or {}
    current = {item.renamed_to: key for key, item in listed.items() if item.renamed_to}
    keys = listed.keys() | {key for key, mapped in memory.mapped.items() if mapped.was_listed}
    return {idnumber: key for idnumber, key in (memory.former_idnumbers | current).items() if idnumber not in keys}


def use_first_idnumbers(mappings: MappingSet, others: Mapping[str, str]) -> MappingSet:
    """Return the mappings with each certification named as all stored training names it."""
    if not others:
        return mappings
    document = {
        "mappings": tuple(_rename(row, others) for row in mappings.mappings),
        "renewals": tuple(_rename(rule, others) for rule in mappings.renewals),
        "not_for_esr": tuple(others.get(name, name) for name in mappings.not_for_esr),
        "basis": mappings.basis.model_copy(
            update={"courses": tuple(_rename(rule, others) for rule in mappings.basis.courses)}
        ),
    }
    return mappings.model_copy(update=document)


def _rename(rule: Rule, others: Mapping[str, str]) -> Rule:
    return rule.model_copy(update={"certification": others.get(rule.certification, rule.certification)})
