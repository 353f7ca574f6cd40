"""HTTP API of the ``ingest`` service, covering file status and operator actions on unapplied files."""

from collections.abc import Callable
from pathlib import Path as FilePath
from typing import Annotated

from fastapi import APIRouter, HTTPException, Path
from pydantic import ValidationError

from services.ingest import listing
from services.ingest.actions import FileAction, FileCommands
from services.ingest.arrival import calendar_monitor
from services.ingest.to_esr.full_file_requests import FullFileRequester, list_requests
from shared.contracts.base import Reason
from shared.contracts.feeds import ingest as contract
from shared.contracts.training import recalls
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle


def make_router(
    reader: TrustReader,
    work: UnitOfWorkFactory,
    requests: FullFileRequester,
    archive_path: Callable[[str, str], FilePath],
) -> APIRouter:
    """Build the ingest API router."""
    router = APIRouter(tags=["ingest"])
    _add_files(router, reader, work)
    _add_file_actions(router, work, archive_path)
    _add_feed(router, reader, requests)

    @handle(router, recalls.LIST_FILE_NUMBERS)
    async def list_file_numbers(vpd: Vpd, body: recalls.ArrivalQuery) -> dict[str, list[int]]:
        """List the numbers of some files from ``esr`` and from the ``lms``. ``competency`` calls this for a recall."""
        async with reader.trust(vpd) as connection:
            return await listing.list_numbers(connection, vpd, body)

    return router


def _add_files(router: APIRouter, reader: TrustReader, work: UnitOfWorkFactory) -> None:
    @handle(router, contract.LIST_FILES)
    async def list_files(vpd: Vpd, query: contract.FileQuery) -> list[contract.FileSummary]:
        """List files with their status and outcomes, newest first.

        To get the next page, set ``after`` to the last file's ``<received_at>~<name>~<sha256>``. To get the previous
        page, set ``before`` to the same value for the first file. Set ``unsettled`` to list only files that are waiting
        or in progress, and ``requests=false`` to exclude batches sent over HTTP. ``folders=false`` lists only those
        batches.
        """
        async with reader.trust(vpd) as connection:
            try:
                return await listing.page(connection, vpd, query)
            except ValidationError:  # also a ValueError, but not the caller's mistake
                raise
            except ValueError as error:
                raise HTTPException(422, "'after' or 'before' is not a valid page cursor") from error

    @handle(router, contract.GET_FILE)
    async def get_file(vpd: Vpd, name: str) -> list[contract.FileDetail]:
        """List every file received under this name, with its outcomes, confirmations and available actions."""
        async with reader.trust(vpd) as connection:
            arrivals = await listing.list_arrivals(connection, vpd, name)
        if not arrivals:
            raise HTTPException(404, "no file with this name has been received for this trust")
        return arrivals

    @handle(router, contract.GET_LINE)
    async def get_line(vpd: Vpd, name: str, line: Annotated[int, Path(ge=1)]) -> contract.LineOutcome:
        """Show the outcome of one line."""
        async with reader.trust(vpd) as connection:
            outcome = await listing.get_line_outcome(connection, work.ledger, vpd, name, line)
        if outcome is None:
            raise HTTPException(404, "the line does not exist or has no outcome yet")
        return outcome


def _add_file_actions(router: APIRouter, work: UnitOfWorkFactory, archive_path: Callable[[str, str], FilePath]) -> None:
    async def act(action: FileAction, vpd: str, name: str, body: contract.FileDecision) -> contract.FileActionResult:
        return await FileCommands(work, archive_path, body.who).perform(action, vpd, name, body.why, body.sha256)

    @handle(router, contract.DISCARD_FILE)
    async def discard_file(vpd: Vpd, name: str, body: contract.FileDecision) -> contract.FileActionResult:
        """Discard a held file without applying it."""
        return await act("discard", vpd, name, body)

    @handle(router, contract.RECHECK_FILE)
    async def recheck_file(vpd: Vpd, name: str, body: contract.FileDecision) -> contract.FileActionResult:
        """Validate a refused file again, for example after its profile was corrected."""
        return await act("recheck", vpd, name, body)


def _add_feed(router: APIRouter, reader: TrustReader, requests: FullFileRequester) -> None:
    # These lists are JSON because `esrbridge status` prints them too, and starts faster without the contract.
    @handle(router, contract.LIST_ALARMS)
    async def list_alarms(vpd: Vpd) -> list[contract.CalendarAlarm]:
        """List file calendar alarms."""
        async with reader.trust(vpd) as connection:
            return contract.LIST_ALARMS.parse(await calendar_monitor.list_alarms(connection, vpd))

    @handle(router, contract.LIST_FULL_FILE_REQUESTS)
    async def list_full_file_requests(vpd: Vpd) -> list[contract.FullFileRequest]:
        """List the requests for a full file."""
        async with reader.trust(vpd) as connection:
            return contract.LIST_FULL_FILE_REQUESTS.parse(await list_requests(connection, vpd))

    @handle(router, contract.REQUEST_FULL_FILE)
    async def request_full_file(vpd: Vpd, body: Reason) -> contract.RequestedFullFile:
        """Request a full file from ESR, timed to avoid gaps and overlaps in the feed."""
        name, as_at = await requests.request(vpd, body.who, body.why)
        return contract.RequestedFullFile(vpd=vpd, file=name, as_at=as_at)
