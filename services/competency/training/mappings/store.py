"""Queries for the active mappings, the questions about replaced ones, and the list of mapped certifications."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, NamedTuple

from sqlalchemy import Row, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import HAS_GAPS, MAPPING_STATE, MAPPING_VERSIONS
from services.competency.training.mappings.replaced import CopiedTraining, ReplacedMapping
from services.competency.training.store.definitions import select_catalogue
from shared.common.json_types import Json
from shared.config.mappings import MappingSet, mappings_from_json, mappings_to_json
from shared.db.bulk import to_json
from shared.db.conditions import has_rows

CONFIRM_ACTION: Final = "confirm"
"""The entry in the history for a version whose differing subjects, levels or topics someone has confirmed."""

UNANSWERED: Final = "replaced"
"""The state of an open question. It becomes the answer, or lapses."""


@dataclass(frozen=True, slots=True)
class Question:
    """An open question."""

    number: int
    mapping: ReplacedMapping
    at: datetime


async def load_questions(connection: AsyncConnection, vpd: str) -> list[Question]:
    """Return the open questions, oldest first."""
    columns = MAPPING_VERSIONS.c
    query = select(MAPPING_VERSIONS).where(columns.vpd == vpd, columns.state == UNANSWERED).order_by(columns.version)
    return [
        Question(row.version, ReplacedMapping(mappings_from_json(row.content).mappings), row.at)
        for row in await connection.execute(query)
    ]


async def load_copied(
    connection: AsyncConnection, vpd: str, mappings: Iterable[ReplacedMapping]
) -> list[CopiedTraining]:
    """Return the training that was copied to or from these mappings' certifications."""
    certifications = sorted({mapping.key.certification for mapping in mappings})
    if not certifications:
        return []
    rows = await connection.execute(_COPIED, {"vpd": vpd, "certifications": certifications})
    return [CopiedTraining(**row) for row in rows.mappings()]


async def load_active_rows(connection: AsyncConnection, vpds: Sequence[str]) -> Sequence[Row[Any]]:
    """Return each trust's active mappings, with its catalogue."""
    return (await connection.execute(_SELECT_ACTIVE, {"vpd": vpds})).all()


async def was_discarded(connection: AsyncConnection, vpd: str, mappings: MappingSet) -> bool:
    """Return whether someone has discarded a draft with exactly these mappings."""
    condition = (MAPPING_VERSIONS.c.vpd == vpd) & (MAPPING_VERSIONS.c.state == "discarded")
    contents = await connection.scalars(select(MAPPING_VERSIONS.c.content).where(condition))
    return mappings_to_json(mappings) in list(contents)


async def list_ever_mapped(connection: AsyncConnection, vpd: str) -> set[tuple[str, str]]:
    """Return the competence, by ID or name, and the certification of each mapping that has ever been applied."""
    return {(row[0], row[1]) for row in await connection.execute(_EVER_MAPPED, {"vpd": vpd})}


class MappedList(NamedTuple):
    """A numbered list of a trust's mapped certifications."""

    vpd: str
    certifications: Sequence[str]
    number: int
    competences: Sequence[Json]
    """The mappings, with the fields of ``MappedCompetence``."""
    questions: Sequence[Json]
    """With the fields of ``CatalogueQuestion``."""


class ChangedMappings(NamedTuple):
    """A trust's active mappings, whose last list may be out of date."""

    vpd: str
    mappings: MappingSet
    basis: str
    """A digest of all that the list depends on."""
    may_have_questions: bool


async def lock_changed_mappings(connection: AsyncConnection) -> list[ChangedMappings]:
    """Return the trusts whose mappings, framework, competences, courses or questions are not as in their last list."""
    return [
        ChangedMappings(row.vpd, mappings_from_json(row.content or {}), row.basis, row.may_have_questions)
        for row in await connection.execute(_LOCK_CHANGED)
    ]


async def save_mapped_list(
    connection: AsyncConnection, changed: ChangedMappings, competences: Sequence[Json], questions: Sequence[Json]
) -> MappedList:
    """Store and return a trust's next list. It has one of ``competences`` for each mapping."""
    entries = [competence | {"basis": changed.basis} for competence in competences]
    values = {"vpd": changed.vpd, "competences": to_json(entries), "questions": to_json(questions)}
    saved = await connection.execute(_SAVE_LIST, values)
    return MappedList(*saved.one())


async def load_mapped_list(connection: AsyncConnection, vpd: str) -> MappedList | None:
    """Return a trust's last list, if it has had one."""
    query = select(MAPPING_STATE).where(MAPPING_STATE.c.vpd == vpd, MAPPING_STATE.c.mapped_number > 0)
    row = (await connection.execute(query)).first()
    return MappedList(vpd, row.mapped, row.mapped_number, row.competences, row.questions) if row else None


_COPIED: Final = text("""
SELECT d.source, c.competence_id, c.certification, CAST(c.day AS date), count(*) AS records
FROM competency.decisions d CROSS JOIN LATERAL (
    SELECT d.decision ->> 'certification', d.decision ->> 'achieved_on', d.decision ->> 'competence_id'
    WHERE d.verdict IN ('to_esr', 'certification')
    UNION
    SELECT copy ->> 0, copy ->> 1, copy ->> 2 FROM jsonb_array_elements(d.decision #> '{provenance,copies}') copy
    WHERE NOT COALESCE(d.decision #> '{provenance,retired}', '[]')
        @> jsonb_build_array(jsonb_build_object('certification', copy -> 0, 'completed_on', copy -> 1))
) c(certification, day, competence_id)
WHERE d.vpd = :vpd AND c.certification = ANY(CAST(:certifications AS text[])) GROUP BY 1, 2, 3, 4
""")


_EVER_MAPPED: Final = text("""
SELECT DISTINCT COALESCE(m ->> 'competence_id', m ->> 'competence'), m ->> 'certification'
FROM competency.mapping_versions v, jsonb_array_elements(v.content -> 'mappings') m
WHERE vpd = :vpd AND state = 'applied'
""")

_ACTIVE: Final = """COALESCE(
    (SELECT v.content FROM competency.mapping_versions v WHERE (v.vpd, v.version) = (s.vpd, s.version)), s.configured
)"""

_SELECT_ACTIVE: Final = text(f"""
SELECT s.vpd, s.version, {_ACTIVE} AS content, {select_catalogue("s.vpd")}
FROM competency.mapping_state s WHERE s.vpd = ANY(CAST(:vpd AS text[])) AND {_ACTIVE} IS NOT NULL
""")

_MAPPED: Final = f"jsonb_path_query_array({_ACTIVE}, '$.mappings[*].certification')"

_QUESTIONS: Final = f"""concat(
    (SELECT NULLIF(c.unsettled, '[]') FROM competency.catalogue_checks c WHERE c.vpd = s.vpd),
    (SELECT NULLIF(count(*), 0) FROM competency.people p, jsonb_path_query(p.coverage, '$.gaps[*].entry')
        WHERE p.vpd = s.vpd AND {HAS_GAPS}))"""
"""SQL for a text that changes with the open questions and the people whom they affect. Empty if there are none."""

# SQL cannot tell a mapping's real direction, so an idle night compares only what that depends on.
_BASIS: Final = f"""md5(concat_ws('/', {_ACTIVE}, s.framework, {_QUESTIONS}, (
    SELECT string_agg(concat_ws('/', f.key, f.data ->> 'competence_name', f.data ->> 'date_from'), '/' ORDER BY f.key)
    FROM competency.facts f LEFT JOIN competency.deletions d USING (vpd, entity, key)
    WHERE f.vpd = s.vpd AND f.owner = '' AND f.entity = 'competence'
        AND (d.vpd IS NULL OR (d.file_no, d.line) < (f.file_no, f.line))), (
    SELECT string_agg(concat_ws('/', c ->> 'idnumber', c ->> 'name'), '/' ORDER BY c ->> 'idnumber')
    FROM competency.listings l, jsonb_array_elements(l.certifications) c
    WHERE l.vpd = s.vpd AND c ->> 'idnumber' IN (SELECT jsonb_array_elements_text({_MAPPED})))))"""

_HAS_CHANGED: Final = f"""(s.mapped <> {_MAPPED}
    OR s.mapped <> '[]' AND s.competences -> 0 ->> 'basis' IS DISTINCT FROM {_BASIS})"""

HAS_NEWLY_MAPPED: Final = has_rows("competency.mapping_state s", _HAS_CHANGED)

# A trust whose mappings are in use is left for the next run.
_LOCK_CHANGED: Final = text(f"""
SELECT s.vpd, {_ACTIVE} AS content, {_BASIS} AS basis, {_QUESTIONS} <> '' AS may_have_questions
FROM competency.mapping_state s WHERE {_HAS_CHANGED} FOR UPDATE SKIP LOCKED
""")

_SAVE_LIST: Final = text(f"""
UPDATE competency.mapping_state s
SET mapped = {_MAPPED}, competences = CAST(:competences AS jsonb), questions = CAST(:questions AS jsonb),
    mapped_number = mapped_number + 1
WHERE vpd = :vpd RETURNING vpd, mapped, mapped_number, competences, questions
""")
