"""The routes that test notification channels."""

from fastapi import APIRouter, Depends

from services.console.api import storable
from services.console.notices.desk import NoticeDesk
from services.console.notices.recipients import HOSTING
from shared.contracts import console as contract
from shared.contracts.base import Reason
from shared.json_types import Json
from shared.service.routing import Vpd, handle


def make_notices_router(desk: NoticeDesk) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["notices"], dependencies=[Depends(storable)])

    @handle(router, contract.TEST_NOTIFICATIONS)
    async def send_test(vpd: Vpd, _: Reason) -> list[Json]:
        """Send a test message to each channel of this trust, and return the results."""
        return await desk.test(vpd)

    @handle(router, contract.TEST_HOSTING_NOTIFICATIONS)
    async def send_hosting_test(_: Reason) -> list[Json]:
        """Send a test message to each channel of the hosting team, and return the results."""
        return await desk.test(HOSTING)

    return router
