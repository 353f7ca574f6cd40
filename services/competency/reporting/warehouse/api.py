"""The routes that give the console a trust's requirements, training and closed months for its tables."""

import asyncio
from itertools import chain

from fastapi import APIRouter

from services.competency.reporting.compliance.store.month_ends import MonthEnd, load_month_ends
from services.competency.reporting.warehouse import nights, store
from services.competency.reporting.warehouse.months import describe_month
from services.competency.reporting.warehouse.requirement_rows import list_remainder
from shared.contracts.attention.answers import PeopleRequest
from shared.contracts.warehouse import sources as contract
from shared.contracts.warehouse.tables import TableSet
from shared.db.engine import Connection
from shared.errors import DecisionError
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle
from shared.warehouse.packing import pack, to_text, unpack
from shared.warehouse.tables import RequirementRow


def add_source_routes(router: APIRouter, context: Context) -> None:
    """Add the routes."""
    reader, config, clock = context.reader, context.config, context.clock

    @handle(router, contract.GET_COMPLIANCE_CHANGES)
    async def get_changes(vpd: Vpd, body: contract.KnownStamps) -> contract.ComplianceChanges:
        """Show whose requirements or training may have changed."""
        async with reader.trust(vpd, snapshot=True) as connection:
            return await nights.find_changes(connection, vpd, config, clock.today(), body.stamps)

    @handle(router, contract.LIST_TRAINING)
    async def list_training(vpd: Vpd, body: PeopleRequest) -> dict[str, list[contract.ListedTraining]]:
        """List some people's training."""
        async with reader.trust(vpd, snapshot=True) as connection:
            return await nights.list_training(connection, vpd, config, clock.today(), body.person_ids)

    @handle(router, contract.LIST_MONTH_SETS)
    async def list_month_sets(vpd: Vpd) -> list[TableSet]:
        """List the closed months, the newest first."""
        async with reader.trust(vpd) as connection:
            return [describe_month(month) for month in await store.list_closed_months(connection, vpd)]

    @handle(router, contract.LIST_MONTH_PEOPLE)
    async def list_month_people(vpd: Vpd, query: contract.MonthPeopleQuery) -> list[str]:
        """List who has rows in a month's table."""
        async with reader.trust(vpd) as connection:
            month = await _require_month(connection, vpd, query)
            return await store.list_month_people(connection, vpd, month, query.table)

    @handle(router, contract.GET_MONTH_ROWS)
    async def get_month_rows(vpd: Vpd, body: contract.MonthRowsRequest) -> contract.PackedRows:
        """Show some people's rows in a month's table."""
        async with reader.trust(vpd) as connection:
            month = await _require_month(connection, vpd, body)
            return to_text(await store.load_month_rows(connection, vpd, month, body.table, body.person_ids))

    @handle(router, contract.GET_MONTH_REMAINDER)
    async def get_month_remainder(vpd: Vpd, query: contract.MonthPeopleQuery) -> contract.PackedRows:
        """Show the requirements that a month's figures count and no person's rows have, under an empty person ID."""
        async with reader.trust(vpd, snapshot=True) as connection:
            month = await _require_month(connection, vpd, query)
            (figures,) = await load_month_ends(connection, vpd, month.day, month.day)
            packed = await store.load_month_rows(connection, vpd, month, "requirements")
        return to_text({"": await asyncio.to_thread(_pack_remainder, figures, packed)})


async def _require_month(connection: Connection, vpd: str, query: contract.MonthPeopleQuery) -> store.ClosedMonth:
    for month in await store.list_closed_months(connection, vpd, query.day):
        if describe_month(month).version == query.version:
            return month
    raise DecisionError("the month has just been restated. Fetch its tables again")


def _pack_remainder(figures: MonthEnd, packed: dict[str, bytes]) -> bytes:
    rows = chain.from_iterable(unpack(RequirementRow, content) for content in packed.values())
    return pack(list_remainder(figures.decode(), rows))
