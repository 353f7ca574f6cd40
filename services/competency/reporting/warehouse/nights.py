"""Loads today's requirements and training for a trust's tables."""

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date

from services.competency.reporting.compliance.loading import load_requirements
from services.competency.reporting.compliance.requirement_versions import load_settings
from services.competency.reporting.compliance.store.individuals import load_expiries, load_holdings, load_individuals
from services.competency.reporting.compliance.store.month_ends import is_loading
from services.competency.reporting.requirements.requirements import list_limits
from services.competency.reporting.training_record.loading import load_decisions, load_record_catalogue
from services.competency.reporting.training_record.trainings import PersonDecision, PlacedTraining, group_trainings
from services.competency.reporting.warehouse import store
from services.competency.reporting.warehouse.requirement_rows import iter_requirement_rows
from services.competency.training.store.definitions import load_definitions
from services.competency.training.translation.catalogue import Catalogue, version_family
from shared.common.release import RELEASE
from shared.config import BridgeConfig
from shared.contracts.warehouse.sources import ComplianceChanges, ListedTraining, Stamps
from shared.db.engine import Connection
from shared.warehouse.packing import make_stamp, pack, to_text
from shared.warehouse.people import LISTED_STATES
from shared.warehouse.tables import RequirementRow


async def find_changes(
    connection: Connection, vpd: str, config: BridgeConfig, day: date, known: Stamps
) -> ComplianceChanges:
    """Return everyone's stamps, and the requirements that differ from the ``known`` stamps."""
    if await is_loading(connection, vpd):
        return ComplianceChanges(is_loading=True)
    requirements = await load_requirements(connection, vpd, config, day)
    people = [person for person in await load_individuals(connection, vpd) if person.state in LISTED_STATES]
    staff = [person for person in people if person.has_started(day)]
    expiries = await load_expiries(connection, vpd, staff, day, list_limits(requirements.variants))
    rows = iter_requirement_rows(staff, requirements, expiries, day)
    (stamps, changed), versions = await asyncio.gather(
        asyncio.to_thread(_pack_changed, rows, known), store.load_training_versions(connection, vpd, day)
    )
    catalogue = _stamp_catalogue(await load_record_catalogue(connection, vpd, config, requirements.definitions))
    return ComplianceChanges(
        requirement_stamps=stamps,
        requirements=to_text(changed),
        training_stamps={
            person.person_id: make_stamp((catalogue, [(key, versions.get(key)) for key in person.person_ids]))
            for person in people
        },
        merged={person.person_id: list(person.person_ids) for person in people if len(person.person_ids) > 1},
    )


async def list_training(
    connection: Connection, vpd: str, config: BridgeConfig, day: date, person_ids: Sequence[str]
) -> dict[str, list[ListedTraining]]:
    """Return some people's training, as their pages group it."""
    settings = await load_settings(connection, vpd, config, day)
    definitions = await load_definitions(connection, vpd, settings.base_framework)
    catalogue = await load_record_catalogue(connection, vpd, config, definitions)
    people = await load_individuals(connection, vpd, person_ids)
    holdings = await load_holdings(connection, vpd, person_ids)
    humans = {key: person.human for person in people for key in person.person_ids}
    decisions: dict[str, list[PersonDecision]] = defaultdict(list)
    for item in await load_decisions(connection, vpd, list(humans)):
        decisions[humans[item.person_id]].append(item)

    def group_all() -> dict[str, list[ListedTraining]]:
        listed = {}
        for person in people:
            placed = group_trainings(decisions[person.human], holdings.get(person.human, ()), catalogue, day)
            listed[person.person_id] = list(map(_describe_training, placed))
        return listed

    return await asyncio.to_thread(group_all)


def _pack_changed(
    people: Iterable[tuple[str, Sequence[RequirementRow]]], known: Mapping[str, str]
) -> tuple[Stamps, dict[str, bytes]]:
    stamps, changed = {}, {}
    for person_id, rows in people:
        stamps[person_id] = make_stamp(rows)
        if stamps[person_id] != known.get(person_id):
            changed[person_id] = pack(rows)
    return stamps, changed


def _stamp_catalogue(catalogue: Catalogue) -> str:
    """Stamp all that ``group_trainings`` reads besides a person's own rows."""
    competences = sorted((key, item.names, version_family(item)) for key, item in catalogue.definitions.items())
    courses = sorted((key, item.name) for key, item in (catalogue.listed or {}).items())
    mappings = [row.model_dump(mode="json") for row in catalogue.mapping_set.mappings]
    return make_stamp((RELEASE, competences, courses, mappings))


def _describe_training(placed: PlacedTraining) -> ListedTraining:
    definition = placed.definition
    return ListedTraining(
        **vars(placed.training),
        training_id=":".join(placed.family).strip(":"),
        subject_id=definition.skill.subject if definition and definition.skill else "",
        competence_id=definition.competence_id if definition else "",
    )
