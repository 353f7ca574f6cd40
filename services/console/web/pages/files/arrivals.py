"""Pages that list received files and show the outcome of a file or one of its lines."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any, Final, TypeVar, get_args

from starlette.responses import Response

from services.console.night_figures import Standing, get_standing
from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.file_statuses import STATUS_STYLES
from services.console.web.page_helpers import form_field, parse_digits, require_reason, show_refusal_at
from services.console.web.pages.files import missing
from services.console.web.pages.files.decisions import (
    DECISION_LABELS,
    SUCCESS_MESSAGES,
    available_decisions,
    awaits_admission,
    send_decision,
)
from services.console.web.pages.overview.night_summary import count_finished_lines, date_in_file_name, file_cursor
from shared.contracts.choices import FileStatus
from shared.contracts.feeds import ingest
from shared.contracts.operation import Operation
from shared.contracts.rights import Right
from shared.network.service_client import NotFoundError, RefusedError, ServiceError

Result = TypeVar("Result")

PAGE_SIZE: Final = 50
MAX_STOPPED_BATCHES: Final = 5
MAX_LINE_NUMBER: Final = 2_000_000_000
STATUSES: Final = get_args(FileStatus)


@dataclass(frozen=True, slots=True)
class FileView:
    """A file with the values that its pages derive from it."""

    file: ingest.FileSummary
    choices: Sequence[tuple[str, str]] = ()
    """The available decisions, with their labels."""

    @property
    def is_released(self) -> bool:
        """Whether an operator has released the file, and ``ingest`` has yet to start on it."""
        return awaits_admission(self.file)

    @property
    def style(self) -> tuple[str, str]:
        """The colour and label of the status tag."""
        if self.is_released:
            return ("blue", "Released")
        return STATUS_STYLES.get(self.file.status, ("blue", self.file.status.capitalize()))

    @property
    def finished_lines(self) -> int:
        """The number of lines that have an outcome."""
        return count_finished_lines(self.file)

    @property
    def percent(self) -> int:
        """The share of lines that have an outcome, rounded down."""
        return 100 * self.finished_lines // self.file.records if self.file.records else 100

    @property
    def in_progress(self) -> bool:
        """Whether the file is being checked or applied."""
        return get_standing(self.file) is Standing.IN_PROGRESS or self.is_released

    @property
    def day(self) -> date | None:
        """The date in the file's name."""
        return date_in_file_name(self.file.name)


async def list_files(context: PageRequest) -> Response:
    """List files, newest first, with cursors for the older and newer pages.

    The LMS is read many times a day, so its batches share one line unless a status or ``source=lms`` is chosen.
    """
    status = context.query_param("status")
    after = context.query_param("after")
    before = context.query_param("before")
    if status not in ("", *STATUSES):
        raise PageError(404, "This status does not exist.")
    source = "lms" if context.query_param("source") == "lms" else ""
    page = await _turn_page(context, _build_filters(status, source), after, before)
    latest_batch = None
    stopped_batches: list[ingest.FileSummary] = []
    if not (source or status or page.has_newer):
        latest_batch, stopped_batches = await _fetch_batches(context)
    return context.page(
        "files/files.html",
        files=[FileView(file) for file in (*stopped_batches, *page.files)],
        latest_batch=FileView(latest_batch) if latest_batch else None,
        source=source,
        chosen=status,
        statuses=STATUSES,
        newer=page.newer_cursor,
        older=page.older_cursor,
        paged=bool(after),
    )


@dataclass(frozen=True, slots=True)
class _FilePage:
    files: list[ingest.FileSummary]
    has_newer: bool
    has_older: bool

    @property
    def newer_cursor(self) -> str:
        return file_cursor(self.files[0]) if self.has_newer and self.files else ""

    @property
    def older_cursor(self) -> str:
        return file_cursor(self.files[-1]) if self.has_older and self.files else ""


def _build_filters(status: str, source: str) -> dict[str, str | bool]:
    filters: dict[str, str | bool] = {}
    if status:
        filters["status"] = status
    if source:
        filters["folders"] = False
    return filters or {"requests": False}


async def _turn_page(context: PageRequest, filters: dict[str, str | bool], after: str, before: str) -> _FilePage:
    """Fetch the page after or before a cursor. Going back to the first page fetches it afresh, so that it is full."""
    if after:
        filters = filters | {"after": after}
    elif before:
        files = await _fetch_page(context, filters | {"before": before})
        if len(files) > PAGE_SIZE:
            return _FilePage(files[-PAGE_SIZE:], has_newer=True, has_older=True)
    files = await _fetch_page(context, filters)
    return _FilePage(files[:PAGE_SIZE], has_newer=bool(after), has_older=len(files) > PAGE_SIZE)


async def _fetch_batches(context: PageRequest) -> tuple[ingest.FileSummary | None, list[ingest.FileSummary]]:
    """Return the LMS's latest batch, and those that wait for an operator, which one line would hide."""
    latest, quarantined, held = await asyncio.gather(
        _fetch_page(context, {"folders": False}, 1),
        *(
            _fetch_page(context, {"folders": False, "status": status}, MAX_STOPPED_BATCHES)
            for status in ("quarantined", "held")
        ),
    )
    return next(iter(latest), None), quarantined + held


async def _fetch_page(
    context: PageRequest, filters: dict[str, Any], limit: int = PAGE_SIZE + 1
) -> list[ingest.FileSummary]:
    try:
        return await context.site.client.call(ingest.LIST_FILES.at(context.vpd), limit=limit, **filters)
    except RefusedError:
        raise PageError(404, "This page of the list does not exist.") from None
    except ServiceError:
        raise _unavailable_error() from None


async def decide(context: PageRequest) -> Response:
    """Release, discard or recheck a received file."""
    name = str(context.request.path_params["name"])
    decision = form_field(context, "decision")
    form_id = form_field(context, "place", 20) or "file-1"
    if decision not in DECISION_LABELS:
        raise FormError(f"{form_id}-decision", "Select what to do")
    why = require_reason(context, f"{form_id}-why")
    with show_refusal_at(f"{form_id}-why"):
        await send_decision(context, name, decision, why)
    return context.done(SUCCESS_MESSAGES[decision], "files", name)


async def show(context: PageRequest) -> Response:
    """Show each file received under a name, its line counts, available actions and optionally one line."""
    name = str(context.request.path_params["name"])
    arrivals = await _fetch(context, ingest.GET_FILE.at(context.vpd, name))
    if arrivals is None:
        raise PageError(404, "No file with this name has been received for this trust.")
    line, outcome = context.query_param("line"), None
    if line:
        number = parse_digits(line, max_digits=11)
        if not number or number > MAX_LINE_NUMBER:
            context.error = FormError("line", "Enter a line number, for example 17", status=200)
        else:
            outcome = await _fetch(context, ingest.GET_LINE.at(context.vpd, name, number))
            if not outcome:
                context.error = FormError(
                    "line", f"Line {number} has no outcome. It does not exist or is still being processed", status=200
                )
    shown = [FileView(file, available_decisions(file)) for file in arrivals]
    return context.page(
        "files/file.html",
        name=name,
        arrivals=shown,
        in_progress=any(view.in_progress for view in shown),
        line=line,
        outcome=outcome,
    )


async def _fetch(context: PageRequest, operation: Operation[[], Result]) -> Result | None:
    """Return the response, or None if the file or line does not exist."""
    try:
        return await context.site.client.call(operation)
    except NotFoundError:
        return None
    except ServiceError:
        raise _unavailable_error() from None


def _unavailable_error() -> PageError:
    return PageError(503, "The ingest service did not respond. Try again in a moment.")


PAGES: Final = {
    ("GET", "/trusts/{vpd}/files"): Page(list_files, Right.SEE),
    ("GET", "/trusts/{vpd}/files/{name}"): Page(show, Right.SEE),
    ("GET", "/trusts/{vpd}/files/{name}/missing"): Page(missing.show, Right.PERSON),
    ("GET", "/trusts/{vpd}/files/{name}/missing/download"): Page(missing.download, Right.PERSON),
    ("POST", "/trusts/{vpd}/files/{name}"): Page(decide, Right.RELEASE, form_page=show),
}
