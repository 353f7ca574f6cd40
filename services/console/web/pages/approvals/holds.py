"""The page of one hold, on which its changes are checked, downloaded and decided."""

from collections import Counter
from functools import partial
from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import (
    call_action,
    fetch,
    fetch_visible,
    form_field,
    may_reveal,
    require_reason,
)
from shared.common.person_numbers import refer_to
from shared.contracts.lms import approvals
from shared.contracts.rights import Right
from shared.errors import DecisionError
from shared.network.service_client import RefusedError
from shared.sheets.hold_sheet import build_sheet, read_whole_hold

PAGE_SIZE: Final = 100

_ROW_FIELD: Final = "change:"
# Rejections go first: approving part of a coming day settles the rest of it.
_VERDICTS: Final[tuple[approvals.Verdict, ...]] = ("reject", "approve")


def find_hold_url(context: PageRequest, hold: approvals.Hold) -> str:
    """Return the page on which a hold is decided."""
    if hold.kind == "go-live":
        return context.path(hold.page, apply=hold.id.removeprefix("go-live-"))
    return context.path(*hold.page.split("/")) if hold.page else context.path("approvals", "holds", hold.id)


async def show_hold(context: PageRequest, cursor_field: str = "after") -> Response:
    """Show a page of a hold, with the choices made so far on all its pages."""
    after = form_field(context, cursor_field, 600)
    hold = await _fetch_page(context, after)
    # A decision names one checksum, so all its rows must be from one list.
    has_changed = form_field(context, "checksum") not in ("", hold.checksum)
    if has_changed and after:
        after = ""
        hold = await _fetch_page(context, after)
    rows = {_name_field(change): change for change in hold.changes}
    elsewhere = {name: value for name, value in _read_choices(context).items() if name not in rows}
    if not after and not hold.next:
        elsewhere = {}  # these rows have left the hold
    return context.page(
        "approvals/hold.html",
        hold=hold,
        rows=rows,
        elsewhere=elsewhere,
        chosen=Counter(elsewhere.values()),
        after=after,
        has_changed=has_changed,
    )


async def turn_page(context: PageRequest) -> Response:
    """Show another page. It is requested by form, which has the choices and a cursor that contains a person ID."""
    return await show_hold(context, cursor_field="turn")


async def download(context: PageRequest) -> Response:
    """Return all of a hold's changes as CSV."""
    read_page = partial(fetch, context, _find_routes(context).show, reveal=may_reveal(context))
    try:
        hold = await read_whole_hold(read_page)
    except (DecisionError, RefusedError) as error:
        raise PageError(409, error.sentence) from None
    name = f"{hold.kind}-{context.vpd}-{context.site.clock.today()}"
    return table_response(name, "csv", build_sheet(hold.changes))


async def decide(context: PageRequest) -> Response:
    """Approve or reject all the changes that the user was shown, or the rows that they chose."""
    routes = _find_routes(context)
    checksum = form_field(context, "checksum", 64)
    for_all = form_field(context, "decision")
    choices = _read_choices(context)
    if for_all in _VERDICTS and set(choices.values()) - {for_all}:
        message = f"Some rows, on this page or another, have another choice. Decide the rows first, then {for_all} all"
        raise FormError("hold-decision", message)
    decisions: dict[approvals.Verdict, dict[str, Any]] = {}
    for verdict in _VERDICTS:
        keys = [name.removeprefix(_ROW_FIELD) for name, value in choices.items() if value == verdict]
        if verdict == for_all:
            decisions[verdict] = {}
        elif keys:
            decisions[verdict] = {"only": keys}
    if not decisions:
        raise FormError("hold-decision", "Select what to do with at least one row, or with all of them")
    if not checksum:
        raise FormError("hold-decision", "Check the changes again before you decide")
    why = require_reason(context, "hold-why")
    for position, (verdict, fields) in enumerate(decisions.items()):
        operation = routes.decide(verdict)
        try:
            await call_action(context, operation, who=context.caller.who, why=why, checksum=checksum, **fields)
        except RefusedError as error:
            saved = "The rejections were saved, but not the approvals. " if position else ""
            raise FormError("hold-why", saved + error.sentence, 409) from None
    saved = "Your decision has been saved. Changes that were added or changed since you saw them stay on hold."
    return context.done(saved, "approvals")


def _find_routes(context: PageRequest) -> approvals.HoldRoutes:
    hold_id = str(context.request.path_params["hold"])
    routes = approvals.find_routes(hold_id, context.vpd)
    if hold_id.startswith("go-live") or routes.show.service not in ("outbound", "people"):
        raise PageError(404, "This is decided on a page of its own. Open it from Approvals.")
    return routes


async def _fetch_page(context: PageRequest, after: str) -> approvals.HoldDetails:
    hold = await fetch_visible(context, _find_routes(context).show, limit=PAGE_SIZE, after=after)
    if hold is None:
        raise PageError(404, "This hold was not found, or its service did not respond.")
    return hold


def _name_field(change: approvals.HeldChange) -> str:
    return _ROW_FIELD + (refer_to(change.key) if change.key == change.person_id else change.key)


def _read_choices(context: PageRequest) -> dict[str, str]:
    return {name: value for name, value in context.form.items() if name.startswith(_ROW_FIELD)}


_PATH: Final = "/trusts/{vpd}/approvals/holds/{hold}"
PAGES: Final = {
    ("GET", _PATH): Page(show_hold, Right.SEE),
    ("GET", f"{_PATH}/download"): Page(download, Right.PERSON),
    ("POST", f"{_PATH}/more"): Page(turn_page, Right.PERSON),
    ("POST", _PATH): Page(decide, approvals.APPROVE_HOLD.right, form_page=show_hold),
}
