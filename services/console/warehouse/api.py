"""HTTP API of a trust's tables and feed."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from fastapi import APIRouter, HTTPException, Response
from fastapi.responses import JSONResponse, StreamingResponse
from sqlalchemy import Row

from services.console.warehouse import feed_store, reading, store
from services.console.warehouse.reading import MonthTable, NightTable, OfferedSet
from shared.audit.scope import declare_view, note_outcome, note_people
from shared.common.clock import LONDON
from shared.contracts.warehouse import feed
from shared.contracts.warehouse import tables as contract
from shared.contracts.warehouse.sources import LIST_MONTH_SETS
from shared.network.service_client import RefusedError, ServiceError
from shared.platform.service.component import Context
from shared.platform.service.peers import create_peer_client
from shared.platform.service.routing import Vpd, handle, require_trust
from shared.warehouse.tables import MONTH_TABLES, TABLES, TableName

_MONTH: Final = re.compile(r"\d{4}-\d{2}")
_NO_SET: Final = (
    "there is no such set of tables. Give latest, a night of the last 35 days such as 2026-03-31, or a closed month "
    "such as 2026-03. 'esrbridge reports tables list' shows them"
)
_TURNED_OFF: Final = "the trust makes no tables at night. Give it the setting 'warehouse: true'"


class CsvResponse(StreamingResponse):
    """A table."""

    media_type = "text/csv"


class EventBatchResponse(JSONResponse):
    """A list of CloudEvents."""

    media_type = "application/cloudevents-batch+json"


class _Warehouse:
    """Finds what a request asks for. Its methods raise HTTPException."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._client = context.share(create_peer_client)

    async def list_sets(self, vpd: str, *, with_months: bool = True) -> list[OfferedSet]:
        async with self._context.reader.trust(vpd) as connection:
            stored = await store.list_sets(connection, vpd)
        with _reporting_outages():
            months = await self._client.call(LIST_MONTH_SETS.at(vpd)) if with_months else []
        nights = reading.offer_nights(stored, self._context.clock.today())
        return nights + [reading.offer_month(month, stored) for month in months]

    async def find_set(self, vpd: str, set_id: str) -> OfferedSet:
        is_month = bool(_MONTH.fullmatch(set_id))
        for offered in await self.list_sets(vpd, with_months=is_month):
            if set_id in (offered.description.id, contract.LATEST):
                return offered
        trust = require_trust(self._context.config, vpd)
        is_off = not trust.makes_tables(is_embedded=self._context.embedded)
        raise HTTPException(404, _TURNED_OFF if is_off and not is_month else _NO_SET)

    async def serve_table(self, vpd: str, set_id: str, name: TableName, version: str) -> Response:
        description, night, month = await self.find_set(vpd, set_id)
        if version not in ("", description.version):
            raise HTTPException(409, "the set has just been made again. Fetch its tables again")
        table: NightTable | MonthTable
        if month and name in MONTH_TABLES and name in description.tables:
            table = MonthTable(self._client, vpd, name, month)
        elif night and name in description.tables:
            table = NightTable(self._context.reader, vpd, name, night)
        else:
            raise HTTPException(404, f"this month has only these tables: {', '.join(description.tables)}")
        with _reporting_outages():
            person_ids = await table.list_people()
            if name == "posts":
                note_people(await reading.list_managers(table, person_ids))
        declare_view("tables: fetch names" if name == "names" else "tables: fetch", f"{description.id} {name}")
        note_people(person_ids)
        if not person_ids and name not in ("requirements", "tasks"):  # these have rows about nobody too
            note_outcome("nothing found")
        headers = {"Content-Disposition": f'attachment; filename="{name}-{vpd}-{description.id}.csv"'}
        return CsvResponse(reading.iter_csv(table, description.day, person_ids), headers=headers)


def add_warehouse_routes(router: APIRouter, context: Context) -> None:
    """Add the routes."""
    warehouse = _Warehouse(context)

    @handle(router, contract.LIST_TABLE_SETS, tags=["warehouse"])
    async def list_table_sets(vpd: Vpd) -> list[contract.TableSet]:
        """List the sets of tables: the nights and then the closed months, each with the newest first."""
        return [offered.description for offered in await warehouse.list_sets(vpd)]

    @handle(router, contract.GET_TABLE_SET, tags=["warehouse"])
    async def get_table_set(vpd: Vpd, set_id: str) -> contract.TableSet:
        """Show whether a set was verified. ``set_id`` is a day, a month, or ``latest`` for the last night."""
        return (await warehouse.find_set(vpd, set_id)).description

    @handle(router, contract.GET_NAMES, tags=["warehouse"], response_class=CsvResponse)
    async def get_names(vpd: Vpd, set_id: str, query: contract.TableQuery) -> Response:
        """Fetch a set's names as CSV. This is audited."""
        return await warehouse.serve_table(vpd, set_id, "names", query.version)

    @handle(router, contract.GET_TABLE, tags=["warehouse"], response_class=CsvResponse)
    async def get_table(vpd: Vpd, set_id: str, table: str, query: contract.TableQuery) -> Response:
        """Fetch a table as CSV: people, posts, requirements, training, misses or tasks. This is audited."""
        name = next((name for name in TABLES if name == table and name != "names"), None)
        if name is None:
            raise HTTPException(404, f"there is no such table. The tables are {', '.join(TABLES)}")
        return await warehouse.serve_table(vpd, set_id, name, query.version)

    @handle(router, feed.READ_FEED, tags=["warehouse"], response_class=EventBatchResponse)
    async def read_feed(vpd: Vpd, query: feed.FeedQuery) -> list[feed.FeedEvent]:
        """List the events that follow ``after``, the oldest first. Ask again until none come. This is audited."""
        async with context.reader.trust(vpd) as connection:
            stored = await feed_store.list_events(connection, vpd, _read_cursor(query.after), query.limit)
        if stored:
            declare_view("feed: read with names" if query.reveal else "feed: read")
            note_people(post["manager_person_id"] for row in stored for post in row.data["posts"])
        return [_to_cloud_event(row, reveal=query.reveal) for row in stored]


def _read_cursor(after: str) -> int:
    """Refuse a cursor that no event can have had. Its reader would silently miss all that follow."""
    if after and not (after.isdecimal() and feed_store.is_possible(int(after))):
        raise HTTPException(422, "'after' is not the id of an event. Give the last id that you got, or leave it out")
    return int(after or 0)


@contextmanager
def _reporting_outages() -> Iterator[None]:
    try:
        yield
    except RefusedError as error:
        raise HTTPException(error.status, error.detail) from None
    except ServiceError as error:
        raise HTTPException(503, f"{error.sentence}. Try again in a moment") from None


def _to_cloud_event(stored: Row[Any], *, reveal: bool) -> feed.FeedEvent:
    data = {name: value for name, value in stored.data.items() if reveal or name != "names"}
    return feed.FeedEvent(
        specversion="1.0",
        id=str(stored.number),
        source=f"/esrbridge/{stored.vpd}",
        type=stored.type,
        subject=stored.person_id,
        time=stored.at.astimezone(LONDON),
        datacontenttype="application/json",
        data=feed.FeedData(person_id=stored.person_id, **data),
    )
