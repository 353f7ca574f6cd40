"""The routes that show a trust's staff list and let it say which column is which."""

import asyncio
from pathlib import Path
from typing import Literal

from fastapi import APIRouter

from services.ingest.arrival.accept import ArchivePathResolver
from services.ingest.posts import store
from services.ingest.store import describe
from shared.contracts.feeds import staff_list as contract
from shared.contracts.feeds.ingest import FileSummary
from shared.errors import DecisionError
from shared.esr.reports.columns import STAFF_LIST, ColumnChoice
from shared.esr.reports.preview import ReportPreview, preview_report
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.text import WINDOWS
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle


def add_staff_list_routes(router: APIRouter, context: Context, archive_path: ArchivePathResolver) -> None:
    """Add the routes."""

    @handle(router, contract.GET_STATUS)
    async def get_staff_list(vpd: Vpd) -> contract.StaffListStatus:
        """Show the source of the trust's posts, the saved columns and the newest file."""
        return await _load_status(context, vpd)

    @handle(router, contract.PREVIEW_COLUMNS)
    async def preview_columns(vpd: Vpd, body: contract.ColumnChanges) -> contract.ColumnPreview:
        """Show a few rows of the newest staff list as they would be read. It is a POST, but changes nothing."""
        return await _preview_newest(context, archive_path, vpd, body.columns)

    @handle(router, contract.SAVE_COLUMNS)
    async def save_columns(vpd: Vpd, body: contract.ColumnDecision) -> contract.StaffListStatus:
        """Remember which column is which, and read the newest list again. The columns must fit that list."""
        unread = dict.fromkeys(STAFF_LIST.facts_by_name, "")
        preview = await _preview_newest(context, archive_path, vpd, unread | body.columns)
        if preview.problems:
            raise DecisionError(" ".join(["The columns were not saved.", *preview.problems]))
        async with context.work.unit() as uow:
            await store.save_choice(uow, archive_path, vpd, preview.choice, body.who, body.why, context.clock.now())
        return await _load_status(context, vpd)


def _name_source(context: Context, vpd: str) -> Literal["none", "staff-list", "feed"]:
    trust = context.config.trust(vpd)
    if trust is None or not trust.posts.source:
        return "none"
    return "staff-list" if trust.posts.is_staff_list else "feed"


async def _load_status(context: Context, vpd: str) -> contract.StaffListStatus:
    async with context.reader.trust(vpd) as connection:
        choice = await store.load_choice(connection, vpd)
        row = await store.find_newest_list(connection, vpd)
    newest = FileSummary(**describe(row)) if row else None
    columns = {fact: choice[fact] for fact in STAFF_LIST.facts_by_name if fact in choice}
    return contract.StaffListStatus(source=_name_source(context, vpd), columns=columns, newest=newest)


async def _preview_newest(
    context: Context, archive_path: ArchivePathResolver, vpd: str, changes: ColumnChoice
) -> contract.ColumnPreview:
    """Raises DecisionError if there is no list to read."""
    status = await _load_status(context, vpd)
    if status.source != "staff-list":
        raise DecisionError(contract.FEED_MESSAGE if status.source == "feed" else contract.NO_SOURCE_MESSAGE)
    if status.newest is None:
        raise DecisionError(f"There is no staff list to read. Upload one, or put it in the folder {vpd}/from-posts.")
    name = status.newest.name
    trust = context.config.trust(vpd)
    encoding = trust.csv_encoding if trust else WINDOWS
    path = archive_path(vpd, status.newest.sha256)
    try:
        preview = await asyncio.to_thread(_preview_file, path, status.columns, changes, encoding)
    except UnreadableFileError as error:
        raise DecisionError(f"The list {name} cannot be read: {error.sentence}") from None
    except FileNotFoundError:
        raise DecisionError(f"The list {name} is no longer in the archive. Upload a new one.") from None
    is_saved = bool(status.columns) and preview.choice == status.columns
    return contract.ColumnPreview(file=name, is_saved=is_saved, **dict(preview))


def _preview_file(path: Path, remembered: ColumnChoice, changes: ColumnChoice, encoding: str) -> ReportPreview:
    with path.open("rb") as file:
        return preview_report(file, STAFF_LIST, remembered, changes, encoding)
