"""Queries that maintain the compliance read model: staff details and organisations."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import Final

import msgspec
from sqlalchemy import Table, TextClause, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.requirements.audiences import GROUP_FIELDS, UNIT_KINDS, list_named_traits
from services.competency.reporting.requirements.organisations import Organisation, OrganisationTree
from services.competency.reporting.requirements.requirements import EsrRequirement
from services.competency.reporting.requirements.staff import to_staff
from services.competency.reporting.requirements.unit_names import UnitName, UnitNames
from services.competency.schema import ORG_UNIT_NAMES, ORGANISATIONS, REQUIREMENT_WATCH, STAFF
from shared.config.compliance import ComplianceRule
from shared.db.bulk import build_bulk_insert, execute_bulk
from shared.events import HierarchyChanged, Person

PersonKey = tuple[str, str]
"""(trust, person ID)."""


async def upsert_staff(connection: AsyncConnection, people: Mapping[PersonKey, Person]) -> None:
    """Store people's details from the ``people`` service. The highest revision wins."""
    rows = [msgspec.structs.asdict(to_staff(people[key])) | {"vpd": key[0]} for key in sorted(people)]
    await connection.execute(_UPSERT_STAFF, {"rows": msgspec.json.encode(rows).decode()})


async def upsert_organisations(connection: AsyncConnection, changes: Iterable[HierarchyChanged]) -> None:
    """Store organisations from the ``people`` service. The highest revision wins."""
    rows = {
        (event.vpd, event.key): {
            "vpd": event.vpd,
            "organisation_id": event.key,
            "revision": event.revision,
            "name": event.name,
            "parent_id": event.parent,
        }
        for event in sorted(changes, key=lambda event: (event.vpd, event.key, event.revision))
    }
    await connection.execute(_UPSERT_ORGANISATIONS, {"rows": msgspec.json.encode(list(rows.values())).decode()})


async def load_organisations(connection: AsyncConnection, vpd: str) -> OrganisationTree:
    """Return a trust's organisations."""
    columns = ORGANISATIONS.c
    query = select(columns.organisation_id, columns.name, columns.parent_id).where(columns.vpd == vpd)
    return OrganisationTree(Organisation(*row) for row in await connection.execute(query))


async def remember_unit_names(connection: AsyncConnection, changes: Iterable[HierarchyChanged], today: date) -> None:
    """Store the names of organisations and positions, beside those that they had before."""
    revisions = {
        (event.vpd, event.kind, event.key.lower(), event.name): event.revision
        for event in sorted(changes, key=lambda event: event.revision)
        if event.name
    }
    rows = [(*key, revision) for key, revision in sorted(revisions.items())]
    await execute_bulk(connection, _REMEMBER_NAMES, _NAME_COLUMNS, rows, seen_on=today)


async def load_unit_names(
    connection: AsyncConnection, vpd: str, rules: Sequence[ComplianceRule], day: date
) -> UnitNames:
    """Return what the rules' names of organisations, positions and groups stand for on ``day``."""
    kinds = {kind for field, kind in UNIT_KINDS.items() for rule in rules if getattr(rule, field)}
    names = UnitNames()
    if kinds:
        columns = ORG_UNIT_NAMES.c
        query = select(*(columns[name] for name in UnitName._fields))
        rows = await connection.execute(query.where(columns.vpd == vpd, columns.kind.in_(kinds)))
        names = UnitNames(map(UnitName._make, rows), list_named_traits(rules), day)
    if any(getattr(rule, field) for field in GROUP_FIELDS for rule in rules):
        renamed = select(REQUIREMENT_WATCH.c.census["renamed"]).where(REQUIREMENT_WATCH.c.vpd == vpd)
        names.renamed_groups = await connection.scalar(renamed) or {}
    return names


async def load_esr_requirements(connection: AsyncConnection, vpd: str) -> Iterable[EsrRequirement]:
    """Return ESR's requirements, excluding deleted ones."""
    rows = await connection.execute(_ESR_REQUIREMENTS, {"vpd": vpd})
    return [msgspec.convert(row.data, EsrRequirement) for row in rows]


def _build_upsert(table: Table) -> TextClause:
    """Build an upsert in which the highest revision wins.

    An equal revision is written too, so that a republished event repairs a row.
    """
    names = [column.name for column in table.columns]
    return text(f"""
INSERT INTO {table} AS stored ({", ".join(names)})
SELECT {", ".join(names)} FROM json_populate_recordset(CAST(NULL AS {table}), CAST(CAST(:rows AS text) AS json))
ON CONFLICT ({", ".join(column.name for column in table.primary_key)})
DO UPDATE SET {", ".join(f"{name} = excluded.{name}" for name in names)}
WHERE stored.revision <= excluded.revision
""")


_UPSERT_STAFF: Final = _build_upsert(STAFF)
_UPSERT_ORGANISATIONS: Final = _build_upsert(ORGANISATIONS)

_NAME_COLUMNS: Final = ("vpd", "kind", "key", "name", "revision")
_REMEMBER_NAMES: Final = build_bulk_insert(
    ORG_UNIT_NAMES,
    _NAME_COLUMNS,
    scalars=("seen_on",),
    on_conflict="update",
    keep=("seen_on",),
    update_if="held.revision < excluded.revision",
)


_ESR_REQUIREMENTS: Final = text("""
SELECT f.data FROM competency.facts f LEFT JOIN competency.deletions d USING (vpd, entity, key)
WHERE f.vpd = :vpd AND f.entity = 'competency_element' AND f.data ->> 'competency_type' = 'REQUIREMENT'
AND (d.vpd IS NULL OR (d.file_no, d.line) < (f.file_no, f.line)) ORDER BY f.key
""")
