"""Marks the records that a full file omits, and tells ``competency`` whose training the file has."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people import store
from services.people.derivation.omissions import classify_record
from services.people.derivation.slices import POST_ENTITY, list_omissible_facts
from services.people.posts.numbers import find_owners
from services.people.schema import SCHEMA
from shared import events
from shared.db.bulk import execute_bulk
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork
from shared.esr.date_slices import DETAIL_ENTITY, OMITTED_ON, is_dropped
from shared.esr.specification.layout import RECORD_CLASSES
from shared.esr.translation.vocabulary import LISTED_POSTS
from shared.facts import Fact, newest

_POSTS: Final = "posts"
_DETAILS: Final = "details"
_FACTS: Final = FactStore(SCHEMA)


@dataclass(frozen=True, slots=True)
class _MissingRecord:
    """The slices of a record that the file lacks."""

    slices: Sequence[Fact]
    record_class: str

    def is_omitted(self, file_numbers: Mapping[str, int]) -> bool:
        return newest(self.slices).file_no < file_numbers.get(self.record_class, 0)


async def end_omitted(uow: UnitOfWork, event: events.FullFileApplied) -> None:
    """Mark what the file omits, and queue those people to be derived."""
    connection = uow.connection
    spared = set(event.failed_people)
    if event.failed_numbers:
        spared |= set((await find_owners(connection, event.vpd, event.failed_numbers)).person_ids.values())
    # Too many missing people or posts have held the file, so an operator has confirmed them.
    file_numbers = {name: proof.file_no for name, proof in event.complete_for.items()}
    if _POSTS in event.complete_for:
        posts = await _find_missing(connection, event, POST_ENTITY, spared)
        await _mark(connection, event, [post for post in posts if post.is_omitted(file_numbers)])
        return
    people = await _find_missing(connection, event, "person", spared)
    await _mark(connection, event, [person for person in people if person.is_omitted(file_numbers)])
    listed = await _list_current_staff(connection, event) - spared
    assignments = await _find_missing(connection, event, "assignment", spared)
    assignments = [item for item in assignments if item.slices[0].owner in listed and _is_open(item.slices, event)]
    if assignments:
        count = await connection.scalar(_COUNT_LISTED, {"vpd": event.vpd, "file_no": event.cause.file_no})
        file_numbers = event.choose_file_numbers(len(assignments), count)
        await _mark(connection, event, [item for item in assignments if item.is_omitted(file_numbers)])
    if _DETAILS in event.complete_for:
        await _mark(connection, event, await _find_omitted_details(connection, event, listed))
    _publish_current_staff(uow, event, listed)


async def _find_omitted_details(
    connection: AsyncConnection, event: events.FullFileApplied, listed: set[str]
) -> list[_MissingRecord]:
    """Judge each layout by its own lines, because a file may have addresses but leave other details to changes."""
    params = {"vpd": event.vpd, "file_no": event.cause.file_no}
    omitted = []
    for names, count in (await connection.execute(_COUNT_DETAILS, params)).all():
        owners = set(await connection.scalars(_OWNERS_OF_MISSING_DETAIL, params | {"slice": names})) & listed
        stored = await _FACTS.load_live(connection, [(event.vpd, owner) for owner in owners])
        details = [fact for facts in stored.values() for fact in facts if fact.entity == DETAIL_ENTITY]
        ending = [detail for detail in details if detail.slice == names and list_omissible_facts(detail)]
        missing = [_MissingRecord([detail], _DETAILS) for detail in ending]
        file_numbers = event.choose_file_numbers(len(missing), count)
        omitted += [detail for detail in missing if detail.is_omitted(file_numbers)]
    return omitted


def _is_open(slices: Sequence[Fact], event: events.FullFileApplied) -> bool:
    day = event.day.isoformat()
    lasting = (fact.data for fact in slices if fact.data.get("effective_end", day) >= day)
    return any(data.get("system_assignment_status") != "TERM_ASSIGN" for data in lasting)


async def _find_missing(
    connection: AsyncConnection, event: events.FullFileApplied, entity: str, spared: set[str]
) -> list[_MissingRecord]:
    """Return the records that were last seen before the file, unless they are marked or may be in a failed line."""
    params = {"vpd": event.vpd, "entity": entity, "file_no": event.cause.file_no}
    owners = set(await connection.scalars(_OWNERS_OF_MISSING, params)) - spared
    stored = await _FACTS.load_live(connection, [(event.vpd, owner) for owner in owners]) if owners else {}
    records: dict[tuple[str, str], list[Fact]] = defaultdict(list)
    for fact in (fact for facts in stored.values() for fact in facts if fact.entity == entity):
        # A list's rows say which posts their holder has, so only a person who has no row is omitted.
        records[fact.owner, "" if LISTED_POSTS in fact.data else fact.key].append(fact)
    missing = []
    for (_, key), slices in records.items():
        last = max(slices, key=lambda fact: fact.version.order)
        has_failed = entity != "person" and key in event.failed_ids
        if last.version.file_no >= event.cause.file_no or OMITTED_ON in last.data or has_failed:
            continue
        record_class = _POSTS
        if entity != POST_ENTITY:
            slices = [fact for fact in slices if not is_dropped(fact, slices)]  # noqa: PLW2901
            record_class = classify_record(slices, event.day)
        if record_class in event.complete_for:
            missing.append(_MissingRecord(slices, record_class))
    return missing


async def _mark(connection: AsyncConnection, event: events.FullFileApplied, records: Sequence[_MissingRecord]) -> None:
    """Mark every slice, so that no line that brings one back counts as a repeat."""
    if not records:
        return
    facts = sorted((fact for record in records for fact in record.slices), key=lambda fact: fact.identity)
    scalars = {"vpd": event.vpd, "entity": facts[0].entity, "day": str(event.day), "file_no": event.cause.file_no}
    await execute_bulk(connection, _MARK, ("key", "slice"), [(fact.key, fact.slice) for fact in facts], **scalars)
    await store.enqueue(connection, {(event.vpd, fact.owner): event.cause for fact in facts})


async def _list_current_staff(connection: AsyncConnection, event: events.FullFileApplied) -> set[str]:
    params = {"vpd": event.vpd, "file_no": event.cause.file_no, "day": event.day.isoformat()}
    return set(await connection.scalars(_CURRENT_STAFF, params | {"since": event.people_since}))


def _publish_current_staff(uow: UnitOfWork, event: events.FullFileApplied, people: set[str]) -> None:
    proofs = event.complete_for.items()
    complete_for = {name: proof for name, proof in proofs if RECORD_CLASSES[name] == "competency_element"}
    if complete_for:
        listed = events.CurrentStaffListed(
            vpd=event.vpd,
            cause=event.cause,
            day=event.day,
            complete_for=complete_for,
            limit_percent=event.limit_percent,
            failed_ids=event.failed_ids,
            people=tuple(sorted(people)),
        )
        uow.emit(listed, event.cause.file, event.cause.file_no)


_OWNERS_OF_MISSING: Final = text(f"""
SELECT DISTINCT unnest(array_agg(owner)) FROM people.facts WHERE (vpd, entity) = (:vpd, :entity)
GROUP BY key HAVING max(file_no) < :file_no AND NOT bool_and(data ? '{OMITTED_ON}')
""")  # noqa: S608 - made of constants

_COUNT_LISTED: Final = text(
    "SELECT count(DISTINCT key) FROM people.facts WHERE (vpd, entity, file_no) = (:vpd, 'assignment', :file_no)"
)

_COUNT_DETAILS: Final = text(f"""
SELECT slice, count(*) FROM people.facts WHERE (vpd, entity, file_no) = (:vpd, '{DETAIL_ENTITY}', :file_no) GROUP BY 1
""")  # noqa: S608 - made of constants

_OWNERS_OF_MISSING_DETAIL: Final = text(f"""
SELECT owner FROM people.facts d
WHERE (vpd, entity, slice) = (:vpd, '{DETAIL_ENTITY}', :slice) AND file_no < :file_no AND NOT data ? '{OMITTED_ON}'
    AND (NOT EXISTS (SELECT FROM people.facts WHERE (vpd, entity, file_no) = (:vpd, 'person', :file_no))
        OR (SELECT max(file_no) FROM people.facts WHERE (vpd, entity, key) = (d.vpd, 'person', d.key)) >= :file_no)
""")  # noqa: S608 - made of constants
"""A file that lists people speaks only for them. One that has only details speaks for those of the other files."""

_MARK: Final = text(f"""
UPDATE people.facts f SET data = f.data || jsonb_build_object('{OMITTED_ON}', CAST(:day AS text))
FROM unnest(CAST(:key AS text[]), CAST(:slice AS text[])) AS t(key, slice)
WHERE (f.vpd, f.entity, f.key, f.slice) = (:vpd, :entity, t.key, t.slice) AND f.file_no < :file_no
    AND NOT (f.entity = '{POST_ENTITY}' AND f.data ? '{OMITTED_ON}')
""")  # noqa: S608 - made of constants

_CURRENT_STAFF: Final = text("""
SELECT person_id FROM people.people p CROSS JOIN LATERAL (
    SELECT max(file_no) AS file_no FROM people.facts WHERE (vpd, entity, key) = (p.vpd, 'person', p.person_id)
) seen
WHERE p.vpd = :vpd AND p.state IN ('employee', 'applicant') AND seen.file_no >= :since
    AND (seen.file_no <= :file_no OR p.state = 'employee' AND COALESCE(p.person ->> 'hire_date', '') < :day)
""")
"""A later file may already have brought someone back, who was a leaver when this one was written."""
