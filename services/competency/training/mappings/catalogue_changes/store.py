"""Queries for the comparison of the catalogue, and for the people whom its unsettled entries affect."""

from collections.abc import Collection
from datetime import date, timedelta
from typing import Final, Literal, NamedTuple

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import HAS_GAPS
from services.competency.training.mappings.catalogue_changes.idnumbers import list_other_idnumbers
from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory, Learners
from services.competency.training.store.lms_certifications import index_by_idnumber
from services.competency.training.translation.unsettled import UnsettledEntry
from shared.db.bulk import to_json
from shared.events import UnmappableEntry

Pace = Literal["nothing", "days", "files"]
"""What makes a comparison due, besides a new catalogue or new mappings."""


class CheckState(NamedTuple):
    """What a comparison starts from. ``inputs`` identifies the present data, for each pace."""

    memory: CatalogueMemory
    unmappable: list[UnmappableEntry]
    inputs: dict[str, str]


class AffectedPeople(NamedTuple):
    """Those whose passes in an entry are not in ESR, and those who would repeat training there."""

    passed: list[str]
    repeating: list[str]


def build_due_query(vpds: Collection[str]) -> str:
    """Return the SQL for those of these trusts whose comparison is out of date. VPDs are validated."""
    return f"""
SELECT s.vpd FROM competency.mapping_state s LEFT JOIN competency.catalogue_checks c USING (vpd)
WHERE s.vpd = ANY(CAST('{{{",".join(sorted(vpds))}}}' AS text[]))
    AND c.inputs IS DISTINCT FROM {_build_inputs("c.follows")} ORDER BY 1"""


async def list_due(connection: AsyncConnection, vpds: Collection[str], today: date) -> list[str]:
    """Return those of these trusts whose comparison is out of date."""
    return list(await connection.scalars(text(build_due_query(vpds)), {"today": today}))


async def load_state(connection: AsyncConnection, vpd: str, today: date) -> CheckState:
    """Return a trust's state. The caller must have locked its mappings."""
    row = (await connection.execute(_STATE, {"vpd": vpd, "today": today})).one()
    return CheckState(
        memory=msgspec.convert(row.memory or {}, CatalogueMemory, str_keys=True),
        unmappable=msgspec.convert(row.unmappable or [], list[UnmappableEntry]),
        inputs={"nothing": row.nothing, "days": row.days, "files": row.files},
    )


async def load_learners(connection: AsyncConnection, vpd: str, *, has_answers: bool = False) -> dict[str, Learners]:
    """Return the learners of everything that the LMS has reported for anyone.

    Once an answer has given a competence several courses, the bridge enrols people in each to record their training.
    They are no learners of it.
    """
    params = {"vpd": vpd}
    employees = frozenset(await connection.scalar(_EMPLOYEES, params) or ())
    placed = {row.key: row for row in await connection.execute(_PLACED, params)} if has_answers else {}
    learners = {}
    for row in await connection.execute(_REPORTED, params):
        dropped = set(row.gone or ())
        assigned = set(employees.intersection(row.listed or ())) - dropped
        if row.key in placed:
            assigned -= set(placed[row.key].people)
            dropped.update(placed[row.key].former or ())
        untrained = len(assigned.difference(row.passed or ()))
        learners[row.key] = Learners(list(assigned), list(dropped & employees), untrained, row.first_pass or "")
    return learners


async def save_check(
    connection: AsyncConnection,
    vpd: str,
    state: CheckState,
    pace: Pace,
    unsettled: list[UnsettledEntry],
) -> None:
    """Store a comparison, with ``state.memory``."""
    content = {"memory": to_json(state.memory), "unsettled": to_json(unsettled)}
    await connection.execute(_SAVE, {"vpd": vpd, "inputs": state.inputs[pace], "follows": pace} | content)


async def recheck_requirements(connection: AsyncConnection, vpd: str) -> None:
    """Make the check of the requirements due again. It may have taken a change of the catalogue for a jump."""
    await connection.execute(_RECHECK_REQUIREMENTS, {"vpd": vpd})


async def has_open_change(connection: AsyncConnection, vpd: str, day: date) -> bool:
    """Return whether a change that is still open affected people on a day, as seen by the second morning after it."""
    found_by = day + timedelta(days=2)
    params = {"vpds": [vpd], "day": day, "found_by": found_by.isoformat()}
    return bool(await connection.scalar(_UNSETTLED_SINCE, params))


async def enqueue_learners(connection: AsyncConnection, vpd: str, keys: Collection[str]) -> None:
    """Queue the people who have work in these unmappable entries."""
    if keys:
        await connection.execute(_ENQUEUE_LEARNERS, {"vpd": vpd, "keys": sorted(keys)})


async def load_other_idnumbers(connection: AsyncConnection, vpd: str) -> dict[str, str]:
    """Return the certification for each ID number that one has, or has had, besides its first."""
    row = (await connection.execute(_IDNUMBERS, {"vpd": vpd})).one()
    memory = msgspec.convert(row.memory or {}, CatalogueMemory, str_keys=True)
    return list_other_idnumbers(index_by_idnumber(row.certifications or []), memory)


async def load_affected(connection: AsyncConnection, vpd: str, day: date) -> dict[str, AffectedPeople]:
    """Return the people who are affected on a day, by the key of the entry."""
    rows = await connection.execute(_AFFECTED, {"vpds": [vpd], "day": day})
    return {row.entry: AffectedPeople(row.passed or [], row.repeating or []) for row in rows}


def _build_inputs(pace: str) -> str:
    """Return the SQL for a text that changes when the trust of the row ``s`` has news that a pace follows."""
    return f"""concat(s.version, '/', md5(CAST(s.configured AS text)), '/', s.framework, '/',
    (SELECT l.number FROM competency.listings l WHERE l.vpd = s.vpd), '/',
    CASE WHEN {pace} <> 'nothing' OR (SELECT true FROM competency.decisions d
        WHERE (d.vpd, d.verdict) = (s.vpd, 'unmapped') LIMIT 1) THEN concat(CAST(:today AS date), '/',
        (SELECT max(r.number) FROM competency.lms_assignment_reads r WHERE r.vpd = s.vpd AND r.has_arrived), '/',
        (SELECT sum(g.upto) FROM competency.gates g WHERE g.vpd = s.vpd AND (g.stream <> 'lms' OR {pace} = 'files')))
    END)"""


_STATE: Final = text(f"""
SELECT c.memory, l.unmappable, {_build_inputs("'nothing'")} AS nothing, {_build_inputs("'days'")} AS days,
    {_build_inputs("'files'")} AS files
FROM competency.mapping_state s LEFT JOIN competency.catalogue_checks c USING (vpd)
LEFT JOIN competency.listings l USING (vpd) WHERE s.vpd = :vpd
""")

_EMPLOYEES: Final = text(
    "SELECT array_agg(hashtext(person_id)) FROM competency.people WHERE vpd = :vpd AND state = 'employee'"
)

_IS_STATUS: Final = "entity = 'certification' AND slice NOT LIKE '%history %' AND slice NOT LIKE 'removed %'"

_REPORTED: Final = text(f"""
SELECT key, min(passed_on COLLATE "C") AS first_pass, array_agg(person) FILTER (WHERE is_status) AS listed,
    array_agg(person) FILTER (WHERE passed_on IS NOT NULL) AS passed, array_agg(person) FILTER (WHERE is_gone) AS gone
FROM (
    SELECT hashtext(owner) AS person, data ->> 'certification_idnumber' AS key,
        left(data ->> 'completed_at', 10) AS passed_on, {_IS_STATUS} AS is_status,
        CASE WHEN data ->> 'status' = 'gone' THEN NOT EXISTS (
            SELECT FROM competency.facts WHERE (vpd, owner) = (f.vpd, f.owner) AND {_IS_STATUS}
                AND data ->> 'certification_idnumber' = f.data ->> 'certification_idnumber'
                AND (file_no, line) > (f.file_no, f.line)) END AS is_gone
    FROM competency.facts f WHERE vpd = :vpd AND owner <> '' AND entity IN ('certification', 'completion')
    UNION ALL
    SELECT hashtext(person_id), concat(work ->> 'kind', ':', work ->> 'id'), work ->> 'completed_on', true, false
    FROM competency.people, jsonb_array_elements(unmappable) work WHERE vpd = :vpd
) reported GROUP BY key
""")
"""It groups by entry alone. Grouping by person too would sort every report row, on disk."""

_PLACED: Final = text("""
SELECT key, array_agg(person) AS people, array_agg(person) FILTER (WHERE was_own) AS former FROM (
    SELECT hashtext(person_id) AS person, item ->> 'certification' AS key,
        bool_or(item -> 'is_bridge_made' IS NULL) AS was_own
    FROM (
        SELECT person_id, content, number = max(number) OVER (PARTITION BY user_id, person_id) AS is_newest
        FROM competency.lms_assignments WHERE vpd = :vpd AND user_id IN (SELECT user_id FROM competency.lms_assignments
            WHERE vpd = :vpd AND strpos(CAST(content AS text), '"is_bridge_made"') > 0)
    ) versions, json_array_elements(content -> 'assignments') item
    GROUP BY 1, 2 HAVING bool_or(is_newest AND item -> 'is_bridge_made' IS NOT NULL)
) placed GROUP BY key
""")

_SAVE: Final = text("""
INSERT INTO competency.catalogue_checks (vpd, inputs, follows, memory, unsettled)
VALUES (:vpd, :inputs, :follows, CAST(:memory AS jsonb), CAST(:unsettled AS jsonb))
ON CONFLICT (vpd) DO UPDATE
SET inputs = excluded.inputs, follows = excluded.follows, memory = excluded.memory, unsettled = excluded.unsettled
""")

_ENQUEUE_LEARNERS: Final = text("""
INSERT INTO competency.again (vpd, person_id)
SELECT DISTINCT vpd, person_id FROM competency.people, jsonb_array_elements(unmappable) work
WHERE vpd = :vpd AND concat(work ->> 'kind', ':', work ->> 'id') = ANY(CAST(:keys AS text[]))
ORDER BY 1, 2 ON CONFLICT DO NOTHING
""")

_IDNUMBERS: Final = text("""
SELECT (SELECT certifications FROM competency.listings WHERE vpd = :vpd) AS certifications,
    (SELECT memory FROM competency.catalogue_checks WHERE vpd = :vpd) AS memory
""")

_GAPS: Final = f"""
SELECT p.vpd, p.person_id, gap ->> 'entry' AS entry, CAST(gap -> 'is_for_esr' AS boolean) AS is_for_esr
FROM competency.people p, jsonb_array_elements(p.coverage -> 'gaps') gap
WHERE p.vpd = ANY(CAST(:vpds AS text[])) AND {HAS_GAPS} AND gap ->> 'entry' IS NOT NULL
    AND COALESCE(gap ->> 'until' >= to_char(CAST(:day AS date), 'YYYY-MM-DD'), true)"""

_AFFECTED: Final = text(f"""
SELECT entry, array_agg(DISTINCT person_id) FILTER (WHERE is_for_esr) AS passed,
    array_agg(DISTINCT person_id) FILTER (WHERE NOT is_for_esr) AS repeating
FROM ({_GAPS}) gaps GROUP BY entry
""")

OPEN_CHANGES: Final = f"""
SELECT vpd, COALESCE(e ->> 'change', '') AS change, e ->> 'since' AS since,
    has_gaps OR e -> 'has_taken_over' IS NOT NULL OR e -> 'is_deleted' IS NOT NULL AS has_effect
FROM (SELECT c.vpd, e ->> 'key' AS entry, e FROM competency.catalogue_checks c, jsonb_array_elements(c.unsettled) e
    WHERE c.vpd = ANY(CAST(:vpds AS text[]))) unsettled
FULL JOIN (SELECT DISTINCT vpd, entry, true AS has_gaps FROM ({_GAPS}) gaps) affected USING (vpd, entry)
WHERE e -> 'is_asked' IS NOT NULL OR has_gaps AND (e IS NOT NULL OR starts_with(entry, 'competence:'))"""
"""SQL for each entry that is asked about. ``views.list_changes`` finds the same."""

_UNSETTLED_SINCE: Final = text(f"""
SELECT EXISTS (SELECT FROM ({OPEN_CHANGES}) changes WHERE change <> '' AND has_effect AND since <= :found_by)""")

_RECHECK_REQUIREMENTS: Final = text(
    "UPDATE competency.requirement_watch SET inputs = '' WHERE vpd = :vpd AND inputs <> ''"
)
