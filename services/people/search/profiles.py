"""Search results and profiles: people by name, without birth dates and NI numbers."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import Final

from sqlalchemy import or_, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.duplicates import pairs
from services.people.schema import DUPLICATES, HIERARCHY
from services.people.search.index_cache import PeopleLoader, SearchIndexCache
from services.people.search.loading import is_future_dated
from services.people.search.matching import CURRENT_STATES, EXACT, list_organisation_ids
from services.people.search.numbers import find_holders
from shared.common.person_numbers import list_readings
from shared.contracts.staff.people import NamedPerson, PersonFinder, PersonMatch, PersonMatches, PersonProfile, Post
from shared.events import Job, Person
from shared.formats.positions import position_title

_MAX_POSSIBLE_DUPLICATES: Final = 5


async def find_people(
    connection: AsyncConnection, cache: SearchIndexCache, vpd: str, query: PersonFinder
) -> PersonMatches:
    """Return the best matches and the number of all matches."""
    index = await cache.load(connection, vpd)
    scores: dict[str, int] = {}
    for number in list_readings(vpd, query.text):
        scores |= dict.fromkeys(await find_holders(connection, vpd, number), EXACT)
    if not (scores and any(map(str.isdigit, query.text))):
        scores = index.score_records(query.text) | scores
    matches = index.rank(scores, await load_scope(connection, vpd, query.within))
    shown = dict(matches[: query.limit])
    people = await cache.load_people(connection, vpd, list(shown))
    return PersonMatches(
        total=len(matches),
        lacks_wards=index.lacks_wards,
        people=[PersonMatch(**dict(_summarise(people[key])), is_exact=score >= EXACT) for key, score in shown.items()],
    )


async def load_profile(
    connection: AsyncConnection, load_people: PeopleLoader, vpd: str, person_id: str, within: str
) -> PersonProfile | None:
    """Return the profile of a record's primary record; None if there is none within these organisations."""
    group = (await pairs.load_duplicate_groups(connection, [(vpd, person_id)])).get((vpd, person_id), (person_id,))
    records = await load_people(connection, vpd, list(group))
    if person_id not in records:
        return None
    person = records.get(records[person_id].same_as, records[person_id])
    scope = await load_scope(connection, vpd, within)
    current = [person, *(item for item in records.values() if item is not person and item.state in CURRENT_STATES)]
    if not any(_is_in_scope(record, scope) for record in current):
        return None
    posts = [post for record in current for post in _list_posts(record)]
    suspected = await _list_suspected(connection, vpd, group)
    others = await load_people(connection, vpd, [*suspected, *{post.manager_person_id for post in posts}])
    organisations = await _load_organisation_names(connection, vpd, [post.organisation_id for post in posts])
    return PersonProfile(
        **dict(_summarise(person)),
        staff_group=person.staff_group,
        job_role=person.job_role,
        is_absent=all(post.paused for post in posts) if person.jobs else person.paused,
        is_future_dated=is_future_dated(person),
        starts_on=person.projected_hire_date or person.hire_date,
        leaves_on=person.leaving.last_day if person.leaving else person.termination_date,
        posts=[_describe_post(post, organisations, others) for post in posts],
        person_ids=[person.person_id, *sorted(records.keys() - {person.person_id})],
        numbers=sorted({number for record in records.values() for number in _list_numbers(record)} - {""}),
        possible_duplicates=[key for key in suspected if key in others and _is_in_scope(others[key], scope)],
    )


def format_name(person: Person) -> str:
    """Return a person's first and last name."""
    return " ".join(filter(None, (person.first_name, person.last_name)))


def _summarise(person: Person) -> NamedPerson:
    return NamedPerson(
        person_id=person.person_id,
        state="applicant" if is_future_dated(person) else person.state,
        name=format_name(person),
        preferred_name=person.preferred_name if person.preferred_name != person.first_name else "",
        previous_last_name=person.previous_last_name if person.previous_last_name != person.last_name else "",
        employee_number=person.employee_number,
        applicant_number=person.applicant_number,
        email=person.email,
        position=position_title(person.position_name),
        organisation=person.organisation_name,
    )


def _list_posts(person: Person) -> tuple[Job, ...]:
    """Return an employee's jobs, or the one post of an applicant, a leaver or someone who is not staff."""
    if person.jobs or not (person.position_name or person.organisation_id):
        return person.jobs
    post = Job(
        "",
        person.assignment_number,
        position_name=person.position_name,
        organisation_id=person.organisation_id,
        manager_person_id=person.manager_person_id,
    )
    return (post,)


def _describe_post(post: Job, organisations: Mapping[str, str], people: Mapping[str, Person]) -> Post:
    manager = people.get(post.manager_person_id)
    return Post(
        assignment_number=post.assignment_number,
        position=position_title(post.position_name),
        organisation=organisations.get(post.organisation_id) or post.organisation_id,
        manager_person_id=manager.person_id if manager else "",
        manager=format_name(manager) if manager else "",
        is_absent=post.paused,
    )


def _list_numbers(person: Person) -> Iterable[str]:
    own = (person.person_id, person.employee_number, person.applicant_number, person.assignment_number)
    return (*own, *(job.assignment_number for job in person.jobs))


def _is_in_scope(person: Person, scope: Collection[str] | None) -> bool:
    return scope is None or any(key in scope for key in list_organisation_ids(person))


async def load_scope(connection: AsyncConnection, vpd: str, within: str) -> set[str] | None:
    """Return these organisations and all beneath them; None for the whole trust."""
    if not within:
        return None
    query = select(HIERARCHY.c.key, HIERARCHY.c.item["parent"].astext)
    children = defaultdict(list)
    for key, parent in await connection.execute(
        query.where(HIERARCHY.c.vpd == vpd, HIERARCHY.c.kind == "organisation")
    ):
        children[parent].append(key)
    scope: set[str] = set()
    pending = [key.strip() for key in within.split(",") if key.strip()]
    while pending:
        if (key := pending.pop()) not in scope:  # ESR's hierarchy can have cycles
            scope.add(key)
            pending += children[key]
    return scope


async def _load_organisation_names(connection: AsyncConnection, vpd: str, keys: list[str]) -> dict[str, str]:
    query = select(HIERARCHY.c.key, HIERARCHY.c.item["name"].astext).where(
        HIERARCHY.c.vpd == vpd, HIERARCHY.c.kind == "organisation", HIERARCHY.c.key.in_(keys)
    )
    return {row[0]: row[1] for row in await connection.execute(query)}


async def _list_suspected(connection: AsyncConnection, vpd: str, group: Collection[str]) -> list[str]:
    """Return the records that may be the same person, and await a decision."""
    first, second = DUPLICATES.c.person_id, DUPLICATES.c.other_person_id
    query = select(first, second).where(
        DUPLICATES.c.vpd == vpd, DUPLICATES.c.state == "open", or_(first.in_(group), second.in_(group))
    )
    suspected = {key for pair in await connection.execute(query) for key in pair}
    return sorted(suspected.difference(group))[:_MAX_POSSIBLE_DUPLICATES]
