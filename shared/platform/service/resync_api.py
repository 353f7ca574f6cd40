"""The resync routes, which are the same in every service that publishes events."""

from fastapi import APIRouter

from shared.common.json_types import Json
from shared.contracts import common
from shared.contracts.base import Reason
from shared.db.engine import TrustReader
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.service.routing import Vpd, handle


def make_resync_router(republisher: StateRepublisher, reader: TrustReader) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["resync"])

    @handle(router, common.GET_RESYNC)
    async def get_resync(vpd: Vpd) -> list[Json]:
        """List the parts of a trust's state that have not been republished yet."""
        async with reader.trust(vpd) as connection:
            return await republisher.list_pending(connection, vpd)

    @handle(router, common.START_RESYNC)
    async def start_resync(vpd: Vpd, body: Reason) -> list[Json]:
        """Republish this service's whole state for a trust."""
        return await republisher.request(vpd, body.who, body.why)

    return router
