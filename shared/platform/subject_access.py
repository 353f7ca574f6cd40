"""Everything that a service stores about one person, for the subject access export and for erasure.

Each service lists its tables with personal data and how to find a person's rows in them. A test compares that list with
the schema, so that a new table cannot be forgotten. Values are not masked: the caller authorises and audits access.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any, Final

import msgspec
from sqlalchemy import ColumnElement, Table, select
from sqlalchemy.ext.asyncio import AsyncConnection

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

    def matches(self, subject: DataSubject) -> ColumnElement[bool]:
        """Return the condition for the subject's rows, within their trust."""
        return (self.table.c.vpd == subject.vpd) & self.condition(subject)


def by_person(table: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Return a filter that selects a table's rows by person ID."""
    return lambda subject: one_of(table.c.person_id, subject.person_ids)


def by_owner(facts: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Find facts by the person they belong to."""
    return lambda subject: one_of(facts.c.owner, subject.person_ids)


def by_deleted_key(deletions: Table, facts: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Return a filter that selects deletions of the person or of any of their facts."""

    def condition(subject: DataSubject) -> ColumnElement[bool]:
        keys = select(facts.c.key).where(facts.c.vpd == subject.vpd, one_of(facts.c.owner, subject.person_ids))
        return deletions.c.key.in_(keys) | (one_of(deletions.c.key, subject.person_ids))

    return condition


def by_idnumber(table: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Find rows by the person's LMS idnumber."""
    return lambda subject: one_of(table.c.user_idnumber, subject.idnumbers)


async def export_sections(
    connection: AsyncConnection, vpd: str, person_id: str, tables: Sequence[PersonalDataTable]
) -> list[dict[str, Any]]:
    """Return ``name``, ``about``, ``kept`` and ``rows`` for each table that has rows about the person."""
    subject, sections = DataSubject(vpd, (person_id,)), []
    for source in tables:
        table = source.table
        columns = [column for column in table.c if column.name not in ("vpd", *source.excluded_columns)]
        query = select(*columns).where(source.matches(subject)).order_by(*table.primary_key.columns)
        rows = [_row_to_json(dict(row)) for row in (await connection.execute(query)).mappings()]
        if rows:
            sections.append({"name": table.name, "about": source.description, "kept": source.retention, "rows": rows})
    return sections


def _row_to_json(row: Mapping[str, Any]) -> dict[str, Any]:
    return {name: _value_to_json(value) for name, value in row.items()}


def _value_to_json(value: Any) -> Any:  # noqa: ANN401 - a column's value, as JSON
    if isinstance(value, datetime | date):
        return value.isoformat()
    if isinstance(value, bytes | memoryview):
        return bytes(value).hex()
    return msgspec.to_builtins(value)
