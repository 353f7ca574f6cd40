"""The page for one day's upcoming suspensions, where they are approved in advance."""

from datetime import date
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch,
    form_field,
    form_reason,
)
from services.console.web.pages.approvals.hold_forms import fetch_hold, send_decision
from shared.contracts import suspensions
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError

PEOPLE_PER_PAGE: Final = 100
SUCCESS_MESSAGES: Final = {
    "approve": "The suspensions have been approved. This approval does not cover people who are added later.",
    "revoke": "The approval has been taken back.",
}


async def show_day(context: PageRequest) -> Response:
    """Show a day's suspensions and the people affected."""
    return await _render(context, done=SUCCESS_MESSAGES.get(context.query_param("done"), ""))


async def decide_day(context: PageRequest) -> Response:
    """Approve the suspensions that the user was shown, or take the day's approval back."""
    day, decision, why = _read_day(context), form_field(context, "decision"), form_reason(context)
    if decision == "approve":
        if problem := await send_decision(context, f"suspensions-{day}", "upcoming"):
            return await _render(context, problem[0], problem=problem[1])
    elif decision != "revoke":
        return await _render(context, 422, problem=("upcoming-decision", "Select what to do"))
    elif not why:
        return await _render(context, 422, problem=("upcoming-why", REASON_REQUIRED_MESSAGE))
    else:
        revocation = suspensions.REVOKE_UPCOMING.at(context.vpd)
        try:
            await call_action(context, revocation, who=context.caller.who, why=why, day=day)
        except RefusedError as error:
            return await _render(context, 409, problem=("upcoming-why", error.sentence))
    return RedirectResponse(context.path("guards", "upcoming", day.isoformat(), done=decision), 303)


async def _render(context: PageRequest, status: int = 200, **extra: Any) -> Response:  # noqa: ANN401 - for the template
    day, after = _read_day(context), context.query_param("after")
    # Read before the people, so that the checksum cannot cover anyone who joined after they were listed.
    hold = await fetch_hold(context, f"suspensions-{day}")
    operation = suspensions.LIST_UPCOMING.at(context.vpd)
    days = await fetch(context, operation, day=day, after=after, limit=PEOPLE_PER_PAGE + 1)
    people = days[0].people if days else []
    return context.page(
        "approvals/upcoming_day.html",
        status,
        trust=context.trust,
        day=day,
        hold=hold,
        upcoming=days[0] if days else None,
        people=people[:PEOPLE_PER_PAGE],
        after=after,
        has_more=len(people) > PEOPLE_PER_PAGE,
        **({"problem": None, "done": ""} | extra),
    )


def _read_day(context: PageRequest) -> date:
    try:
        return date.fromisoformat(str(context.request.path_params["day"]))
    except ValueError:
        raise PageError(404, "The address does not have a valid date. Choose a day on the approvals page.") from None


_PATH: Final = "/trusts/{vpd}/guards/upcoming/{day}"
PAGES: Final = {("GET", _PATH): Page(show_day, Right.SEE), ("POST", _PATH): Page(decide_day, Right.RELEASE)}
