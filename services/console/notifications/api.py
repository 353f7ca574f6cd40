"""API routes for testing notification channels."""

from fastapi import APIRouter, Depends

from services.console.notifications.notifier import Notifier
from services.console.notifications.recipients import HOSTING
from shared.contracts.administration import console as contract
from shared.contracts.base import Reason
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


def make_notifications_router(notifier: Notifier) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["notices"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.TEST_NOTIFICATIONS)
    async def send_test(vpd: Vpd, _: Reason) -> list[contract.ChannelTest]:
        """Send a test message to each channel of this trust, and return the results."""
        return await notifier.test_channels(vpd)

    @handle(router, contract.TEST_HOSTING_NOTIFICATIONS)
    async def send_hosting_test(_: Reason) -> list[contract.ChannelTest]:
        """Send a test message to each channel of the hosting team, and return the results."""
        return await notifier.test_channels(HOSTING)

    return router
