"""The endpoint for uploading whole files. An upload is processed like a file found in its folder."""

import time
from collections.abc import Mapping
from typing import Any, Final

from fastapi import APIRouter, HTTPException, Request

from services.ingest.arrival import versions
from services.ingest.arrival.accept import ArchivePathResolver, accept_file
from services.ingest.arrival.archive import receive_file
from services.ingest.posts.store import is_earlier_list
from services.ingest.source import FileSource
from services.ingest.store import Arrival
from shared.contracts.base import ErrorResponse
from shared.contracts.feeds import ingest as contract
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.formats.parsing.names import is_ignored_name
from shared.platform.service.routing import Vpd, handle

_BODY: Final[dict[str, Any]] = {
    "requestBody": {"required": True, "content": {"application/octet-stream": {"schema": {"type": "string"}}}}
}
_ERRORS: Final = {413: {"description": "The file is too large", "model": ErrorResponse}}


def add_upload_route(
    router: APIRouter,
    sources: Mapping[tuple[str, str], FileSource],
    work: UnitOfWorkFactory,
    archive_path: ArchivePathResolver,
) -> None:
    """Add the upload route. ``sources`` is keyed by trust and origin."""

    @handle(router, contract.UPLOAD_FILE, openapi_extra=_BODY, responses=_ERRORS)
    async def upload_file(vpd: Vpd, request: Request, query: contract.UploadQuery) -> contract.UploadedFile:
        """Accept a file as if it had arrived in the inbox for its origin. Use its name to look up the outcome."""
        name, origin = query.name, query.origin
        source = sources.get((vpd, origin))
        if source is None:
            raise HTTPException(404, "trust not found on this bridge")
        if is_ignored_name(name):
            raise HTTPException(422, "files with this name are skipped")
        async with receive_file(archive_path(vpd, "").parent, request.stream()) as (content, digest, size):
            candidate = Arrival(vpd, source.canonical_name(name), digest, origin, size, mtime_ns=time.time_ns())
            async with work.unit() as uow:
                arrival = await versions.assign_name(uow.connection, candidate)
                if await is_earlier_list(uow.connection, arrival):  # unlike a copy in the folder, this is on purpose
                    arrival = await versions.name_next_version(uow.connection, candidate)
                await accept_file(uow, archive_path, arrival, content, work.clock.now())
        return contract.UploadedFile(vpd=vpd, name=arrival.name, sha256=digest)
