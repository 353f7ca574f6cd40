"""The route with which each service exports what it stores about a person."""

from collections.abc import Sequence
from datetime import date, datetime
from typing import Any

import msgspec
from fastapi import APIRouter
from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.person_numbers import PersonId
from shared.contracts.administration import common
from shared.contracts.staff.lookup import LIST_HELD, HeldQuery
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle, join_routers
from shared.platform.subject_access import DataSubject, PersonalDataTable, list_held


def add_export_route(
    router: APIRouter, service: str, reader: TrustReader, tables: Sequence[PersonalDataTable]
) -> APIRouter:
    """Return a service's routes plus the subject access export."""
    combined = join_routers(router)

    @handle(combined, common.GET_PERSONAL_DATA, tags=["subject access export"])
    async def get_personal_data(vpd: Vpd, person_id: PersonId) -> common.PersonalData:
        """Export everything that this service stores about a person, unmasked. Empty tables are omitted."""
        async with reader.trust(vpd) as connection:
            return common.PersonalData(
                service=service, sections=await export_sections(connection, DataSubject(vpd, (person_id,)), tables)
            )

    @handle(combined, LIST_HELD, tags=["subject access export"])
    async def list_held_people(vpd: Vpd, body: HeldQuery) -> list[PersonId]:
        """List those of these person IDs about which this service stores anything."""
        async with reader.trust(vpd) as connection:
            return await list_held(connection, vpd, body.person_ids, tables)

    return combined


async def export_sections(
    connection: AsyncConnection, subject: DataSubject, tables: Sequence[PersonalDataTable]
) -> list[common.PersonalDataSection]:
    """Return a section for each table that has rows about the person."""
    sections = []
    for source in tables:
        table = source.table
        columns = [column for column in table.c if column.name not in ("vpd", *source.excluded_columns)]
        query = select(*columns).where(source.matches(subject)).order_by(*table.primary_key.columns)
        rows = [
            {name: _value_to_json(value) for name, value in source.read_row(row._asdict()).items()}
            for row in await connection.execute(query)
        ]
        if rows:
            sections.append(
                common.PersonalDataSection(name=table.name, about=source.description, kept=source.retention, rows=rows)
            )
    return sections


def _value_to_json(value: Any) -> Any:  # noqa: ANN401 - a column's value, as JSON
    if isinstance(value, datetime | date):
        return value.isoformat()
    if isinstance(value, bytes | memoryview):
        return bytes(value).hex()
    return msgspec.to_builtins(value)
