"""The routes that make every service republish a trust's state."""

from collections.abc import Awaitable, Callable

from fastapi import APIRouter, Depends, HTTPException

from services.console.peers import SERVICES
from shared.contracts import common
from shared.contracts import console as contract
from shared.contracts.base import Reason
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


def make_full_resync_router(client: ServiceClient) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["resync"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.GET_FULL_RESYNC)
    async def get_full_resync(vpd: Vpd) -> contract.ResyncStatus:
        """List what each service still has to republish."""
        return await _call_all_services(vpd, lambda service: client.call(common.GET_RESYNC.on(service).at(vpd)))

    @handle(router, contract.START_FULL_RESYNC)
    async def start_full_resync(vpd: Vpd, body: Reason) -> contract.ResyncStatus:
        """Bring a trust to the state that its facts imply, after the broker has lost messages.

        Every service republishes its state, and the records of incomplete files are sent again. Nothing is done twice
        in ESR or the LMS. 503 if a service is unavailable; the others have started then, and it is safe to repeat the
        request.
        """
        start = common.START_RESYNC.at(vpd)
        return await _call_all_services(vpd, lambda service: client.call(start.on(service), who=body.who, why=body.why))

    return router


async def _call_all_services(
    vpd: str, call: Callable[[str], Awaitable[list[common.PendingResync]]]
) -> contract.ResyncStatus:
    status: contract.ResyncStatus = {}
    unavailable = []
    for service in SERVICES:
        try:
            status[service] = await call(service)
        except ServiceError:
            unavailable.append(service)
    if unavailable:
        raise HTTPException(503, f"no response from {', '.join(unavailable)} for trust {vpd}. Try again in a moment")
    return status
