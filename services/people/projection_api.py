"""HTTP API for what a person's present state does not show: other starts, and a past day's staff."""

import msgspec
from fastapi import APIRouter

from services.people.day_staff import POST_FIELDS, list_starts, load_staff_page
from services.people.projection import PersonProjector
from shared.common.clock import Clock
from shared.contracts.reporting import month_ends
from shared.contracts.reporting import starters as contract
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle


def add_projection_routes(
    router: APIRouter, reader: TrustReader, projector: PersonProjector, clock: Clock
) -> APIRouter:
    """Add the routes."""

    @handle(router, contract.LIST_OTHER_STARTS)
    async def list_other_starts(vpd: Vpd, query: contract.OtherStartsQuery) -> list[contract.OtherStart]:
        """List the starts in a period that are future-dated or whose employment has ended, as on the first day."""
        async with reader.trust(vpd) as connection:
            return await list_starts(connection, projector, vpd, query, clock.today())

    @handle(router, month_ends.LIST_STAFF)
    async def list_staff(vpd: Vpd, query: month_ends.StaffQuery) -> month_ends.DayStaff:
        """List the employees and non-staff of a day with their posts, by ESR's effective dates. It has no names."""
        async with reader.trust(vpd) as connection:
            page = await load_staff_page(connection, projector, vpd, query.day, clock.today(), query.after)
        people = [{name: getattr(person.working, name) for name in (*POST_FIELDS, "same_as")} for person in page.people]
        estimated = sum(person.is_estimated for person in page.people)
        return month_ends.DayStaff(people=msgspec.to_builtins(people), estimated=estimated, next=page.next)

    return router
