"""Loads what compliance is worked out from (requirements, people and training), and counts a day's figures."""

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Sequence
from datetime import date
from functools import cache, partial
from itertools import repeat
from typing import Final, NamedTuple

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.compliance.personal_loading import load_exemptions, load_lms_requirements
from services.competency.reporting.compliance.requirement_versions import load_settings
from services.competency.reporting.compliance.store import staff as store
from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.post_gaps import find_post_gaps
from services.competency.reporting.requirements.requirements import EsrRequirement, Requirements
from services.competency.reporting.requirements.staff import Individual, Staff, combine_records
from services.competency.reporting.statistics.counting import count_members
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.figures import Figures
from services.competency.reporting.statistics.scope import ComplianceScope, select_members
from services.competency.training.store.people import load_definitions
from services.competency.training.translation.holdings import NEVER_EXPIRES, Holding
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings
from shared.config.mappings import MappingSet

MAX_PEOPLE_LOADED_BY_ID: Final = 2_000
"""For more people than this, reading the whole trust's training is faster."""


class RecordedInputs(NamedTuple):
    """What requirements depend on, as it was at a month's end."""

    organisations: OrganisationTree
    esr_requirements: Sequence[EsrRequirement]
    mappings: MappingSet


async def count_figures(
    connection: AsyncConnection, vpd: str, settings: ComplianceSettings, scope: ComplianceScope
) -> Figures:
    """Count a day's figures from current data."""
    requirements = await build_requirements(connection, vpd, settings, scope.day)
    individuals = await load_started(connection, vpd, scope.day, details=False)
    return await count_people(connection, vpd, individuals, requirements, scope)


async def count_people(
    connection: AsyncConnection,
    vpd: str,
    individuals: Sequence[Individual],
    requirements: Requirements,
    scope: ComplianceScope,
    expiries: ExpiryTable | None = None,
) -> Figures:
    """Count these people's figures, with the training that they had achieved by the scope's day."""
    members = await asyncio.to_thread(select_members, individuals, requirements, scope, keep_all=scope.subject is None)
    expiries = expiries or await load_expiries(connection, vpd, [member.individual for member in members], scope.day)
    figures = await asyncio.to_thread(count_members, members, expiries, requirements, scope.day)
    gaps = await asyncio.to_thread(find_post_gaps, individuals, requirements)
    return msgspec.structs.replace(figures, post_gaps=gaps.to_json())


async def load_started(connection: AsyncConnection, vpd: str, day: date, *, details: bool = True) -> list[Individual]:
    """Return everyone except those who were hired after ``day``."""
    individuals = await load_individuals(connection, vpd, details=details)
    return [person for person in individuals if person.has_started(day)]


async def load_requirements(
    connection: AsyncConnection, vpd: str, config: BridgeConfig, day: date, person_ids: Sequence[str] | None = None
) -> Requirements:
    """Return ``build_requirements`` for a trust's active rules."""
    return await build_requirements(connection, vpd, await load_settings(connection, vpd, config, day), day, person_ids)


async def build_requirements(
    connection: AsyncConnection,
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
    required = recorded.esr_requirements if recorded else await store.load_esr_requirements(connection, vpd)
    definitions = await load_definitions(connection, vpd)
    organisations = recorded.organisations if recorded else await store.load_organisations(connection, vpd)
    names = await store.load_unit_names(connection, vpd, settings.rules, day)
    mappings = recorded.mappings if recorded else None
    lms = await load_lms_requirements(connection, vpd, day, person_ids, mappings) if settings.uses_lms else None
    exemptions = await load_exemptions(connection, vpd, day)
    return Requirements(settings, required, definitions, day, organisations, names, lms=lms, exemptions=exemptions)


async def load_individuals(
    connection: AsyncConnection, vpd: str, humans: Iterable[str] | None = None, *, details: bool = True
) -> list[Individual]:
    """Return everyone in the trust, including leavers, or only those who have one of the person IDs ``humans``.

    Without ``details``, the fields that no count depends on (``_DETAILS``) are left empty.
    """
    params = await _build_filter_params(connection, vpd, humans)
    result = await connection.execute(_STAFF[humans is not None, details], params)
    columns = {name: values or () for name, values in result.mappings().one().items()}
    for name in _STAFF_LISTS:
        columns[name] = [tuple(items.split(_SEPARATOR)) if items else () for items in columns[name]]
    fields = (columns.get(field.name, repeat(field.default)) for field in _STAFF_FIELDS)
    return combine_records(map(Individual, *fields, zip(columns["person_id"], strict=True)))


async def load_holdings(
    connection: AsyncConnection, vpd: str, humans: Iterable[str] | None = None
) -> dict[str, list[Holding]]:
    """Return the training of all records of each person, by ``Individual.human``. ``humans`` is as above."""
    params = await _build_filter_params(connection, vpd, humans)
    rows = await connection.execute(_HOLDINGS[humans is not None], params)
    holdings: dict[str, list[Holding]] = defaultdict(list)
    for competence_id, owners, achieved, expires in rows.all():
        # Many people have the same training on the same day, and share one object.
        make_holding = cache(partial(_make_holding, competence_id))
        for human, holding in zip(owners.split(_SEPARATOR), map(make_holding, achieved, expires), strict=True):
            holdings[human].append(holding)
    return dict(holdings)


def _make_holding(competence_id: str, achieved_ordinal: int, expiry_ordinal: int | None) -> Holding:
    expires_on = None if expiry_ordinal is None else date.fromordinal(expiry_ordinal)
    return Holding(competence_id, date.fromordinal(achieved_ordinal), expires_on)


async def load_expiries(
    connection: AsyncConnection, vpd: str, individuals: Sequence[Individual], day: date
) -> ExpiryTable:
    """Return people's ``latest_expiries``. It is faster than holdings."""
    people = [key for individual in individuals for key in individual.person_ids]
    is_filtered = len(people) <= MAX_PEOPLE_LOADED_BY_ID
    params = {"vpd": vpd, "day": day, "people": people if is_filtered else []}
    rows = (await connection.execute(_EXPIRIES[is_filtered], params)).all()
    held = ((competence, person_ids.split(_SEPARATOR), ordinals) for competence, person_ids, ordinals in rows)
    return await asyncio.to_thread(ExpiryTable, individuals, held)


async def _build_filter_params(connection: AsyncConnection, vpd: str, person_ids: Iterable[str] | None) -> Json:
    """Return the parameters of ``_FILTERS``: the IDs, and those of their primary records.

    This is a separate query because PostgreSQL hashes only a constant array. It would search one that a subquery builds
    from end to end for each of the trust's rows, which takes a second for 1,000 people out of 20,000.
    """
    keys = list(person_ids or ())
    if keys:
        keys += await connection.scalars(_PRIMARY_RECORDS, {"vpd": vpd, "people": keys})
    return {"vpd": vpd, "humans": keys}


_PRIMARY_RECORDS: Final = text("""
SELECT human FROM competency.staff WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND human <> person_id
""")

_FILTERS: Final = {False: "s.vpd = :vpd", True: "s.vpd = :vpd AND s.human = ANY(CAST(:humans AS text[]))"}

_SEPARATOR: Final = "\x1f"
_STAFF_LISTS: Final = {
    "traits": "traits",
    "organisation_ids": "coalesce(organisation_ids, ARRAY[organisation_id])",
    "expected_traits": "expected_traits",
}
_STAFF_FIELDS: Final = msgspec.structs.fields(Staff)
_DETAILS: Final = frozenset(
    {"revision", "employee_number", "name", "position_name", "state", "email", "manager_person_id", "job_role"}
)
_STAFF_COLUMNS: Final = {
    details: ", ".join(
        f"array_agg(array_to_string({_STAFF_LISTS[name]}, '{_SEPARATOR}')) AS {name}"
        if name in _STAFF_LISTS
        else f"array_agg({name}) AS {name}"
        for name in Staff.__struct_fields__
        if details or name not in _DETAILS
    )
    for details in (False, True)
}
"""One row of arrays: 20,000 rows with lists in them take twice as long, mostly in garbage collection."""

_STAFF: Final = {
    (is_filtered, details): text(f"SELECT {columns} FROM competency.staff s WHERE {condition}")  # noqa: S608 - constants
    for is_filtered, condition in _FILTERS.items()
    for details, columns in _STAFF_COLUMNS.items()
}

_HOLDINGS: Final = {
    is_filtered: text(f"""
SELECT h.competence_id, string_agg(s.human, '{_SEPARATOR}'),
    array_agg(h.achieved_on - DATE '{date.min}' + 1), array_agg(h.expires_on - DATE '{date.min}' + 1)
FROM competency.staff s JOIN competency.holdings h USING (vpd, person_id) WHERE {condition} GROUP BY h.competence_id
""")  # noqa: S608 - constants
    for is_filtered, condition in _FILTERS.items()
}

_EXPIRIES: Final = {
    is_filtered: text(f"""
SELECT competence_id, string_agg(person_id, '{_SEPARATOR}'),
    array_agg(coalesce(expires_on, DATE '{NEVER_EXPIRES}') - DATE '{date.min}' + 1)
FROM competency.holdings WHERE vpd = :vpd AND achieved_on <= :day {condition} GROUP BY competence_id
""")  # noqa: S608 - constants
    for is_filtered, condition in ((False, ""), (True, "AND person_id = ANY(CAST(:people AS text[]))"))
}
"""A row per competence needs no join or sort, and ordinals decode faster than dates."""
