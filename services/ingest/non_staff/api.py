"""The endpoint for people who are not in ESR. A batch is stored and processed as a file."""

from typing import Final

from fastapi import APIRouter, Request
from fastapi.responses import Response

from services.ingest.arrival.accept import ArchivePathResolver
from services.ingest.lms.api import BATCH_ERRORS, describe_body, respond_to_batch
from services.ingest.non_staff.batch import COLUMNS, read_people
from shared.contracts.feeds import ingest as contract
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle, require_trust

_BODY: Final = describe_body("people", ["reference"], COLUMNS)


def add_non_staff_route(router: APIRouter, context: Context, archive_path: ArchivePathResolver) -> None:
    """Add the route. As for completions, a receipt reports the batch's outcome."""

    @handle(router, contract.SEND_NON_STAFF, openapi_extra=_BODY, responses=BATCH_ERRORS)
    async def accept_non_staff(vpd: Vpd, request: Request, response: Response) -> contract.AcceptedBatch | Response:
        """Accept a batch of people atomically. Resending a batch is safe and returns the same receipt."""
        require_trust(context.config, vpd)
        return await respond_to_batch(context.work, archive_path, vpd, "trust", read_people, request, response)
