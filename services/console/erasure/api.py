"""The routes for erasing a person and for previewing retention periods."""

from collections.abc import Iterator
from contextlib import contextmanager

from fastapi import APIRouter, Depends, HTTPException

from services.console.erasure.requests import ErasureRequests
from services.console.erasure.retention import Retention
from shared.contracts.staff import erasure as contract
from shared.network.service_client import ServiceError
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


def make_erasure_router(requests: ErasureRequests, retention: Retention) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["erasure"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.PREVIEW_ERASURE)
    async def preview_erasure(vpd: Vpd, body: contract.PreviewRequest) -> contract.ErasureReport:
        """Count the rows that erasing a person would delete in each service, and list what would remain."""
        with _require_all_services():
            return (await requests.preview(vpd, body.person_id))[1]

    @handle(router, contract.ERASE_PERSON)
    async def erase_person(vpd: Vpd, body: contract.EraseRequest) -> contract.ErasureReport:
        """Erase a person and their merged records. The services in `unfinished` follow by themselves."""
        with _require_all_services():
            return await requests.erase(vpd, body)

    @handle(router, contract.READMIT_PERSON)
    async def readmit_person(vpd: Vpd, body: contract.ReadmitRequest) -> contract.ErasureProgress:
        """Accept records under an erased person's ID again. Whoever they describe gets that person's LMS account."""
        return await requests.readmit(vpd, body.person_id)

    @handle(router, contract.GET_PROGRESS)
    async def get_erasure(vpd: Vpd, query: contract.PersonQuery) -> contract.ErasureProgress:
        """Show when a person was erased, and which services have not finished."""
        return await requests.get_progress(vpd, query.person_id)

    @handle(router, contract.PREVIEW_RETENTION)
    async def preview_retention(vpd: Vpd, query: contract.RetentionQuery) -> contract.RetentionReport:
        """Count what the trust's retention periods, or the given ones, would remove now. Nothing is changed.

        Only a role that may see a person's data gets person IDs.
        """
        with _require_all_services():
            return await retention.preview(vpd, query)

    @handle(router, contract.SET_LEAVERS_PERIOD)
    async def set_leavers_period(vpd: Vpd, body: contract.LeaversAnswer) -> contract.LeaversPeriod:
        """Say how long leavers are kept, or that they are kept until erased. Refused if the trust's settings say so."""
        await retention.set_leavers_period(vpd, body)
        return contract.LeaversPeriod(leavers_days=body.leavers_days)

    return router


@contextmanager
def _require_all_services() -> Iterator[None]:
    try:
        yield
    except ServiceError as error:
        raise HTTPException(
            503, f"{error.service} did not respond, so nothing was erased. Try again when it is running"
        ) from None
