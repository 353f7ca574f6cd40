"""The routes with which the console finds out whom it may erase."""

from fastapi import APIRouter
from sqlalchemy.ext.asyncio import AsyncEngine

from services.people.erasure import records
from services.people.erasure.details import load_details
from services.people.store import count_by_state
from shared.common.clock import Clock
from shared.contracts.staff import erasure as contract
from shared.db.engine import TrustReader
from shared.platform.erasure.mentions import Mentions
from shared.platform.service.routing import Vpd, handle


def add_erasure_routes(router: APIRouter, reader: TrustReader, engine: AsyncEngine, clock: Clock) -> None:
    """Add the routes to a router."""

    @handle(router, contract.GET_RECORDS, tags=["erasure"])
    async def get_records(vpd: Vpd, query: contract.PersonQuery) -> contract.PersonRecords:
        """List all of a person's records in the trust, and say whether they have ended."""
        async with reader.trust(vpd) as connection:
            return (await records.load_people(connection, vpd, [query.person_id], clock.today()))[query.person_id]

    @handle(router, contract.CHECK_REASON, tags=["erasure"])
    async def check_reason(vpd: Vpd, body: contract.ReasonQuery) -> contract.ReasonCheck:
        """Say whether the reason for an erasure mentions its person. It is a POST, so that no name is in a URL."""
        async with reader.trust(vpd) as connection:
            details = await load_details(connection, vpd, body.person_ids)
        # A script may well quote the person ID. The erasure removes it from the reason.
        mentions = Mentions({**record, "person_id": ""} for stored in details.values() for record in stored)
        return contract.ReasonCheck(mentions_person=mentions.redact(body.text) != body.text)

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
