"""The completions endpoint. A batch is stored and processed as a file, and a receipt reports its outcome."""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path as FilePath
from typing import Annotated, Any, Final

import msgspec
import structlog
from fastapi import APIRouter, HTTPException, Path, Request
from fastapi.responses import JSONResponse, Response
from sqlalchemy import select

from services.ingest import store
from services.ingest.arrival.accept import ArchivePathResolver, accept_file
from services.ingest.lms.batch import Batch, BatchFault, BatchTooLargeError, file_name, read_batch
from services.ingest.lms.versions import resolve_version
from services.ingest.schema import FILES
from services.ingest.store import Arrival
from services.ingest.to_esr import store as answers_store
from shared.accounting import Fate, LineFate
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.common.credentials import get_credential
from shared.config import BridgeConfig
from shared.config.shared_sites import list_neighbours
from shared.contracts.base import ErrorResponse
from shared.contracts.feeds import ingest as contract
from shared.db.engine import TrustReader
from shared.db.ledger import OutcomeLedger
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.files import FIELDS, MANDATORY, WITHDRAWN, native_profile, non_staff_profile, read_completions
from shared.platform.service.component import Context
from shared.platform.service.request_limits import read_json_body
from shared.platform.service.routing import Vpd, handle, require_trust

MAX_LISTED_FAULTS: Final = 10_000

Receipt = Annotated[str, Path(pattern=r"^[0-9a-f]{32}$")]

BATCH_ERRORS: Final = {
    404: {"description": "Unknown trust", "model": ErrorResponse},
    413: {"description": "Request too large", "model": ErrorResponse},
    422: {"description": "Invalid batch", "model": contract.RejectedBatch},
}

log = structlog.get_logger(__name__)


def describe_body(name: str, required: Sequence[str], fields: Iterable[str]) -> dict[str, Any]:
    """Return the OpenAPI description of a batch, whose records are in the list called ``name``."""
    properties = {field: {"type": "string", "maxLength": 255} for field in fields}
    item = {"type": "object", "required": required, "properties": properties}
    items = {"type": "array", "minItems": 1, "maxItems": contract.MAX_BATCH_RECORDS, "items": item}
    schema = {"type": "object", "required": [name], "properties": {name: items}}
    return {"requestBody": {"required": True, "content": {"application/json": {"schema": schema}}}}


def add_completion_routes(router: APIRouter, context: Context, archive_path: ArchivePathResolver) -> None:
    """Add the completion submission routes to the per-trust router."""
    _add_batch_route(router, context.config, context.work, archive_path)
    _add_receipts(router, context.reader, context.work.ledger, archive_path)


def _add_batch_route(
    router: APIRouter, config: BridgeConfig, work: UnitOfWorkFactory, archive_path: ArchivePathResolver
) -> None:
    required = [name for name in MANDATORY if name != "user_idnumber"]
    body = describe_body("completions", required, (*FIELDS, WITHDRAWN, "person_id", "employee_number"))

    @handle(router, contract.SEND_COMPLETIONS, openapi_extra=body, responses=BATCH_ERRORS)
    async def accept_completions(vpd: Vpd, request: Request, response: Response) -> contract.AcceptedBatch | Response:
        """Accept a batch of completions atomically. Resending a batch is safe and returns the same receipt."""
        trust = require_trust(config, vpd)
        read = partial(read_batch, vpd, today=work.clock.today(), neighbours=list_neighbours(config, trust))
        return await respond_to_batch(work, archive_path, vpd, "lms", read, request, response)


async def respond_to_batch(
    work: UnitOfWorkFactory,
    archive_path: ArchivePathResolver,
    vpd: str,
    origin: str,
    read: Callable[[bytes], Batch | list[BatchFault]],
    request: Request,
    response: Response,
) -> contract.AcceptedBatch | Response:
    """Store a valid batch and return its receipt, or return its validation errors."""
    body = await read_json_body(request)
    try:
        batch = read(body)
    except BatchTooLargeError as error:
        raise HTTPException(413, str(error)) from None
    if not isinstance(batch, Batch):
        listed = "All" if len(batch) <= MAX_LISTED_FAULTS else f"The first {MAX_LISTED_FAULTS:,}"
        error_body = {
            "detail": f"the whole batch was rejected. {listed} errors are listed",
            "faults": msgspec.to_builtins(batch[:MAX_LISTED_FAULTS]),
        }
        return JSONResponse(error_body, 422)
    batch = await _store_batch(work, archive_path, vpd, origin, batch)
    log.info("batch accepted", vpd=vpd, file=batch.name, records=batch.records, credential=get_credential())
    url = f"/v1/trusts/{vpd}/receipts/{batch.receipt}"
    response.headers["Location"] = url
    return contract.AcceptedBatch(receipt=batch.receipt, records=batch.records, status_url=url)


async def _store_batch(
    work: UnitOfWorkFactory, archive_path: ArchivePathResolver, vpd: str, origin: str, batch: Batch
) -> Batch:
    """Store the batch's file and return the batch as stored. Idempotent, so a sender can safely retry."""
    now = work.clock.now()
    async with work.unit() as uow:
        batch = await resolve_version(uow.connection, archive_path, vpd, origin, batch)
        # No modification time: a repeated batch is a retry, not another file with the same name.
        arrival = Arrival(vpd, batch.name, batch.sha256, origin, len(batch.content), mtime_ns=0)
        await accept_file(uow, archive_path, arrival, batch.content, now)
        entry = Entry(
            vpd=vpd, who=get_credential(), action="files: send", subject=batch.name, after={"sha256": batch.sha256}
        )
        await record(uow.connection, entry)
    return batch


def _add_receipts(
    router: APIRouter, reader: TrustReader, ledger: OutcomeLedger, archive_path: ArchivePathResolver
) -> None:

    @handle(router, contract.GET_RECEIPT)
    async def get_receipt(vpd: Vpd, receipt: Receipt, query: contract.ReceiptQuery) -> contract.Receipt:
        """Show a batch's totals and one page of its record outcomes."""
        offset, limit = query.offset, query.limit
        name = file_name(receipt)
        async with reader.trust(vpd) as connection:
            statement = select(FILES).where(
                FILES.c.vpd == vpd, FILES.c.name == name, FILES.c.sha256.startswith(receipt, autoescape=True)
            )
            row = (await connection.execute(statement)).first()
            if row is None:
                raise HTTPException(404, "receipt not found for this trust")
            blocks = await ledger.list_blocks(connection, (vpd, name))
            codes = await answers_store.load_error_codes(connection, vpd, name)
        path = archive_path(vpd, row.sha256)
        purged = row.purged_at is not None or not path.exists()  # past retention, or the archive was lost
        references = [] if purged else await asyncio.to_thread(_read_references, path, vpd, row.origin)
        fates = {entry.line: entry for block in blocks for entry in block.lines()}
        outcomes = [
            _describe_record(reference, line, fates.get(line), codes)
            for reference, line in references[offset : offset + limit]
        ]
        own = {
            "receipt": receipt,
            "records": len(references) or row.records,
            "purged": purged,
            "next_offset": offset + limit if offset + limit < len(references) else None,
        }
        result = contract.Receipt.model_validate(store.describe(row) | own)
        if row.origin == "lms":
            result.completions = outcomes
        else:
            result.people = outcomes
        return result


def _read_references(path: FilePath, vpd: str, origin: str) -> list[tuple[str, int]]:
    """Return the (reference, line number) pairs in a batch."""
    profile = native_profile() if origin == "lms" else non_staff_profile()
    return [(record.fields.get("reference", ""), record.line) for record in read_completions(path, profile, vpd)]


def _describe_record(
    reference: str, line: int, outcome: LineFate | None, codes: dict[int, str]
) -> contract.RecordOutcome:
    """Describe one record's outcome, with the error code if it was dead-lettered and the code is known."""
    fate = outcome.fate if outcome else Fate.PENDING
    record = contract.RecordOutcome(
        reference=reference, line=line, fate=fate.group, rule=fate.name.lower(), reason=fate.reason
    )
    if fate is Fate.DEAD_LETTERED and line in codes:
        record.code = codes[line]
    return record
