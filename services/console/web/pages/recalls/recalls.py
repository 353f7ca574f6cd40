"""Opens, shows, decides and undoes recalls."""

from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import Page, PageError, PageRequest
from services.console.web.downloads import table_response
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch,
    fetch_optional,
    fetch_visible,
    form_field,
    form_reason,
    parse_number,
    submit_action,
)
from shared.common.person_numbers import split_people
from shared.contracts.lms import approvals
from shared.contracts.rights import Right
from shared.contracts.training import mappings
from shared.contracts.training import recalls as contract
from shared.network.service_client import RefusedError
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


async def list_recalls(context: PageRequest, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    """Show the recalls, and the form that opens one."""
    recalls = await fetch(context, contract.LIST_RECALLS.at(context.vpd))
    definitions = await fetch_optional(context, mappings.LIST_DEFINITIONS.at(context.vpd))
    competences = [(item.competence_id, item.competence) for item in definitions or ()]
    return context.page(
        "recalls/recalls.html", status, trust=context.trust, recalls=recalls, competences=competences, problem=problem
    )


async def open_recall(context: PageRequest) -> Response:
    """Select training, and show whom that concerns."""
    selection: dict[str, Any] = {}
    for name in contract.Selection.model_fields:
        selection[name] = form_field(context, name, MAX_NAME_LENGTH) or None
    for name in ("since", "until"):
        if selection[name]:
            selection[name] = parse_form_date(selection[name])
            if selection[name] is None:
                return await list_recalls(context, 422, (name, DATE_FORMAT_MESSAGE))
    why = form_reason(context)
    if not why:
        return await list_recalls(context, 422, ("why", REASON_REQUIRED_MESSAGE))
    operation = contract.OPEN_RECALL.at(context.vpd)
    try:
        recall = await call_action(context, operation, who=context.caller.who, why=why, **selection)
    except RefusedError as error:
        return await list_recalls(context, 409, ("selection", error.sentence))
    return context.done(_SUCCESS_MESSAGES["open"], "recalls", str(recall.number))


async def show_recall(context: PageRequest, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    """Show a recall's progress, and a page of one of its lists."""
    offset = parse_number(context.query_param("offset"))
    return context.page(
        "recalls/recall.html",
        status,
        trust=context.trust,
        recall=await _fetch_recall(context, offset, PAGE_SIZE),
        shown=_read_list(context),
        labels=contract.LIST_LABELS,
        offset=offset,
        problem=problem,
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
    done = context.done(_SUCCESS_MESSAGES.get(decision, ""), "recalls", str(number))
    if decision == "undo":
        return await submit_action(context, contract.UNDO_RECALL.at(number), "why", show_recall, done, only=only)
    if decision not in _VERDICTS:
        return await show_recall(context, 422, ("decision", "Select what to do"))
    operation = _VERDICTS[decision].at(number)
    checksum = form_field(context, "checksum")
    return await submit_action(context, operation, "why", show_recall, done, checksum=checksum, only=only)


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
    ("POST", _PATH): Page(open_recall, contract.OPEN_RECALL.right),
    ("GET", f"{_PATH}/{{number}}"): Page(show_recall, contract.GET_RECALL.right),
    ("GET", f"{_PATH}/{{number}}/download"): Page(download, Right.PERSON),
    ("POST", f"{_PATH}/{{number}}"): Page(decide, approvals.APPROVE_RECALL.right),
}
