"""Loads people with all of their merged records, for erasure and retention."""

from collections.abc import Collection, Sequence
from datetime import date
from typing import Final

import msgspec
from sqlalchemy import and_, func, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.duplicates.pairs import load_duplicate_groups
from services.people.erasure.restored import LISTED
from services.people.erasure.status import StoredRecord, classify_person
from services.people.schema import DELETIONS, FACTS, PEOPLE, SCHEMA
from services.people.search.numbers import load_numbers
from shared.contracts.staff.erasure import ExpiredQuery, PersonRecords, RestoredPeople
from shared.contracts.staff.lookup import PersonNumbers
from shared.db.conditions import one_of
from shared.db.facts import FactStore
from shared.events import Person
from shared.facts import newest

PAGE_SIZE: Final = 100
"""Records examined for one page. With their merged records, they still fit into one request to a service."""

_DELETES_FACT: Final = and_(*(DELETIONS.c[name] == FACTS.c[name] for name in ("vpd", "entity", "key")))
_FACTS: Final = FactStore(SCHEMA)


async def load_people(
    connection: AsyncConnection, vpd: str, person_ids: Collection[str], today: date
) -> dict[str, PersonRecords]:
    """Return the records of the person behind each ID. An unknown ID is a person with one empty record."""
    merged = await load_duplicate_groups(connection, [(vpd, person_id) for person_id in person_ids])
    groups = {person_id: merged.get((vpd, person_id), (person_id,)) for person_id in person_ids}
    records = await load_records(connection, vpd, {member for group in groups.values() for member in group})
    numbers = await load_numbers(connection, vpd, list(groups.values()))
    return {
        person_id: _describe([records[member] for member in group], own, today)
        for (person_id, group), own in zip(groups.items(), numbers, strict=True)
    }


async def load_records(connection: AsyncConnection, vpd: str, person_ids: Collection[str]) -> dict[str, StoredRecord]:
    """Return these records by person ID."""
    facts = await _FACTS.load_live(connection, [(vpd, person_id) for person_id in person_ids])
    records = {key: StoredRecord(Person(key, "unknown"), facts.get((vpd, key), ())) for key in person_ids}
    query = select(PEOPLE).where(PEOPLE.c.vpd == vpd, one_of(PEOPLE.c.person_id, person_ids))
    # Only a file after a deletion may bring the person back, or a replay of the deleted record would.
    deletions = select(FACTS.c.owner, func.max(DELETIONS.c.file_no) + 1).join(DELETIONS, _DELETES_FACT)
    deletions = deletions.where(FACTS.c.vpd == vpd, one_of(FACTS.c.owner, person_ids)).group_by(FACTS.c.owner)
    after_deletion = {row[0]: row[1] for row in await connection.execute(deletions)}
    for row in await connection.execute(query):
        person, own_facts = msgspec.convert(row.person, Person), records[row.person_id].facts
        file_no = max(row.file_no, after_deletion.get(row.person_id, 0))
        records[row.person_id] = StoredRecord(person, own_facts, file_no, row.ended_on, row.ended_as)
    return records


async def list_expired(
    connection: AsyncConnection, vpd: str, query: ExpiredQuery, today: date
) -> tuple[list[PersonRecords], str]:
    """Return a page of the people whose retention period has passed, and the next cursor."""
    limits = {"leaver": query.leavers_before, "withdrawn applicant": query.applicants_before}
    latest = max(filter(None, limits.values()), default=date.min)
    last_day = func.nullif(PEOPLE.c.person["termination_date"].astext, "")
    page = select(PEOPLE.c.person_id).where(
        PEOPLE.c.vpd == vpd,
        PEOPLE.c.person_id > query.after,
        PEOPLE.c.state.in_(("leaver", "out_of_scope", "unknown")),
        (last_day < latest.isoformat()) | (PEOPLE.c.ended_on < latest),
    )
    person_ids = list(await connection.scalars(page.order_by(PEOPLE.c.person_id).limit(PAGE_SIZE)))
    expired = [
        person
        for person_id, person in (await load_people(connection, vpd, person_ids, today)).items()
        if person_id == min(person.file_numbers)
        and person.ended_on
        and person.ended_on < (limits.get(person.status) or date.min)
    ]
    return expired, person_ids[-1] if len(person_ids) == PAGE_SIZE else ""


async def list_restored(connection: AsyncConnection, vpd: str, after: str, today: date) -> RestoredPeople:
    """Return a page of the people whose erasure the database has lost, and whose records have ended again."""
    rows = (await connection.execute(text(LISTED), {"vpds": [vpd]})).all()
    states, days = {row.person_id: row.state for row in rows}, {row.person_id: row.erased_on for row in rows}
    restored = {person_id for person_id, state in states.items() if state == "restored"}
    page = sorted(person_id for person_id in restored if person_id > after)[:PAGE_SIZE]
    people = [
        person
        for person_id, person in (await load_people(connection, vpd, page, today)).items()
        if person_id == min(person.file_numbers)
        and person.status != "active"
        and person.file_numbers.keys() <= restored
    ]
    return RestoredPeople(people=people, next=page[-1] if len(page) == PAGE_SIZE else "", erased_on=days, states=states)


def _describe(records: Sequence[StoredRecord], numbers: PersonNumbers, today: date) -> PersonRecords:
    status, ended_on = classify_person(records, today)
    return PersonRecords(
        file_numbers={item.person.person_id: max(item.file_no, newest(item.facts).file_no) for item in records},
        numbers=numbers,
        status=status,
        ended_on=ended_on,
        learnt_on=max(filter(None, (item.ended_on for item in records)), default=ended_on),
    )
