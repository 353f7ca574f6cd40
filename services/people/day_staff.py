"""Loads what other services cannot see in a person's present state: other starts, and a past day's staff.

Future-dated hires and non-staff are published only on their first day, and a leaver's post is no longer published.
"""

from collections.abc import Sequence
from datetime import date
from typing import Final, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.projection import PersonProjector
from shared.contracts.reporting import starters as contract
from shared.events import Person
from shared.events.month_ends import MonthPerson
from shared.facts import Fact

_PERSONAL: Final = frozenset({"first_name", "preferred_name", "last_name", "email"})

_CANDIDATES: Final = text("""
WITH starts AS MATERIALIZED (
    SELECT DISTINCT owner, COALESCE(data->>'hire_date', data->>'start') AS day FROM people.facts
    WHERE vpd = :vpd AND entity IN ('person', 'non_staff')
    AND COALESCE(data->>'hire_date', data->>'start') BETWEEN :first AND :last
)
SELECT p.person_id, s.day, COALESCE(p.person->>'same_as', '') AS same_as
FROM starts s CROSS JOIN LATERAL (
    SELECT * FROM people.people p WHERE (p.vpd, p.person_id) = (:vpd, s.owner) OFFSET 0
) p WHERE p.state NOT IN ('employee', 'non_staff') OR p.person->>'hire_date' IS DISTINCT FROM s.day ORDER BY 1, 2
""")


POST_FIELDS: Final = (
    "person_id", "state", "kind", "hire_date", "organisation_id", "organisation_name", "position_id", "position_name",
    "staff_group", "job_role", "assignment_category", "paused", "jobs", "other_posts", "employee_number",
    "termination_date",
)  # fmt: skip
_STAFF_PAGE_SIZE: Final = 500
_STAFF_PAGE: Final = text("""
SELECT person_id, COALESCE(person->>'same_as', '') AS same_as FROM people.people
WHERE vpd = :vpd AND person_id > :after ORDER BY person_id LIMIT :limit
""")


class StaffPage(NamedTuple):
    """Some of a day's staff. ``next`` is empty on the last page."""

    people: list[MonthPerson]
    next: str


async def load_staff_page(
    connection: AsyncConnection, projector: PersonProjector, vpd: str, day: date, today: date, after: str
) -> StaffPage:
    """Return a page of a day's employees and non-staff with their posts, by ESR's effective dates."""
    rows = (await connection.execute(_STAFF_PAGE, {"vpd": vpd, "after": after, "limit": _STAFF_PAGE_SIZE})).all()
    projection = await projector.load(connection, vpd, (row.person_id for row in rows), day, is_past=True)
    people = []
    for row in rows:
        if found := projection.find_working(row.person_id, day, today):
            person, is_estimated = found
            posts = Person(**{name: getattr(person, name) for name in POST_FIELDS}, same_as=row.same_as)
            people.append(MonthPerson(person_id=row.person_id, working=posts, is_estimated=is_estimated))
    return StaffPage(people, rows[-1].person_id if len(rows) == _STAFF_PAGE_SIZE else "")


async def list_starts(
    connection: AsyncConnection, projector: PersonProjector, vpd: str, query: contract.OtherStartsQuery, today: date
) -> list[contract.OtherStart]:
    """Return the starts in a period that are future-dated or whose employment has ended."""
    params = {"vpd": vpd, "first": query.first.isoformat(), "last": query.last.isoformat()}
    candidates = (await connection.execute(_CANDIDATES, params)).all()
    projection, starts = await projector.load(connection, vpd, (row.person_id for row in candidates)), []
    for row in candidates:
        own, day = projection.facts.get(row.person_id, ()), date.fromisoformat(row.day)
        person = projection.derive(row.person_id, day)
        current = projection.derive(row.person_id, today) if day < today else person
        if not _is_employment_of(person, row.day):
            # A full file may hold only the records from after someone left.
            if (current.state, current.hire_date) != ("leaver", row.day):
                continue
            person = current
        has_left = not _is_employment_of(current, row.day)
        starts.append(_describe_start(person, own, row.same_as, has_left=has_left, reveal=query.reveal))
    return starts


def _is_employment_of(person: Person, hire_date: str) -> bool:
    return person.state in ("employee", "non_staff") and person.hire_date == hire_date


def _describe_start(
    person: Person, facts: Sequence[Fact], same_as: str, *, has_left: bool, reveal: bool
) -> contract.OtherStart:
    names = contract.OtherStart.model_fields.keys() - {"same_as", "is_placement", "has_left"}
    copied = {name: getattr(person, name) for name in names if reveal or name not in _PERSONAL}
    is_placement = any(fact.entity == "non_staff" and fact.data.get("employer_vpd") for fact in facts)
    return contract.OtherStart(**copied, same_as=same_as, is_placement=is_placement, has_left=has_left)
