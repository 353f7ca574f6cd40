"""Loads what compliance is worked out from (requirements, people and training), and counts a day's figures."""

import asyncio
from collections.abc import Iterable, Sequence
from datetime import date
from typing import NamedTuple

import msgspec

from services.competency.reporting.compliance.requirement_versions import load_settings
from services.competency.reporting.compliance.store import staff as store
from services.competency.reporting.compliance.store.individuals import load_exemptions, load_expiries, load_individuals
from services.competency.reporting.lms_assignments.store import has_linked_accounts, load_assignments
from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.personal import LmsRequirements, index_due_dates
from services.competency.reporting.requirements.post_gaps import find_post_gaps
from services.competency.reporting.requirements.requirements import EsrRequirement, Requirements, list_limits
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.versions import has_differing_versions
from services.competency.reporting.statistics.counting import count_members
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.figures import Figures
from services.competency.reporting.statistics.held import add_held
from services.competency.reporting.statistics.scope import ComplianceScope, select_members
from services.competency.training.store.copy_statuses import load_held_training
from services.competency.training.store.definitions import load_catalogue, load_definitions
from services.competency.training.store.mapping_versions import load_mappings_on
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings
from shared.config.mappings import MappingSet
from shared.db.engine import Connection


class RecordedInputs(NamedTuple):
    """What requirements depend on, as it was at a month's end."""

    organisations: OrganisationTree
    esr_requirements: Sequence[EsrRequirement]
    mappings: MappingSet


async def count_figures(
    connection: Connection, vpd: str, settings: ComplianceSettings, scope: ComplianceScope
) -> Figures:
    """Count a day's figures from current data."""
    requirements = await build_requirements(connection, vpd, settings, scope.day)
    individuals = await load_started(connection, vpd, scope.day, details=False)
    return await count_people(connection, vpd, individuals, requirements, scope)


async def count_people(
    connection: Connection,
    vpd: str,
    individuals: Sequence[Individual],
    requirements: Requirements,
    scope: ComplianceScope,
    expiries: ExpiryTable | None = None,
) -> Figures:
    """Count these people's figures, with the training that they had achieved by the scope's day."""
    members = await asyncio.to_thread(select_members, individuals, requirements, scope, keep_all=scope.subject is None)
    held = {}
    if expiries is None:
        held = await load_held_training(connection, vpd)
        counted = [member.individual for member in members]
        expiries = await load_expiries(connection, vpd, counted, scope.day, list_limits(requirements.variants))
    figures = await asyncio.to_thread(count_members, members, expiries, requirements, scope.day)
    if held:
        figures = await asyncio.to_thread(add_held, figures, members, expiries, held, requirements, scope.day)
    gaps = await asyncio.to_thread(find_post_gaps, individuals, requirements)
    return msgspec.structs.replace(figures, post_gaps=gaps.to_json())


async def load_started(connection: Connection, vpd: str, day: date, *, details: bool = True) -> list[Individual]:
    """Return everyone except those who were hired after ``day``."""
    individuals = await load_individuals(connection, vpd, details=details)
    return [person for person in individuals if person.has_started(day)]


async def load_requirements(
    connection: Connection, vpd: str, config: BridgeConfig, day: date, person_ids: Sequence[str] | None = None
) -> Requirements:
    """Return ``build_requirements`` for a trust's active rules."""
    return await build_requirements(connection, vpd, await load_settings(connection, vpd, config, day), day, person_ids)


async def build_requirements(
    connection: Connection,
    vpd: str,
    settings: ComplianceSettings,
    day: date,
    person_ids: Sequence[str] | None = None,
    *,
    recorded: RecordedInputs | None = None,
) -> Requirements:
    """Return the given rules, combined with what ESR and the LMS require on ``day`` and with its exemptions.

    With ``person_ids`` it is faster, and is right only for those records.
    """
    required: Iterable[EsrRequirement]
    if recorded:
        required, organisations, mappings = recorded.esr_requirements, recorded.organisations, recorded.mappings
    else:
        required = await store.load_esr_requirements(connection, vpd)
        organisations = await store.load_organisations(connection, vpd)
        mappings = None
    definitions = await load_definitions(connection, vpd, settings.base_framework)
    names = await store.load_unit_names(connection, vpd, settings.rules, day)
    lms = None
    if settings.uses_lms:
        lms = await load_lms_requirements(connection, vpd, day, person_ids, mappings)
    exemptions = await load_exemptions(connection, vpd, day)
    catalogue = None
    if has_differing_versions(definitions):
        mappings = lms.mappings if lms else mappings or await load_mappings_on(connection, vpd, day)
        catalogue = await load_catalogue(connection, vpd, mappings, settings.base_framework)
    return Requirements(
        settings, required, definitions, day, organisations, names, lms=lms, exemptions=exemptions, catalogue=catalogue
    )


async def load_lms_requirements(
    connection: Connection,
    vpd: str,
    day: date,
    person_ids: Sequence[str] | None,
    mappings: MappingSet | None = None,
) -> LmsRequirements:
    """Return what the LMS requires of everyone, or of some people. The mappings default to those of the day."""
    assignments = await load_assignments(connection, vpd, day, person_ids)
    # A day before the first read has no assignments, even after that read.
    # A read from before the accounts were linked has some, but says nothing about any person.
    is_read = any(assignment.person_id for assignment in assignments)
    if not is_read and person_ids is not None:
        is_read = await has_linked_accounts(connection, vpd)
    if mappings is None:
        mappings = await load_mappings_on(connection, vpd, day)
    return LmsRequirements(index_due_dates(assignments), mappings, is_read)
