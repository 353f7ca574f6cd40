"""Loads what compliance is worked out from: the requirements, the people and their training."""

from collections.abc import Iterable
from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.compliance import store
from services.competency.compliance.holdings import Holding
from services.competency.compliance.requirements import Requirements
from services.competency.compliance.staff import Individual, Staff, combine_records
from services.competency.rules.versions import load_settings
from services.competency.store import load_definitions
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings


async def load_requirements(connection: AsyncConnection, vpd: str, config: BridgeConfig, day: date) -> Requirements:
    """Return a trust's active rules, combined with what ESR requires on ``day``."""
    return await build_requirements(connection, vpd, await load_settings(connection, vpd, config, day), day)


async def build_requirements(
    connection: AsyncConnection, vpd: str, settings: ComplianceSettings, day: date
) -> Requirements:
    """Return the given rules, combined with what ESR requires on ``day``."""
    required = await store.load_esr_requirements(connection, vpd)
    definitions = await load_definitions(connection, vpd)
    return Requirements(settings, required, definitions, day, await store.load_organisations(connection, vpd))


async def load_individuals(
    connection: AsyncConnection, vpd: str, humans: Iterable[str] | None = None
) -> list[Individual]:
    """Return everyone in the trust, including leavers, or only those who have one of the person IDs ``humans``."""
    rows = await connection.execute(_STAFF[humans is not None], {"vpd": vpd, "humans": list(humans or ())})
    return combine_records(
        Individual(
            row[0],
            row[1],
            tuple(row[2]),
            *row[3:-2],
            organisation_ids=tuple(row[-2]),  # type: ignore[misc]
            expected_traits=tuple(row[-1]),
            person_ids=(row[0],),
        )
        for row in rows.all()
    )


async def load_holdings(
    connection: AsyncConnection, vpd: str, humans: Iterable[str] | None = None
) -> dict[str, list[Holding]]:
    """Return the training of all records of each person, by ``Individual.human``. ``humans`` is as above."""
    rows = await connection.execute(_HOLDINGS[humans is not None], {"vpd": vpd, "humans": list(humans or ())})
    return {human: list(map(Holding, *columns)) for human, *columns in rows.all()}


_FILTERS: Final = {
    False: "s.vpd = :vpd",
    True: """s.vpd = :vpd AND s.human = ANY(CAST(:humans AS text[]) || ARRAY(
        SELECT human FROM competency.staff WHERE vpd = :vpd AND person_id = ANY(CAST(:humans AS text[]))))""",
}

_STAFF_COLUMNS: Final = ", ".join(
    "coalesce(organisation_ids, ARRAY[organisation_id])" if name == "organisation_ids" else name
    for name in Staff.__struct_fields__
)

_STAFF: Final = {
    is_filtered: text(f"SELECT {_STAFF_COLUMNS} FROM competency.staff s WHERE {condition}")  # noqa: S608 - constants
    for is_filtered, condition in _FILTERS.items()
}

_HOLDINGS: Final = {
    is_filtered: text(f"""
SELECT s.human, array_agg(h.competence_id), array_agg(h.achieved_on), array_agg(h.expires_on)
FROM competency.staff s JOIN competency.holdings h USING (vpd, person_id) WHERE {condition} GROUP BY s.human
""")  # noqa: S608 - constants
    for is_filtered, condition in _FILTERS.items()
}
