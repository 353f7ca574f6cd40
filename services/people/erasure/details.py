"""Loads the details by which typed text can mention people, from every stored version of their records."""

from collections import defaultdict
from collections.abc import Collection, Mapping

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.schema import FACTS, PEOPLE
from shared.db.conditions import one_of
from shared.platform.erasure.mentions import IS_NAMESAKE, Details, list_name_words, select_details


async def load_details(connection: AsyncConnection, vpd: str, person_ids: Collection[str]) -> dict[str, list[Details]]:
    """Return the distinct details of each person who has any."""
    query = select(FACTS.c.owner, FACTS.c.data).where(FACTS.c.vpd == vpd, one_of(FACTS.c.owner, person_ids))
    details: dict[str, list[Details]] = defaultdict(list)
    for owner, data in await connection.execute(query):
        record = select_details(data) | {"person_id": owner}
        if record not in details[owner]:
            details[owner].append(record)
    return dict(details)


async def add_namesakes(
    connection: AsyncConnection, vpd: str, details: Mapping[str, list[Details]]
) -> dict[str, list[Details]]:
    """Return the details with the names of the other people who share a first or last name."""
    if not details:
        return {}
    names = [PEOPLE.c.person[name].astext for name in ("first_name", "last_name")]
    query = select(*names).where(PEOPLE.c.vpd == vpd, ~one_of(PEOPLE.c.person_id, details.keys())).distinct()
    by_word: dict[str, list[Details]] = defaultdict(list)
    for first_name, last_name in await connection.execute(query):
        namesake = {IS_NAMESAKE: "yes", "first_name": first_name or "", "last_name": last_name or ""}
        for word in list_name_words(namesake):
            by_word[word].append(namesake)
    extended = {}
    for person_id, records in details.items():
        words = sorted({word for record in records for word in list_name_words(record)})
        extended[person_id] = records + [namesake for word in words for namesake in by_word[word]]
    return extended
