"""Completion lists: items, rejections by code, unmatched confirmations, cases and sent files."""

from typing import Any, Final, TypeVar

from starlette.responses import Response

from services.console.web.context import PageError, PageRequest
from services.console.web.page_helpers import (
    fetch,
    fetch_optional,
)
from shared.contracts.attention.answers import LIST_COMPLETION_STATUSES
from shared.contracts.completions import confirmations
from shared.contracts.operation import Operation
from shared.network.service_client import RefusedError

PAGE_SIZE: Final = 50
STATES: Final = ("open", "overdue", "confirmed", "rejected")
NO_PAGE_MESSAGE: Final = "This page of the list does not exist."

Result = TypeVar("Result")


async def list_items(context: PageRequest) -> Response:
    """List items, optionally filtered by state, code, file or reference."""
    filters = {name: context.query_param(name) for name in ("state", "code", "file", "reference")}
    if filters["state"] not in ("", *STATES):
        raise PageError(404, "This status does not exist.")
    return await show_items(context, {name: value for name, value in filters.items() if value})


async def show_items(context: PageRequest, filters: dict[str, str]) -> Response:
    """Show a page of items."""
    params: dict[str, Any] = {name: value for name, value in filters.items() if name != "state"}
    if filters.get("state") == "overdue":
        params["overdue"] = True
    elif "state" in filters:
        params["state"] = filters["state"]
    after = context.query_param("after")
    result = await _fetch_page(context, confirmations.LIST_ITEMS, limit=PAGE_SIZE + 1, after=after, **params)
    shown = result[:PAGE_SIZE]
    last = shown[-1].sent if len(result) > PAGE_SIZE else None
    people = sorted({item.sent.person_id for item in shown})
    statuses = (
        await fetch_optional(context, LIST_COMPLETION_STATUSES.at(context.vpd), person_ids=people) if people else {}
    )
    return context.page(
        "completions/items.html",
        records=shown,
        statuses=statuses,
        asked=filters,
        states=STATES,
        paged=bool(after),
        after=f"{last.sent_file}~{last.position}" if last else "",
        of_code=set(filters) == {"state", "code"} and filters["state"] == "rejected",
    )


async def list_rejections(context: PageRequest) -> Response:
    """Show rejections by ESR code, with the meaning, the advice and any automatic follow-up."""
    result = await fetch(context, confirmations.LIST_REFUSALS.at(context.vpd))
    return context.page("completions/refused.html", refused=result)


async def list_unmatched(context: PageRequest) -> Response:
    """Show ESR confirmations that match nothing sent, or that contradict others."""
    after = context.query_param("after")
    result = await _fetch_page(context, confirmations.LIST_ANOMALIES, after=after, limit=PAGE_SIZE)
    return context.page(
        "completions/unmatched.html",
        anomalies=result.unmatched,
        after=result.next,
        paged=bool(after),
    )


async def list_files(context: PageRequest) -> Response:
    """Show the completion files, newest first."""
    after = context.query_param("after")
    result = await _fetch_page(context, confirmations.LIST_SENT_FILES, after=after, limit=PAGE_SIZE)
    return context.page("completions/files.html", files=result.files, after=result.next, paged=bool(after))


async def file_detail(context: PageRequest) -> Response:
    """Show one completion file: its totals, ESR's confirmations and the open items."""
    return await show_file(context, str(context.request.path_params["name"]))


async def show_file(context: PageRequest, name: str) -> Response:
    """Show one completion file."""
    result = await fetch(context, confirmations.LIST_SENT_FILES.at(context.vpd), file=name, limit=1)
    if not result.files:
        raise PageError(404, "No completion file with this name has been sent.")
    first = None
    if context.may(confirmations.LIST_ITEMS.right):
        first = await fetch_optional(context, confirmations.LIST_ITEMS.at(context.vpd), file=name, limit=PAGE_SIZE)
    return context.page("completions/file.html", file=result.files[0], records=first)


async def _fetch_page(context: PageRequest, operation: Operation[..., Result], **params: object) -> Result:
    try:
        return await fetch(context, operation.at(context.vpd), **params)
    except RefusedError:
        raise PageError(404, NO_PAGE_MESSAGE) from None
