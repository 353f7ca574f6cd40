"""HTTP API for the held files that wait for approval."""

from collections.abc import Callable
from pathlib import Path

from fastapi import APIRouter

from services.ingest import listing
from services.ingest.actions import FileAction, FileCommands
from shared.contracts.attention.topics.files import RELEASE_EFFECTS
from shared.contracts.feeds.ingest import FileDetail
from shared.contracts.lms import approvals
from shared.contracts.lms.approvals import DecidedHold, HoldDecision, HoldDetails, HoldQuery, Verdict
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.service.routing import Vpd, handle


def add_hold_routes(
    router: APIRouter, reader: TrustReader, work: UnitOfWorkFactory, archive_path: Callable[[str, str], Path]
) -> None:
    """Add the routes."""

    async def list_waiting(vpd: str, name: str) -> list[FileDetail]:
        async with reader.trust(vpd) as connection:
            arrivals = await listing.list_arrivals(connection, vpd, name)
        waiting = [file for file in arrivals if "release" in file.offers and not file.released]
        if not waiting:
            states = ["released" if file.released else file.status for file in arrivals] or ["unknown"]
            raise DecisionError(f"file {name} does not wait for approval, because it is {states[-1]}")
        return waiting

    async def decide(vpd: str, name: str, verdict: Verdict, body: HoldDecision) -> DecidedHold:
        body.require_whole()
        waiting = await list_waiting(vpd, name)
        if not any(body.checksum in (file.sha256, _get_checksum(file)) for file in waiting):
            raise DecisionError("the file that waits under this name has another checksum. Look at it again")
        action: FileAction = "release" if verdict == "approve" else "discard"
        await FileCommands(work, archive_path, body.who).perform(action, vpd, name, body.why, body.checksum)
        return DecidedHold(id=f"file-{name}", decision=verdict, decided=1, waiting=len(waiting) - 1, plan=None)

    @handle(router, approvals.GET_FILE, refusal_code=False)
    async def get_held_file(vpd: Vpd, name: str, query: HoldQuery) -> HoldDetails:
        """Show why a file is held, and what each answer does. Returns 409 unless it waits for approval."""
        return _describe((await list_waiting(vpd, name))[0])

    @handle(router, approvals.APPROVE_FILE, refusal_code=False)
    async def approve_file(vpd: Vpd, name: str, body: HoldDecision) -> DecidedHold:
        """Release a held file, so that it is applied anyway."""
        return await decide(vpd, name, "approve", body)

    @handle(router, approvals.REJECT_FILE, refusal_code=False)
    async def reject_file(vpd: Vpd, name: str, body: HoldDecision) -> DecidedHold:
        """Discard a held file without applying it."""
        return await decide(vpd, name, "reject", body)


def _get_checksum(file: FileDetail) -> str:
    return file.sha256[:16]


def _describe(file: FileDetail) -> HoldDetails:
    return HoldDetails(
        id=f"file-{file.name}",
        kind="file",
        title=f"File {file.name}",
        checksum=_get_checksum(file),
        count=1,
        rejected=0,
        since=file.received_at,
        on_approval=f"It is released: {RELEASE_EFFECTS[file.code]}.",
        on_rejection="It is discarded, and none of it is applied.",
        notes=[f"{file.code}: {file.reason}"],
        page=f"files/{file.name}",
        changes=[],
    )
