"""Everything that a service stores about one person, for the subject access export and for erasure.

Each feature lists its tables with personal data and how to find a person's rows in them. A test compares the lists with
the schema, so that a new table cannot be forgotten. Values are not masked: the caller authorises and audits access.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from sqlalchemy import ColumnElement, Table, exists, func, or_, select, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.person_numbers import PersonId
from shared.db.conditions import one_of

KEPT_INDEFINITELY: Final = "until the person is erased, on request or after the trust's retention period"
"""The retention of most data."""
KEPT_WHILE_CURRENT: Final = "while it is current, until newer data replaces it"
"""The retention of derived data."""


@dataclass(frozen=True, slots=True)
class DataSubject:
    """The records of one trust whose data is exported or erased."""

    vpd: str
    person_ids: tuple[str, ...]

    @property
    def idnumbers(self) -> list[str]:
        """Their idnumbers in the LMS."""
        return [f"{self.vpd}-{person_id}" for person_id in self.person_ids]


@dataclass(frozen=True, slots=True)
class PersonalDataTable:
    """A table with personal data. ``excluded_columns`` are about other people, or purely technical."""

    table: Table
    description: str
    """The table's content in plain words."""
    retention: str
    condition: Callable[[DataSubject], ColumnElement[bool]]
    """Selects a person's rows."""
    excluded_columns: tuple[str, ...] = ()
    is_shared: bool = False
    """Whether a row is other people's too. An erasure then keeps it, and the feature's action removes their part."""
    read_row: Callable[[Mapping[str, Any]], Mapping[str, Any]] = dict
    """Makes a row readable for the export, if its values are packed."""

    def matches(self, subject: DataSubject) -> ColumnElement[bool]:
        """Return the condition for the subject's rows, within their trust."""
        return (self.table.c.vpd == subject.vpd) & self.condition(subject)


async def list_held(
    connection: AsyncConnection, vpd: str, person_ids: Sequence[PersonId], tables: Sequence[PersonalDataTable]
) -> list[PersonId]:
    """Return those of the person IDs that have a row in any of the tables."""
    held = []
    for person_id in person_ids:
        subject = DataSubject(vpd, (person_id,))
        if await connection.scalar(select(or_(*(exists().where(table.matches(subject)) for table in tables)))):
            held.append(person_id)
    return held


async def count_rows(
    connection: AsyncConnection, subject: DataSubject, tables: Sequence[PersonalDataTable]
) -> dict[str, int]:
    """Return the number of the subject's rows in each table that has any."""
    counts = [select(func.count()).where(source.matches(subject)).scalar_subquery() for source in tables]
    row = (await connection.execute(select(*counts))).one()
    return {source.table.name: count for source, count in zip(tables, row, strict=True) if count}


def by_person(table: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Return a filter that selects a table's rows by person ID."""
    return lambda subject: one_of(table.c.person_id, subject.person_ids)


def by_owner(facts: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Find facts by the person they belong to."""
    return lambda subject: one_of(facts.c.owner, subject.person_ids)


def by_deleted_key(deletions: Table, facts: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Return a filter that selects deletions of the person or of any of their facts."""

    def condition(subject: DataSubject) -> ColumnElement[bool]:
        own = select(facts.c.entity, facts.c.key).where(
            facts.c.vpd == subject.vpd, one_of(facts.c.owner, subject.person_ids)
        )
        # An assignment's or another record's key can have the same digits as someone's person ID.
        is_person = (deletions.c.entity == "person") & one_of(deletions.c.key, subject.person_ids)
        return tuple_(deletions.c.entity, deletions.c.key).in_(own) | is_person

    return condition


def by_idnumber(table: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Find rows by the person's LMS idnumber."""
    return lambda subject: one_of(table.c.user_idnumber, subject.idnumbers)


def by_lms_account(table: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Find a person's rows, and those of their LMS accounts from a time when they were linked to nobody."""

    def condition(subject: DataSubject) -> ColumnElement[bool]:
        own = table.alias()
        user_ids = select(own.c.user_id).where(own.c.vpd == subject.vpd, one_of(own.c.person_id, subject.person_ids))
        return table.c.user_id.in_(user_ids) & one_of(table.c.person_id, (*subject.person_ids, ""))

    return condition
