"""The route with which a service reports what an erasure would delete, and what stands in its way."""

from collections.abc import Awaitable, Callable, Sequence

from fastapi import APIRouter
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.contracts.staff import erasure as contract
from shared.db.engine import TrustReader
from shared.platform.erasure.findings import Findings
from shared.platform.service.routing import Vpd, handle
from shared.platform.subject_access import DataSubject, PersonalDataTable, count_rows

Inspect = Callable[[AsyncConnection, DataSubject], Awaitable[Findings]]


def add_erasure_route(
    router: APIRouter, reader: TrustReader, tables: Sequence[PersonalDataTable], inspections: Sequence[Inspect]
) -> None:
    """Add the route to a service's router."""

    @handle(router, contract.CHECK_ERASURE, tags=["erasure"])
    async def check_erasure(vpd: Vpd, query: contract.PeopleQuery) -> contract.ServiceCheck:
        """Count the rows that erasing these people would delete here, and give any reason not to erase them yet."""
        subject = DataSubject(vpd, tuple(query.person_ids))
        async with reader.trust(vpd) as connection:
            rows = await count_rows(connection, subject, tables)
            findings = Findings()
            for inspect in inspections:
                findings.add(await inspect(connection, subject))
        return contract.ServiceCheck(
            rows=rows, refusals=findings.refusals, waits=findings.waits, remains=findings.remains
        )
