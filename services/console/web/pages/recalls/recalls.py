"""Opens, shows, decides and undoes recalls."""

from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import (
    call_action,
    fetch,
    fetch_optional,
    fetch_visible,
    form_field,
    parse_number,
    read_optional_day,
    require_reason,
    send_form,
    show_refusal_at,
)
from shared.common.person_numbers import split_people
from shared.contracts.lms import approvals
from shared.contracts.rights import Right
from shared.contracts.training import mappings
from shared.contracts.training import recalls as contract
from shared.sheets.recall_sheet import build_sheet

PAGE_SIZE: Final = 100
MAX_NAME_LENGTH: Final = 700

_VERDICTS: Final = {"approve": approvals.APPROVE_RECALL, "reject": approvals.REJECT_RECALL}
_SUCCESS_MESSAGES: Final = {
    "open": "The recall waits for an approver. Nothing has changed yet.",
    "approve": "The training is recalled. ESR gets the withdrawals in its next file.",
    "reject": "The training stays.",
    "undo": "The training counts again, and its copies are being written back.",
}


async def list_recalls(context: PageRequest) -> Response:
    """Show the recalls, and the form that opens one."""
    recalls = await fetch(context, contract.LIST_RECALLS.at(context.vpd))
    definitions = await fetch_optional(context, mappings.LIST_DEFINITIONS.at(context.vpd))
    competences = [(item.competence_id, item.competence) for item in definitions or ()]
    return context.page("recalls/recalls.html", recalls=recalls, competences=competences)


async def open_recall(context: PageRequest) -> Response:
    """Select training, and show whom that concerns."""
    selection: dict[str, Any] = {}
    for name in contract.Selection.model_fields:
        selection[name] = form_field(context, name, MAX_NAME_LENGTH) or None
    for name in ("since", "until"):
        selection[name] = read_optional_day(context, name, name)
    why = require_reason(context)
    operation = contract.OPEN_RECALL.at(context.vpd)
    with show_refusal_at("selection"):
        recall = await call_action(context, operation, who=context.caller.who, why=why, **selection)
    return context.done(_SUCCESS_MESSAGES["open"], "recalls", str(recall.number))


async def show_recall(context: PageRequest) -> Response:
    """Show a recall's progress, and a page of one of its lists."""
    offset = parse_number(context.query_param("offset"))
    return context.page(
        "recalls/recall.html",
        recall=await _fetch_recall(context, offset, PAGE_SIZE),
        shown=_read_list(context),
        labels=contract.LIST_LABELS,
        offset=offset,
    )


async def download(context: PageRequest) -> Response:
    """Return the whole of one list as CSV."""
    recall = await _fetch_recall(context, 0, None)
    return table_response(f"{recall.hold_id}-{_read_list(context)}-{context.vpd}", "csv", build_sheet(recall.rows))


async def decide(context: PageRequest) -> Response:
    """Approve, reject or undo a recall, for everyone or for the people named."""
    number = _read_number(context)
    decision = form_field(context, "decision")
    only = split_people(context.form.get("only", ""))
    refusal_field = "only" if only else "decision"
    if decision == "undo":
        why, operation = require_reason(context), contract.UNDO_RECALL.at(context.vpd, number)
        with show_refusal_at(refusal_field):
            recall = await call_action(context, operation, who=context.caller.who, why=why, only=only)
        if recall.still_recalled:
            return context.done("This recall has been undone.", "recalls", str(number))
    elif decision in _VERDICTS:
        checksum = form_field(context, "checksum")
        await send_form(context, _VERDICTS[decision].at(number), "why", refusal_field, checksum=checksum, only=only)
    else:
        raise FormError("decision", "Select what to do")
    return context.done(_SUCCESS_MESSAGES[decision], "recalls", str(number))


async def _fetch_recall(context: PageRequest, offset: int, limit: int | None) -> contract.RecallDetails:
    operation = contract.GET_RECALL.at(context.vpd, _read_number(context))
    recall = await fetch_visible(context, operation, rows=_read_list(context), offset=offset, limit=limit)
    if recall is None:
        raise PageError(404, "This recall was not found, or a service did not respond.")
    return recall


def _read_number(context: PageRequest) -> int:
    return parse_number(context.request.path_params["number"])


def _read_list(context: PageRequest) -> contract.RowList:
    requested = context.query_param("list") or "all"
    for name in contract.LIST_LABELS:
        if name == requested:
            return name
    raise PageError(404, "A recall has no such list.")


_PATH: Final = "/trusts/{vpd}/recalls"
PAGES: Final = {
    ("GET", _PATH): Page(list_recalls, contract.LIST_RECALLS.right),
    ("POST", _PATH): Page(open_recall, contract.OPEN_RECALL.right, form_page=list_recalls),
    ("GET", f"{_PATH}/{{number}}"): Page(show_recall, contract.GET_RECALL.right),
    ("GET", f"{_PATH}/{{number}}/download"): Page(download, Right.PERSON),
    ("POST", f"{_PATH}/{{number}}"): Page(decide, approvals.APPROVE_RECALL.right, form_page=show_recall),
}
