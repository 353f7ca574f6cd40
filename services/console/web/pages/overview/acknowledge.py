"""The page on which an issue is acknowledged, and an acknowledgement undone."""

from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.needs import acknowledgements
from services.console.web.doing import SAY_WHY, number_of, why_of
from services.console.web.site import Page, PageError, Visit
from shared.attention.matters import What
from shared.errors import DecisionError

CHANGED: Final = "This issue has grown since the page was shown. Check it again before you acknowledge it"


async def show(visit: Visit, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    """Show one issue, with the form to acknowledge it or to undo that."""
    cause = (visit.vpd, visit.request.path_params["what"], visit.asked("code"))
    needs = await visit.site.needs([visit.trust])
    matter = next((item for item in needs.matters if item.cause == cause), None)
    given = next((item for item in needs.acknowledged if (item.vpd, item.what, item.code) == cause), None)
    if not (matter or given):
        raise PageError(404, "This issue no longer needs attention.")
    return visit.page(
        "acknowledge.html", status, trust=visit.trust, issue=matter or given, given=given, problem=problem
    )


async def decide(visit: Visit) -> Response:
    """Acknowledge the issue as it was shown, or undo its acknowledgement."""
    why, code, who = why_of(visit), visit.asked("code"), visit.caller.who
    if not why or visit.request.path_params["what"] not in list(What):
        return await show(visit, 422, ("why", SAY_WHY))
    what, shown = What(visit.request.path_params["what"]), number_of(visit.form.get("number", ""))
    matters = (await visit.site.needs([visit.trust])).of(visit.vpd)
    if any(matter.cause == (visit.vpd, what, code) and matter.number > shown for matter in matters):
        return await show(visit, 409, ("why", CHANGED))
    try:
        async with visit.site.work.engine.begin() as connection:
            if visit.form.get("undo"):
                await acknowledgements.withdraw(connection, visit.vpd, what, code, who, why)
            else:
                await acknowledgements.acknowledge(connection, matters, what, code, who, why, visit.site.clock.now())
    except DecisionError:
        return await show(visit, 409, ("why", "Another operator has just done this"))
    return RedirectResponse(visit.path("tonight"), 303)


_HERE: Final = "/trusts/{vpd}/acknowledge/{what}"
PAGES: Final[dict[tuple[str, str], Page]] = {("GET", _HERE): show, ("POST", _HERE): decide}
