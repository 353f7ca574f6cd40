"""Loads what people's training is grouped from."""

from collections.abc import Collection, Mapping, Sequence
from itertools import chain
from operator import attrgetter

import msgspec

from services.competency.reporting.starters.store import load_decisions as load_own_decisions
from services.competency.reporting.training_record.trainings import PersonDecision
from services.competency.training.store import mapping_versions as versions
from services.competency.training.store import people as store
from services.competency.training.store.lms_certifications import load_certifications
from services.competency.training.translation.catalogue import Catalogue, Definition
from services.competency.training.translation.training_records import Element
from shared.config import BridgeConfig
from shared.db.engine import Connection
from shared.db.facts import FactStore


async def load_record_catalogue(
    connection: Connection, vpd: str, config: BridgeConfig, definitions: Mapping[str, Definition]
) -> Catalogue:
    """Return the competences, with the active mappings and the LMS's certifications."""
    mappings = await versions.load_active_mappings(connection, vpd, config)
    return Catalogue(definitions, mappings, await load_certifications(connection, vpd))


async def load_decisions(connection: Connection, vpd: str, person_ids: Sequence[str]) -> list[PersonDecision]:
    """Return the decisions of some records."""
    stored = await load_own_decisions(connection, vpd, person_ids, with_removed=True)
    decisions = [(key, item) for key in person_ids for item in sorted(stored.get(key, ()), key=attrgetter("identity"))]
    from_esr = [(owner, item) for owner, item in decisions if item.source == "esr"]
    parked = {item.key: owner for owner, item in from_esr if item.verdict.startswith("parked")}
    elements = await _load_elements(connection, [(vpd, owner) for owner in set(parked.values())], parked)
    return [PersonDecision(person_id, decision, elements.get(decision.key)) for person_id, decision in decisions]


async def _load_elements(
    connection: Connection, people: Sequence[store.PersonKey], element_ids: Collection[str]
) -> dict[str, Element]:
    if not element_ids:
        return {}
    facts = await FactStore(store.SCHEMA).load_live(connection, people)
    return {
        fact.key: msgspec.convert(fact.data, Element)
        for fact in chain.from_iterable(facts.values())
        if fact.entity == "competency_element" and fact.key in element_ids
    }
