"""The page for one day's upcoming suspensions, where they are approved in advance."""

from datetime import date
from typing import Final

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import fetch, fetch_optional, fetch_people, form_field, send_form
from shared.contracts.lms import approvals, suspensions
from shared.contracts.rights import Right

PEOPLE_PER_PAGE: Final = 100
SUCCESS_MESSAGES: Final = {
    "approve": "The suspensions have been approved. This approval does not cover people who are added later.",
    "revoke": "The approval has been taken back.",
}


async def decide_day(context: PageRequest) -> Response:
    """Approve the suspensions that the user was shown, or take the day's approval back."""
    day, decision = _read_day(context), form_field(context, "decision")
    if decision == "revoke":
        await send_form(context, suspensions.REVOKE_UPCOMING, "upcoming-why", day=day)
    elif decision == "approve":
        approval = approvals.APPROVE_HOLD.at(f"suspensions-{day}")
        await send_form(context, approval, "upcoming-why", checksum=form_field(context, "checksum", 64))
    else:
        raise FormError("upcoming-decision", "Select what to do")
    return context.done(SUCCESS_MESSAGES[decision], "approvals", "upcoming", day.isoformat())


async def show_day(context: PageRequest) -> Response:
    """Show a day's suspensions and the people affected."""
    day, after = _read_day(context), context.query_param("after")
    # Read before the people, so that the checksum cannot cover anyone who joined after they were listed.
    hold = await fetch_optional(context, approvals.GET_HOLD.at(context.vpd, f"suspensions-{day}"), limit=1)
    operation = suspensions.LIST_UPCOMING.at(context.vpd)
    days = await fetch(context, operation, day=day, after=after, limit=PEOPLE_PER_PAGE + 1)
    people = days[0].people if days else []
    return context.page(
        "approvals/upcoming_day.html",
        day=day,
        hold=hold,
        upcoming=days[0] if days else None,
        people=people[:PEOPLE_PER_PAGE],
        labels=await fetch_people(context, [person.person_id for person in people]),
        after=after,
        has_more=len(people) > PEOPLE_PER_PAGE,
    )


def _read_day(context: PageRequest) -> date:
    try:
        return date.fromisoformat(str(context.request.path_params["day"]))
    except ValueError:
        raise PageError(404, "The address does not have a valid date. Choose a day on the approvals page.") from None


_PATH: Final = "/trusts/{vpd}/approvals/upcoming/{day}"
PAGES: Final = {
    ("GET", _PATH): Page(show_day, Right.SEE),
    ("POST", _PATH): Page(decide_day, approvals.APPROVE_HOLD.right, form_page=show_day),
}
