"""HTTP API of a person's training record. It reads only that person's rows and the trust's rules."""

from collections.abc import Collection, Sequence
from datetime import date
from itertools import chain

import msgspec
from fastapi import APIRouter

from services.competency.reporting.compliance.loading import load_requirements
from services.competency.reporting.compliance.store.individuals import load_holdings, load_individuals
from services.competency.reporting.requirements.requirements import list_limits
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.versions import limit_holdings
from services.competency.reporting.statistics.notes import describe_source
from services.competency.reporting.training_record.rows import RecordInputs, build_rows
from services.competency.reporting.training_record.sources import list_sources
from services.competency.reporting.training_record.trainings import PersonDecision, group_trainings
from services.competency.training.store import mapping_versions as versions
from services.competency.training.store import people as store
from services.competency.training.store.lms_certifications import load_certifications
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.holdings import latest_expiries
from services.competency.training.translation.training_records import Element
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.contracts.reporting import training_record as contract
from shared.db.engine import Connection, TrustReader
from shared.db.facts import FactStore
from shared.platform.service.routing import Vpd, handle


def add_training_record_route(router: APIRouter, reader: TrustReader, config: BridgeConfig, clock: Clock) -> None:
    """Add the route."""

    @handle(router, contract.GET_TRAINING_RECORD)
    async def get_training_record(
        vpd: Vpd, person_id: str, query: contract.TrainingRecordQuery
    ) -> contract.TrainingRecord:
        """Show a person's required subjects and other training, and why any training does not count."""
        duplicates = [key for key in query.possible_duplicates.split(",") if key]
        async with reader.trust(vpd) as connection:
            return await _load_record(connection, vpd, config, clock.today(), person_id, duplicates)


async def _load_record(
    connection: Connection, vpd: str, config: BridgeConfig, day: date, person_id: str, duplicates: Sequence[str]
) -> contract.TrainingRecord:
    # Training can arrive before its person, who then has no requirements yet.
    individual = next(iter(await load_individuals(connection, vpd, [person_id])), None)
    is_expected, assessed_on = False, day
    if individual and individual.expected_traits and not individual.traits:
        # A starter is assessed on their first day, as in the starters' list.
        is_expected, assessed_on = True, max(day, individual.starts_on or day)
    person_ids = individual.person_ids if individual else (person_id,)
    requirements = await load_requirements(connection, vpd, config, assessed_on, person_ids)
    catalogue = Catalogue(
        requirements.definitions,
        await versions.load_active_mappings(connection, vpd, config),
        await load_certifications(connection, vpd),
    )
    person = individual or Individual(person_id, person_id, traits=())
    personal = requirements.for_person(person)
    stored = await load_holdings(connection, vpd, [person_id, *duplicates])
    holdings = {human: limit_holdings(own, list_limits(personal.needs)) for human, own in stored.items()}
    own_holdings = holdings.pop(individual.human, []) if individual else []
    decisions = await _load_decisions(connection, vpd, person_ids)
    inputs = RecordInputs(
        requirements,
        catalogue,
        assessed_on,
        group_trainings(decisions, own_holdings, catalogue, day),
        latest_expiries(own_holdings, day),
        latest_expiries(chain.from_iterable(holdings.values()), day),
    )
    rows = build_rows(personal.needs, inputs)
    for row, need in zip(rows, personal.needs, strict=False):  # the required rows come first
        row.due_on = requirements.find_due_date(person, need.target)
        row.required_by = list_sources(requirements, person, need.target)
    ends = {need.title: requirements.find_exemption_end(person, need.target) or day for need in personal.exempt}
    return contract.TrainingRecord(
        day=day, is_expected=is_expected, rows=rows, requirements=describe_source(requirements), exempt_until=ends
    )


async def _load_decisions(connection: Connection, vpd: str, person_ids: Sequence[str]) -> list[PersonDecision]:
    keys = [(vpd, person_id) for person_id in person_ids]
    stored = await store.load_decisions(connection, keys)
    decisions = [(key[1], entry.decision) for key in keys for _, entry in sorted(stored.get(key, {}).items())]
    parked = {item.key for _, item in decisions if item.source == "esr" and item.verdict.startswith("parked")}
    elements = await _load_elements(connection, keys, parked)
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
