"""Finds a trust's sets of tables, and reads a table a page of people at a time."""

import asyncio
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from datetime import date, timedelta
from typing import NamedTuple

from msgspec.structs import astuple

from services.console.warehouse import store
from services.console.warehouse.drafts import iter_pages
from services.console.warehouse.store import StoredSet
from shared.contracts.warehouse import sources
from shared.contracts.warehouse.tables import TableSet
from shared.db.engine import TrustReader
from shared.errors import DecisionError
from shared.formats.spreadsheets import write_csv
from shared.network.service_client import ServiceClient
from shared.warehouse.packing import from_text, make_stamp, unpack
from shared.warehouse.tables import MONTH_TABLES, TABLES, PostRow, TableName


class OfferedSet(NamedTuple):
    """A set, and where its tables are. A month has those of ``MONTH_TABLES`` in ``month``, and others in ``night``."""

    description: TableSet
    night: StoredSet | None
    month: TableSet | None = None


def offer_nights(stored: Sequence[StoredSet], today: date) -> list[OfferedSet]:
    """Return the sets of the nights that can be fetched, in the same order."""
    return [OfferedSet(_describe_night(night), night) for night in stored if night.day >= store.get_oldest_night(today)]


def offer_month(month: TableSet, stored: Sequence[StoredSet]) -> OfferedSet:
    """Return a closed month's set, with the other tables of the first night after it if that is stored."""
    last_day = month.day + timedelta(days=store.LAST_DAY_AFTER_MONTH)
    night = next((night for night in reversed(stored) if month.day < night.day <= last_day), None)
    if night is None:
        return OfferedSet(month, None, month)
    tables = [name for name in TABLES if name in month.tables or name not in MONTH_TABLES]
    version = make_stamp((month.version, night.version))
    joined = {"tables": tables, "version": version, "made_at": max(month.made_at, night.made_at)}
    return OfferedSet(month.model_copy(update=joined), night, month)


def _describe_night(night: StoredSet) -> TableSet:
    return TableSet(
        id=night.day.isoformat(),
        kind="night",
        day=night.day,
        made_at=night.made_at,
        version=night.version,
        verified=not night.doubts,
        notes=night.doubts,
        tables=list(TABLES),
    )


class NightTable(NamedTuple):
    """A table of a night's set."""

    reader: TrustReader
    vpd: str
    name: TableName
    night: StoredSet

    async def list_people(self) -> list[str]:
        """Return who has rows in it."""
        async with self.reader.trust(self.vpd) as connection:
            return await store.list_people(connection, self.vpd, self.name, self.night.day)

    async def iter_packed(self, person_ids: Sequence[str]) -> AsyncIterator[Mapping[str, bytes]]:
        """Yield pages of packed rows. A slow reader holds no connection. Raises DecisionError if the set changes."""
        for page in iter_pages(person_ids):
            async with self.reader.trust(self.vpd) as connection:
                packed = await store.load_rows(connection, self.vpd, self.name, self.night.day, page)
            yield packed
        async with self.reader.trust(self.vpd) as connection:
            if self.night not in await store.list_sets(connection, self.vpd):
                raise DecisionError("the set has just been made again. Fetch its tables again")


class MonthTable(NamedTuple):
    """A table that was counted with a closed month. Its methods raise ServiceError."""

    client: ServiceClient
    vpd: str
    name: TableName
    month: TableSet

    async def list_people(self) -> list[str]:
        """Return who has rows in it."""
        operation = sources.LIST_MONTH_PEOPLE.at(self.vpd)
        return await self.client.call(operation, day=self.month.day, version=self.month.version, table=self.name)

    async def iter_packed(self, person_ids: Sequence[str]) -> AsyncIterator[Mapping[str, bytes]]:
        """Yield pages of packed rows, and then the requirements that belong to nobody."""
        day, version = self.month.day, self.month.version
        for page in iter_pages(person_ids):
            operation = sources.GET_MONTH_ROWS.at(self.vpd)
            sent = await self.client.call(operation, day=day, version=version, table=self.name, person_ids=page)
            yield from_text(sent)
        if self.name == "requirements":
            remainder = sources.GET_MONTH_REMAINDER.at(self.vpd)
            yield from_text(await self.client.call(remainder, day=day, version=version, table=self.name))


async def list_managers(posts: NightTable | MonthTable, person_ids: Sequence[str]) -> set[str]:
    """Return the managers whom a table of posts names. They may have no post themselves."""
    managers: set[str] = set()
    async for packed in posts.iter_packed(person_ids):
        managers.update(row.manager_person_id for content in packed.values() for row in unpack(PostRow, content))
    return managers


async def iter_csv(table: NightTable | MonthTable, day: date, person_ids: Sequence[str]) -> AsyncIterator[bytes]:
    """Yield a table as CSV, in parts."""
    yield write_csv([TABLES[table.name].headings])
    async for packed in table.iter_packed(person_ids):
        yield await asyncio.to_thread(write_csv, _iter_cells(table, day.isoformat(), packed), continues=True)


def _iter_cells(table: NightTable | MonthTable, day: str, packed: Mapping[str, bytes]) -> Iterator[list[object]]:
    for person_id, content in sorted(packed.items()):
        for row in unpack(TABLES[table.name].row, content):
            values = (str(value).lower() if isinstance(value, bool) else value for value in astuple(row))
            yield [table.vpd, day, person_id, *values]
