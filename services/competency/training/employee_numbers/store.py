"""Queries for whose an employee number is, and for the facts that wait for its holder."""

from collections.abc import Collection, Iterable
from datetime import date
from typing import Final

from sqlalchemy import delete, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import AWAITS_HOLDER, DECISIONS, FACTS, FORMER_NUMBERS, NUMBER_HASH, PEOPLE
from services.competency.training.store.people import PersonKey
from shared.common.number_references import HASHED_PREFIX, PREFIX
from shared.contracts.feeds.failed_lines import FailedLine
from shared.db.bulk import build_unnest, execute_bulk
from shared.events import NON_STAFF_PREFIX, PersonEvent
from shared.facts import Fact, Version
from shared.platform.subject_access import DataSubject

ERASED: Final = ""
"""The holder of an erased person's number."""


async def remember_changes(connection: AsyncConnection, received: Iterable[PersonEvent]) -> None:
    """Keep the numbers of anyone who has had several. Call it before their details are stored."""
    rows = {(event.vpd, event.person.person_id, event.person.employee_number) for event in received}
    await execute_bulk(connection, _REMEMBER, ("vpd", "person_id", "employee_number"), sorted(rows))


async def list_erased_hashes(connection: AsyncConnection, vpd: str) -> list[str]:
    """Return the hashes of a trust's erased numbers."""
    return list(await connection.scalars(select(FORMER_NUMBERS.c.digest).filter_by(vpd=vpd, person_id=ERASED)))


async def mark_erased(connection: AsyncConnection, subject: DataSubject) -> None:
    """Keep a hash of these people's numbers, because a later file knows them by nothing else."""
    await connection.execute(_MARK_ERASED, {"vpd": subject.vpd, "people": list(subject.person_ids)})


async def find_holders(connection: AsyncConnection, references: Collection[PersonKey]) -> dict[PersonKey, str]:
    """Return the person ID for each reference that has exactly one holder."""
    rows = await execute_bulk(connection, _FIND, ("vpd", "owner"), list(references))
    return {(row.vpd, row.owner): row.holder for row in rows}


async def is_superseded_for_holder(connection: AsyncConnection, vpd: str, line: FailedLine, today: date) -> bool:
    """Return whether a later file has the same record as a failed line, which may name its person by number."""
    from services.competency.training.store.failed_lines import is_superseded  # noqa: PLC0415 - imports FastAPI

    reference = (vpd, line.key.removeprefix(f"{vpd}-"))
    if reference[1].startswith(PREFIX) and (holder := (await find_holders(connection, {reference})).get(reference)):
        line = line.model_copy(update={"key": f"{vpd}-{holder}"})
    return await is_superseded(connection, vpd, line, today)


async def find_new_holders(connection: AsyncConnection, limit: int) -> dict[PersonKey, str]:
    """Return the same for references under which facts are waiting."""
    rows = await connection.execute(text(f"{_NEW_HOLDERS} LIMIT :most"), {"most": limit})
    return {(row.vpd, row.owner): row.holder for row in rows}


async def take_facts(connection: AsyncConnection, reference: PersonKey) -> list[Fact]:
    """Delete all that is stored under a reference, and return its facts. The caller must hold its lock."""
    vpd, owner = reference
    for table in (DECISIONS, PEOPLE):
        await connection.execute(delete(table).filter_by(vpd=vpd, person_id=owner))
    rows = await connection.execute(delete(FACTS).filter_by(vpd=vpd, owner=owner).returning(FACTS))
    return [
        Fact(vpd, row.entity, row.key, row.slice, owner, Version(row.file, row.file_no, row.line), row.data)
        for row in rows
    ]


# A placement's number is another trust's.
_HAS_NUMBER: Final = f"employee_number <> '' AND NOT starts_with(person_id, '{NON_STAFF_PREFIX}')"

_REMEMBER: Final = text(f"""
WITH received AS (SELECT * FROM {build_unnest("vpd", "person_id", "employee_number")}), seen AS (
    SELECT * FROM received UNION SELECT r.vpd, r.person_id, s.employee_number FROM received r CROSS JOIN LATERAL (
        SELECT employee_number FROM competency.staff
        WHERE (vpd, person_id) = (r.vpd, r.person_id) AND employee_number <> '' LIMIT 1) s
)
INSERT INTO competency.former_numbers (vpd, digest, person_id, erased_as) SELECT vpd, {NUMBER_HASH}, person_id, ''
FROM (SELECT *, count(*) OVER (PARTITION BY vpd, person_id) AS numbers FROM seen) counted
WHERE numbers > 1 AND {_HAS_NUMBER} ORDER BY 1, 2, 3 ON CONFLICT DO NOTHING
""")

_NUMBERS: Final = f"""(
    SELECT vpd, {NUMBER_HASH} AS digest, person_id, md5(human) AS individual FROM competency.staff WHERE {_HAS_NUMBER}
    UNION ALL
    SELECT vpd, digest, person_id, COALESCE((SELECT md5(s.human) FROM competency.staff s
        WHERE (s.vpd, s.person_id) = (f.vpd, f.person_id)), erased_as) FROM competency.former_numbers f
)"""
"""Every number that a record has had. Records of one person have the same ``individual``, even after an erasure."""

_MARK_ERASED: Final = text(f"""
INSERT INTO competency.former_numbers (vpd, digest, person_id, erased_as)
SELECT vpd, digest, '{ERASED}', individual FROM {_NUMBERS} n
WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) ON CONFLICT DO NOTHING
""")

_HOLDER: Final = f"""LATERAL (
    SELECT COALESCE(min(NULLIF(person_id, '{ERASED}')), '{ERASED}') AS holder FROM {_NUMBERS} n
    WHERE n.vpd = t.vpd AND n.digest = CASE WHEN starts_with(t.owner, '{HASHED_PREFIX}')
        THEN substr(t.owner, {len(HASHED_PREFIX) + 1}) ELSE md5(substr(t.owner, {len(PREFIX) + 1})) END
    HAVING count(DISTINCT individual) = 1
) h"""
"""Of one person's records it is always the same one, so that a withdrawal finds its completion."""

_FIND: Final = text(f"SELECT * FROM {build_unnest('vpd', 'owner')} CROSS JOIN {_HOLDER}")

_NEW_HOLDERS: Final = (
    f"SELECT * FROM (SELECT DISTINCT vpd, owner FROM competency.facts WHERE {AWAITS_HOLDER}) t CROSS JOIN {_HOLDER}"
)
HAS_NEW_HOLDERS: Final = f"EXISTS ({_NEW_HOLDERS})"
