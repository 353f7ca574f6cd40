"""HTTP API of a person's training record. It reads only that person's rows and the trust's rules."""

from collections.abc import Sequence
from datetime import date
from itertools import chain

from fastapi import APIRouter

from services.competency.reporting.compliance.loading import load_requirements
from services.competency.reporting.compliance.store.individuals import load_holdings, load_individuals
from services.competency.reporting.requirements.requirements import list_limits
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.versions import limit_holdings
from services.competency.reporting.statistics.notes import describe_source
from services.competency.reporting.training_record.loading import load_decisions, load_record_catalogue
from services.competency.reporting.training_record.rows import RecordInputs, build_rows
from services.competency.reporting.training_record.sources import list_sources
from services.competency.reporting.training_record.trainings import group_trainings
from services.competency.training.translation.holdings import latest_expiries
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.contracts.reporting import training_record as contract
from shared.db.engine import Connection, TrustReader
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
    catalogue = await load_record_catalogue(connection, vpd, config, requirements.definitions)
    person = individual or Individual(person_id, person_id, traits=())
    personal = requirements.for_person(person)
    stored = await load_holdings(connection, vpd, [person_id, *duplicates])
    holdings = {human: limit_holdings(own, list_limits(personal.needs)) for human, own in stored.items()}
    own_holdings = holdings.pop(individual.human, []) if individual else []
    decisions = await load_decisions(connection, vpd, person_ids)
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
