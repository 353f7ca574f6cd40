"""Queries for whose a number is, and for the numbers that people have had."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from sqlalchemy import ColumnElement, Select, func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.schema import FACTS, PEOPLE
from shared.common.person_numbers import EmployeeNumber, Number, NumberKind, PersonId, hash_number, read_owner
from shared.contracts.staff.lookup import PersonNumbers
from shared.db.conditions import one_of
from shared.platform.erasure.rules import describe_identity

_FIELDS: Final = {
    NumberKind.EMPLOYEE: "employee_number",
    NumberKind.APPLICANT: "applicant_number",
    NumberKind.ASSIGNMENT: "assignment_number",
}
# A placement's employee number is the employer's, and may be someone else's in this trust.
_HAS_OWN_NUMBERS: Final = (FACTS.c.entity != "non_staff") & (FACTS.c.owner != "")


async def find_holders(connection: AsyncConnection, vpd: str, number: Number) -> list[PersonId]:
    """Return the records that have a number, or have had it."""
    if number.kind is NumberKind.PERSON_ID:
        return await _find_person_id(connection, vpd, number)
    if number.kind not in _FIELDS or not any(map(str.isdigit, number.value)):
        return []
    has_number = _fold(FACTS.c.data[_FIELDS[number.kind]].astext) == number.folded
    query = select(FACTS.c.owner).distinct().where(FACTS.c.vpd == vpd, _HAS_OWN_NUMBERS, has_number)
    holders = set(await connection.scalars(query))
    if number.kind is NumberKind.EMPLOYEE:
        is_current = (PEOPLE.c.vpd == vpd) & (_fold(PEOPLE.c.employee_number) == number.folded)
        holders.update(await connection.scalars(select(PEOPLE.c.person_id).where(is_current)))
        former = _select_former(vpd).subquery()
        holders.update(
            await connection.scalars(select(former.c.person_id).where(_fold(former.c.number) == number.folded))
        )
    return sorted(holders)


async def find_by_hash(connection: AsyncConnection, vpd: str, key: bytes, person_hash: str) -> list[PersonId]:
    """Return the record whose person ID has this keyed hash, if there is one."""
    person_ids = await connection.scalars(select(PEOPLE.c.person_id).where(PEOPLE.c.vpd == vpd))
    return [person_id for person_id in person_ids if hash_number(key, vpd, read_owner(person_id)) == person_hash]


async def _find_person_id(connection: AsyncConnection, vpd: str, number: Number) -> list[PersonId]:
    """Return the record with exactly this ID, or else those whose ID it is a spelling of."""
    in_trust = select(PEOPLE.c.person_id).where(PEOPLE.c.vpd == vpd)
    exact = list(await connection.scalars(in_trust.where(PEOPLE.c.person_id == number.value)))
    return exact or sorted(await connection.scalars(in_trust.where(_fold(PEOPLE.c.person_id) == number.folded)))


def _select_former(vpd: str) -> Select[str, str]:
    number = func.unnest(PEOPLE.c.former_numbers).label("number")
    return select(PEOPLE.c.person_id, number).where(PEOPLE.c.vpd == vpd, PEOPLE.c.former_numbers.is_not(None))


def _fold(column: ColumnElement[str]) -> ColumnElement[str]:
    return func.ltrim(func.lower(func.replace(column, " ", "")), "0")


async def load_numbers(connection: AsyncConnection, vpd: str, groups: Sequence[Sequence[str]]) -> list[PersonNumbers]:
    """Return the numbers of each group of merged records. Deleted records count, because their traces remain."""
    person_ids = {person_id for group in groups for person_id in group}
    query = select(FACTS.c.owner, FACTS.c.entity, FACTS.c.data).where(
        FACTS.c.vpd == vpd, one_of(FACTS.c.owner, person_ids)
    )
    oldest_first = query.order_by(FACTS.c.data["effective_start"].astext, FACTS.c.file_no)
    numbers: dict[str, set[Number]] = defaultdict(set)
    identities: dict[str, str] = {}
    for owner, entity, data in await connection.execute(oldest_first):
        if entity in ("person", "non_staff") and (identity := describe_identity(owner, data)):
            identities[owner] = identity
        if entity != "non_staff":
            numbers[owner].update(Number(kind, data[name]) for kind, name in _FIELDS.items() if data.get(name))
    for owner, former in await connection.execute(_select_former(vpd).where(one_of(PEOPLE.c.person_id, person_ids))):
        numbers[owner].add(Number(NumberKind.EMPLOYEE, former))
    holders = await _load_current_holders(connection, vpd, {number for own in numbers.values() for number in own})
    described = []
    for group in groups:
        had = {number for person_id in group for number in numbers[person_id]}
        own = {number for number in had if holders.get(number, set()) <= set(group)}
        described.append(_describe(group, own, identities))
    return described


async def _load_current_holders(
    connection: AsyncConnection, vpd: str, numbers: Collection[Number]
) -> dict[Number, set[str]]:
    """Return who has each of the employee numbers among these today."""
    query = select(PEOPLE.c.employee_number, PEOPLE.c.person_id).where(
        PEOPLE.c.vpd == vpd,
        PEOPLE.c.employee_number != "",
        one_of(PEOPLE.c.employee_number, _list_values(numbers, NumberKind.EMPLOYEE)),
    )
    holders: dict[Number, set[str]] = defaultdict(set)
    for number, person_id in await connection.execute(query):
        holders[Number(NumberKind.EMPLOYEE, number)].add(person_id)
    return holders


def _describe(group: Sequence[str], numbers: Collection[Number], identities: Mapping[str, str]) -> PersonNumbers:
    return PersonNumbers(
        person_ids=[PersonId(person_id) for person_id in group],
        employee_numbers=[EmployeeNumber(number) for number in _list_values(numbers, NumberKind.EMPLOYEE)],
        applicant_numbers=_list_values(numbers, NumberKind.APPLICANT),
        assignment_numbers=_list_values(numbers, NumberKind.ASSIGNMENT),
        identities={person_id: identities.get(person_id, "") for person_id in group},
    )


def _list_values(numbers: Collection[Number], kind: NumberKind) -> list[str]:
    return sorted(number.value for number in numbers if number.kind is kind)
