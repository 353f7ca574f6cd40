"""The routes with which the console finds out whom it may erase."""

from fastapi import APIRouter
from sqlalchemy import distinct, func, select
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.people.erasure import records
from services.people.erasure.action import is_managed_by
from services.people.schema import FACTS, LINKS
from services.people.store import count_by_state
from services.people.subject_access import PERSONAL_DATA
from shared.common.clock import Clock
from shared.contracts.staff import erasure as contract
from shared.db.conditions import one_of
from shared.db.engine import TrustReader
from shared.platform.erasure.api import add_erasure_route
from shared.platform.erasure.findings import Findings
from shared.platform.service.routing import Vpd, handle
from shared.platform.subject_access import DataSubject


def add_erasure_routes(router: APIRouter, reader: TrustReader, engine: AsyncEngine, clock: Clock) -> APIRouter:
    """Add the routes to a router, and return it."""

    @handle(router, contract.GET_RECORDS, tags=["erasure"])
    async def get_records(vpd: Vpd, query: contract.PersonQuery) -> contract.PersonRecords:
        """List all of a person's records in the trust, and say whether they have ended."""
        async with reader.trust(vpd) as connection:
            person_id = await records.resolve_spelling(connection, vpd, query.person_id)
            return (await records.load_people(connection, vpd, [person_id], clock.today()))[person_id]

    @handle(router, contract.LIST_EXPIRED, tags=["erasure"])
    async def list_expired(vpd: Vpd, query: contract.ExpiredQuery) -> contract.ExpiredPeople:
        """List the leavers and withdrawn applicants whose records all ended before the given days."""
        async with reader.trust(vpd) as connection:
            people, cursor = await records.list_expired(connection, vpd, query, clock.today())
            stored = 0 if query.after else sum((await count_by_state(connection, vpd)).values())
        return contract.ExpiredPeople(people=people, next=cursor, stored=stored)

    @handle(router, contract.LIST_RESTORED, tags=["erasure"])
    async def list_restored(vpd: Vpd, query: contract.RestoredQuery) -> contract.RestoredPeople:
        """List the stored people whom the record of erasures lists, as happens after a database has been restored."""
        async with engine.connect() as connection:  # a trust's reader cannot see the shared schema
            return await records.list_restored(connection, vpd, query.after, clock.today())

    return add_erasure_route(router, reader, PERSONAL_DATA, _inspect)


async def _inspect(connection: AsyncConnection, subject: DataSubject) -> Findings:
    findings = Findings()
    if count := await connection.scalar(select(func.count(distinct(FACTS.c.owner))).where(is_managed_by(subject))):
        findings.remains.append(
            f"The person ID, as the manager in other people's assignments (people: {count}), until ESR changes them."
        )
    linked = select(LINKS.c.other_vpd).where(
        LINKS.c.vpd == subject.vpd, one_of(LINKS.c.person_id, subject.person_ids), LINKS.c.state == "same"
    )
    findings.remains += [
        f"Trust {vpd}'s own record of the person, with the training shared with it. Ask that trust to erase it."
        for vpd in sorted(set(await connection.scalars(linked)))
    ]
    return findings
