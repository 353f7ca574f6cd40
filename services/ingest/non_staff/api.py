"""The endpoint for people who are not in ESR. A batch is stored and processed as a file."""

from typing import Any, Final

from fastapi import APIRouter, HTTPException, Request
from fastapi.responses import Response

from services.ingest.arrival.accept import ArchivePathResolver
from services.ingest.lms.api import BATCH_ERRORS, read_body, respond_to_batch
from services.ingest.lms.batch import MAX_BATCH_RECORDS, BatchTooLargeError
from services.ingest.non_staff.batch import COLUMNS, read_people
from shared.contracts.feeds import ingest as contract
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle, require_trust

_PEOPLE: Final = {
    "type": "array",
    "minItems": 1,
    "maxItems": MAX_BATCH_RECORDS,
    "items": {
        "type": "object",
        "required": ["reference"],
        "properties": {name: {"type": "string", "maxLength": 255} for name in COLUMNS},
    },
}
_BODY: Final[dict[str, Any]] = {
    "requestBody": {
        "required": True,
        "content": {
            "application/json": {
                "schema": {"type": "object", "required": ["people"], "properties": {"people": _PEOPLE}}
            }
        },
    },
}


def add_non_staff_route(router: APIRouter, context: Context, archive_path: ArchivePathResolver) -> None:
    """Add the route. As for completions, a receipt reports the batch's outcome."""

    @handle(router, contract.SEND_NON_STAFF, openapi_extra=_BODY, responses=BATCH_ERRORS)
    async def accept_non_staff(vpd: Vpd, request: Request, response: Response) -> contract.AcceptedBatch | Response:
        """Accept a batch of people atomically. Resending a batch is safe and returns the same receipt."""
        require_trust(context.config, vpd)
        try:
            batch = read_people(await read_body(request))
        except BatchTooLargeError:
            raise HTTPException(413, f"a request must contain no more than {MAX_BATCH_RECORDS} people") from None
        return await respond_to_batch(context.work, archive_path, vpd, "trust", batch, response)
