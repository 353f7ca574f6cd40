"""Page for acknowledging an issue or withdrawing an acknowledgement."""

from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.issues import acknowledgements
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import (
    begin_own_action,
    parse_number,
    require_reason,
    show_refusal_at,
)
from shared.contracts.administration.console import ACKNOWLEDGE_ISSUE, UNACKNOWLEDGE_ISSUE
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import IssueKind
from shared.contracts.rights import Right


async def show(context: PageRequest) -> Response:
    """Show an issue with a form to acknowledge it or withdraw its acknowledgement."""
    cause = (context.vpd, context.request.path_params["what"], context.query_param("code"))
    report = await context.site.fetch_issues([context.trust])
    issue = next((item for item in report.issues if item.cause == cause), None)
    acknowledgement = next((item for item in report.acknowledged if (item.vpd, item.what, item.code) == cause), None)
    if not (issue or acknowledgement):
        raise PageError(404, "This issue no longer needs attention.")
    return context.page("overview/acknowledge.html", issue=issue or acknowledgement, given=acknowledgement)


async def decide(context: PageRequest) -> Response:
    """Acknowledge the issue as displayed, or withdraw its acknowledgement."""
    why = require_reason(context)
    code = context.query_param("code")
    who = context.caller.who
    if context.request.path_params["what"] not in list_kinds():
        raise PageError(404, "There is no such kind of issue.")
    what = IssueKind(context.request.path_params["what"])
    displayed_count = parse_number(context.form.get("number", ""))
    issues = (await context.site.fetch_issues([context.trust])).of(context.vpd)
    operation = (UNACKNOWLEDGE_ISSUE if context.form.get("undo") else ACKNOWLEDGE_ISSUE).at(context.vpd)
    with show_refusal_at("why"):
        begin_own_action(context, operation, what=what)
        async with context.site.work.engine.begin() as connection:
            if context.form.get("undo"):
                await acknowledgements.withdraw(connection, context.vpd, what, code, who, why)
            else:
                await acknowledgements.acknowledge(
                    connection, issues, what, code, who, why, context.site.clock.now(), displayed_count
                )
    return RedirectResponse(context.path("tonight"), 303)


_BASE_PATH: Final = "/trusts/{vpd}/acknowledge/{what}"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.RESOLVE),
    ("POST", _BASE_PATH): Page(decide, Right.RESOLVE, form_page=show),
}
