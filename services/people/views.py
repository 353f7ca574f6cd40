"""Operator views of people, duplicates and links. Personal values are masked unless requested."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from sqlalchemy import Row, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people import store
from services.people.derivation.slices import END_OF_TIME
from services.people.duplicates import pairs
from services.people.duplicates.rules import build_identity
from services.people.links.placements import REMEDIES
from services.people.schema import PEOPLE
from shared.contracts.staff.people import (
    DuePerson,
    DuplicateCandidate,
    DuplicatePair,
    PairQuery,
    PersonDetail,
    PersonSummary,
    SourceFact,
    TrustLink,
)
from shared.db.facts import FactStore
from shared.facts import Fact

MASK: Final = "***"

_PUBLIC_COLUMNS: Final = frozenset(
    {
        "person_id", "assignment_id", "effective_start", "effective_end", "system_person_type", "employee_number",
        "applicant_number", "hire_date", "actual_termination_date", "assignment_type", "assignment_number",
        "user_assignment_status", "system_assignment_status", "primary_assignment", "position_id", "organisation_id",
        "assignment_category", "payroll_name", "reference", "kind", "start", "end", "employer_vpd",
        "learned_on", "ended_on",
    }
)  # fmt: skip
"""Columns with no private data. All others are masked."""

_MASKED: Final = (
    "title",
    "first_name",
    "middle_names",
    "last_name",
    "preferred_name",
    "email",
    "birth_date",
    "ni_number",
)


async def get_person(
    connection: AsyncConnection, facts: FactStore, vpd: str, person_id: str, *, reveal: bool
) -> PersonDetail | None:
    """Return a derived person with their source facts, or None."""
    derived = await store.get_person(connection, vpd, person_id)
    if derived is None:
        return None
    live_facts = (await facts.load_live(connection, [(vpd, person_id)])).get((vpd, person_id), [])
    groups = await pairs.load_duplicate_groups(connection, [(vpd, person_id)])
    masked: dict[str, Any] = {name: MASK for name in _MASKED if derived.get(name) and not reveal}
    return PersonDetail(
        **derived | masked,
        same_human=[member for member in groups.get((vpd, person_id), ()) if member != person_id],
        facts=[_describe_fact(fact, reveal=reveal) for fact in live_facts],
    )


async def list_upcoming_changes(connection: AsyncConnection, vpd: str, limit: int) -> list[DuePerson]:
    """Return the next people whose state may change without a file, and when."""
    query = select(PEOPLE.c.person_id, PEOPLE.c.state, PEOPLE.c.due).where(
        PEOPLE.c.vpd == vpd, PEOPLE.c.due.is_not(None)
    )
    rows = await connection.execute(query.order_by(PEOPLE.c.due, PEOPLE.c.person_id).limit(limit))
    return [DuePerson(person_id=row.person_id, state=row.state, due=row.due) for row in rows]


async def list_summaries(connection: AsyncConnection, vpd: str, person_ids: Sequence[str]) -> list[PersonSummary]:
    """Return these people without their names."""
    matches = [await store.get_person(connection, vpd, person_id) for person_id in person_ids]
    return [
        PersonSummary(**{name: match[name] for name in PersonSummary.model_fields if name in match})
        for match in matches
        if match
    ]


async def list_duplicates(
    connection: AsyncConnection, facts: FactStore, vpd: str, state: str, limit: int, *, reveal: bool, after: str = ""
) -> list[DuplicatePair]:
    """Return a page of suspected duplicates. Personal values are included only with ``reveal``.

    The cursor is ``<person ID>~<other person ID>`` of the last pair, followed by ``~<other trust>`` if it has one.
    """
    person_id, other_id, other_vpd, *_ = *after.split("~"), "", ""
    rows = await pairs.list_pairs(connection, vpd, state, limit, (person_id, other_id, other_vpd))
    return await _describe_pairs(connection, facts, vpd, rows, reveal=reveal)


async def get_duplicate(
    connection: AsyncConnection, facts: FactStore, vpd: str, person_id: str, other_id: str, query: PairQuery
) -> DuplicatePair | None:
    """Return one pair, or None if it was never suspected or decided."""
    other_vpd = "" if query.other_trust == vpd else query.other_trust
    rows = await pairs.get_pair(connection, vpd, person_id, other_id, other_vpd)
    return next(iter(await _describe_pairs(connection, facts, vpd, rows, reveal=query.reveal)), None)


async def _describe_pairs(
    connection: AsyncConnection, facts: FactStore, vpd: str, rows: Sequence[Any], *, reveal: bool
) -> list[DuplicatePair]:
    people = {(vpd, member) for row in rows for member in _list_own_ids(row)}
    live_facts = await facts.load_live(connection, people)
    states = {
        member: (await store.get_person(connection, vpd, member) or {}).get("state", "unknown") for _, member in people
    }
    candidates = {
        member: _reveal_candidate(member, state, live_facts.get((vpd, member), ()))
        if reveal
        else DuplicateCandidate(person_id=member, state=state)
        for member, state in states.items()
    }
    return [_describe_pair(row, [candidates[member] for member in _list_own_ids(row)]) for row in rows]


def _describe_pair(row: Row[Any], people: list[DuplicateCandidate]) -> DuplicatePair:
    pair = DuplicatePair(**row._asdict(), people=people)
    if row.other_vpd:
        pair.other_trust = row.other_vpd
    return pair


def _list_own_ids(pair: Row[Any]) -> tuple[str, ...]:
    """Return the records of a pair that the trust may see."""
    return (pair.person_id,) if pair.other_vpd else (pair.person_id, pair.other_person_id)


def _reveal_candidate(person_id: str, state: str, facts: Sequence[Fact]) -> DuplicateCandidate:
    """Return the fields an operator compares, including the first name because twins share the rest."""
    identity = build_identity(facts, END_OF_TIME)
    described = sorted((fact for fact in facts if fact.entity == "person"), key=lambda fact: fact.slice)
    described = described or sorted(facts, key=lambda fact: fact.version.order)
    newest: Mapping[str, Any] = described[-1].data if described else {}
    return DuplicateCandidate(
        person_id=person_id,
        state=state,
        first_name=newest.get("first_name", ""),
        last_name=newest.get("last_name", ""),
        birth_date=identity.birth_date,
        ni_number=identity.ni_number,
    )


def _describe_fact(fact: Fact, *, reveal: bool) -> SourceFact:
    columns = {name: value if reveal or name in _PUBLIC_COLUMNS else MASK for name, value in fact.data.items()}
    return SourceFact(
        entity=fact.entity,
        key=fact.key,
        slice=fact.slice,
        file=fact.version.file,
        line=fact.version.line,
        columns=columns,
    )


async def list_links(connection: AsyncConnection, vpd: str, state: str, limit: int, after: str) -> list[TrustLink]:
    """Return the links of the next ``limit`` people after a person ID, optionally filtered by state."""
    rows = await connection.execute(_LINKS, {"vpd": vpd, "state": state, "limit": limit, "after": after})
    return [
        TrustLink(
            person_id=row.person_id,
            other_trust=row.link["vpd"],
            other_person_id=row.link.get("person_id", ""),
            purpose=row.link["purpose"],
            state=row.link["state"],
            start=row.link.get("start", ""),
            end=row.link.get("end", ""),
            is_host=row.link.get("is_host", False),
            reason=row.reason,
            advice=REMEDIES.get(row.reason, ""),
        )
        for row in rows
    ]


_LINKS: Final = text("""
WITH listed AS (
    SELECT p.person_id, link, '' AS reason FROM people.people p, jsonb_array_elements(p.person -> 'links') AS link
    WHERE p.vpd = :vpd AND link ->> 'purpose' <> 'duplicate'
    UNION ALL
    SELECT person_id,
        jsonb_build_object('vpd', employer_vpd, 'purpose', 'placement', 'state', 'unlinked', 'is_host', true), reason
    FROM people.unlinked_placements WHERE vpd = :vpd
), numbered AS (
    SELECT *, dense_rank() OVER (ORDER BY person_id) AS number FROM listed
    WHERE person_id > :after AND CAST(:state AS text) IN ('', link ->> 'state')
)
SELECT person_id, link, reason FROM numbered WHERE number <= :limit
ORDER BY person_id, link ->> 'vpd', link ->> 'person_id', link ->> 'purpose'
""")
