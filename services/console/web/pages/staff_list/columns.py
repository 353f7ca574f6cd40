"""The page on which a trust says which column of its staff list is which."""

from starlette.responses import Response

from services.console.web.context import FormError, PageRequest
from services.console.web.page_helpers import call_action, send_form
from shared.contracts.feeds import staff_list
from shared.esr.reports.columns import LEVELS, STAFF_LIST
from shared.network.service_client import RefusedError


async def show(context: PageRequest) -> Response:
    """Show the remembered or suggested columns, or else the form's, with a few rows as they would be read."""
    preview = None
    refusal = ""
    try:
        preview = await call_action(context, staff_list.PREVIEW_COLUMNS.at(context.vpd), columns=_read_columns(context))
    except RefusedError as error:
        refusal = error.sentence
    spare_levels = [level for level in LEVELS if preview and level not in preview.choice][1:]
    return context.page(
        "staff_list/columns.html",
        preview=preview,
        refusal=refusal,
        facts=[fact for fact in STAFF_LIST.facts if fact.name not in spare_levels],
        spare_levels=spare_levels,
    )


async def save(context: PageRequest) -> Response:
    """Save the form's columns, but only once the user has seen what they read."""
    columns = _read_columns(context)
    if columns != _read_columns(context, prefix="shown."):
        raise FormError("examples", "You changed a column. Check the new examples, then save again", 409)
    await send_form(context, staff_list.SAVE_COLUMNS, "why", columns=columns)
    return context.done("The columns have been saved.", "staff-list")


def _read_columns(context: PageRequest, prefix: str = "") -> dict[str, str]:
    return {fact: context.form[prefix + fact] for fact in STAFF_LIST.facts_by_name if prefix + fact in context.form}
