"""Finds people by an employee number that may have lost its leading zeros."""

import hashlib
from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.schema import DELETIONS, SCHEMA
from shared.db.conditions import one_of
from shared.db.facts import FactStore
from shared.esr.reports.numbers import fold_number
from shared.facts import Deletion, Version

MAX_PADDED_LENGTH: Final = 10
"""ESR's numbers have 8 digits."""

_ERASED_ENTITY: Final = "erased_number"


@dataclass(frozen=True, slots=True)
class NumberOwners:
    """Whose some folded numbers are."""

    person_ids: dict[str, str]
    erased: frozenset[str]


async def find_owners(connection: AsyncConnection, vpd: str, numbers: Collection[str]) -> NumberOwners:
    """Look up folded numbers. One that several people have is the only employee's among them, or else nobody's."""
    spellings = {number.zfill(length) for number in numbers if number for length in range(1, MAX_PADDED_LENGTH + 1)}
    candidates: dict[str, dict[str, str]] = defaultdict(dict)
    for row in await connection.execute(_BY_NUMBER, {"vpd": vpd, "numbers": sorted(spellings)}):
        candidates[fold_number(row.employee_number)][row.person_id] = row.state
    person_ids = {}
    for number, states in candidates.items():
        likely = [person_id for person_id, state in states.items() if state == "employee"] or list(states)
        if len(likely) == 1:
            person_ids[number] = likely[0]
    unknown = {make_digest(vpd, number): number for number in numbers if number not in candidates}
    query = select(DELETIONS.c.key).where(DELETIONS.c.vpd == vpd, DELETIONS.c.entity == _ERASED_ENTITY)
    digests = await connection.scalars(query.where(one_of(DELETIONS.c.key, unknown)))
    return NumberOwners(person_ids, frozenset(unknown[digest] for digest in digests))


async def mark_erased(connection: AsyncConnection, vpd: str, numbers: Iterable[str]) -> None:
    """Keep a digest of erased people's folded numbers, because a later list knows them by nothing else."""
    marks = [Deletion(vpd, _ERASED_ENTITY, make_digest(vpd, number), Version("", 0, 0)) for number in numbers]
    await FactStore(SCHEMA).delete(connection, marks)


async def list_erased_digests(connection: AsyncConnection, vpd: str) -> list[str]:
    """Return the digests of a trust's erased numbers."""
    query = select(DELETIONS.c.key).where(DELETIONS.c.vpd == vpd, DELETIONS.c.entity == _ERASED_ENTITY)
    return list(await connection.scalars(query))


def make_digest(vpd: str, number: str) -> str:
    """Return the digest of a folded number."""
    return hashlib.sha256(f"{vpd}\n{number}".encode()).hexdigest()


_BY_NUMBER: Final = text("""
SELECT p.person_id, p.employee_number, p.state FROM unnest(CAST(:numbers AS text[])) AS t(number) CROSS JOIN LATERAL (
    SELECT * FROM people.people p WHERE (p.vpd, p.employee_number) = (:vpd, t.number) AND p.employee_number <> ''
    OFFSET 0
) p
""")
