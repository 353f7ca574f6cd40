"""Subject access export: everything that a service stores about one person.

Each service lists its tables with personal data and how to find a person's rows in them. A test compares that list with
the schema, so that a new table cannot be forgotten. Values are not masked: the caller authorises and audits access.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Annotated, Any, Final

import msgspec
from fastapi import APIRouter, Path
from sqlalchemy import ColumnElement, Table, select
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.contracts import common
from shared.db.engine import Reader
from shared.service.routing import Vpd, handle

PersonId = Annotated[str, Path(min_length=1, max_length=60, pattern=r"^[^\x00]+$")]

FOR_EVER: Final = "until the owner of the database deletes it; the bridge forgets nobody by itself"
"""The retention of most data."""
WHILE_TRUE: Final = "while it is so; replaced when something newer is known"
"""The retention of derived data."""


@dataclass(frozen=True, slots=True)
class Who:
    """The person whose data is exported."""

    vpd: str
    person_id: str

    @property
    def idnumber(self) -> str:
        """The person's idnumber in the LMS."""
        return f"{self.vpd}-{self.person_id}"


@dataclass(frozen=True, slots=True)
class Held:
    """A table with personal data. ``excluded_columns`` are about other people, or purely technical."""

    table: Table
    about: str
    """The table's content in plain words."""
    kept: str
    mine: Callable[[Who], ColumnElement[bool]]
    """Selects a person's rows."""
    without: tuple[str, ...] = ()


def by_person(table: Table) -> Callable[[Who], ColumnElement[bool]]:
    """Find rows by the person's id."""
    return lambda who: table.c.person_id == who.person_id


def by_owner(facts: Table) -> Callable[[Who], ColumnElement[bool]]:
    """Find facts by the person they belong to."""
    return lambda who: facts.c.owner == who.person_id


def by_deleted_key(deletions: Table, facts: Table) -> Callable[[Who], ColumnElement[bool]]:
    """Find deletions of facts that are about the person, or of the person."""

    def mine(who: Who) -> ColumnElement[bool]:
        keys = select(facts.c.key).where(facts.c.vpd == who.vpd, facts.c.owner == who.person_id)
        return deletions.c.key.in_(keys) | (deletions.c.key == who.person_id)

    return mine


def by_idnumber(table: Table) -> Callable[[Who], ColumnElement[bool]]:
    """Find rows by the person's LMS idnumber."""
    return lambda who: table.c.user_idnumber == who.idnumber


async def sections(connection: AsyncConnection, vpd: str, person_id: str, held: Sequence[Held]) -> list[dict[str, Any]]:
    """Return ``name``, ``about``, ``kept`` and ``rows`` for each table that has rows about the person."""
    who, found = Who(vpd, person_id), []
    for one in held:
        table = one.table
        columns = [column for column in table.c if column.name not in ("vpd", *one.without)]
        query = select(*columns).where(table.c.vpd == vpd, one.mine(who)).order_by(*table.primary_key.columns)
        rows = [_plain(dict(row)) for row in (await connection.execute(query)).mappings()]
        if rows:
            found.append({"name": table.name, "about": one.about, "kept": one.kept, "rows": rows})
    return found


def with_file(router: APIRouter, service: str, reader: Reader, held: Sequence[Held]) -> APIRouter:
    """Return a service's routes plus the subject access export."""
    both = APIRouter()
    both.include_router(router)

    @handle(both, common.GET_PERSONAL_DATA, tags=["one person's file"])
    async def get_personal_data(vpd: Vpd, person_id: PersonId) -> dict[str, Any]:
        """Export everything that this service stores about a person, unmasked. Empty tables are left out."""
        async with reader.trust(vpd) as connection:
            return {"service": service, "sections": await sections(connection, vpd, person_id, held)}

    return both


def _plain(row: Mapping[str, Any]) -> dict[str, Any]:
    return {name: _value(value) for name, value in row.items()}


def _value(value: Any) -> Any:  # noqa: ANN401 - a column's value, as JSON
    if isinstance(value, datetime | date):
        return value.isoformat()
    if isinstance(value, bytes | memoryview):
        return bytes(value).hex()
    return msgspec.to_builtins(value)
