"""Loads people for search results and profiles, including those whose first record is dated in the future."""

from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.projection import PersonProjector
from shared.events import Person

_PERSON: Final = msgspec.json.Decoder(Person)

_PEOPLE: Final = text(
    "SELECT CAST(p.person AS text), p.due FROM unnest(CAST(:people AS text[])) AS t(person_id) CROSS JOIN LATERAL ("
    "SELECT person, due FROM people.people WHERE (vpd, person_id) = (:vpd, t.person_id) LIMIT 1) p"
)


async def load_people(
    projector: PersonProjector, connection: AsyncConnection, vpd: str, person_ids: list[str]
) -> dict[str, Person]:
    """Return those of these people who exist, by person ID.

    Someone whose first record has not begun is stored without details, and gets those of their first day.
    """
    rows = await connection.execute(_PEOPLE, {"vpd": vpd, "people": person_ids})
    stored = [(_PERSON.decode(person), due) for person, due in rows]
    people = {person.person_id: person for person, _ in stored}
    if first_days := {person.person_id: due for person, due in stored if due and person.state == "unknown"}:
        projection = await projector.load(connection, vpd, first_days)
        for person_id, day in first_days.items():
            if (person := projection.derive(person_id, day)).state in ("employee", "non_staff"):
                people[person_id] = msgspec.structs.replace(person, state="unknown", projected_hire_date=str(day))
    return people


def is_future_dated(person: Person) -> bool:
    """Whether ``load_people`` gave the person the details of a first day that is still to come."""
    return person.state == "unknown" and bool(person.projected_hire_date)
