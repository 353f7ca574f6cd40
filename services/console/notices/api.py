"""The routes that test notification channels."""

from typing import Any

from fastapi import APIRouter, Depends

from services.console.api import Decision, Vpd, storable
from services.console.notices.desk import NoticeDesk
from services.console.notices.recipients import HOSTING


def make_notices_router(desk: NoticeDesk) -> APIRouter:
    """Return the routes."""
    router = APIRouter(prefix="/v1", tags=["notices"], dependencies=[Depends(storable)])

    @router.post("/trusts/{vpd}/notices/test")
    async def send_test(vpd: Vpd, _: Decision) -> list[dict[str, Any]]:
        """Send a test message to each channel of this trust, and return the results."""
        return await desk.test(vpd)

    @router.post("/notices/test")
    async def send_hosting_test(_: Decision) -> list[dict[str, Any]]:
        """Send a test message to each channel of the hosting team, and return the results."""
        return await desk.test(HOSTING)

    return router
