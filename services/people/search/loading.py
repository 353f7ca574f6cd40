"""Loads people for search results and profiles, including those whose hire is dated in the future."""

from datetime import date
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.projection import PersonProjector
from shared.events import Person

_PERSON: Final = msgspec.json.Decoder(Person)

_WORKING_STATES: Final = ("employee", "non_staff")
_POST_FIELDS: Final = ("jobs", "position_name", "organisation_id", "organisation_name", "staff_group", "job_role")

_PEOPLE: Final = text(
    "SELECT CAST(p.person AS text), p.due FROM unnest(CAST(:people AS text[])) AS t(person_id) CROSS JOIN LATERAL ("
    "SELECT person, due FROM people.people WHERE (vpd, person_id) = (:vpd, t.person_id) LIMIT 1) p"
)


async def load_people(
    projector: PersonProjector, connection: AsyncConnection, vpd: str, person_ids: list[str]
) -> dict[str, Person]:
    """Return those of these people who exist, by person ID.

    Someone whose hire is dated ahead gets the post of their first day, as in the list of starters. Until then they
    are stored without a post, or without any details.
    """
    rows = await connection.execute(_PEOPLE, {"vpd": vpd, "people": person_ids})
    stored = [(_PERSON.decode(person), due) for person, due in rows]
    people = {person.person_id: person for person, _ in stored}
    if changes := {person.person_id: due for person, due in stored if due and person.state not in _WORKING_STATES}:
        projection = await projector.load(connection, vpd, changes)
        for person_id, due in changes.items():
            if start := projection.find_first_day(person_id, due):
                people[person_id] = _add_first_day(people[person_id], *start)
    return people


def _add_first_day(today: Person, day: date, hired: Person) -> Person:
    if today.state == "unknown":
        return msgspec.structs.replace(hired, state="unknown", projected_hire_date=str(day))
    post = {name: getattr(hired, name) for name in _POST_FIELDS}
    return msgspec.structs.replace(today, projected_hire_date=str(day), **post)


def is_future_dated(person: Person) -> bool:
    """Whether ``load_people`` gave the person the details of a first day that is still to come."""
    return person.state == "unknown" and bool(person.projected_hire_date)
