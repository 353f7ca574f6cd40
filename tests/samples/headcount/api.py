"""The feature's route."""

from fastapi import APIRouter

from services.people import store
from shared.contracts.base import Counts
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle

from . import contract


def add_routes(router: APIRouter, reader: TrustReader) -> None:
    """Add the route."""

    @handle(router, contract.GET_HEADCOUNT)
    async def get_headcount(vpd: Vpd) -> Counts:
        """Count the trust's people now."""
        async with reader.trust(vpd) as connection:
            return await store.count_by_state(connection, vpd)
