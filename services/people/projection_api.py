"""HTTP API for the starts that a person's present state does not show."""

from fastapi import APIRouter

from services.people.day_staff import list_starts
from services.people.projection import PersonProjector
from shared.common.clock import Clock
from shared.contracts.reporting import starters as contract
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle


def add_projection_routes(router: APIRouter, reader: TrustReader, projector: PersonProjector, clock: Clock) -> None:
    """Add the routes."""

    @handle(router, contract.LIST_OTHER_STARTS)
    async def list_other_starts(vpd: Vpd, query: contract.OtherStartsQuery) -> list[contract.OtherStart]:
        """List the starts in a period that are future-dated or whose employment has ended, as on the first day."""
        async with reader.trust(vpd) as connection:
            return await list_starts(connection, projector, vpd, query, clock.today())
