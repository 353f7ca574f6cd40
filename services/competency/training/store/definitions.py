"""Queries for competence definitions, and for the names and periods that they have had."""

from datetime import date
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.training.store.lms_certifications import index_by_idnumber
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.definitions import Definition, decode_definitions
from services.competency.training.translation.unsettled import UnsettledEntry
from shared.config.mappings import MappingSet
from shared.esr.translation.vocabulary import MISREAD_NAME
from shared.formats.framework.meanings import Framework
from shared.records import Batch

MAX_NAME_LENGTH: Final = 700
"""ESR's own limit, which also keeps a name within the size of an index entry."""

_STATE_FIELDS: Final = {
    "name": "competence_name",
    "frequency": "renewal_period_frequency",
    "units": "renewal_period_units",
    "last_update": "last_update",
}


async def load_definitions(connection: AsyncConnection, vpd: str, framework: Framework) -> dict[str, Definition]:
    """Return a trust's live competence definitions, keyed by ID."""
    row = (await connection.execute(_CATALOGUE, {"vpd": vpd})).one()
    return decode_definitions(row.definitions, framework)


async def load_catalogue(
    connection: AsyncConnection, vpd: str, mappings: MappingSet, framework: Framework
) -> Catalogue:
    """Return a trust's competences and certifications, combined with these mappings."""
    row = (await connection.execute(_CATALOGUE, {"vpd": vpd})).one()
    return decode_catalogue(row, mappings, framework)


def decode_catalogue(row: Row[Any], mappings: MappingSet, framework: Framework) -> Catalogue:
    """Return the catalogue in a row that has the columns of ``select_catalogue``."""
    certifications = None if row.certifications is None else index_by_idnumber(row.certifications)
    unsettled = msgspec.convert(row.unsettled or [], list[UnsettledEntry])
    last_names = {key: course.get("name", "") for key, course in (row.mapped_courses or {}).items()}
    definitions = decode_definitions(row.definitions, framework)
    all_keys = {int(lms_id): keys for lms_id, keys in (row.all_keys or {}).items()}
    return Catalogue(definitions, mappings, certifications, framework, unsettled, last_names, all_keys)


async def remember_definitions(connection: AsyncConnection, batch: Batch, today: date) -> None:
    """Store the names and periods of a batch's definitions, and those that they are about to replace."""
    facts = [fact for _, fact in batch.facts if fact.entity == "competence"]
    if not facts:
        return
    columns = {name: [fact.data.get(field, "") for fact in facts] for name, field in _STATE_FIELDS.items()}
    columns["vpd"] = [fact.vpd for fact in facts]
    columns["key"] = [fact.key for fact in facts]
    columns["file_no"] = [fact.version.file_no for fact in facts]
    columns["line"] = [fact.version.line for fact in facts]
    await connection.execute(_REMEMBER, columns | {"today": today})
    for fact in facts:
        if MISREAD_NAME in fact.data:  # what came before it was never so in ESR
            names = {"misread": fact.data.pop(MISREAD_NAME), "name": fact.data["competence_name"]}
            await connection.execute(
                _FORGET, {"vpd": fact.vpd, "key": fact.key, "file_no": fact.version.file_no} | names
            )


_HISTORY: Final = """
ARRAY(SELECT n.name FROM competency.competence_names n WHERE (n.vpd, n.competence_id) = (f.vpd, f.key)) AS names,
ARRAY(SELECT json_build_array(h.name, h.frequency, h.units, h.last_update, h.received_on)
    FROM competency.competence_states h WHERE (h.vpd, h.competence_id) = (f.vpd, f.key) ORDER BY h.file_no) AS states
"""


def select_definitions(vpd: str) -> str:
    """Return a subquery for a trust's definitions, as ``decode_definitions`` reads them. ``vpd`` is SQL."""
    return f"""(SELECT COALESCE(json_agg(live), '[]') FROM (
    SELECT f.key, f.data, {_HISTORY}
    FROM competency.facts f LEFT JOIN competency.deletions d USING (vpd, entity, key)
    WHERE f.vpd = {vpd} AND f.owner = '' AND f.entity = 'competence'
        AND (d.vpd IS NULL OR (d.file_no, d.line) < (f.file_no, f.line))
) live)"""


def select_catalogue(vpd: str) -> str:
    """Return the columns that ``decode_catalogue`` reads. ``vpd`` is SQL."""
    return f"""{select_definitions(vpd)} AS definitions,
    (SELECT l.certifications FROM competency.listings l WHERE l.vpd = {vpd}) AS certifications,
    (SELECT c.unsettled FROM competency.catalogue_checks c WHERE c.vpd = {vpd}) AS unsettled,
    (SELECT c.memory -> 'mapped' FROM competency.catalogue_checks c WHERE c.vpd = {vpd}) AS mapped_courses,
    (SELECT c.memory -> 'all_keys' FROM competency.catalogue_checks c WHERE c.vpd = {vpd}) AS all_keys"""


_CATALOGUE: Final = text(f"SELECT {select_catalogue(':vpd')}")

LIST_STATES: Final = text("""
SELECT competence_id AS key, '' AS slice, '' AS file, file_no, 0 AS line,
    jsonb_build_object('competence_name', name, 'renewal_period_frequency', frequency, 'renewal_period_units', units)
        AS data
FROM competency.competence_states WHERE vpd = :vpd AND competence_id > :after
ORDER BY competence_id FETCH FIRST (:size) ROWS WITH TIES
""")
"""A page of stored records."""

_FORGET: Final = text("""
WITH unnamed AS (
    DELETE FROM competency.competence_names WHERE (vpd, competence_id, name) = (:vpd, :key, :misread) AND name <> :name
)
DELETE FROM competency.competence_states WHERE (vpd, competence_id) = (:vpd, :key) AND file_no < :file_no
""")

_HELD_FIELDS: Final = ", ".join(f"COALESCE(f.data ->> '{field}', '')" for field in _STATE_FIELDS.values())

# Every full file repeats every definition, so a state is stored only if it differs from the one before it, among those
# stored and those at hand. The held fact takes part, because it may have been left out as a repeat before an earlier
# file arrived. A record that is replayed replaces its own state, but keeps its day.
_REMEMBER: Final = text(f"""
WITH incoming AS (
    SELECT * FROM unnest(CAST(:vpd AS text[]), CAST(:key AS text[]), CAST(:file_no AS bigint[]), CAST(:line AS int[]),
        CAST(:name AS text[]), CAST(:frequency AS text[]), CAST(:units AS text[]), CAST(:last_update AS text[]))
        AS t(vpd, key, file_no, line, name, frequency, units, last_update)
), keys AS (SELECT DISTINCT vpd, key FROM incoming), seen AS (
    SELECT *, 2 AS priority FROM incoming UNION ALL
    SELECT k.vpd, k.key, f.file_no, f.line, {_HELD_FIELDS}, 1 FROM keys k CROSS JOIN LATERAL (
        SELECT * FROM competency.facts WHERE (vpd, entity, key) = (k.vpd, 'competence', k.key) LIMIT 1) f
), named AS (
    INSERT INTO competency.competence_names (vpd, competence_id, name)
    SELECT DISTINCT vpd, key, left(name, {MAX_NAME_LENGTH}) FROM seen ORDER BY 1, 2, 3 ON CONFLICT DO NOTHING
), by_file AS (
    SELECT DISTINCT ON (vpd, key, file_no) *, min(priority) OVER (PARTITION BY vpd, key, file_no) = 0 AS is_stored
    FROM (SELECT * FROM seen UNION ALL
        SELECT h.vpd, h.competence_id, h.file_no, 0, h.name, h.frequency, h.units, h.last_update, 0
        FROM competency.competence_states h JOIN keys k ON (k.vpd, k.key) = (h.vpd, h.competence_id)) known
    ORDER BY vpd, key, file_no, line DESC, priority DESC
), compared AS (
    SELECT *, lag(ARRAY[name, frequency, units]) OVER (PARTITION BY vpd, key ORDER BY file_no) AS before FROM by_file
)
INSERT INTO competency.competence_states AS held
    (vpd, competence_id, file_no, name, frequency, units, last_update, received_on)
SELECT vpd, key, file_no, name, frequency, units, last_update, CAST(:today AS date) FROM compared
WHERE priority > 0 AND (is_stored OR before IS DISTINCT FROM ARRAY[name, frequency, units]) ORDER BY 1, 2, 3
ON CONFLICT (vpd, competence_id, file_no) DO UPDATE
SET name = excluded.name, frequency = excluded.frequency, units = excluded.units, last_update = excluded.last_update
""")
