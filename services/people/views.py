"""Operator views of people. Names, e-mail addresses, birth dates and NI numbers are masked unless requested."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from sqlalchemy import Row
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people import store
from services.people.derivation.slices import END_OF_TIME
from services.people.duplicates import pairs
from services.people.duplicates.rules import build_identity
from shared.db.facts import FactStore
from shared.facts import Fact

MASK: Final = "***"

_PUBLIC_COLUMNS: Final = frozenset(
    {
        "person_id", "assignment_id", "effective_start", "effective_end", "system_person_type", "employee_number",
        "applicant_number", "hire_date", "actual_termination_date", "assignment_type", "assignment_number",
        "user_assignment_status", "system_assignment_status", "primary_assignment", "position_id", "organisation_id",
        "assignment_category", "payroll_name", "reference", "kind", "start", "end", "employer_vpd",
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
) -> dict[str, Any] | None:
    """Return a derived person with their source facts, or None."""
    derived = await store.get_person(connection, vpd, person_id)
    if derived is None:
        return None
    live_facts = (await facts.load_live(connection, [(vpd, person_id)])).get((vpd, person_id), [])
    groups = await pairs.load_duplicate_groups(connection, [(vpd, person_id)])
    masked = {name: MASK for name in _MASKED if derived.get(name) and not reveal}
    return {
        **derived,
        **masked,
        "same_human": [member for member in groups.get((vpd, person_id), ()) if member != person_id],
        "facts": [_fact_json(fact, reveal=reveal) for fact in live_facts],
    }


async def search_people(connection: AsyncConnection, vpd: str, text: str) -> list[dict[str, Any]]:
    """Return people with this person ID or employee number."""
    ids = {text, *await store.find_by_employee_number(connection, vpd, text)}
    matches = [await store.get_person(connection, vpd, person_id) for person_id in sorted(ids)]
    fields = ("person_id", "state", "employee_number", "hire_date", "termination_date", "same_as")
    return [{name: match[name] for name in fields if name in match} for match in matches if match]


async def list_duplicates(
    connection: AsyncConnection, facts: FactStore, vpd: str, state: str, limit: int, *, reveal: bool, after: str = ""
) -> list[dict[str, Any]]:
    """Return a page of suspected duplicates. Personal values are included only with ``reveal``.

    The cursor is ``<person ID>~<other person ID>`` of the last pair, followed by ``~<other trust>`` if it has one.
    """
    person_id, other_id, other_vpd, *_ = *after.split("~"), "", ""
    rows = await pairs.list_pairs(connection, vpd, state, limit, (person_id, other_id, other_vpd))
    return await _describe_pairs(connection, facts, vpd, rows, reveal=reveal)


async def get_duplicate(
    connection: AsyncConnection,
    facts: FactStore,
    vpd: str,
    person_id: str,
    other_id: str,
    *,
    reveal: bool,
    other_vpd: str = "",
) -> dict[str, Any] | None:
    """Return one pair, or None if it was never suspected or decided."""
    rows = await pairs.get_pair(connection, vpd, person_id, other_id, other_vpd)
    return next(iter(await _describe_pairs(connection, facts, vpd, rows, reveal=reveal)), None)


async def _describe_pairs(
    connection: AsyncConnection, facts: FactStore, vpd: str, rows: Sequence[Any], *, reveal: bool
) -> list[dict[str, Any]]:
    people = {(vpd, member) for row in rows for member in _list_own_ids(row)}
    live_facts = await facts.load_live(connection, people)
    states = {
        member: (await store.get_person(connection, vpd, member) or {}).get("state", "unknown") for _, member in people
    }
    return [
        {
            "person_id": row.person_id,
            "other_person_id": row.other_person_id,
            "state": row.state,
            "agree": row.agree,
            "who": row.who,
            "why": row.why,
            "decided_at": row.decided_at.isoformat() if row.decided_at else None,
            "people": [
                {"person_id": member, "state": states[member]}
                | (_comparison_fields(live_facts.get((vpd, member), ())) if reveal else {})
                for member in _list_own_ids(row)
            ],
        }
        | ({"other_trust": row.other_vpd} if row.other_vpd else {})
        for row in rows
    ]


def _list_own_ids(pair: Row[Any]) -> tuple[str, ...]:
    """Return the records of a pair that the trust may see."""
    return (pair.person_id,) if pair.other_vpd else (pair.person_id, pair.other_person_id)


def _comparison_fields(facts: Sequence[Fact]) -> dict[str, Any]:
    """Return the fields an operator compares, including the first name because twins share the rest."""
    identity = build_identity(facts, END_OF_TIME)
    described = sorted((fact for fact in facts if fact.entity in ("person", "non_staff")), key=lambda fact: fact.slice)
    newest: Mapping[str, Any] = described[-1].data if described else {}
    return {
        "first_name": newest.get("first_name", ""),
        "last_name": newest.get("last_name", ""),
        "birth_date": identity.birth_date,
        "ni_number": identity.ni_number,
    }


def _fact_json(fact: Fact, *, reveal: bool) -> dict[str, Any]:
    columns = {name: value if reveal or name in _PUBLIC_COLUMNS else MASK for name, value in fact.data.items()}
    return {
        "entity": fact.entity,
        "key": fact.key,
        "slice": fact.slice,
        "file": fact.version.file,
        "line": fact.version.line,
        "columns": columns,
    }
