"""Queries for derived people, and the queue of people to re-derive."""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Any, Final

import msgspec
from sqlalchemy import func, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.schema import METADATA, PEOPLE, REDERIVE_QUEUE, SCHEMA
from shared.db.bulk import build_bulk_insert
from shared.events import Cause, Person
from shared.events.terms import NO_CAUSE
from shared.facts import Version

__all__ = ["METADATA", "PEOPLE", "SCHEMA"]

PersonKey = tuple[str, str]
"""(trust, person ID)."""

_PERSON: Final = msgspec.json.Decoder(Person)


class StoredPerson(msgspec.Struct, frozen=True, gc=False):
    """A person as last derived and stored, with the identity digest used for duplicate detection."""

    person: Person
    identity: str
    file_no: int
    due: date | None
    needs_details: bool = False
    scope_change: str = ""
    awaits_answer: bool = False


async def lock_people(connection: AsyncConnection, keys: Iterable[PersonKey]) -> dict[PersonKey, StoredPerson]:
    """Lock people in key order, creating rows for new ones, and return each as last derived."""
    columns = key_columns(keys)
    await connection.execute(_CREATE, columns)
    rows = await connection.execute(_LOCK, columns)
    return {
        (vpd, person_id): StoredPerson(_PERSON.decode(encoded), *others)
        for vpd, person_id, encoded, *others in rows.all()
    }


async def save_people(connection: AsyncConnection, people: Mapping[PersonKey, StoredPerson]) -> None:
    """Save derived people. The caller must hold their locks."""
    if not people:
        return
    rows = people.values()
    await connection.execute(
        _SAVE,
        {
            "vpd": [vpd for vpd, _ in people],
            "person_id": [person_id for _, person_id in people],
            "state": [row.person.state for row in rows],
            "revision": [row.person.revision for row in rows],
            "person": [msgspec.json.encode(row.person).decode() for row in rows],
            "file_no": [row.file_no for row in rows],
            "due": [row.due for row in rows],
            "employee_number": [row.person.employee_number for row in rows],
            "identity": [row.identity for row in rows],
            "needs_details": [row.needs_details for row in rows],
            "scope_change": [row.scope_change for row in rows],
            "awaits_answer": [False] * len(rows),
        },
    )


async def record_former_numbers(
    connection: AsyncConnection, changes: Mapping[PersonKey, tuple[Person, Person]]
) -> None:
    """Keep each employee number that is replaced, because ESR's correction overwrites the fact that had it.

    Someone who is left without a number, as minimisation does, loses the former ones too.
    """
    for (vpd, person_id), (before, after) in sorted(changes.items()):
        if before.employee_number in ("", after.employee_number):
            continue
        others = func.array_remove(PEOPLE.c.former_numbers, before.employee_number)
        numbers = func.array_append(others, before.employee_number) if after.employee_number else None
        await connection.execute(update(PEOPLE).filter_by(vpd=vpd, person_id=person_id).values(former_numbers=numbers))


async def record_endings(
    connection: AsyncConnection, changes: Mapping[PersonKey, tuple[Person, Person]], day: date
) -> None:
    """Store the day on which people became inactive or got another last day, given each before and after."""
    ended = {
        key: before.state if before.state != after.state else None
        for key, (before, after) in sorted(changes.items())
        if (before.state, before.termination_date) != (after.state, after.termination_date)
        and after.state in ("unknown", "out_of_scope", "leaver")
    }
    if ended:
        await connection.execute(_RECORD_ENDINGS, key_columns(ended) | {"before": list(ended.values()), "day": day})


async def list_due(connection: AsyncConnection, day: date, limit: int, vpd: str = "") -> list[PersonKey]:
    """Return people, of one trust or of all, whose derivation may have changed by ``day``."""
    query = select(PEOPLE.c.vpd, PEOPLE.c.person_id).where(PEOPLE.c.due <= day).order_by(PEOPLE.c.due).limit(limit)
    if vpd:
        query = query.where(PEOPLE.c.vpd == vpd)
    return [(row.vpd, row.person_id) for row in await connection.execute(query)]


async def list_queued(connection: AsyncConnection, limit: int, vpd: str = "") -> list[PersonKey]:
    """Return queued people, of one trust or of all."""
    return [(row.vpd, row.person_id) for row in await connection.execute(_QUEUED, {"limit": limit, "vpd": vpd})]


async def enqueue(connection: AsyncConnection, people: Mapping[PersonKey, Cause]) -> None:
    """Queue people for re-derivation."""
    if people:
        causes = [people[key] for key in sorted(people)]
        params = {"file": [cause.file for cause in causes], "file_no": [cause.file_no for cause in causes]}
        await connection.execute(_ENQUEUE, key_columns(people) | params)


async def enqueue_former_owners(connection: AsyncConnection, lost: Mapping[PersonKey, Version]) -> None:
    """Queue the people whose fact has moved to someone else."""
    await enqueue(connection, {key: Cause("feed", version.file, version.file_no) for key, version in lost.items()})


async def enqueue_trust(connection: AsyncConnection, vpd: str) -> int:
    """Queue everyone in a trust for re-derivation, and return their number."""
    return (await connection.execute(_ENQUEUE_TRUST, {"vpd": vpd})).rowcount


async def claim(connection: AsyncConnection, keys: Iterable[PersonKey]) -> dict[PersonKey, Cause]:
    """Remove people from the queue, skipping those that another replica has locked."""
    rows = await connection.execute(_CLAIM, key_columns(keys))
    return {(row.vpd, row.person_id): Cause("feed", row.file, row.file_no) if row.file else NO_CAUSE for row in rows}


async def count_by_state(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Return how many people of a trust are in each state."""
    query = select(PEOPLE.c.state, func.count().label("number")).where(PEOPLE.c.vpd == vpd).group_by(PEOPLE.c.state)
    return {row.state: row.number for row in await connection.execute(query)}


async def get_person(connection: AsyncConnection, vpd: str, person_id: str) -> dict[str, Any] | None:
    """Return one derived person, or None."""
    stored = await connection.scalar(
        select(PEOPLE.c.person).where(PEOPLE.c.vpd == vpd, PEOPLE.c.person_id == person_id)
    )
    return dict(stored) if stored else None


def key_columns(keys: Iterable[PersonKey]) -> dict[str, list[Any]]:
    """Split keys into two parallel arrays, sorted so that rows are always locked in the same order."""
    ordered = sorted(set(keys))
    return {"vpd": [vpd for vpd, _ in ordered], "person_id": [person_id for _, person_id in ordered]}


_KEYS: Final = "unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id)"

_CREATE: Final = text(
    "INSERT INTO people.people (vpd, person_id, state, revision, person, file_no) "
    "SELECT t.vpd, t.person_id, 'unknown', 0, jsonb_build_object('person_id', t.person_id, 'state', 'unknown'), 0 "
    f"FROM {_KEYS} ORDER BY 1, 2 ON CONFLICT (vpd, person_id) DO NOTHING"
)

_LOCK: Final = text(
    "SELECT p.vpd, p.person_id, CAST(p.person AS text), p.identity, p.file_no, p.due, p.needs_details, "
    "p.scope_change, p.awaits_answer "
    f"FROM (SELECT * FROM {_KEYS} ORDER BY 1, 2) t CROSS JOIN LATERAL ("
    "SELECT * FROM people.people p WHERE (p.vpd, p.person_id) = (t.vpd, t.person_id) FOR UPDATE) p"
)

_SAVE: Final = build_bulk_insert(
    PEOPLE,
    (
        "vpd",
        "person_id",
        "state",
        "revision",
        "person",
        "file_no",
        "due",
        "employee_number",
        "identity",
        "needs_details",
        "scope_change",
        "awaits_answer",
    ),
    on_conflict="update",
)
"""The rows already exist. ON CONFLICT finds each by key, whereas UPDATE with a join may scan the whole table."""

_RECORD_ENDINGS: Final = text(
    "INSERT INTO people.people AS held (vpd, person_id, state, revision, person, file_no, ended_on, ended_as) "
    "SELECT t.vpd, t.person_id, '', 0, '{}', 0, CAST(:day AS date), t.before FROM unnest(CAST(:vpd AS text[]), "
    "CAST(:person_id AS text[]), CAST(:before AS text[])) AS t(vpd, person_id, before) "
    "ON CONFLICT (vpd, person_id) DO UPDATE SET ended_on = excluded.ended_on, "
    "ended_as = COALESCE(excluded.ended_as, held.ended_as)"
)
"""As in ``_SAVE``, the rows already exist."""
_QUEUED: Final = text(
    "SELECT vpd, person_id FROM people.again WHERE CAST(:vpd AS text) IN ('', vpd) ORDER BY vpd, person_id LIMIT :limit"
)

_MERGE: Final = (
    " ON CONFLICT (vpd, person_id) DO UPDATE SET file = excluded.file, file_no = excluded.file_no "
    "WHERE held.file_no < excluded.file_no"
)

_ENQUEUE: Final = build_bulk_insert(
    REDERIVE_QUEUE,
    ("vpd", "person_id", "file", "file_no"),
    on_conflict="update",
    update_if="held.file_no < excluded.file_no",
)

_ENQUEUE_TRUST: Final = text(
    "INSERT INTO people.again AS held (vpd, person_id, file, file_no) SELECT vpd, person_id, '', 0 FROM people.people "
    f"WHERE vpd = :vpd ORDER BY person_id{_MERGE}"
)

_CLAIM: Final = text(
    "WITH chosen AS MATERIALIZED (SELECT a.vpd, a.person_id FROM people.again a "
    f"JOIN {_KEYS} USING (vpd, person_id) ORDER BY 1, 2 FOR UPDATE OF a SKIP LOCKED) "
    "DELETE FROM people.again a USING chosen c WHERE (a.vpd, a.person_id) = (c.vpd, c.person_id) "
    "RETURNING a.vpd, a.person_id, a.file, a.file_no"
)
